- name: lease-beyond-the-registered-span
  guarantee: G3
  rule: a lease is granted only if the next leader would wait for it
  new: 'case registered < 0:'
  tests: [./raftnode ConfiguredDifferently]

- name: grants-before-its-barrier
  guarantee: G3
  rule: a new leader grants no lease before it has applied all that was committed
  new: 'if n.raft == nil && !lead.ready() || n.raft != nil && (n.raft.State() != raft.Leader || lead.ready() && n.raft.CurrentTerm() != lead.term()) {'
  tests: [./raftnode CaughtUp]

- name: no-proof-by-voters
  guarantee: G4, G8
  rule: a majority of voters confirms the term before a lease is granted
  new: 'err = ctx.Err()'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/test/core/sim]

- name: proof-counts-non-voters
  guarantee: G4, G8
  rule: the answer of a non-voter proves nothing
  new: 'if server.Suffrage == raft.Voter || server.ID != "" {'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/test/core/sim]

- name: majority-of-one
  guarantee: G4, G8
  rule: the proof needs more than half of the voters
  new: 'if votes.confirmed < 1 {'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/test/core/sim]

- name: gossip-changes-members
  guarantee: G3, G13
  rule: only a node's own answer changes the Raft configuration, never what gossip says about the node
  new: 'return append(n.peers.Peers(), identity.Peer{ID: self.Node, Meta: self.Meta, Alive: true})'
  tests: [./raftnode GossipAlone, ./raftnode]

- name: member-changed-on-an-old-answer
  guarantee: G3, G13
  rule: the leader asks a node again right before it changes the configuration because of that node
  new: '_ = n.probeNow'
  tests: [./raftnode LeaderAsks, ./raftnode]

- name: added-before-registered
  guarantee: G5
  rule: a node is registered with its data directory before it is added
  new: 'if err := ctx.Err(); err != nil {'
  tests: [./raftnode Registered]

- name: new-node-believes-its-first-leader
  guarantee: trust
  rule: a node with an empty log accepts no entries from a leader that most other nodes do not know as a voter
  new: 'return deny.Load() > confirm.Load()+16'
  tests: [./raftnode FormerNode]

- name: configuration-of-an-earlier-term
  guarantee: G13
  rule: a configuration proves something only together with an entry of the term that it was read in
  new: |
    _ = term
    return n.commitBarrier(ctx, n.raft.CurrentTerm())
  tests: [./raftnode ConfigurationOfAnEarlierTerm]

- name: readmitted-before-the-deletion-is-decided
  guarantee: G3, G16
  rule: a service whose deletion may still be committed gets no lease in this term
  new: 'if outcomeKnown(err) || err != nil {'
  tests: [./raftnode TestRemovePeer]

- name: moved-from-a-member-that-has-come-back
  guarantee: G16
  rule: operations of a lost member are moved only while that member can get no lease
  new: 'from = c.From[:0]'
  tests: [./raftnode WhatIsMoved]

- name: last-majority-removed
  guarantee: G13, G15
  rule: a voter without which no majority is up is not removed
  new: 'if others == 0 || len(down) < others {'
  tests: [./raftnode RemovePeer]

- name: locked-out-though-not-deleted
  guarantee: G5
  rule: a service gets leases again if its deletion was not begun
  tests: [./raftnode TestRemovePeer]

- name: half-the-voters-have-space
  guarantee: G5
  rule: commands that grow the state need a majority of voters with free space
  new: 'if len(lead.space.short) == 0 || 2*(lead.space.withSpace+1) >= lead.space.voters {'
  tests: [./raftnode SpaceOfAMajority]

- name: claim-has-no-time-of-its-own
  guarantee: G5
  rule: the time of a step counts from its beginning, also within one attempt
  new: 'if !known || step.phase != f.Phase || step.attempt != f.Attempt {'
  tests: [./raftnode PaceOfAnAttempt]

- name: leadership-of-an-older-term
  guarantee: G8, G16
  rule: what a leader knew in an earlier term is ignored
  new: 'if !lead.ready() || n.raft.State() != raft.Leader {'
  tests: [./raftnode LeadershipOfAnOlderTerm]

