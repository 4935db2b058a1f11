- name: snapshot-that-is-late
  guarantee: G13
  rule: a snapshot of entries that are already applied is not installed
  new: 'if isSnapshot && install.LastLogIndex+1 == 0 {'
  tests: ['./raftnode/internal/raftshim Snapshot|Entries|Compared', ./raftnode]

- name: entries-behind-a-snapshot
  guarantee: G5
  rule: a follower accepts entries that follow one in its snapshot, also with an empty log
  new: 'first = 1'
  tests: ['./raftnode/internal/raftshim Snapshot|Entries|Compared', ./raftnode]

- name: snapshot-empties-the-log
  guarantee: G13, G5
  rule: the log keeps the entries that follow an installed snapshot
  new: 'if end := l.installing.Load(); end != 0 && end < from {'
  tests: ['./raftnode/internal/raftshim Snapshot|Entries|Compared', ./raftnode]

- name: commit-not-compared
  guarantee: G13
  rule: a follower commits only entries that it has compared with its leader's log
  new: 'm.LeaderCommitIndex = max(m.LeaderCommitIndex, compared)'
  tests: ['./raftnode/internal/raftshim Snapshot|Entries|Compared', ./raftnode]

- name: installing-for-ever
  guarantee: G13
  rule: the end of the log can be cut off once a snapshot is installed or refused
  tests: [./raftnode/internal/raftshim SnapshotsThatCome]

- name: sender-not-compared
  guarantee: trust
  rule: a Raft message counts as sent by the node at the other end of its connection
  new: 'if id := string(message.GetRPCHeader().ID); id != node && node == "" {'
  tests: [./raftnode/internal/raftshim WhichMessages]

- name: non-voters-send-raft
  guarantee: trust
  rule: only voters may send Raft messages
  new: |
    case Nonvoter:
      return nil
    case NonMember:
  tests: [./raftnode/internal/raftshim WhichMessages]

- name: any-term-is-taken
  guarantee: trust
  rule: a message with a term that no election can have reached is refused
  new: 'if term := termOf(command); isTermJump(term, term) {'
  tests: [./raftnode/internal/raftshim WhichMessages]

- name: any-term-in-an-answer
  guarantee: trust
  rule: a leader believes no term in an answer that no election can have reached
  new: 'case isTermJump(term, term):'
  tests: [./raftnode/internal/wire TermsInAnswers]

- name: non-voters-depose
  guarantee: trust
  rule: a non-voter cannot depose a leader with the term in its answer
  new: 'case m != nil && (*m).Role(ctx, node) == -1 && !g.shouldStepDown(asked, time.Now()):'
  tests: [./raftnode/internal/wire TermsInAnswers]

- name: strangers-get-a-connection
  guarantee: trust
  rule: a node that is not a member gets no connection, whatever its certificate
  new: 'if m := g.membership.Load(); m != nil && (*m).Role(ctx, node) == -1 {'
  tests: [./raftnode/internal/wire MessagesAre]

- name: snapshot-kept-unread
  guarantee: trust, G13
  rule: a snapshot that a leader sends is kept only if it can be read
  new: 'if err := s.result(); err != nil && s.to == nil {'
  tests: [./raftnode/internal/raftshim ReadBefore]

- name: snapshot-read-for-nothing
  guarantee: G5
  rule: a snapshot of an old term is refused before Raft reads it
  new: 'case m.Term > current+maxTermJump:'
  tests: [./raftnode/internal/raftshim ForNothing]

- name: leadership-handed-over-by-a-follower
  guarantee: trust
  rule: only the leader can hand its leadership over
  new: 'if _, isTransfer := command.(*raft.TimeoutNowRequest); isTransfer && node == "" {'
  tests: [./raftnode/internal/raftshim WhichMessages]

- name: candidate-keeps-a-silent-leader
  guarantee: G5
  rule: a candidate that receives a snapshot follows its sender, and stops when the sender is silent
  tests: [./raftnode/internal/raftshim CandidateFollows]

- name: log-keeps-a-gap
  guarantee: G13
  rule: Raft empties every log that an installed snapshot goes beyond
  new: 'func (*tailLog) IsMonotonic() bool { return false }'
  tests: [./raftnode/internal/raftshim NoGap]

- name: newer-entry-kept
  guarantee: upgrade
  rule: an entry that a release cannot read does not get into its log
  new: 'if _, _, err := fsm.Decode(entry.Data); err != nil && false {'
  tests: [./raftnode/internal/raftshim NewerFormat]

- name: votes-in-spite-of-a-promise
  guarantee: G8
  rule: a voter that has promised its leader to withhold its vote does not vote
  new: 'if v.withheldFor() > time.Hour {'
  tests: [./raftnode/internal/raftshim Votes]

- name: new-node-hears-strangers
  guarantee: trust
  rule: a node with an empty log hears only nodes that the others know as voters
  new: 'if false {'
  tests: [./raftnode/internal/raftshim WhichMessages]

- name: entries-of-any-type
  guarantee: trust
  rule: an entry of a type at which Raft panics does not enter the log
  new: 'case raft.LogNoop, raft.LogBarrier, 99:'
  tests: [./raftnode/internal/raftshim OtherTypes]

- name: non-voter-ends-every-term
  guarantee: trust
  rule: a non-voter causes an election at most once a minute
  new: 'return true'
  tests: [./raftnode/internal/raftshim OnceAMinute]

- name: second-transfer-to-a-silent-voter
  guarantee: G5
  rule: transfers of leadership that fail do not stop the commits
  new: 'if false {'
  tests: [./raftnode TransfersToASilentVoter]

- name: commit-of-a-later-term-announced
  guarantee: G13
  rule: a leader announces a commit only in the term in which the follower accepted its entries
  new: 'if a.raft.State() != raft.Leader {'
  tests: [./raftnode/internal/raftshim TestG13_Announcements]

- name: pipeline-outlives-a-refusal
  guarantee: G5
  rule: a follower that once answered without success is still sent the next entries
  new: 'defer func() { <-p.closed; _ = p.inner.Close() }()'
  tests: [./scripts/test/core/sim FarSites/refus]

- name: far-follower-without-a-pipeline
  guarantee: G5
  rule: an entry for a far follower does not wait for the answer to an earlier message
  new: 'if true {'
  tests: [./scripts/test/core/sim FarSites/round]

- name: vote-asked-once
  guarantee: G5
  rule: a candidate repeats its request until the voter has decided
  new: 'if r != nil {'
  tests: [./raftnode ElectionsSucceed]

- name: silent-follower-excused-for-ever
  guarantee: G15
  rule: a leader without a majority steps down
  new: 'inGrace := p.HeartbeatGrace > 0'
  tests: [./raftnode FollowerThatItNeeds]

- name: term-written-beside-the-main-loop
  guarantee: G5
  rule: only Raft's main loop changes the term
  new: 'if !ok || r == nil || heartbeat.Term == 0 {'
  tests: [./raftnode/internal/raftshim SlowNodeForgets]
