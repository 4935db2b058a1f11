- name: proven-address-not-dialled
  guarantee: G1
  rule: Raft dials a peer at the newest address that the peer has proved
  new: 'address := string(configured)'
  tests: [./raftnode/internal/wire DialsTheProven, ./raftnode]

- name: strangers-hold-handshakes
  guarantee: limits
  rule: the number of unfinished handshakes with Raft is bounded, and the oldest makes room
  new: 'counted.Idle(false)'
  tests: [./raftnode/internal/wire Handshakes]

- name: message-without-end
  guarantee: limits
  rule: the length of a Raft message is bounded, and more tightly for a node without a vote
  new: 'if c.bytesLeft.Load() <= -1<<40 {'
  tests: [./raftnode/internal/wire WithoutAnEnd]

- name: snapshot-stands-still
  guarantee: G5
  rule: a snapshot transfer that stands still is ended
  new: 'if err := s.conn.SetReadDeadline(began.Add(snapshotPause)); err != nil {'
  tests: [./raftnode/internal/wire StandsStill]

- name: message-not-divided
  guarantee: limits
  rule: a leader splits entries that are too much for one message
  new: 'if size > maxMessage && i < 0 {'
  tests: [./raftnode/internal/wire EntriesOfOne]

- name: leader-with-a-new-directory-refused
  guarantee: G5
  rule: a node that was away takes the log from a leader that was taken back with a new data directory
  new: 'if err := l.checkDirectory(peer.node, directory); err != nil {'
  tests: [./raftnode FollowsALeaderWithANewDirectory]

- name: raft-message-with-a-false-length
  guarantee: trust
  rule: the Raft message of a node without a vote is as long as it claims
  new: 'var from io.Reader = c.raw'
  tests: [./raftnode/internal/wire FalseLengths]

- name: raft-answer-with-a-false-length
  guarantee: trust
  rule: an answer to a Raft message is as long as it claims
  new: 'return conn, nil'
  tests: [./raftnode/internal/wire FalseLengths]