- name: lease-without-an-answer
  guarantee: G4
  rule: of several leases, only those that the leader's answer names are renewed
  new: 'case !answered && false:'
  tests: [./raftnode Renewals]

- name: refused-among-several-leases
  guarantee: G4
  rule: a lease that the leader refuses is not renewed with the others
  new: 'case false:'
  tests: [./raftnode Renewals]

- name: bounds-not-checked-at-the-leader
  guarantee: limits
  rule: a leader commits no command with a field over its bound
  new: 'if err := fsm.Check(meta, cmd); err != nil && from == n.cfg.ID {'
  tests: [./raftnode Bounds]

- name: strangers-ask
  guarantee: trust
  rule: a node outside the Raft configuration may ask only what a joining node needs
  new: 'if method == methodApply {'
  tests: [./raftnode Speaks]

- name: strangers-propose
  guarantee: trust
  rule: a node outside the Raft configuration may propose nothing
  new: 'if err := n.requireMember(from); err != nil && from == "" {'
  tests: [./raftnode Speaks]

- name: snapshots-by-entries-only
  guarantee: limits
  rule: a snapshot is due when the log has enough bytes, however few its entries are
  new: 'if since.Entries < 1<<40 && (since.Bytes < lowSpaceSnapshotBytes || !n.diskSpace().isLow()) {'
  tests: [./raftnode DueByBytes]

- name: large-log-kept
  guarantee: limits
  rule: after a snapshot that was due by bytes, the log keeps no more bytes than made it due
  new: 'brief.TrailingLogs = usual.TrailingLogs'
  tests: [./raftnode DueByBytes]

- name: lease-for-another-cluster
  guarantee: G4, G11
  rule: a service that is configured for another cluster than the registered one gets no lease
  new: 'case misplaced != nil && q.Host == "":'
  tests: [./raftnode Grant]

- name: service-removed-under-a-lease
  guarantee: G4
  rule: a service that may hold a lease is not removed
  new: 'if now := n.cfg.Clock(); !lead.leases.Block(q.Host, span, now) && q.Registered == 0 {'
  tests: [./raftnode RemoveService]

- name: peer-forgotten
  guarantee: G13
  rule: a non-voter that was once a peer is not removed for being away
  new: 'if server.ID != "" {'
  tests: [./raftnode NeverReplicated]

- name: one-refusal-expels
  guarantee: G13
  rule: a node stops only if the leader refuses it, or a majority of the other voters does
  new: 'if !leaderRejects && rejectingVoters == 0 {'
  tests: [./raftnode OneRefusal]

- name: expelled-at-once
  guarantee: G13
  rule: a node that the others refuse only for a moment does not stop
  new: 'return n.expulsionReason(servers, e.since) != nil'
  tests: [./raftnode OneRefusal]

- name: expelled-by-what-was-heard-before
  guarantee: G13
  rule: refusals heard before a node was itself suspended do not stop it
  new: 'return now.Sub(e.since) >= expelledAfter'
  tests: [./raftnode OneRefusal]

- name: presence-unproven
  guarantee: G15
  rule: a leader that no majority confirms does not report which services are up
  new: 'read, err := indexResponse{n.replica.Index()}, error(nil)'
  tests: [./raftnode ReachesNoLeader]

- name: silent-voter-has-space
  guarantee: limits
  rule: a voter that does not report free space counts as full
  new: 'if len(lead.space.short) == 0 || 2*(lead.space.voters-len(lead.space.short)) > lead.space.voters {'
  tests: [./raftnode SpaceOfAMajority]

- name: refusal-of-a-moment-ago-told
  guarantee: CLI
  rule: a node that the others have just accepted again does not say that it has to stop
  new: 'if n.expulsionReason(servers, time.Time{}) == nil {'
  tests: [./raftnode OneRefusal]

- name: stopped-leader-is-waited-for
  guarantee: G5
  rule: a question to a leader ends when another one is known
  new: 'if now := n.leaderTerm(); now.leader != "" && before.leader == "" && now != before {'
  tests: [./raftnode LeaderThatIsStopped]

