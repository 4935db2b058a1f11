- name: proven-address-not-dialled
  guarantee: G1
  rule: Raft dials a peer at the newest address that the peer has proved
  new: 'return raft.ServerAddress(id) + nodeSeparator + configured'
  tests: [./raftnode/internal/wire DialsTheProven, ./raftnode]

- name: pipeline-outlives-a-refusal
  guarantee: G5
  rule: a follower that once answered without success is still sent the next entries
  new: 'defer func() { <-p.closed; _ = p.inner.Close() }()'
  tests: [./scripts/sim FarSites/refus]

- name: far-follower-without-a-pipeline
  guarantee: G5
  rule: an entry for a far follower does not wait for the answer to an earlier message
  new: 'if true {'
  tests: [./scripts/sim FarSites/round]

- name: reader-of-any-term
  guarantee: G8
  rule: a reader confirms the leader only in the leader's term
  new: 'if r.id == n.cfg.ID || n.cfg.known.Check(r.id, r.Directory) != nil {'
  tests: [./raftnode G8_AReader]

- name: reader-and-leader-of-five
  guarantee: G8
  rule: a reader and the leader prove a term only if they are a majority
  new: 'return err == nil && slices.Contains(voters, r.id) && slices.Contains(voters, n.cfg.ID)'
  tests: [./raftnode G8_AReader]

- name: presumed-in-another-term
  guarantee: G8
  rule: a change that skipped the proof of its state commits only in the term of that state
  new: 'if presumed == nil {'
  tests: [./scripts/sim FarSites/presum]

- name: strangers-hold-handshakes
  guarantee: limits
  rule: the number of unfinished handshakes with Raft is bounded, and the oldest makes room
  new: 'counted.Idle(false)'
  tests: [./raftnode/internal/wire Handshakes]

- name: message-without-end
  guarantee: limits
  rule: the length of a Raft message is bounded, and more tightly for a node without a vote
  new: 'if c.left.Load() <= -1<<40 {'
  tests: [./raftnode/internal/wire WithoutAnEnd]

- name: snapshot-stands-still
  guarantee: G5
  rule: a snapshot transfer that stands still is ended
  new: 'if err := s.conn.SetReadDeadline(began.Add(snapshotPause)); err != nil {'
  tests: [./raftnode/internal/wire StandsStill]

- name: message-not-divided
  guarantee: limits
  rule: a leader splits entries that are too much for one message
  new: 'if size += len(e.Data) + len(e.Extensions); size > maxMessage && i < 0 {'
  tests: [./raftnode/internal/wire EntriesOfOne]

- name: leader-with-a-new-directory-refused
  guarantee: G5
  rule: a node that was away takes the log from a leader that was taken back with a new data directory
  new: 'if err := l.known(peer.node, is); err != nil {'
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