- name: older-copy-proves-a-term
  guarantee: G4, G8
  rule: the proof counts a voter only with the data directory that Raft accepts
  new: 'if err != nil {'
  tests: [./raftnode KnownDirectories]

- name: probe-outlives-the-lock
  guarantee: G13
  rule: a directory is given up after the last probe of its disk has ended
  lines: 2
  tests: [./raftnode LastProbe]

- name: failed-snapshots-retried-at-once
  guarantee: limits
  rule: a node waits longer before each attempt at a snapshot that fails
  new: 'pause = min(pause, maxSnapshotBackoff)'
  tests: [./raftnode FailedSnapshots]

- name: left-behind-takes-part
  guarantee: G13
  rule: a node that was left behind by a recovery neither votes nor replicates
  new: 'if n.roster.Incarnation(string(s.ID)) > own+1 {'
  tests: [./scripts/test/core/sim LostMajority, ./raftnode]

- name: one-liar-ends-all
  guarantee: G13
  rule: a node that follows a leader does not believe another one that says that it leads
  new: 'return !known || leader != ""'
  tests: [./raftnode FalseLeader]

- name: dead-voter-keeps-its-vote
  guarantee: G5
  rule: a live node takes the vote of a voter that is dead
  new: 'in.Unreachable = timers.unreachable.Observe(now, unreachable[:0])'
  tests: [./raftnode TestDeadVotersAreReplaced]

- name: vote-for-a-node-without-entries
  guarantee: G13, G15
  rule: a node gets a vote only if it follows the leader
  new: 'keepsUp[i] = err == nil && membership.CaughtUp(a.Index, commit)'
  tests: [./raftnode TestANodeThatDoesNotFollowGetsNoVote]

- name: newer-format-by-a-member
  guarantee: upgrade
  rule: a member cannot bring a newer format into the log than the deployment uses
  new: 'if entry[0] <= fsm.Format {'
  tests: [./raftnode EntriesHaveNoNewer]

- name: finalized-without-a-member
  guarantee: upgrade
  rule: a log format is finalized only if every member answers and reads it
  new: 'if err := n.checkCanFinalize(string(s.ID), format); err != nil && false {'
  tests: [./raftnode FormatIsFinalized]

- name: promise-to-a-stranger
  guarantee: G5
  rule: only its leader can make a voter withhold its vote
  new: 'if q.Withhold > 0 && (leader == raft.ServerID(from) || from != "") && q.Term == n.raft.CurrentTerm() {'
  tests: [./raftnode G8_ReadLease]

- name: service-leases-under-a-read-lease
  guarantee: G4
  rule: whether a service gets a lease is proven by the voters each time
  new: 'if !n.readLease.holds(lead.term(), n.cfg.Clock()) { _, err = n.termChecks.get(ctx, lead.term()) }'
  tests: [./raftnode G8_ReadLease]

- name: takeover-during-a-lease
  guarantee: G23
  rule: a standby takes over only while the active member can get no lease
  new: 'from = c.From[:0]'
  tests: [./raftnode G23]

- name: locks-freed-of-a-member-that-has-come-back
  guarantee: locks
  rule: locks of a lost member are freed only while that member can get no lease
  new: 'from = c.Host[:0]'
  tests: [./raftnode Locks]

- name: only-voter-does-not-wait
  guarantee: G13
  rule: a node that can elect itself accepts nothing before its peers say that it was not left behind
  new: 'if n.cfg.watch.Unusable() {'
  tests: [./scripts/test/core/sim OnlyVoter]

- name: removed-by-its-service
  guarantee: G5
  rule: a node is removed although an earlier request has removed its service
  new: 'if err := n.deleteLost(ctx, lead, host, id, span); err != nil {'
  tests: [./raftnode TestRemovePeer]

- name: directories-known-too-early
  guarantee: G13
  rule: a node accepts no data directory before it has read its snapshot
  new: |
    n.cfg.directories.SetReplica(n.replica)
    n.forwarder = newForwarder(n)
  tests: [./raftnode WhileTheSnapshotIsRead]

- name: old-configuration-elects
  guarantee: G13
  rule: a node starts no election before its log registers its data directory
  new: 'if joining && false {'
  tests: [./raftnode JoinsLeadsNo]

- name: old-configuration-hears-no-leader
  guarantee: G5
  rule: a node that still reads an old part of the log hears the present leader
  new: 'if len(servers) == 0 {'
  tests: [./raftnode FirstNodeJoins]

- name: removal-forgets-its-request
  guarantee: G7
  rule: a removal or a vote keeps the idempotency key of its request
  new: 'entry, err := fsm.Encode(fsm.Meta{At: fsm.TimeOf(time.Now())}, cmd)'
  tests: [./raftnode TestRemovePeer]

- name: shown-before-committed
  guarantee: G8
  rule: a node that starts alone shows nothing that was never committed
  new: 'commit := n.raft.LastIndex()'
  tests: [./raftnode StartsAlone]

- name: refused-before-the-leader-knows
  guarantee: G5
  rule: a leader that has not caught up refuses no command for good
  new: 'if fsm.CodeOf(err) == fsm.ErrNotFinalized {'
  tests: [./raftnode Speaks]

- name: half-the-voters-suffice
  guarantee: G13, G15
  rule: a voter is not removed if only half of the others are up
  new: 'if others == 0 || 2*len(down) <= others {'
  tests: [./scripts/test/core/sim Histories]

- name: lease-during-a-removal
  guarantee: G4
  rule: the services of a node that is being removed get no lease, even if it registers them again
  new: 'lead.leases.Unblock(host)'
  tests: [./raftnode TestRemovePeer]

- name: half-a-removal
  guarantee: G5
  rule: a node is removed although it has registered its services again meanwhile
  new: 'unblock, err := func() {}, error(nil)'
  tests: [./raftnode TestRemovePeer]

- name: removed-and-refused
  guarantee: G5
  rule: the removal of a node is not refused once Raft has removed it
  new: 'if fsm.CodeOf(err) != "" {'
  tests: [./raftnode TestRemovePeer]

- name: unfit-node-counts-as-added
  guarantee: G14
  rule: a node is reported as added only once it is a member
  new: 'if server, _ := findServer(servers, id); server != nil || why != "" {'
  tests: [./raftnode AnOperatorAdds]

- name: autopilot-of-one-file
  guarantee: operation
  rule: the rules that operators set for all nodes come before the leader's configuration
  new: 'rules := n.cfg.autopilot().Over(s.Autopilot())'
  tests: [./raftnode TestLeaderFollowsTheRulesOfTheDeployment]

- name: replaced-leader-refuses
  guarantee: G7
  rule: a leader refuses a command only once a majority has confirmed that it still leads
  new: 'if _, unproven := n.readIndex(ctx, readRequester{}); unproven != nil && false {'
  tests: [./raftnode TestANodeSpeaksForItselfOnly]

- name: repeat-of-a-demoted-node-refused
  guarantee: G7
  rule: a request that had its effect is not refused because its node was demoted since
  new: 'return applyResponse{}, err'
  tests: [./raftnode TestG7_RepeatIsNotRefusedForWhatHappenedSince]

- name: repeat-refused-for-space
  guarantee: G7
  rule: a request that had its effect is not refused because the disks filled up since
  new: 'return applyResponse{}, err'
  tests: [./raftnode TestG7_RepeatIsNotRefusedForWhatHappenedSince]

- name: refused-while-an-attempt-is-in-transit
  guarantee: G7
  rule: a request counts as refused only if no attempt at it can still arrive
  new: 'if inTransit && false {'
  tests: [./raftnode TestG7_NoRefusalWhileAnAttemptIsInTransit]

- name: entry-waits-without-its-caller
  guarantee: G7
  rule: an entry waits for an appender only as long as its caller does
  new: 'if false {'
  tests: [./raftnode TestEntriesWaitForAnAppender]

- name: repeat-refused-while-it-is-queued
  guarantee: G7
  rule: a repeat is not refused while an earlier attempt waits for an appender
  new: 'if false {'
  tests: [./raftnode TestEntriesWaitForAnAppender]

- name: start-never-counts
  guarantee: G13
  rule: a start that is registered makes earlier copies older ones
  new: 'return registration.Directory == n.cfg.Directory'
  tests: [./raftnode TestRestoredDirectoryIsRefused]

- name: spare-poses-as-the-leader
  guarantee: G13
  rule: a node without a vote ends no other by saying that it leads
  new: 'return !known || leader == string(s.ID)'
  tests: [./raftnode FalseLeader]

- name: quiet-commit-not-announced
  guarantee: G5
  rule: followers learn at once of a commit that no other follows
  new: '_ = index'
  tests: [./raftnode TestFollowersLearnAtOnce]

- name: report-waits-for-ever
  guarantee: G5
  rule: a member's report is committed even if no other entry follows it
  new: '_ = reportBatchDelay'
  tests: [./raftnode TestReportsShare]

- name: reader-of-any-term
  guarantee: G8
  rule: a reader confirms the leader only in the leader's term
  new: 'if r.id == n.cfg.ID || n.cfg.directories.Check(r.id, r.Directory) != nil {'
  tests: [./raftnode G8_AReader]

- name: reader-and-leader-of-five
  guarantee: G8
  rule: a reader and the leader prove a term only if they are a majority
  new: 'return err == nil && bothVote'
  tests: [./raftnode G8_AReader]

- name: late-lease-question-not-repeated
  guarantee: G5
  rule: a question for a lease that hangs does not cost the lease
  new: 'asking.Go(func() { answers <- result[A]{err: fsm.ErrNoLeader} })'
  tests: [./raftnode TwoLostQuestions]

- name: grants-kept-over-another-term
  guarantee: G3, G16
  rule: a leader keeps its grants only if it also led in the previous term
  new: 'if last != nil && last.ready() {'
  tests: [./raftnode KeepsItsGrants]

- name: lease-before-applied
  guarantee: G3, G10
  rule: a lease counts once what the leader had committed is applied
  new: 'return l.node.Wait(ctx, min(index, 1))'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/test/core/sim]

- name: lease-while-replication-stands-still
  guarantee: G4
  rule: a member that has not applied the log up to its last lease gets no new one
  new: 'if index := lead.leases.UnappliedIndex(q.Host, q.Applied); index > 0 && q.Duration == 0 {'
  tests: [./raftnode ReplicationStands]

- name: wait-counts-from-an-earlier-term
  guarantee: G3, G16
  rule: a new leader's wait counts from a moment at which it led in this term
  new: '_ = inherited'
  tests: [./raftnode TermThatIsLed]

- name: proof-names-no-service
  guarantee: G3
  rule: the proof for a lease names its service to the voters
  new: '_ = q.Host'
  tests: [./raftnode NewLeader]

- name: return-of-another-term
  guarantee: G3
  rule: a lease is given back only to the leader that its holder knew
  new: 'if r.Term == 0 {'
  tests: [./raftnode GivenBack]

- name: lease-returned-by-another-node
  guarantee: G3
  rule: a node gives back only the leases of its own services
  new: 'if err := requireSelf(from, svc.Node); err != nil && from == "" {'
  tests: [./raftnode GivenBack]

- name: election-ignores-the-disks
  guarantee: G5
  rule: a candidate waits as long as the disks need
  new: 'timeout := configured + min(sync, 0)'
  tests: [./raftnode Election]

- name: election-timeout-stays
  guarantee: G5
  rule: the election timeout grows after each failure
  new: 'return min(timeout<<min(failed, 0), raftshim.MaxElectionTimeout)'
  tests: [./raftnode Election]

- name: old-format-served
  guarantee: upgrade
  rule: a node with an old log format proposes nothing, reads nothing, and asks for no lease
  new: 'if format > 0 {'
  tests: [./raftnode OldFormat]

- name: format-1-raised-in-one-step
  guarantee: G17
  rule: the rules of 0.1.0 end before format 3 records the volumes that have missed a failover
  new: 'if old == 0 {'
  tests: [./raftnode OldFormat]
