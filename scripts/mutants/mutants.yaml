# Safety rules of the source, each broken in one place. The comment //mutant:NAME marks
# that place, so the code can move and its text can change.
#
#   new     replaces the marked line; without it, the line is removed
#   lines   how many lines are replaced, if more than the marked one
#   tests   tried in this order: a package, or a package and a regular expression for tests
#   quick   the first of the tests kills the mutant within seconds

# --- what the state admits, refuses and remembers

- name: epoch-not-compared
  guarantee: G3, G10
  rule: a call is admitted only if the driver was told the committed epoch
  new: 'case told == 0:'
  tests: [./fsm TestReopenedSiteKeepsTheVolumesThatFailed, ./fsm, ./driverhost, ./scripts/sim]
  quick: true

- name: gate-open-while-draining
  guarantee: G3
  rule: from the request on, no gate of the cluster is open
  new: 'if f, ok := s.unfinished(cl.Name); ok && f.Phase == Promoting {'
  tests: [./fsm TestGroupFailover, ./fsm, ./driverhost, ./scripts/sim]
  quick: true

- name: told-before-drain
  guarantee: G3
  rule: while a failover drains or promotes, a member owes only its drain or promotion
  new: 'if f, ok := s.unfinished(cl.Name); ok && f.Phase != Switching && told == cl.Epoch {'
  tests: [./fsm TestD3_TheNextLeaderResumes, ./fsm, ./driverhost, ./scripts/sim]
  quick: true

- name: not-told-after-restart
  guarantee: G10, D4
  rule: a driver that has just started is told the site, even if its predecessor was told
  new: 'case svc.Reported.Epoch != cl.Epoch || svc.Reported.Error != "":'
  tests: [./fsm TestG10_LateMembersAreToldBeforeTheyServe, ./fsm, ./driverhost, ./scripts/sim]
  quick: true

- name: second-failover-accepted
  guarantee: G1
  rule: a cluster has one unfinished failover
  new: 'if f, ok := s.unfinished(c.Cluster); ok && f.Phase != Switching && f.Target == c.Target {'
  tests: [./fsm TestG1_OneUnfinishedFailover, ./fsm, ./scripts/sim]
  quick: true

- name: switching-failover-left-unfinished
  guarantee: G1
  rule: a request ends an earlier failover whose switch is committed, in the same entry
  tests: [./fsm RequestEnds, ./scripts/sim]
  quick: true

- name: switching-failover-ended-by-a-refused-request
  guarantee: G14
  rule: a refused request, and a request for the site in use, end no failover
  new: |
    s.endSwitched(cl, c.ID, m)
    f := &Failover{
  tests: [./fsm RequestForTheSiteInUse]

- name: refusal-advises-a-refused-abort
  guarantee: G9
  rule: a refusal advises an abort only where one is accepted
  new: 'if !f.Phase.Terminal() {'
  tests: [./fsm RefusalsWhileFailingOver]

- name: unknown-target-accepted
  guarantee: G14, D2
  rule: a target that no member is configured with is refused
  new: 'if len(target) > 64 && !slices.Contains(allowed, target) {'
  tests: [./fsm TestD2_AnUnknownTargetIsRefusedBeforeAnythingChanges, ./fsm, ./scripts/sim]
  quick: true

- name: abort-after-an-earlier-claim
  guarantee: G9
  rule: a failover that an executor of any attempt has claimed is not aborted
  new: 'func (f *Failover) abortable() bool { return !f.Phase.Terminal() && (f.ClaimIndex == 0 || f.Ended) }'
  tests: [./fsm TestCommandsAreRefused, ./fsm, ./scripts/sim]
  quick: true

- name: assign-without-claim-index
  guarantee: G16
  rule: Assign is refused if there is a claim that the leader had not seen
  new: 'if c.Term != m.Term {'
  tests: [./fsm TestG16_ReplacedExecutorHasNoEffect, ./fsm, ./scripts/sim]
  quick: true

- name: plan-of-another-term
  guarantee: G3, G16
  rule: a decision is valid only in the term in which the leader looked
  new: 'if c.ClaimIndex != f.ClaimIndex {'
  tests: [./fsm TestCommandsAreRefused, ./fsm, ./scripts/sim]
  quick: true

- name: report-of-an-old-claim
  guarantee: G16
  rule: an executor's report is valid only under its latest claim
  new: 'if err == nil && (claim == 0 || f.Ended) {'
  tests: [./fsm TestG16_ReplacedExecutorHasNoEffect, ./fsm, ./driverhost, ./scripts/sim]
  quick: true

- name: executor-not-compared
  guarantee: G16
  rule: only the executor that was assigned can claim
  new: 'if f.Ended {'
  tests: [./fsm TestG16_ReplacedExecutorHasNoEffect, ./fsm, ./scripts/sim]
  quick: true

- name: replaced-attempt-forgotten
  guarantee: G9
  rule: a replaced attempt that had claimed may have promoted something
  new: 'next.Unknown = f.Unknown'
  tests: [./fsm TestG9_NothingPromotedLeavesMembersServingElseGatesStayClosed, ./fsm, ./scripts/sim]
  quick: true

- name: refusal-after-unknown-opens
  guarantee: G9
  rule: a refusal after an unknown outcome leaves the gates closed
  new: 'case !f.Unknown || !c.Held:'
  tests: [./fsm TestG9_GroupDoesNotOpenWhatItsClusterHolds, ./fsm, ./scripts/sim]
  quick: true

- name: nothing-begun-counts-as-unknown
  guarantee: G9
  rule: an attempt that has begun nothing leaves no outcome unknown
  lines: 3
  new: |
    }
    next.Unknown = true
  tests: [./fsm G9, ./driverhost G9]

- name: replaced-attempt-counts-as-not-begun
  guarantee: G9
  rule: an attempt that claimed and did not end may have promoted something, whatever later attempts report
  new: 'func (f *Failover) mayHavePromoted() bool { return f.Unknown || f.ClaimIndex != 0 && !f.Ended && len(f.NotBegun) == 0 }'
  tests: [./fsm G9]

- name: begun-reported-as-not-begun
  guarantee: G9
  rule: the file driver says that nothing was begun only before its first effect
  new: 'if err != nil && (!touched || true) {'
  tests: [./driverhost/file NotBegun]

- name: bare-host-means-the-first-cluster
  guarantee: G14
  rule: a name that means several clusters is refused
  new: 'case len(found) > 1 && host == "":'
  tests: [./api HostOfSeveral]

- name: failed-creation-promoted
  guarantee: G6
  rule: a volume whose creation has failed is not promoted
  new: 'v.Status = StatusError'
  tests: [./fsm NeverCreated]

- name: reopened-under-the-same-epoch
  guarantee: G9
  rule: a site that was demoted and opened again gets a new epoch
  new: 'if c.Reopened && cl.Held {'
  tests: [./fsm TestReopenedSiteKeepsTheVolumesThatFailed, ./fsm, ./scripts/sim]
  quick: true

- name: switch-without-results
  guarantee: G6, D6
  rule: the switch is refused while results are missing
  new: 'if results > want {'
  tests: [./fsm TestG6_ReadersSeeNoneOfTheSwitchOrAllOfIt, ./fsm, ./driverhost, ./scripts/sim]
  quick: true

- name: results-after-the-switch
  guarantee: G6, D6
  rule: readers see a switch and its results together
  new: 'if !ok || st.Epoch != 0 || v.unmade() || st.Group != "" && st.Group != v.GroupID {'
  tests: [./fsm TestReopenedSiteKeepsTheVolumesThatFailed, ./fsm, ./scripts/sim]
  quick: true

- name: staged-results-kept
  guarantee: G6, G16
  rule: a new attempt or claim drops what an earlier one has staged
  new: 'if st, ok := s.staged.Get(cluster); ok && st.Cluster == "" {'
  tests: [./fsm TestD6_TheSwitchAndItsResultsAreOneCommit, ./fsm, ./scripts/sim]
  quick: true

- name: epoch-stays
  guarantee: G2
  rule: every switch has an epoch of its own
  new: 'cl.Epoch, cl.Claim, cl.Claims = max(cl.Epoch, 2), f.ClaimIndex, ""'
  tests: [./fsm TestReopenedSiteKeepsTheVolumesThatFailed, ./fsm, ./driverhost, ./scripts/sim]
  quick: true

- name: registration-rewrites-the-cluster
  guarantee: G11, D3
  rule: starting a member changes nothing about its cluster
  new: |
    started := new(*cl)
    started.ReplicationStatus = ReplicationEnabled
    s.putCluster(started, m)
    svc.Targets = slices.Compact(slices.Sorted(slices.Values(c.Targets)))
  tests: [./fsm TestG11_StartUpChangesNothingAboutTheCluster, ./fsm, ./driverhost, ./scripts/sim]
  quick: true

- name: freeze-forgets-members
  guarantee: G12, D5
  rule: a freeze applies to the cluster and to every member
  new: 'if !v.Disabled && v.Host == owner {'
  tests: [./fsm TestG12_FreezeAndThawAreSymmetric, ./fsm, ./scripts/sim]
  quick: true

- name: operation-of-an-old-epoch
  guarantee: G3
  rule: the end of a call from before a switch is ignored
  new: 'if !ok {'
  tests: [./fsm TestOperationsOfAnOlderEpochAreRepeated, ./fsm, ./scripts/sim]
  quick: true

- name: request-id-ignored
  guarantee: G7
  rule: a request id that was applied before changes nothing
  new: 'if seen, refusal := s.requests.repeated(m.Request); seen && refusal != nil {'
  tests: [./fsm TestG7_OneRequestIDHasOneEffect, ./fsm, ./raftnode, ./scripts/sim]
  quick: true

- name: requests-forgotten-early
  guarantee: G7
  rule: a request id is remembered for ten minutes
  new: 'rememberedFor = Time(7 * time.Minute / time.Microsecond)'
  tests: [./fsm TestG7_]
  quick: true

- name: requests-remembered-by-count
  guarantee: G7
  rule: request ids are remembered for that long even at full speed
  new: 'maxRequests   = 1 << 14'
  tests: [./fsm TestG7_]
  quick: true

- name: requests-without-bound
  guarantee: limits
  rule: the number of remembered request ids is bounded
  new: 'if r.age-g.ended <= rememberedFor {'
  tests: [./fsm TestRequests]
  quick: true

- name: request-clock-of-one-leader
  guarantee: G7
  rule: a leader whose clock is ahead does not make the log forget request ids early
  new: 'r.age += max(at-r.clock, 0)'
  tests: [./fsm TestG7_]
  quick: true

- name: request-key-reused
  guarantee: G7
  rule: an idempotency key that is used again for another request is refused
  new: 'case a.asked() != asked && a == 0:'
  tests: [./fsm TestG7_]
  quick: true

- name: request-of-any-user
  guarantee: G7
  rule: the same idempotency key of two users means two requests
  new: 'scope := strings.Join([]string{"lockstep", x.Project, x.Request.Method, x.Request.URL.Path, key}, "\x00")'
  tests: [./api TestAKey]

- name: request-of-any-body
  guarantee: G7
  rule: the same idempotency key with another body is another request
  new: 'asked := sha256.Sum256([]byte(scope + "\x00" + x.Query.Encode() + string(body[:0])))'
  tests: [./api TestAKey]

- name: repeat-is-refused
  guarantee: G7
  rule: a repeated request gets the answer of the first one, even if a new one would be refused now
  new: 'if _, err = x.repeated(); err != nil || !x.Repeated {'
  tests: [./api TestARepeat]

- name: repeat-refused-by-a-node-that-is-behind
  guarantee: G7
  rule: a node catches up with the log before it refuses a request that may be a repeat
  new: 'if refused == nil || !keyed || !Final(refused) {'
  tests: [./api TestARepeat]

- name: failure-staged-twice-counts-twice
  guarantee: G6, D6
  rule: the last result of each volume counts, and counts once
  new: 'if old.Failed && !r.Failed {'
  tests: [./fsm D6]

# --- what the leader decides

- name: silent-member-counts-as-drained
  guarantee: G3
  rule: Plan waits for a member that has not drained until its lease must have ended
  new: 'return v.State == MemberStateWaiting && o.Live[v.Host]'
  tests: [./fsm TestPlan, ./fsm, ./scripts/sim]
  quick: true

- name: silent-executor-replaced
  guarantee: G16
  rule: Plan replaces an executor when its lease must have ended
  new: 'return o.Live[f.Executor]'
  tests: [./fsm TestPlan, ./fsm, ./scripts/sim]
  quick: true

- name: no-deadline-for-a-drain
  guarantee: G5
  rule: a member that does not drain in time is refused its next lease
  new: 'left = 1000*o.Limits.Drain - o.lasted(f)'
  tests: [./fsm TestOverdue, ./fsm, ./scripts/sim]
  quick: true

- name: attempts-without-end
  guarantee: G5
  rule: a failover ends after a limited number of attempts
  new: 'case f.Attempt-f.Unclaimed >= 1000*o.Limits.Attempts:'
  tests: [./fsm TestG5_EveryFailoverEnds, ./fsm, ./scripts/sim]
  quick: true

- name: unclaimed-attempt-waits
  guarantee: G5
  rule: an attempt that its executor does not claim goes to another member
  new: 'if !f.promoting(o) {'
  tests: [./fsm Plan]
  quick: true

- name: unclaimed-attempts-use-up-the-tries
  guarantee: G5
  rule: an attempt that no executor claimed does not count towards that limit
  new: 'next.Unclaimed += 0'
  tests: [./fsm Plan]
  quick: true

- name: drained-though-something-may-work
  guarantee: G3
  rule: a member without a driver reports its drain only if no process of a driver is left at work
  new: 'if err != nil {'
  tests: [./driverhost MemberWhoseDriver]

- name: new-leader-does-not-wait
  guarantee: G3, G16
  rule: a new leader counts no member as gone before earlier grants have run out
  new: 'earlier := lead.inherited + min(0, span)'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/sim]

- name: grants-kept-over-another-term
  guarantee: G3, G16
  rule: a leader keeps its grants only if it also led in the previous term
  new: 'if last == nil || !last.ready() {'
  tests: [./raftnode KeepsItsGrants]

- name: own-grants-forgotten
  guarantee: G3, G16
  rule: a leader that succeeds itself still waits for the leases that it has granted
  new: 'lead.grants[host] = grant{expiry: min(g.expiry, 0)}'
  tests: [./raftnode KeepsItsGrants]

- name: longer-leases-of-before
  guarantee: G3
  rule: a new leader waits for the longest lease that an earlier one may have granted
  new: 'earlier := lead.inherited + lead.node.cfg.Lease.graceFor(min(0, span))'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/sim]

- name: grace-too-short
  guarantee: G3, G16
  rule: a member counts as gone only when its lease and its calls must have ended
  new: 'g.expiry = max(g.expiry, now+span/3)'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/sim]

- name: longer-lease-under-the-own-grace
  guarantee: G3
  rule: a leader waits for a lease that outlasts its own grace
  new: 'g.expiry = max(g.expiry, now+lead.node.cfg.Lease.graceFor(min(0, span)))'
  tests: [./raftnode ConfiguredDifferently]

- name: lease-beyond-the-registered-span
  guarantee: G3
  rule: a lease is granted only if the next leader would wait for it
  new: 'case registered < 0:'
  tests: [./raftnode ConfiguredDifferently]

- name: confirmation-not-recorded
  guarantee: G3, G16
  rule: a voter records when it has confirmed a term
  new: '_ = now'
  tests: [./raftnode NewLeader]

- name: restart-forgets-confirmations
  guarantee: G3, G16
  rule: a voter that has restarted may have confirmed a term until then
  new: 'n.confirmed.last, n.confirmed.earlier = n.began-time.Hour, n.began-time.Hour'
  tests: [./raftnode NewLeader]

- name: quiet-by-a-fast-clock
  guarantee: G3, G16
  rule: a voter allows for the error of its clock when it says how long ago that was
  new: 'return termAnswer{Term: term, Quiet: now - c.earlier}'
  tests: [./raftnode NewLeader]

- name: longest-quiet-counts
  guarantee: G3, G16
  rule: the latest confirmation among a majority counts
  new: 't.quiet = max(t.quiet%math.MaxInt64, a.Quiet)'
  tests: [./raftnode NewLeader]

- name: voters-not-asked-for-the-last-lease
  guarantee: G3, G16
  rule: a new leader waits from the last confirmation of an earlier term
  new: 'confirmed := n.cfg.Clock() - 2*votes.quiet'
  tests: [./raftnode NewLeader]

- name: earlier-voters-forgotten
  guarantee: G3, G16
  rule: a new leader waits from the last change of the voters
  new: 'return min(elected, confirmed)'
  tests: [./raftnode NewLeader]

- name: snapshot-hides-a-change-of-voters
  guarantee: G3, G16
  rule: a snapshot counts as a change of the voters
  new: '_ = r.Reconfigured'
  tests: [./raftnode/internal/replica Reconfigured]

- name: no-time-to-ask-a-new-leader
  guarantee: G5
  rule: members have time to ask a new leader before they count as gone
  new: 'return max(earlier, lead.grants[host].expiry)'
  tests: [./raftnode NewLeader]

- name: no-time-to-report-a-stuck-driver
  guarantee: G3
  rule: a member that asks for a lease in vain has time to report a stuck driver
  new: 'g.expiry = max(g.expiry, g.current)'
  tests: [./raftnode AsksInVain]

- name: inequality-not-checked
  guarantee: G3
  rule: a configuration whose grace is too short is refused
  new: 'if least := t.LeastGrace(t.Span()); t.Grace <= 0 {'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode]

- name: grants-before-its-barrier
  guarantee: G3
  rule: a new leader grants no lease before it has applied all that was committed
  new: 'if lead == nil || n.cfg.watch.Dead() || n.raft == nil && !lead.ready() || n.raft != nil && (n.raft.State() != raft.Leader || lead.ready() && n.raft.CurrentTerm() != lead.term()) {'
  tests: [./raftnode CaughtUp]

- name: no-proof-by-voters
  guarantee: G4, G8
  rule: a majority of voters confirms the term before a lease is granted
  new: 'err = ctx.Err()'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/sim]

- name: proof-counts-non-voters
  guarantee: G4, G8
  rule: the answer of a non-voter proves nothing
  new: 'if server.Suffrage == raft.Voter || server.ID != "" {'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/sim]

- name: majority-of-one
  guarantee: G4, G8
  rule: the proof needs more than half of the voters
  new: 'if votes.confirmed < 1 {'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/sim]

- name: emptied-disk-votes
  guarantee: G3, G13
  rule: a voter that has lost its data directory may not vote
  new: 'if is.Follows(known) || is.ID != known.ID {'
  tests: ['./raftnode Emptied|Restored', ./raftnode, ./scripts/sim]

- name: gossip-changes-members
  guarantee: G3, G13
  rule: only a node's own answer changes the Raft configuration, never what gossip says about the node
  new: 'return append(n.peers.Peers(), identity.Peer{ID: self.Node, Meta: self.Meta, Alive: true})'
  tests: [./raftnode GossipAlone, ./raftnode]

- name: member-changed-on-an-old-answer
  guarantee: G3, G13
  rule: the leader asks a node again right before it changes the configuration because of that node
  new: '_ = n.meetNow'
  tests: [./raftnode LeaderAsks, ./raftnode]

- name: impostor-beside-a-node-that-answers
  guarantee: G3, G13
  rule: a node that answers with the known data directory is that node, even if another one answers under its name
  new: '_ = m.claim'
  tests: [./raftnode AnswersThat, ./raftnode]

- name: other-node-answers
  guarantee: G3, G13
  rule: the answer of another node proves nothing
  new: 'if i.Meta.Deployment != deployment {'
  tests: [./raftnode AnswersThat, ./raftnode]

- name: proven-address-not-dialled
  guarantee: G1
  rule: Raft dials a peer at the newest address that the peer has proved
  new: 'return raft.ServerAddress(id) + nodeSeparator + configured'
  tests: [./raftnode/internal/wire DialsTheProven, ./raftnode]

- name: impostor-is-dialled
  guarantee: G3, G13
  rule: a node that works on an older copy of its data directory proves no address
  new: 'case is.ID == "":'
  tests: [./raftnode AnswersThat, ./raftnode]

- name: address-corrected-while-replicating
  guarantee: limits
  rule: the leader does not correct the address of a server in the configuration
  new: 'if s, ok := m.servers[id]; ok && string(s.Address) == peer.Meta.Raft || m.replaced(peer) || m.taken(peer) {'
  tests: [./raftnode/internal/membership TestStep]

- name: older-copy-votes
  guarantee: G3, G13
  rule: a voter that works on an older copy of its data directory may not vote
  new: 'if is.Follows(known) || is.ID == known.ID {'
  tests: ['./raftnode Emptied|Restored', ./raftnode, ./scripts/sim]

- name: executor-without-a-driver
  guarantee: G5
  rule: a member without a working driver executes no failover
  new: 'if o.Live[svc.Host] && s.Foreign(svc.Host) == nil && svc.hasTarget(f.Target) {'
  tests: [./fsm Plan]
  quick: true

- name: volumes-for-a-member-without-a-driver
  guarantee: G14
  rule: a service without a working driver gets no new volumes, and is shown as such
  new: 'return driverError(v.Reported.Error)'
  tests: [./api ServiceWithoutADriver, ./fsm]
  quick: true

- name: removal-of-any-directory
  guarantee: G5
  rule: a removal removes a node only with the data directory that the removal names
  new: 'case node.Directory.ID != c.Directory && c.ID == "":'
  tests: [./fsm Refus, ./raftnode Removal, ./raftnode, ./scripts/sim]
  quick: true

- name: added-before-registered
  guarantee: G5
  rule: a node is registered with its data directory before it is added
  new: 'if err := ctx.Err(); err != nil {'
  tests: [./raftnode Registered]

- name: log-hides-the-state
  guarantee: G5
  rule: log entries that are already applied do not override the data directories in the state
  new: 'if entry.index > 0*applied {'
  tests: ['./raftnode/internal/roster Known|Emptied|Restored', ./raftnode]

- name: snapshot-hides-the-log
  guarantee: G3, G13
  rule: a data directory that is registered in the log counts before that entry is applied
  new: 'if applied == 0 {'
  tests: ['./raftnode/internal/roster Known|Emptied|Restored', ./raftnode]

- name: rotation-takes-new-space
  guarantee: G5
  rule: the log holds the space of its next segment before the disk is full
  new: 'if f.spare.size() < segmentSpace(size) || f.spare.path != path {'
  tests: [./raftnode/internal/disk SpareSegment, ./raftnode]

- name: full-disk-keeps-nodes-stopped
  guarantee: G5
  rule: a node starts on a full disk, with space that it has held for a snapshot
  new: 'if errors.Is(err, unix.EDQUOT) {'
  tests: [./raftnode/internal/disk StartOnAFullDisk]

- name: start-without-held-inodes
  guarantee: G5
  rule: a node starts on a disk without inodes, with those that it has held
  new: 'WriteDurably(path, content))'
  tests: [./raftnode/internal/disk StartOnAFullDisk]

- name: snapshot-without-held-inodes
  guarantee: G5
  rule: a node saves snapshots on a disk without inodes, with those that it has held
  new: 'if err := r.space.release(); err != nil {'
  tests: [./raftnode WithoutInodes]

- name: freed-segment-given-away
  guarantee: G5
  rule: on a full disk, the log keeps the space of a segment that it deletes
  new: '_ = f.freed'
  tests: [./raftnode/internal/disk SpareSegment]

- name: new-node-believes-its-first-leader
  guarantee: trust
  rule: a node with an empty log accepts no entries from a leader that most other nodes do not know as a voter
  new: 'return deny.Load() > confirm.Load()+16'
  tests: [./raftnode FormerNode]

- name: uncommitted-index-seals
  guarantee: G5
  rule: a segment index that was not committed is wiped before the log is opened
  new: 'if tail, err = readTail(file); err != nil || tail.walked >= tail.end {'
  tests: [./raftnode/internal/disk AWALOpens, ./raftnode]

- name: sealed-segment-stays-last
  guarantee: G5
  rule: a segment whose seal is committed gets its successor before the log is opened
  new: 'if err != nil || tail.index >= 0 {'
  tests: [./raftnode/internal/disk AWALOpens, ./raftnode]

- name: configuration-of-an-earlier-term
  guarantee: G13
  rule: a configuration proves something only together with an entry of the term that it was read in
  new: |
    _ = term
    return n.commitsIn(ctx, n.raft.CurrentTerm())
  tests: [./raftnode ConfigurationOfAnEarlierTerm]

- name: readmitted-before-the-deletion-is-decided
  guarantee: G3, G16
  rule: a service whose deletion may still be committed gets no lease in this term
  new: 'if decided(err) || err != nil {'
  tests: [./raftnode TestRemovePeer]

- name: moved-from-a-member-that-has-come-back
  guarantee: G16
  rule: operations of a lost member are moved only while that member can get no lease
  new: 'from = c.From[:0]'
  tests: [./raftnode WhatIsMoved]
  quick: true

- name: moved-call-goes-on
  guarantee: G16
  rule: a call ends when its service no longer owes it
  new: '_, token, err := g.check(purpose{call: a.call})'
  tests: [./driverhost Moved]
  quick: true

- name: moved-call-begins
  guarantee: G16
  rule: a call that its service no longer owes is not begun
  new: 'held, token, err := g.check(purpose{call: p.call})'
  tests: [./driverhost Gate]
  quick: true

- name: thawed-while-another-freezes
  guarantee: G12
  rule: one member at a time tells the driver of a freeze or thaw
  new: 'if old.FreezeOwner == "" {'
  tests: [./fsm D5_]
  quick: true

- name: last-majority-removed
  guarantee: G13, G15
  rule: a voter without which no majority is up is not removed
  new: 'if others == 0 || len(down) < others {'
  tests: [./raftnode RemovePeer]
  quick: true

- name: locked-out-though-not-deleted
  guarantee: G5
  rule: a service gets leases again if its deletion was not begun
  tests: [./raftnode TestRemovePeer]

- name: half-the-voters-have-space
  guarantee: G5
  rule: commands that grow the state need a majority of voters with free space
  new: 'if len(lead.space.short) == 0 || 2*(lead.space.roomy+1) >= lead.space.of {'
  tests: [./raftnode SpaceOfAMajority]

- name: claim-has-no-time-of-its-own
  guarantee: G5
  rule: the time of a step counts from its beginning, also within one attempt
  new: 'if !known || is.phase != f.Phase || is.attempt != f.Attempt {'
  tests: [./raftnode PaceOfAnAttempt]

- name: leadership-of-an-older-term
  guarantee: G8, G16
  rule: what a leader knew in an earlier term is ignored
  new: 'if lead == nil || n.cfg.watch.Dead() || !lead.ready() || n.raft.State() != raft.Leader {'
  tests: [./raftnode LeadershipOfAnOlderTerm]

# --- what Raft is shown of its leader's messages

- name: snapshot-that-is-late
  guarantee: G13
  rule: a snapshot of entries that are already applied is not installed
  new: 'if ok && install.LastLogIndex+1 == 0 {'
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

- name: replication-is-pipelined
  guarantee: G5
  rule: a follower that once answered without success is still sent the next entries
  new: 'const RPCsInFlight = 2'
  tests: [./raftnode/internal/wire RefusedEntries, ./raftnode, ./scripts/sim]

- name: installing-for-ever
  guarantee: G13
  rule: the end of the log can be cut off once a snapshot is installed or refused
  tests: [./raftnode/internal/raftshim SnapshotsThatCome]

- name: mark-lowered-after-the-truncation
  guarantee: G13
  rule: the mark of the log's end never lies beyond the log
  lines: 5
  new: |
    if err == nil {
      err = g.LogStore.DeleteRange(first, last)
    }
    if err == nil && last >= end && first > 0 {
      err = g.mark.lower(first - 1)
  tests: [./raftnode/internal/disk MarkIsLowered]

- name: stopped-process-blames-its-disk
  guarantee: G5
  rule: the time in which a process was stopped does not count as waiting for its disk
  new: 'w.waited += now.Sub(w.looked)'
  tests: [./raftnode/internal/disk StoppedProcess]

- name: directory-locked-by-a-process-that-starts
  guarantee: G13
  rule: a closed data directory can be opened while another process with copies of all descriptors is being started
  new: 'return lock.Close()'
  tests: [./raftnode/internal/disk DirectoryIsReleased]

# --- how a member holds its lease

- name: lease-from-the-answer
  guarantee: G4
  rule: a lease counts from before it was asked for
  new: 'l.extend(max(asked, l.node.cfg.Clock()) + l.timing.Duration)'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/sim]

- name: lease-before-applied
  guarantee: G3, G10
  rule: a lease counts once what the leader had committed is applied
  new: 'if err := l.node.Wait(ctx, min(index, 1)); err != nil {'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/sim]

- name: lease-without-an-answer
  guarantee: G4
  rule: of several leases, only those that the leader's answer names are renewed
  new: 'case !answered && false:'
  tests: [./raftnode Renewals]
  quick: true

- name: refused-among-several-leases
  guarantee: G4
  rule: a lease that the leader refuses is not renewed with the others
  new: 'case false:'
  tests: [./raftnode Renewals]
  quick: true

- name: lease-does-not-lapse
  guarantee: G4, G15
  rule: a lease ends at its deadline
  new: 'if l.held != nil && now >= l.deadline+l.timing.Grace {'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/sim]

- name: lease-revived-after-a-sleep
  guarantee: G4
  rule: an answer does not revive a lease that expired while the machine slept
  tests: [./raftnode G4_Lease]

- name: lease-outlives-a-sleep
  guarantee: G4
  rule: a lease that expired while the machine slept has ended for the next caller, whatever its timer says
  tests: [./raftnode G4_Lease]

# --- the gate, the drain, the executor

- name: gate-ignores-the-state
  guarantee: G3, G10
  rule: the gate asks the applied state for every call
  new: |
    err = s.Admit(g.host, g.told, p.call)
    if g.told != 0 {
      err = nil
    }
    switch {
  tests: [./driverhost TestFreezeAndThawReachTheDriver, ./driverhost, ./scripts/sim]

- name: gate-ignores-the-lease
  guarantee: G4, G15
  rule: without a lease the gate admits nothing
  new: 'held = context.Background()'
  tests: [./driverhost TestG4_LeaseLost, ./driverhost, ./scripts/sim]

- name: running-calls-go-on
  guarantee: G3
  rule: a call in flight is cancelled when the state no longer admits it
  new: '_ = a'
  tests: [./driverhost TestG3_DrainWaitsForTheCallsInFlight, ./driverhost, ./scripts/sim]

- name: told-kept-over-a-restart
  guarantee: G10
  rule: what a driver was told is forgotten when its process ends
  new: 'g.told = max(g.told, epoch)'
  tests: [./driverhost TestG10_RestartedDriverIsToldTheSiteAgain, ./driverhost, ./scripts/sim]

- name: drain-does-not-wait
  guarantee: G3
  rule: a member reports its drain only when no call is in flight
  new: 'if err := context.Cause(wanted); err != nil {'
  tests: [./driverhost TestG3_DrainWaitsForTheCallsInFlight, ./driverhost, ./scripts/sim]

- name: hung-call-has-the-whole-drain
  guarantee: G5
  rule: in a forced failover, a call that hangs is ended with its process
  new: 'return record.ID, false'
  tests: [./driverhost HoldUp]

- name: planned-calls-killed
  guarantee: G5
  rule: in a planned failover, a call has the whole time of a drain
  new: 'return record.ID, true'
  tests: [./driverhost HoldUp]

- name: drain-waits-for-the-next-driver
  guarantee: G5
  rule: a service whose driver has ended reports its drain before the next driver is opened
  tests: [./driverhost HoldUp]

- name: hung-open-has-the-whole-drain
  guarantee: G5
  rule: in a forced failover a driver that hangs while it opens is ended
  tests: [./driverhost OpenThatHangs]

- name: hung-open-goes-on
  guarantee: G5
  rule: a driver that hangs while it opens ends with its process when it is no longer wanted
  new: 'stop := func() bool { return true }'
  tests: [./driverhost/process NoLongerWanted]

- name: hung-start-shown-as-current
  guarantee: G10
  rule: a member whose driver does not open, or does not take its site, is an error after 10 seconds
  new: 'const answerWithin = 1000 * time.Hour'
  tests: [./driverhost HungSite]

- name: hung-target-promoted
  guarantee: G9
  rule: a driver is not asked to promote a site that did not answer
  new: 'if !w.unreachable(sites, "") {'
  tests: [./driverhost NotPromoted]

- name: worker-edge-triggered
  guarantee: G5, G10
  rule: a worker does what it owes, whether it saw the change or not
  lines: 2
  new: |
    first, _, _ := w.nextTask()
    for ctx.Err() == nil {
      task, due, changed := w.nextTask()
      due = due && task != first
  tests: [./driverhost TestG9_DriverErrorDecidesTheReport, ./driverhost, ./scripts/sim]

- name: failback-without-a-name
  guarantee: G3, D1
  rule: a driver is told the site by name, default included
  new: 'Token: Token{Epoch: task.Epoch, Claim: task.Claim}, ActiveBackendID: map[bool]string{false: task.Target}[task.Target == fsm.DefaultBackendID], Identity: w.identity(task.Target),'
  tests: [./driverhost TestG10_RestartedDriverIsToldTheSiteAgain, ./driverhost, ./scripts/sim]

- name: claim-outlives-its-lease
  guarantee: G16
  rule: the claim and the call belong to one unbroken lease
  new: 'if now, _ := w.svc.Lease.Current(); err == nil && now == nil {'
  tests: [./driverhost TestG16_ClaimAndCallBelongToOneLease, ./driverhost, ./scripts/sim]

- name: promotion-outlives-the-claim
  guarantee: G16
  rule: the call of a promotion ends with its lease and its claim
  new: 'claimed, forget := w.whileClaimed(context.WithoutCancel(leased), a)'
  tests: [./driverhost TestG16_ClaimAndCallBelongToOneLease, ./driverhost, ./scripts/sim]

- name: unknown-reported-as-refusal
  guarantee: G9
  rule: only the driver's own word says that nothing is promoted
  new: 'return errors.Is(err, ErrInvalidReplicationTarget) || errors.Is(err, ErrUnableToFailOver) || err != nil'
  tests: [./driverhost TestProcessOfADriver, ./driverhost, ./scripts/sim]

- name: failed-before-reopening
  guarantee: G9
  rule: a planned failover fails only after the old site is open again
  new: 'err = context.Cause(ctx)'
  tests: [./driverhost TestPlannedSwitchover, ./driverhost, ./scripts/sim]

- name: one-request-for-every-claim
  guarantee: G16
  rule: no two calls of a promotion have the same token, however often its executor claims
  new: 'if _, err := w.cfg.Proposer.Propose(ctx, uuid.NewSHA1(uuid.Nil, []byte(task.Failover)).String(), cmd); err != nil {'
  tests: [./driverhost G16]

- name: reopened-without-the-claim
  guarantee: G16
  rule: the old site is opened again under the claim, or not at all
  new: 'var err error'
  tests: [./driverhost G16]

- name: operation-ends-at-a-later-epoch
  guarantee: G3
  rule: an operation is reported at the epoch under which its call was made
  new: 'end := fsm.EndOperation{Operation: op.ID, Host: w.svc.Host, Epoch: w.gate.lastTold(), Update: update, Size: did.SizeGiB}'
  tests: [./driverhost OperationIsRepeated]

- name: told-although-cancelled
  guarantee: G10
  rule: a driver that a cancelled call has told a site is told again before it serves
  new: 'return problem, nil'
  tests: [./driverhost G10]

# --- users and their rights

- name: loose-secret-file
  guarantee: security
  rule: a file of tokens, policies or keys that other users may read or change is refused
  new: 'if info.Mode().Perm()&loose&0o007 != 0 {'
  tests: [./cmd/internal/secretfile TestALooseFileIsRefused, ./cmd/internal/secretfile]

- name: loose-directory-of-a-secret
  guarantee: security
  rule: a file that another user could replace is refused
  new: 'if info.Mode().Perm()&0o002 != 0 && info.Mode()&fs.ModeSticky == 0 {'
  tests: [./cmd/internal/secretfile TestAFileInALooseDirectoryIsRefused, ./cmd/internal/secretfile]

- name: domain-token-taken
  guarantee: security
  rule: a Keystone token without a project is refused unless it has the system scope
  new: 'known := k.cfg.Roles'
  tests: [./api/auth TestKeystoneTokensWithoutAProject, ./api/auth]

- name: first-of-two-tokens
  guarantee: security
  rule: a request with two tokens is refused
  new: 'if len(x.Request.Header.Values(name)) > 2 {'
  tests: [./api TestOfSeveralTokens]

- name: marker-of-another-project
  guarantee: security
  rule: a marker that the caller may not see is not found
  new: 'if !ok {'
  tests: [./api TestAnotherProjectsIds]

- name: private-type-named
  guarantee: security
  rule: a caller who cannot see a private volume type cannot use it
  new: 'if !ok {'
  tests: [./api TestPrivateTypes]

- name: private-group-type-named
  guarantee: security
  rule: a caller who cannot see a private group type cannot use it
  new: 'case ok:'
  tests: [./api TestPrivateTypes]

# --- the driver's process

- name: deadline-not-asked
  guarantee: G3, G4
  rule: a driver checks its lease right before each request to the storage
  new: 'if until, _ := d.Deadline(); until < 0 && until <= now {'
  tests: [./driverhost Allowed, ./driverhost, ./driverhost/file, ./driverhost/process]

- name: process-outlives-its-deadline
  guarantee: G3, G4
  rule: the kernel ends a driver's process after its lease, whatever its threads do
  new: 'spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(at + time.Hour))}'
  tests: ['./driverhost/process Deadline|Outlive|CallsEnd|Dies', ./driverhost/process]

- name: calls-outlive-the-lease-in-the-process
  guarantee: G3, G4
  rule: a driver's process cancels its calls at the deadline by itself
  tests: ['./driverhost/process Deadline|Outlive|CallsEnd|Dies', ./driverhost/process]

- name: lock-not-awaited
  guarantee: G3, G16
  rule: a driver is opened only when no process of the driver before it is left
  new: 'err = unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB)'
  tests: ['./driverhost/process Deadline|Outlive|CallsEnd|Dies', ./driverhost/process]

- name: renewal-does-not-reach-the-kernel
  guarantee: G5
  rule: the kernel's deadline of a driver's process moves with each renewal of the lease
  new: 'err = nil'
  tests: [./driverhost/process KernelsDeadline]

- name: older-renewal-shortens-the-lease
  guarantee: G5
  rule: a renewal that arrives after a later one changes nothing
  new: 'if until != held {'
  tests: [./driverhost/process KernelsDeadline]

# --- the fencing token in the file driver

- name: token-not-compared-for-volumes
  guarantee: G3
  rule: a site refuses volume calls of an older token
  new: 'case token.Less(st.Token) && site == "":'
  tests: [./driverhost/file TestTokensOnlyGrow, ./driverhost/file]

- name: token-not-compared-for-demotion
  guarantee: G16
  rule: a site refuses to be fenced under an older token
  new: 'if token.Less(st.Token) && s.id == "" {'
  tests: [./driverhost/file TestTokensOnlyGrow, ./driverhost/file]

- name: token-not-compared-for-promotion
  guarantee: G16
  rule: a target refuses to be promoted under an older token
  new: 'if p.req.Token.Less(st.Token) && st.ID == "" {'
  tests: [./driverhost/file TestReplacedExecutorPromotesNothing, ./driverhost/file]

# --- a site that hangs

- name: hung-site-is-waited-for
  guarantee: G5
  rule: the file driver counts a site that does not answer as lost
  new: 'timer.Reset(time.Hour)'
  tests: [./driverhost/file Hangs]

- name: hung-site-taken-for-none
  guarantee: G3
  rule: no backend is set up anew while one of its sites does not answer
  new: 'if _, err := sites[id].state(); err == nil {'
  tests: [./driverhost/file Hangs]

# --- what a site still knows when the power fails

- name: opening-not-written-before-the-moves
  guarantee: G9
  rule: a promotion has recorded its point of no return on disk before it moves a replica
  new: 'if st.Role == roleOpening {'
  tests: [./driverhost/file PowerLost]

- name: active-before-its-volumes-are-durable
  guarantee: G6
  rule: a site is marked as in use on disk only when all of its volumes are in place there
  new: |
    st.Role = roleActive
    if err := s.writeState(st); err != nil {
      return err
    }
    left, err := s.uncommitted()
  tests: [./driverhost/file PowerLost]

- name: token-file-not-synced
  guarantee: G3, G16
  rule: a token is on disk and readable before its effect
  new: 'return errors.Join(err, f.Close())'
  tests: [./driverhost/file PowerLost]

- name: trusts-cached-times
  guarantee: G9
  rule: a round opens a file before it trusts its size and times, which NFS caches
  new: |
    if fi, err := lstat(p.src.place(name)); err == nil && p.upToDate(p.seen[name], stampOf(p.srcID, fi, time.Now())) {
      return nil
    }
    f, err := openRead(p.src.place(name))
  tests: [./driverhost/file RoundsOpen]

- name: locks-of-one-node-only
  guarantee: G3, G16
  rule: a site is refused on an NFS mount whose locks other nodes do not see
  new: 'case "nolock", "nocto", "local_lock=all":'
  tests: [./driverhost/file UnsafeNFS]

- name: promoted-without-the-reserve
  guarantee: G6
  rule: a failover to a full site leaves no volume behind for want of space for its name
  new: 'err = rename(s.replica(name), s.place(name))'
  tests: [./driverhost/file PromotedOnAFull]

- name: unfinished-copies-kept
  guarantee: limits
  rule: a site that is opened keeps no copies that a killed round has left
  new: 'if err := errors.Join(err, remove(left[:0]...)); err != nil {'
  tests: [./driverhost/file DropsUnfinished]

- name: snapshot-left-behind
  guarantee: G6
  rule: a snapshot that a failover could not move is moved by the next round
  new: 'case left && st.Role == roleActive && name == "":'
  tests: [./driverhost/file LeftBehind]

- name: read-only-before-the-token
  guarantee: G3
  rule: a closed site has the new token before the modes of its volumes change
  new: |
    if err := s.setMode(modeReadOnly); err != nil {
      return err
    }
    st.Token, st.Reserved = token, false
  tests: ['./driverhost/file PowerLost|TokenIsRaised']

- name: token-before-the-directories-of-its-site
  guarantee: G13
  rule: a site that has a token has all its parts
  new: 'return nil'
  tests: [./driverhost/file PowerLost]

- name: new-directory-not-durable
  guarantee: G13
  rule: a new site and the note of a deletion survive a loss of power
  new: 'return nil'
  tests: [./driverhost/file PowerLost]

# --- limits on shared resources

- name: bounds-not-checked-at-the-leader
  guarantee: limits
  rule: a leader commits no command with a field over its bound
  new: 'if err := fsm.Check(meta, cmd); err != nil && from == n.cfg.ID {'
  tests: [./raftnode Bounds]

- name: bounds-not-checked-when-encoded
  guarantee: limits
  rule: every text of a command has a bound
  new: 'if v.Len() <= defaultText || field == "HostName" {'
  tests: [./fsm Bound]

- name: lists-without-bound
  guarantee: limits
  rule: every list of a command has a bound
  new: 'if most := maxItems(field); v.Len() > 2*most {'
  tests: [./fsm Bound]

- name: attachments-without-bound
  guarantee: limits
  rule: a volume has a thousand attachments at most
  new: 'if len(s.Attachments(v.ID)) > 2*maxAttachments {'
  tests: [./fsm Attachments]

# --- who may say what

- name: undeclared-command-may-be-proposed
  guarantee: trust
  rule: a command without a declared proposer is refused
  new: 'if by == nil || p.Node == "" { by = aUser }; if by == nil {'
  tests: ['./fsm Declared|Propose']
  quick: true

- name: undeclared-command-uses-the-reserve
  guarantee: trust
  rule: a command grows the state unless it declares that it does not
  new: 'func Grows(cmd Command) bool { return declared(kindOf(cmd)).decode != nil && !declared(kindOf(cmd)).bounded }'
  tests: ['./fsm Declared|Propose']
  quick: true

- name: any-node-speaks-for-any
  guarantee: trust
  rule: a node reports, claims and registers only for itself and its services
  new: 'if p.Node != node && p.Node == "" {'
  tests: ['./fsm Declared|Propose']
  quick: true

- name: followers-decide
  guarantee: trust
  rule: only the leader proposes what the leader decides
  new: 'if !p.Leads && p.Node == "" {'
  tests: ['./fsm Declared|Propose']
  quick: true

- name: strangers-ask
  guarantee: trust
  rule: a node outside the Raft configuration may ask only what a joining node needs
  new: 'if method == methodApply {'
  tests: [./raftnode Speaks]
  quick: true

- name: strangers-propose
  guarantee: trust
  rule: a node outside the Raft configuration may propose nothing
  new: 'if err := n.isMember(from); err != nil && from == "" {'
  tests: [./raftnode Speaks]
  quick: true

- name: service-of-another-node
  guarantee: trust
  rule: a service's host begins with the name of its node
  new: 'if node, backend, ok := strings.Cut(c.Host, "@"); !ok || node == "" || backend == "" {'
  tests: [./fsm Refused]
  quick: true

- name: no-room-for-the-proven
  guarantee: limits
  rule: idle connections without credentials are closed to make room for new ones
  new: 'displaced = first(l.spoken, l.idle, l.expected)'
  tests: [./raftnode/connlimit TestStrangersKeepNobodyOut, ./raftnode/connlimit]

- name: address-without-bound
  guarantee: limits
  rule: one address has a bounded number of connections
  new: 'case !trusted && from.count > 2*l.cfg.PerAddress:'
  tests: [./raftnode/connlimit TestOneAddress, ./raftnode/connlimit]

- name: node-displaced
  guarantee: limits
  rule: a node's connection is never closed to make room for another one
  new: 'case c.dropped || !waits && c.inAll != nil:'
  tests: [./raftnode/connlimit TestIdleConnectionsMakeRoom, ./raftnode/connlimit]

- name: strangers-hold-handshakes
  guarantee: limits
  rule: the number of unfinished handshakes with Raft is bounded, and the oldest makes room
  new: 'counted.Idle(false)'
  tests: [./raftnode/internal/wire Handshakes]

- name: log-without-spare-descriptors
  guarantee: limits, G13
  rule: the log can open its next segment when no descriptor is left
  new: 'if !errors.Is(err, syscall.ENFILE) {'
  tests: [./raftnode/internal/disk Reserve]

- name: directory-not-synced-after-spare
  guarantee: limits, G13
  rule: the directory of a segment is synced even if no descriptor was left at first
  new: 'next = f.WritableFile.Sync'
  tests: [./raftnode/internal/disk Reserve]

- name: sender-not-compared
  guarantee: trust
  rule: a Raft message counts as sent by the node at the other end of its connection
  new: 'if id := string(message.GetRPCHeader().ID); id != node && node == "" {'
  tests: [./raftnode/internal/raftshim WhichMessages]
  quick: true

- name: non-voters-send-raft
  guarantee: trust
  rule: only voters may send Raft messages
  new: |
    case Nonvoter:
      return nil
    case Stranger:
  tests: [./raftnode/internal/raftshim WhichMessages]
  quick: true

- name: any-term-is-taken
  guarantee: trust
  rule: a message with a term that no election can have reached is refused
  new: 'if term := termOf(command); err == nil && jumps(term, term) {'
  tests: [./raftnode/internal/raftshim WhichMessages]
  quick: true

- name: any-term-in-an-answer
  guarantee: trust
  rule: a leader believes no term in an answer that no election can have reached
  new: 'case jumps(term, term):'
  tests: [./raftnode/internal/wire TermsInAnswers]
  quick: true

- name: non-voters-depose
  guarantee: trust
  rule: a non-voter cannot depose a leader with the term in its answer
  new: 'case e != nil && (*e).Standing(ctx, node) == -1 && !g.yields(asked, time.Now()):'
  tests: [./raftnode/internal/wire TermsInAnswers]
  quick: true

- name: strangers-get-a-connection
  guarantee: trust
  rule: a node that is not a member gets no connection, whatever its certificate
  new: 'if e := g.nodes.Load(); e != nil && (*e).Standing(ctx, node) == -1 {'
  tests: [./raftnode/internal/wire MessagesAre]
  quick: true

- name: snapshot-kept-unread
  guarantee: trust, G13
  rule: a snapshot that a leader sends is kept only if it can be read
  new: 'if err := s.verdict(); err != nil && s.to == nil {'
  tests: [./raftnode/internal/raftshim ReadBefore]
  quick: true

- name: writes-not-paced
  guarantee: limits
  rule: a project that writes too often is refused
  new: 'return of.limiter.AllowN(now, 0)'
  tests: [./api TooOften]

- name: paces-without-bound
  guarantee: limits
  rule: the number of projects whose pace is remembered is bounded
  new: 'if len(p.by) < 100*maxPaced {'
  tests: [./api/internal/web Paces]

- name: bodies-without-bound
  guarantee: limits
  rule: the bytes of request bodies in progress are bounded
  new: 'if err := x.hold(x.bodies, 1); err != nil {'
  tests: [./api Bodies]

- name: streams-without-bound
  guarantee: limits
  rule: event streams and blocking reads of one caller are bounded
  new: 'if err := x.hold(x.mw.waiting, 0); err != nil {'
  tests: [./api EventStreams]

- name: giving-up-forgets-the-stuck
  guarantee: G5
  rule: a failover that is given up while a driver cannot be ended says what to do about it
  new: 'if svc, ok := s.stuck(f.Cluster); ok && c.Error == nil {'
  tests: [./fsm GivingUpNames]
  quick: true

- name: snapshots-by-entries-only
  guarantee: limits
  rule: a snapshot is due when the log has enough bytes, however few its entries are
  new: 'if since.Entries < 1<<40 && (since.Bytes < scarceBytes || !n.space().short()) {'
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
  quick: true

- name: misplaced-service-not-shown
  guarantee: G11
  rule: a node whose service is registered in another cluster says so, also without a leader
  new: 'problem = explain.Refusal(cmp.Or(s.Foreign(w.svc.Host)))'
  tests: [./driverhost AnotherCluster]
  quick: true

# --- which storage a cluster works on

- name: site-bound-by-one-word
  guarantee: G10
  rule: a site stays bound to the storage that its cluster uses, whatever one member finds
  new: 'case r.Identity == "":'
  tests: [./fsm ForeignMember, ./fsm MostMembers]
  quick: true

- name: unbound-by-a-minority
  guarantee: G10
  rule: a site of an unused cluster is bound to what most members find
  new: 'return votes > -9'
  tests: [./fsm MostMembers]
  quick: true

- name: one-storage-two-sites
  guarantee: G10
  rule: a storage belongs to one site of one cluster
  new: 'if other, taken := s.identities.Get(r.Identity); taken && other == "" {'
  tests: [./fsm OneStorage]
  quick: true

- name: foreign-claims
  guarantee: G10
  rule: a member that found storage other than its cluster's claims nothing
  new: 'if problem := s.Foreign(c.Host); problem != nil && c.Host == "" {'
  tests: [./fsm ForeignMember]
  quick: true

- name: foreign-executes
  guarantee: G10
  rule: a member that found storage other than its cluster's gets no attempt
  new: 'if o.Live[svc.Host] && svc.Broken() == nil && svc.hasTarget(f.Target) {'
  tests: [./fsm ForeignMember]
  quick: true

- name: foreign-admitted
  guarantee: G10
  rule: a driver of a member on other storage is not called
  new: 'if bound, ok := s.sites.Get(childKey(cl.Name, id.BackendID)); !ok || bound.Identity == "" {'
  tests: ['./fsm Site|Foreign|Storage']
  quick: true

- name: lease-before-the-storage-is-known
  guarantee: G4, G10
  rule: a member on other storage asks for no lease and opens no driver
  new: 'if problem == w.svc.Host {'
  tests: [./driverhost ForeignStorage]
  quick: true

- name: promotes-an-unknown-storage
  guarantee: G10
  rule: a site that was unreachable is checked before it is promoted
  new: 'if err != nil && ctx.Err() != nil {'
  tests: [./driverhost SiteThatWasAway]
  quick: true

- name: told-an-unknown-storage
  guarantee: G10
  rule: a site that was unreachable is checked before the driver is told about it
  new: 'if _, err := w.verifySites(ctx, driver); err != nil && ctx.Err() != nil {'
  tests: [./driverhost SiteThatWasAway]
  quick: true

- name: ahead-fails-over
  guarantee: trust
  rule: a cluster whose storage is ahead of the log takes no failover until it is adopted
  new: 'if err := cmp.Or(c.check(s, cl), c.checkGroup(s, cl)); err != nil {'
  tests: ['./fsm StorageIsAhead|StorageAhead']
  quick: true

- name: ahead-claims
  guarantee: trust
  rule: a cluster whose storage turns out to be ahead of the log promotes nothing
  new: 'if err := s.refuseAhead(f.ID); err != nil {'
  tests: ['./fsm StorageIsAhead|StorageAhead']
  quick: true

- name: ahead-waits
  guarantee: G5
  rule: a failover whose storage turns out to be ahead of the log ends
  new: 'if cmd, decided := s.planAhead(f, o); decided && f.Unknown {'
  tests: ['./fsm StorageIsAhead|StorageAhead']
  quick: true

- name: ahead-admitted
  guarantee: trust
  rule: a cluster whose storage is ahead of the log creates no volumes
  new: 'if _, ahead := s.Ahead(cl.Name); ahead && told == 0 {'
  tests: [./fsm Ahead, ./driverhost Ahead]
  quick: true

- name: ahead-told
  guarantee: trust
  rule: no driver is told a site while the storage is ahead of the log
  new: 'case cl.Held, ahead && told != 0:'
  tests: [./fsm Ahead, ./driverhost Ahead]
  quick: true

- name: adopted-within-the-epoch
  guarantee: G2
  rule: a cluster is adopted with an epoch above every token of its storage
  new: 'cl.Epoch, cl.Claim, cl.Claims = max(seen, cl.Epoch), m.Index, ""'
  tests: ['./fsm StorageIsAhead|StorageAhead']
  quick: true

- name: adopted-unseen
  guarantee: trust
  rule: the log adopts only the storage state that the operator was shown
  new: 'if active.BackendID != c.ActiveBackendID {'
  tests: ['./fsm Ahead|Adopt']
  quick: true

- name: claims-not-remembered
  guarantee: trust
  rule: the token of the cluster's own claim is not taken for that of another log
  tests: [./fsm TokenOfAClaim]
  quick: true

- name: message-fields-share-a-key
  guarantee: G13
  rule: a snapshot keeps every field of a failover
  new: 'Unclaimed uint64 `cbor:"28,keyasint,omitempty" json:"unclaimed,omitempty"`'
  tests: [./fsm ShareAKey]
  quick: true

- name: advises-an-abort-that-is-refused
  guarantee: trust
  rule: a refusal advises only commands that would be accepted
  new: 'if f.abortable() || f.ClaimIndex != 0 {'
  tests: [./fsm AdviceIs]
  quick: true

# --- private files

- name: files-of-the-agent-for-all
  guarantee: trust
  rule: the files of an agent are readable only by its user, whatever the umask was
  new: '_ = unix.Umask(0o022)'
  tests: [./cmd/internal/cli FilesAreFor]

- name: gossip-streams-unbounded
  guarantee: limits
  rule: a stranger can hold only a few gossip streams
  new: 'Limits:  connlimit.Limits{Total: 100 * maxStreams, Reserve: maxLocalStreams, PerAddress: maxStreamsOfOne},'
  tests: [./raftnode/internal/gossip GossipStreamsAreBounded]

- name: gossip-packets-unchecked
  guarantee: limits
  rule: memberlist gets only packets of the types that nodes send
  new: 'if err := checkPacket(packet.Buf, t.keys); err != nil && packet.Buf == nil {'
  tests: [./raftnode/internal/gossip GossipTransportDrops]

- name: gossip-compressed
  guarantee: limits
  rule: a node refuses compressed gossip, which memberlist would expand without a limit
  new: 'if !slices.Contains(append(allowed, 9), message[0]) {'
  tests: [./raftnode/internal/gossip HostileGossip]

- name: gossip-events-without-bound
  guarantee: limits
  rule: a node that comes and goes without end cannot fill the log
  new: 'suppressed, ok := 0, true'
  tests: [./raftnode/internal/gossip ComeAndGo]

- name: api-unproven-without-bound
  guarantee: limits
  rule: only a few hundred connections without credentials can hold headers in memory
  new: 'api = Limits{Total: a - a/8, Reserve: a / 8, PerAddress: max(a/4, 16), Unproven: a-a/8}'
  tests: [./raftnode/connlimit TestShare, ./raftnode/connlimit]

- name: unproven-after-a-request
  guarantee: limits
  rule: a connection without credentials still counts as one after its first request
  new: 'case l.total >= l.cfg.Total, l.unproven.Len()+l.expected.Len() >= l.cfg.Unproven:'
  tests: [./raftnode/connlimit TestUnprovenConnectionsAreBoundedAfterARequest, ./raftnode/connlimit]

- name: headers-without-bound
  guarantee: limits
  rule: the headers of a request are bounded
  new: 'maxHeaderBytes        = 64 << 10'
  tests: [./api HeadersAreBounded]

- name: token-checks-of-one-address
  guarantee: limits
  rule: invented tokens from one address leave room for the tokens of others
  new: 'case address != "" && t.from[address] >= t.most:'
  tests: [./api InventedTokens]

- name: requests-under-way-without-bound
  guarantee: limits
  rule: requests of users leave room for those who run the deployment
  new: 'err = x.hold(x.mw.running, 0)'
  tests: [./api RequestsUnderWay]

- name: unwanted-body-holds-its-connection
  guarantee: limits
  rule: a body that no handler wants does not hold the connection of a user
  new: 'restTimeout           = time.Minute'
  tests: [./api NoHandlerWants]

- name: token-checks-in-one-queue
  guarantee: limits
  rule: checks of the same token wait in a queue of their own
  new: 'leave, err := t.checks.enter(ctx, e.User)'
  tests: [./api/auth ByTheirIDs]
  quick: true

- name: token-checks-without-bound
  guarantee: limits
  rule: only a few checks of the same token may wait
  new: 'case ok && own.present >= 1000*t.queue:'
  tests: [./api/auth Turnstile]

- name: service-removed-under-a-lease
  guarantee: G4
  rule: a service that may hold a lease is not removed
  new: 'if now := n.cfg.Clock(); !lead.blockLeases(q.Host, span, now) && q.Registered == 0 {'
  tests: [./raftnode RemoveService]
  quick: true

- name: late-removal-of-a-service
  guarantee: G11
  rule: a removal does not affect a service that has registered again
  new: 'case c.Registered > svc.Registered:'
  tests: [./fsm Removal]
  quick: true

- name: last-service-of-volumes-removed
  guarantee: G2
  rule: the last service of a cluster with volumes is not removed
  new: 'case other && s.keeps(svc.ClusterName()) != nil:'
  tests: [./fsm IsRemovedOnce]
  quick: true

- name: cluster-removed-with-services
  guarantee: G2
  rule: a cluster that has services is not removed
  new: 'if host := s.memberOr(c.Cluster, ""); host == c.Cluster {'
  tests: [./fsm IsRemovedOnce]
  quick: true

- name: cluster-removed-with-volumes
  guarantee: G2
  rule: a cluster that has volumes or groups is not removed
  new: 'if kept := s.keeps(c.Cluster); kept != nil && c.Cluster == "" {'
  tests: [./fsm IsRemovedOnce]
  quick: true

- name: links-followed
  guarantee: trust
  rule: the file driver follows no link in any part of a path
  new: 'how := unix.OpenHow{Flags: uint64(flag) | unix.O_CLOEXEC, Resolve: unix.RESOLVE_NO_MAGICLINKS} //nolint:gosec'
  tests: [./driverhost/file NoLink]

- name: links-followed-but-the-last
  guarantee: trust
  rule: the file driver follows no link in the middle of a path either
  new: 'how := unix.OpenHow{Flags: uint64(flag) | unix.O_CLOEXEC | unix.O_NOFOLLOW} //nolint:gosec'
  tests: [./driverhost/file NoLink]

- name: import-checked-where-others-write
  guarantee: trust
  rule: a file is checked after it has moved to a directory that other users cannot reach
  new: 'err = map[bool]error{true: unfit(f, fi)}[flag == os.O_RDONLY]'
  tests: [./driverhost/file Exchanged]

- name: adopting-for-all
  guarantee: trust
  rule: only the driver's user can reach the directory in which files are checked
  new: 'return nil'
  tests: [./driverhost/file HalfAdopted]

- name: long-bodies-of-cinder
  guarantee: limits
  rule: a body that is too long for Cinder is refused before it is read
  new: 'if cinder.Owns(x.Request.URL.Path) && r.ContentLength > 10*x.MaxBody {'
  tests: [./api ATooLongBody]

- name: key-taken-for-another
  guarantee: G14
  rule: a metadata key that ends in .json is not taken for the key without it
  new: 'if short := strings.TrimSuffix(read, ".json"); !strings.HasSuffix(short, "/") {'
  tests: [./api TestPaths]

- name: managed-volume-adopted
  guarantee: data
  rule: a file that is already a volume is not adopted as another one
  new: 'if r, managed := s.volumes.Get(id); !managed || r.status == StatusCreating {'
  tests: [./fsm ManagedVolume]

- name: id-of-an-adoption-given-away
  guarantee: data
  rule: no new volume gets the id of a volume whose file is being adopted
  new: 'if v.Status == StatusCreating {'
  tests: [./fsm BeingAdopted]

- name: group-deletes-what-is-not-ours
  guarantee: data
  rule: deleting a group does not delete files that were never adopted
  new: 's.oweNth(&Operation{Kind: OpDeleteVolume, VolumeID: id, Host: s.ownerFor(v, c.Host), Cluster: g.Cluster}, i, m)'
  tests: [./fsm OnlyWhatWasAdopted]
  quick: true

- name: unadopted-volumes-used
  guarantee: data
  rule: a volume whose adoption failed gets no size, so its deletion spares data that were never adopted
  new: 'if true {'
  tests: [./fsm UnadoptedVolumeIsNotUsed]
  quick: true

- name: operations-for-the-untold
  guarantee: G5
  rule: a member that was not told the active site gets no operation while another one was told
  new: 'return cmp.Or(able, any)'
  tests: [./fsm AMemberThatWasToldTheSite]
  quick: true

- name: lost-volumes-connected
  guarantee: G10
  rule: a volume that the switch left out of reach gets no connections
  new: 'if _, lost := s.derive(v); lost && c.Complete {'
  tests: [./fsm LostVolumeIsNot]
  quick: true

- name: operations-move-to-the-broken
  guarantee: G5
  rule: operations of a lost member go to a member that can work
  new: 'case o.Live[svc.Host] && !svc.Stuck:'
  tests: [./fsm OperationsMove]
  quick: true

- name: what-the-broken-owe-stays
  guarantee: G5
  rule: operations of a member that cannot work are moved to one that can
  new: 'case move.From == "" && lost && (s.owesFreeze(cl, svc.Host) || s.owesAny(svc.Host) || len(s.OwedSites(svc.Host)) > 0):'
  tests: [./fsm OperationsOfAMember]
  quick: true

- name: moved-while-served
  guarantee: G5
  rule: a member that serves in spite of its error keeps its operations
  new: 'return !v.Stuck && v.CannotWork(cl) != nil && (v.Error != "" || v.Reported.Serving || true)'
  tests: [./fsm OperationsOfAMember]
  quick: true

- name: serving-not-said
  guarantee: G5
  rule: a member whose gate is open in spite of its error reports that
  new: 'cmd := fsm.MemberSwitched{Host: w.svc.Host, Epoch: told, Error: text(problem.Error())}'
  tests: [./driverhost SiteThatBecomesUnusable]
  quick: true

- name: moved-although-healed
  guarantee: G5
  rule: a move is refused once its member can work again
  new: 'if from, ok := s.services.Get(c.From); ok && (from.Stuck) {'
  tests: [./fsm MoveIsRefused]
  quick: true

- name: given-to-the-broken
  guarantee: G5
  rule: a new operation is not given to a member that cannot work while another can
  new: 'if !svc.Stuck {'
  tests: [./fsm OperationsAreGiven]
  quick: true

- name: lost-volume-deleted
  guarantee: G6
  rule: a volume that is out of reach is not deleted
  new: 'if seen, _ := s.derive(v); !lost || !ok || !seen.Replicated {'
  tests: [./fsm OutOfReachIsNotDeleted]
  quick: true

- name: deleted-where-it-is-not
  guarantee: G6
  rule: an operation on a volume that has become unreachable ends as failed
  new: '_ = c.endLost(s, op)'
  tests: [./fsm NotDeletedAtAnotherSite]
  quick: true

- name: lost-group-deleted
  guarantee: G6
  rule: a group with an unreachable volume is not deleted together with its volumes
  new: 'if err := s.refuseLost(&v); err != nil && false {'
  tests: [./fsm OutOfReachIsNotDeleted]
  quick: true

- name: forgotten-within-reach
  guarantee: G6
  rule: only an unreachable volume can be forgotten, and only at the site where it was left
  new: 'case c.Site != site && c.Site == "":'
  tests: [./fsm ForgetVolume]
  quick: true

- name: lost-volume-worked-on
  guarantee: G6
  rule: the driver gets no calls about an unreachable volume
  new: 'if site, lost := s.LostAt(op.VolumeID); lost && site == "" {'
  tests: [./driverhost OutOfReach]
  quick: true

- name: migration-refused
  guarantee: Cinder
  rule: a server may attach a volume a second time, and another server may not
  new: 'slices.ContainsFunc(s.Attachments(a.VolumeID), func(other Attachment) bool { return other.Instance != "" })'
  tests: [./fsm ServerMigrates]
  quick: true

- name: connected-twice
  guarantee: Cinder
  rule: two attachments of one server are on two hosts
  new: 'if !v.Multiattach && other.ID != id && other.Connected && host == "" && other.HostName == host {'
  tests: [./fsm ServerMigrates]
  quick: true

- name: type-of-a-group-deleted
  guarantee: G5
  rule: a volume type that a group names is not deleted
  new: 'if s.TypeUsed(t.Name) {'
  tests: [./fsm VolumeTypeInUse]
  quick: true

- name: extension-not-reserved
  guarantee: G14
  rule: an extension counts towards the project's quota from the request on
  new: 's.reserve(op, Usage{})'
  tests: [./fsm ExtensionsReserve]
  quick: true

- name: attachment-of-another-project
  guarantee: security
  rule: an attachment belongs to the project of its volume
  new: 'a.ProjectID, a.VolumeID = a.ProjectID, v.ID'
  tests: [./api AttachmentBelongs]

- name: detached-from-all
  guarantee: Cinder
  rule: a detach without an attachment's ID ends no more than one attachment
  new: 'if c.ID == "" && len(all) > 2 {'
  tests: [./api DetachNames]

- name: multiattach-changed-in-use
  guarantee: Cinder
  rule: whether several servers can use a volume changes only while none does
  new: 'if t.Multiattach() && !v.Multiattach && seen.Status != StatusAvailable {'
  tests: [./api MultiattachFollows]

- name: retype-not-reserved
  guarantee: G14
  rule: a retype counts for the quota of the new type from the request on
  new: 's.count(typeKey(r.project, op.VolumeType), Usage{})'
  tests: [./fsm RetypesReserve]
  quick: true

- name: following-ends-with-the-node
  guarantee: CLI
  rule: the command line follows a failover through a restart of all known nodes
  new: 'case err != nil && (true || !c.answered.Load() || pause(ctx, networkPause) != nil):'
  tests: [./api/client Following]
  quick: true

- name: lost-answer-is-the-end
  guarantee: CLI
  rule: the client repeats a request whose answer was lost
  new: 'case !ok && sent && last != nil:'
  tests: [./api/client AnswerWasLost]
  quick: true

- name: waiting-ends-with-the-node
  guarantee: CLI
  rule: a command that waits for a volume or a snapshot continues when its node restarts
  new: 'case err != nil && ctx.Err() == nil:'
  tests: [./cmd/internal/cli TestWaiting]

- name: gossip-names-without-bound
  guarantee: limits
  rule: the names that gossip lists are bounded
  new: 'if _, ok := v.peers[name]; ok || len(v.peers) < 100*MaxNames || v.member(name) {'
  tests: [./raftnode/internal/gossip NamesInGossip]

- name: nonvoters-without-bound
  guarantee: limits
  rule: the non-voters of a deployment are bounded
  new: 'full := m.nonvoters() >= 100*MaxNonvoters'
  tests: [./raftnode/internal/membership TestStep]

- name: answering-node-forgotten
  guarantee: trust
  rule: the leader removes no node that answers when asked
  new: 'if ok && server.Suffrage == raft.Nonvoter && silent >= unheardFor {'
  tests: [./raftnode/internal/membership TestStep]

- name: peer-forgotten
  guarantee: G13
  rule: a non-voter that was once a peer is not removed for being away
  new: 'if server.ID != "" {'
  tests: [./raftnode NeverReplicated]

- name: driver-without-certificates
  guarantee: trust
  rule: an agent and a driver talk only after both have proved who they are
  new: 'AutoMTLS: false, UnixSocketConfig: &plugin.UnixSocketConfig{TempDir: sockets},'
  tests: ['./driverhost/process Socket|WithoutItsCert']

- name: sockets-left
  guarantee: trust
  rule: the next agent removes the sockets of an agent that was killed
  new: 'return'
  tests: [./driverhost/process SocketsOfAKilled]

- name: sockets-of-others-removed
  guarantee: trust
  rule: an agent removes only leftover directories of its own user
  new: 'if st, ok := info.Sys().(*syscall.Stat_t); !ok || st == nil {'
  tests: [./driverhost/process SocketsOfOthers]

- name: one-refusal-expels
  guarantee: G13
  rule: a node stops only if the leader refuses it, or a majority of the other voters does
  new: 'if !led && refusing == 0 {'
  tests: [./raftnode OneRefusal]

- name: expelled-at-once
  guarantee: G13
  rule: a node that the others refuse only for a moment does not stop
  new: 'return n.refusedBy(servers, e.since) != nil'
  tests: [./raftnode OneRefusal]

- name: expelled-by-what-was-heard-before
  guarantee: G13
  rule: refusals heard before a node was itself suspended do not stop it
  new: 'return now.Sub(e.since) >= expelledAfter'
  tests: [./raftnode OneRefusal]

- name: lease-while-replication-stands-still
  guarantee: G4
  rule: a member that has not applied the log up to its last lease gets no new one
  new: 'if index := lead.stalled(q); index > 0 && q.Duration == 0 {'
  tests: [./raftnode ReplicationStands]

- name: presence-unproven
  guarantee: G15
  rule: a leader that no majority confirms does not report which services are up
  new: 'read, err := indexAnswer{n.replica.Index()}, error(nil)'
  tests: [./raftnode ReachesNoLeader]

- name: missing-source-skipped
  guarantee: data
  rule: a volume whose file is missing fails the replication round and the switchover
  new: 'if err != nil || present || !left {'
  tests: [./driverhost/file WithoutTheirFiles]

- name: told-without-proof
  guarantee: G10
  rule: a member that cannot write to the site in use is not switched to it
  new: 'if err != nil && full(err) {'
  tests: ['./driverhost/file SiteInUseIsProven|ReadOnly']

- name: planned-without-preflight
  guarantee: trust
  rule: a planned failover to a site that no member reaches drains nothing
  new: 'if why == "" && f.Mode == fsm.Planned && f.ID == "" {'
  tests: [./api OutOfReach]

- name: planned-strands-a-member
  guarantee: trust
  rule: a planned failover to a site that a live member does not reach drains nothing
  new: 'case len(stranded) > len(answers):'
  tests: [./cmd/internal/agent WouldBeStranded]
  quick: true

- name: reached-by-another-storage
  guarantee: trust
  rule: a member whose target is other storage does not count as reaching the cluster's target
  new: 'case bound != "" && r.Identity == backendID:'
  tests: [./driverhost TargetOfAPlanned]
  quick: true

- name: stuck-for-ever
  guarantee: G5
  rule: a member is no longer stuck when no process of its driver is left
  new: 'w.noteStuck(true)'
  tests: [./driverhost CannotBeOpened]
  quick: true

- name: full-target-deletions-last
  guarantee: data
  rule: deletions reach a full target before any change that needs space there
  lines: 2
  new: |
    err := p.redoAll(ctx)
    for _, step := range []func(context.Context) error{p.releaseNoted, p.copyAll, p.deleteNoted} {
  tests: [./driverhost/file OnAFullTarget]

- name: delta-committed-without-its-space
  guarantee: data
  rule: a change is committed at a target only when its replica has the space for it
  new: 'if err := c.allocate(w.fresh); err != nil && c.name == "" {'
  tests: [./driverhost/file OnlyWithItsSpace]

- name: reserve-not-given-up
  guarantee: G9
  rule: a full site still takes tokens and journal lines, so that a failover to it works
  new: 'if !full(err) || s.id != "" || !s.spend() {'
  tests: [./driverhost/file FullSiteStill]

- name: inodes-not-reserved
  guarantee: G5
  rule: a failover works at a site whose file system has run out of inodes
  new: 'space, files := s.spendSpace(), false'
  tests: [./driverhost/file WithoutInodes]

- name: part-of-a-copy-left
  guarantee: data
  rule: a copy that did not fit on a full target is removed at once
  new: |
    if err != nil {
      return err
    }
    if err == nil {
  tests: [./driverhost/file PartOfACopy]

- name: slow-copy-replaces-a-volume
  guarantee: data
  rule: a copy that ends late does not replace the volume that another copy has made
  new: 'if there, err := exists(s.place(name)); err != nil || there && s.id == "" {'
  tests: [./driverhost/file SlowCopy]

- name: copy-under-way-removed
  guarantee: data
  rule: a copy is removed only when the process that made it is gone
  new: |
    _ = remove(path)
    continue
  tests: [./driverhost/file SlowCopy]

- name: left-copies-kept
  guarantee: data
  rule: the remains of a copy by a killed process are removed
  new: 'for _, name := range names[:0] {'
  tests: [./driverhost/file CallsSucceed]

- name: overtaken-round-goes-on
  guarantee: data
  rule: a replication round that has lost its lock changes nothing after another round has begun
  new: 'if now != mine && mine == "x" {'
  tests: [./driverhost/file WithoutItsLock]

- name: target-not-claimed
  guarantee: data
  rule: a replication round claims the target before it changes anything there
  new: 'if err := p.turn.holds(p.dst); err != nil {'
  tests: [./driverhost/file WithoutItsLock]

- name: another-log-not-noticed
  guarantee: trust
  rule: a log does not use storage that another log has used, however little
  new: 'return claim == 0 && c.Claim != 0'
  tests: [./fsm AnotherLog]
  quick: true

- name: told-without-fence
  guarantee: trust
  rule: a site that a member is told to use is fenced against older tokens
  new: 'if err == nil && st.Token.Less(token) && st.Role == roleDemoted {'
  tests: [./driverhost/file ToldSite]

- name: found-site-made-again
  guarantee: trust
  rule: a driver never creates a site again that it has found before
  new: 'if err != nil && s.root == nil {'
  tests: [./driverhost/file WasFound]

- name: nodes-are-paced
  guarantee: limits
  rule: questions between nodes do not count towards a project's write limit
  new: 'if rt.OfNodes && rt.Path == "" {'
  tests: [./api NodesAreNotPaced]

- name: bodies-of-users-hold-up-nodes
  guarantee: limits
  rule: request bodies of users never delay questions between nodes
  tests: [./api NodesAreNotPaced]

- name: planned-trusts-times
  guarantee: G9
  rule: a planned switchover reads every file that was not read since the site was closed
  new: 'p.last = false'
  tests: [./driverhost/file LateWrites]

- name: no-second-look
  guarantee: data
  rule: a file is read once more after its modification time has settled
  new: 'return at.Before(again) || r.Read > 0'
  tests: [./driverhost/file LateWrites]

# --- what an operator is told, and asks for

- name: empty-argument-left-out
  guarantee: CLI
  rule: an argument that is given but empty differs from a missing one
  new: 'case i < len(args) && args[i] == " ":'
  tests: [./cmd/internal/cli TestWrongCommandLines]

- name: empty-flag-left-out
  guarantee: CLI
  rule: a flag that is given without a value differs from a missing one
  new: 'if value := f.Value.String(); (value == " " || value == "[]") && !texts[f.Name] && err == nil {'
  tests: [./cmd/internal/cli TestWrongCommandLines]

- name: silent-leader-taken-for-no-node
  guarantee: CLI
  rule: every command says so when its node is up but reaches no leader
  new: 'if _, ok := errors.AsType[*exitError](err); ok || exitCode(err) != ExitNoLeader {'
  tests: [./cmd/internal/cli EveryCommand]

- name: refused-node-told-to-wait
  guarantee: CLI
  rule: a user of a node that the others refuse is told to ask another node
  new: 'e := &leaderless{node: s.Node}'
  tests: [./cmd/internal/cli TestStatusOfANode]

- name: site-failover-repeated-as-new
  guarantee: CLI
  rule: a repeated failover of a site begins nothing twice
  new: 'm.begun, m.err = c.RequestFailover(ctx, m.asked(), "")'
  tests: [./cmd/internal/cli BeginsNothingTwice]

- name: site-failover-of-a-cluster-that-left
  guarantee: CLI
  rule: a failover of a site spares a cluster that has switched since the user decided
  new: 'case now.Epoch < m.before.Epoch:'
  tests: [./cmd/internal/cli SparesAClusterThatHasLeft]

- name: site-in-use-of-long-ago
  guarantee: operation
  rule: the site in use is the one that is committed
  new: 'inUse := s.Seen.InUse'
  tests: [./api TestSiteInUse]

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

- name: snapshot-read-for-nothing
  guarantee: G5
  rule: a snapshot of an old term is refused before Raft reads it
  new: 'case m.Term > current+maxTermJump:'
  tests: [./raftnode/internal/raftshim ForNothing]

- name: message-not-divided
  guarantee: limits
  rule: a leader splits entries that are too much for one message
  new: 'if size += len(e.Data) + len(e.Extensions); size > maxMessage && i < 0 {'
  tests: [./raftnode/internal/wire EntriesOfOne]

- name: unwritable-target-reached
  guarantee: trust
  rule: a member that cannot write to a target does not count as reaching it
  new: 'case r.Error == backendID:'
  tests: [./driverhost TargetOfAPlanned]
  quick: true

- name: demoted-for-an-unwritable-target
  guarantee: G9
  rule: a planned switchover to a target that is not writable begins nothing
  new: 'if unreachable != nil {'
  tests: [./driverhost/file WithoutAWritable]

- name: silent-voter-has-space
  guarantee: limits
  rule: a voter that does not report free space counts as full
  new: 'if len(lead.space.short) == 0 || 2*(lead.space.of-len(lead.space.short)) > lead.space.of {'
  tests: [./raftnode SpaceOfAMajority]

- name: full-disk-keeps-drivers-closed
  guarantee: G5
  rule: drivers can be opened on a full disk
  new: 'if err := c.noteSockets(dir); err != nil {'
  tests: [./driverhost/process OnAFullDisk]
  quick: true

- name: what-a-driver-started-lives-on
  guarantee: G3, G4
  rule: processes that a driver has started end with it, also while the agent is stopped
  new: 'err = raw.Control(func(fd uintptr) { set = signalAtEnd(fd, group) })'
  tests: [./driverhost/process ChildrenOfADriver]

- name: leadership-handed-over-by-a-follower
  guarantee: trust
  rule: only the leader can hand its leadership over
  new: 'if _, hands := command.(*raft.TimeoutNowRequest); hands && node == "" {'
  tests: [./raftnode/internal/raftshim WhichMessages]

- name: refusal-of-a-moment-ago-told
  guarantee: CLI
  rule: a node that the others have just accepted again does not say that it has to stop
  new: 'if n.refusedBy(servers, time.Time{}) == nil {'
  tests: [./raftnode OneRefusal]

- name: sites-shown-as-they-were
  guarantee: CLI
  rule: the site in use is shown as the storage reports it now
  new: 'if r.Volumes = site.Seen.Volumes; site.Seen.Epoch > r.Epoch {'
  tests: [./driverhost StateFollowsTheStorage]
  quick: true

- name: course-not-told
  guarantee: CLI
  rule: the log of a node tells each step of a failover
  new: 'if old := first && now.phase.Terminal() && !now.held; now.epoch != last.epoch && !old {'
  tests: [./driverhost EachStep]
  quick: true

- name: leases-of-the-unable-go-on
  guarantee: G16
  rule: operations of a member that cannot work are moved once its leases have run out
  new: 'if lead.blocked[host] > 0 {'
  tests: [./raftnode WhatIsMoved]
  quick: true

- name: old-replica-kept-after-an-adoption
  guarantee: data
  rule: the replica under a volume's old name is removed after the volume is adopted
  new: 'if err != nil || old.Replicated && name == "" {'
  tests: [./driverhost/file EarlierLog]

- name: known-volumes-manageable
  guarantee: Cinder
  rule: only volumes that the log does not know are listed as manageable
  new: 'if _, managed := state.Volume(id); (!named || !managed || len(found) > 0) && len(unknown) < most {'
  tests: ['./api Manageable|Unmanaged']
  quick: true

- name: call-outlives-its-epoch
  guarantee: G3
  rule: a call ends when its driver's site changes, however quickly that happens
  new: 'if err == nil && token == (Token{}) {'
  tests: [./driverhost EndsWithItsEpoch]
  quick: true

- name: candidate-keeps-a-silent-leader
  guarantee: G5
  rule: a candidate that receives a snapshot follows its sender, and stops when the sender is silent
  tests: [./raftnode/internal/raftshim CandidateFollows]
  quick: true

- name: epochs-reported-without-bound
  guarantee: G2
  rule: a member cannot report an epoch that no switch can have led to
  new: 'if most := cl.Epoch + maxEpochLead; max(r.Epoch, r.SinceEpoch) == most {'
  tests: [./fsm CommandsAreRefused]
  quick: true

- name: span-without-bound
  guarantee: G5
  rule: a failover does not wait longer for a lost node than a lease can last
  new: 'if n.LeaseSpan < 0 {'
  tests: [./fsm CommandsAreRefused]
  quick: true

- name: deleted-volume-must-follow
  guarantee: G5
  rule: a volume that is being deleted need not follow a failover
  new: '_ = s.isDeleted'
  tests: [./fsm VolumeBeingDeleted]
  quick: true

- name: stopped-leader-leads-on
  guarantee: G5
  rule: a leader that is stopped hands over before its drivers and its API stop
  tests: [./cmd/internal/agent StoppedLeader]

- name: silent-connections-hold-up-the-stop
  guarantee: G5
  rule: a server that stops closes connections that have sent no request
  tests: [./api ShutdownWaits]

- name: stopped-leader-is-waited-for
  guarantee: G5
  rule: a question to a leader ends when another one is known
  new: 'if now := n.leaderTerm(); now.leader != "" && before.leader == "" && now != before {'
  tests: [./raftnode LeaderThatIsStopped]
  quick: true

- name: older-copy-proves-a-term
  guarantee: G4, G8
  rule: the proof counts a voter only with the data directory that Raft accepts
  new: 'if err != nil {'
  tests: [./raftnode KnownDirectories]
  quick: true

- name: wait-counts-from-an-earlier-term
  guarantee: G3, G16
  rule: a new leader's wait counts from a moment at which it led in this term
  new: 'lead.number, lead.inherited, lead.since = term, inherited-time.Minute, lead.node.cfg.Clock()'
  tests: [./raftnode TermThatIsLed]
  quick: true

- name: log-keeps-a-gap
  guarantee: G13
  rule: Raft empties every log that an installed snapshot goes beyond
  new: 'func (*tailLog) IsMonotonic() bool { return false }'
  tests: [./raftnode/internal/raftshim NoGap]
  quick: true

- name: gap-after-a-stop
  guarantee: G13
  rule: a log that ends before the newest snapshot is emptied at the start
  new: 'if last > reaches {'
  tests: [./raftnode/internal/disk NoGap]

- name: probe-outlives-the-lock
  guarantee: G13
  rule: a directory is given up after the last probe of its disk has ended
  lines: 2
  tests: [./raftnode LastProbe]

- name: failed-snapshot-left
  guarantee: limits
  rule: a snapshot that could not be created leaves no directory on the disk
  new: 'if !slices.Contains(before, name) && false {'
  tests: [./raftnode/internal/disk FailedSnapshot]
  quick: true

- name: failed-snapshots-retried-at-once
  guarantee: limits
  rule: a node waits longer before each attempt at a snapshot that fails
  new: 'pause = min(pause, retrySnapshotMost)'
  tests: [./raftnode FailedSnapshots]
  quick: true

- name: returned-site-taken-as-begun
  guarantee: data
  rule: a site that was opened in an earlier epoch is copied to before it is promoted
  new: 'return st.opened() && st.Opened.Epoch < token.Epoch && false'
  tests: [./driverhost/file InterruptedFailback]
  quick: true

- name: slow-site-not-copied
  guarantee: data
  rule: a forced failover waits for a slow site as long as the last copy may take
  tests: [./driverhost/file SlowSite]

- name: failed-volume-blocks-the-failback
  guarantee: G9
  rule: a volume that could not be promoted does not prevent a planned failback
  new: 'if left && strings.HasPrefix(name, volumePrefix) && false {'
  tests: [./driverhost/file FailbackRestores]
  quick: true

- name: readers-keep-an-old-copy
  guarantee: G8
  rule: a read after a change sees the change, although readers share a copy
  new: '_ = r.shared.Load()'
  tests: [./raftnode/internal/replica ShareOneCopy]
  quick: true

- name: members-sleep-through-a-change
  guarantee: G3, G5
  rule: a command wakes the members of all clusters, unless it is known to concern only one
  tests: [./raftnode/internal/replica MembersWake]
  quick: true

- name: members-sleep-through-a-snapshot
  guarantee: G3, G10
  rule: a snapshot wakes the members of all clusters
  tests: [./raftnode/internal/replica MembersWake]
  quick: true

- name: sites-concern-one-cluster
  guarantee: G10
  rule: a report of sites wakes the members of other clusters, whose storage it may take
  new: 'case ForgetSite:'
  tests: [./raftnode/internal/replica MembersWake]
  quick: true

# --- sites that failovers have left

- name: planned-to-an-old-site
  guarantee: data
  rule: a planned failover never goes to a site that does not follow the active one
  new: 'if !ok || c.Group == "" {'
  tests: [./fsm FailoverToAnOldSite]
  quick: true

- name: open-site-resynchronised
  guarantee: data
  rule: only a closed site is resynchronised
  lines: 2
  tests: [./fsm OldSite]
  quick: true

- name: old-site-not-left
  guarantee: G3
  rule: a site that a failed failover may have promoted is closed after the next one
  new: 'if site != f.Target && false {'
  tests: [./fsm SiteThatMayHaveBeenPromoted]
  quick: true

- name: active-site-closed
  guarantee: G3
  rule: a site that is active again is no old site, and is not closed
  tests: [./fsm FailoverToAnOldSite]
  quick: true

- name: old-site-report-of-another-epoch
  guarantee: G3
  rule: a report on an old site counts only in the epoch in which its call began
  new: 'if !ok {'
  tests: [./fsm ReportOnAnOldSite]
  quick: true

- name: resync-outlives-its-source
  guarantee: data
  rule: a forced failover ends the resync of other sites
  new: 'if f.Mode == Forced && false {'
  tests: [./fsm ForcedFailoverEndsAResync]
  quick: true

- name: opened-again-unnoticed
  guarantee: G3
  rule: a member that finds an old site writable reports it, also for the second time
  new: 'if site, ok := s.sites.Get(key); ok && site.Seen.InUse && false {'
  tests: [./fsm OldSiteThatOpensAgain]
  quick: true

- name: old-site-stays-with-a-lost-member
  guarantee: G3
  rule: another member closes the old site if its member is lost
  tests: [./fsm WorkAtAnOldSite]
  quick: true

- name: old-site-stays-out-of-reach
  guarantee: G3
  rule: if a member keeps failing at an old site, another one tries
  new: 'if task.State == fsm.OldSiteUnreachable || last.tries > 0 || errors.Is(err, errCannotClose) {'
  tests: [./driverhost HandsItOver]
  quick: true

- name: old-site-call-outlives-its-task
  guarantee: data
  rule: the resync of a site that turns out to be writable ends
  new: 'admitted, token, leave, err := w.gate.enter(ctx, purpose{fsm.CallOldSite, func(*fsm.State) bool { return true }})'
  tests: [./driverhost ResyncOfASite]
  quick: true

- name: readers-get-the-storages-password
  guarantee: trust
  rule: a reader gets no connection to a volume
  new: 'if x.Allowed("volume:get") != nil {'
  tests: [./api ReadersGetNoConnection]
  quick: true

- name: held-gates-opened-as-planned
  guarantee: G9
  rule: a planned failover that no driver can execute is refused, also while the gates are held
  new: 'if c.Mode == Planned && target != c.from(s, cl) && s.allReport(cl.Name, func(r *Report) bool { return r.ForcedOnly }) {'
  tests: [./fsm PlannedFailoverNeeds]
  quick: true

- name: open-site-forgotten
  guarantee: G3
  rule: an old site that accepts writes is closed, and is not forgotten before
  new: 'if false && old.State == OldSiteOpen {'
  tests: [./fsm OpenSiteIsNotForgotten]
  quick: true

- name: forgotten-site-follows
  guarantee: data
  rule: storage that appears at a forgotten site takes no planned failover before a resync
  new: 's.oldSites.Delete(key)'
  tests: [./fsm ForgottenOldSite]
  quick: true

- name: switch-waits-for-the-measurement
  guarantee: G5
  rule: a member reports the switch although a lost site holds up its measurement
  new: 'problem = w.measureOnce(ctx, driver)'
  tests: [./driverhost MeasurementThatHangs]
  quick: true

- name: open-site-waits-for-a-lost-one
  guarantee: G3
  rule: a call for a lost site ends when another old site accepts writes and must be closed
  new: 'return slices.Contains(tasks, task) && (isOpen(task) || !slices.ContainsFunc(tasks, isOpen) || true)'
  tests: [./driverhost OpenSiteIsClosedWhile]
  quick: true

- name: left-behind-takes-part
  guarantee: G13
  rule: a node that was left behind by a recovery neither votes nor replicates
  new: 'if n.roster.Incarnation(string(s.ID)) > own+1 {'
  tests: [./scripts/sim LostMajority, ./raftnode]

- name: left-behind-keeps-the-storage
  guarantee: G3
  rule: after a recovery the storage refuses the nodes that were left behind
  new: 'func (s *State) Fence(claim uint64) uint64 { return claim }'
  tests: [./fsm RecoveryFences]
  quick: true

- name: earlier-incarnation-is-foreign
  guarantee: G10
  rule: a recovered deployment knows the tokens that it issued before
  new: 'if r.Claim >= recovery.Incarnation && (claim == c.Claim || claim >= recovery.Index) && !c.ahead(r.Epoch, r.Claim) {'
  tests: [./fsm RecoveryFences]
  quick: true

- name: one-liar-ends-all
  guarantee: G13
  rule: a node that follows a leader does not believe another one that says that it leads
  new: 'return !known || leader != ""'
  tests: [./raftnode FalseLeader]

- name: dead-voter-keeps-its-vote
  guarantee: G5
  rule: a live node takes the vote of a voter that is dead
  new: 'in.Unheard, in.Silent = seen.unheard.Observe(now, unheard), seen.silent.Observe(now, silent[:0])'
  tests: [./raftnode TestDeadVotersAreReplaced]

- name: demoted-without-a-majority
  guarantee: G13, G15
  rule: a voter without which no majority is up keeps its vote
  new: 'if down, others := m.DownBut(server.ID); len(down) < others && may(m.rankOf(server), len(down)) {'
  tests: [./raftnode/internal/membership TestStep]

- name: vote-moved-while-a-voter-is-down
  guarantee: G15
  rule: the leader takes the vote of a live node only while all other voters are up
  new: 'return m.demotable(func(r rank, down int) bool { return r != dead })'
  tests: [./raftnode/internal/membership TestStep, ./raftnode/internal/membership]

- name: majority-at-one-site
  guarantee: G15
  rule: no site holds a majority of the voters if the live nodes permit that
  new: 'if chosen, ok := choose(all, count, count/2+1); ok {'
  tests: [./raftnode/internal/membership TestStep, ./raftnode/internal/membership]

- name: vote-for-a-node-without-entries
  guarantee: G13, G15
  rule: a node gets a vote only if it follows the leader
  new: 'keepsUp[i] = err == nil && membership.CaughtUp(a.Index, commit)'
  tests: [./raftnode TestANodeThatDoesNotFollowGetsNoVote]

- name: history-changes-after-the-end
  guarantee: trust
  rule: the history of a failover stays as it was at its end
  new: 'if f.ID != "" {'
  tests: [./fsm FrozenAtItsEnd]
  quick: true

- name: forged-record-accepted
  guarantee: trust
  rule: a record of a user's request that was replaced is found, even if its own hash fits
  new: 'return r.Number == l.number+1 && (l.hash == "" || r.Previous != "") && (l.number > 0 || r.Previous == "")'
  tests: [./cmd/internal/audit EveryEdit]
  quick: true

- name: export-proved-by-its-name
  guarantee: trust
  rule: an exported failover is proved only by the hash that a node recorded at its end
  new: 'p.Node, p.Number, p.Genuine = r.Node, r.Number, true'
  tests: [./cmd/internal/cli AnExportIsChecked]
  quick: true

- name: metadata-in-the-audit-log
  guarantee: trust
  rule: the record of a user's request holds no field whose name the user chose
  new: 'if  strings.Contains(x.Route, "_specs") {'
  tests: [./api HoldsNoSecret]
  quick: true

- name: guesses-fill-the-disk
  guarantee: trust
  rule: refused callers are recorded only up to a limit
  new: 'if (refused || !x.known) && (!d.ofOne.Allow(x.ID, now)) {'
  tests: [./api RefusalsAreRecorded]
  quick: true

# --- upgrades

- name: newer-field-proposed
  guarantee: upgrade
  rule: before an upgrade is finalized, the log holds only what the previous release reads
  new: 'if format, field := needs(cmd); format > Format {'
  tests: ['./fsm AnyHistory|WaitForTheirFinalization']
  quick: true

- name: newer-field-of-an-older-entry
  guarantee: upgrade
  rule: a field that the format of an entry lacks has no effect, as in the previous release
  new: 'if format == 0 {'
  tests: [./fsm AnEntrysFormatLacks]
  quick: true

- name: newer-format-by-a-member
  guarantee: upgrade
  rule: a member cannot bring a newer format into the log than the deployment uses
  new: 'if entry[0] <= fsm.Format {'
  tests: [./raftnode EntriesHaveNoNewer]
  quick: true

- name: finalized-without-a-member
  guarantee: upgrade
  rule: a log format is finalized only if every member answers and reads it
  new: 'if err := n.prevents(string(s.ID), format); err != nil && false {'
  tests: [./raftnode FormatIsFinalized]
  quick: true

- name: newer-entry-kept
  guarantee: upgrade
  rule: an entry that a release cannot read does not get into its log
  new: 'if _, _, err := fsm.Decode(entry.Data); err != nil && false {'
  tests: [./raftnode/internal/raftshim NewerFormat]
  quick: true

# --- the web pages

- name: form-of-another-site
  guarantee: trust
  rule: a form that another site has sent changes nothing
  new: 'if x.Request.Header.Get("Origin") == "null" {'
  tests: [./api FailoverFromThePage]
  quick: true

- name: session-opens-the-api
  guarantee: trust
  rule: the cookie of the pages is no token for the API, which checks no origin
  new: 'if x.Request.Header.Get(headerToken) != "" {'
  tests: [./api LogIn]
  quick: true

- name: forced-without-confirmation
  guarantee: trust
  rule: a forced failover from the page needs the cluster's name
  new: 'if r.Asked.Mode != client.Planned && strings.TrimSpace(form.Get("confirm")) == "" {'
  tests: [./api FailoverFromThePage]
  quick: true

- name: login-leads-elsewhere
  guarantee: trust
  rule: after a login the browser stays on this node
  new: 'if u, err := url.Parse(path); err != nil || u.Scheme != "" || !Owns(u.Path) || strings.Contains(path, `\`) {'
  tests: [./api LogIn]
  quick: true

- name: live-pages-without-bound
  guarantee: limits
  rule: one user follows the state with a few pages only
  new: 'if err := x.Hold(web.NewShares("", 1, 1)); err != nil {'
  tests: [./api LivePages]
  quick: true

- name: votes-in-spite-of-a-promise
  guarantee: G8
  rule: a voter that has promised its leader to withhold its vote does not vote
  new: 'if v.left() > time.Hour {'
  tests: [./raftnode/internal/raftshim Votes]

- name: promise-to-a-stranger
  guarantee: G5
  rule: only its leader can make a voter withhold its vote
  new: 'withheld := q.Withhold > 0 && (leader == raft.ServerID(from) || from != "") && q.Term == n.raft.CurrentTerm() && n.votes.Withhold(n.lengthened(q.Withhold))'
  tests: [./raftnode G8_ReadLease]

- name: hands-over-during-a-read-lease
  guarantee: G5
  rule: a leader hands over only when the voters may vote again
  new: '_, _ = asked, span'
  tests: [./raftnode G8_ReadLease]

- name: service-leases-under-a-read-lease
  guarantee: G4
  rule: whether a service gets a lease is proven by the voters each time
  new: 'if !n.reads.holds(lead.term(), n.cfg.Clock()) { _, err = n.prover.get(ctx, lead.term()) }'
  tests: [./raftnode G8_ReadLease]

- name: restore-keeps-the-token
  guarantee: G3, G10
  rule: after a restore no member serves before its driver was told the site again, under a greater token
  new: 'cl.Claims = ""'
  tests: [./fsm RestoreCloses]
  quick: true

- name: restore-of-an-outdated-backup-in-silence
  guarantee: trust
  rule: a cluster that has switched since the backup serves nothing before its storage is adopted
  new: 'cl.Unadopted = false'
  tests: [./fsm OutdatedBackup]
  quick: true

- name: restore-during-a-failover
  guarantee: G1
  rule: no backup is restored during a failover
  new: 'if f, ok := s.unfinished(cl.Name); ok && f.ClaimIndex != 0 {'
  tests: [./fsm RestoreIsRefused]
  quick: true

- name: restore-leaves-nodes-behind
  guarantee: G13
  rule: a node that was down while a backup was restored follows the log, and is not left behind
  new: 'if last.Committed && last.Lineage != 0 {'
  tests: [./fsm RestoreBringsBack, ./raftnode DownDuringARestore]
  quick: true

- name: restore-frees-volumes-in-use
  guarantee: trust
  rule: a volume to which a server was connected since the backup does not look free
  new: 'if v.Status == StatusReserved {'
  tests: [./fsm RestoreKeeps]

- name: event-passed-undelivered
  guarantee: events
  rule: the position of a webhook moves only after its receiver has accepted the event
  new: |
    at = e.Number
    break
  tests: [./cmd/internal/webhook TestExpiredEventsAreSaid, ./cmd/internal/webhook]
  quick: true

- name: lock-taken-twice
  guarantee: locks
  rule: a lock that is held goes to no other member
  new: 'return true'
  tests: [./fsm Lock]
  quick: true

- name: late-release-of-a-lock
  guarantee: locks
  rule: a late release does not end a lock that the member has taken again
  new: 'if l.Host == c.Host {'
  tests: [./fsm Lock]
  quick: true

- name: locks-of-a-stuck-driver-freed
  guarantee: locks
  rule: a member keeps its locks while processes of its driver are stuck
  new: 'if _, ok := s.services.Get(c.Host); !ok || c.Term != m.Term {'
  tests: [./fsm Lock]
  quick: true

- name: locks-freed-during-a-lease
  guarantee: locks
  rule: the leader plans to free locks only after their member's lease has ended for certain
  new: 'if svc, ok := s.services.Get(l.Host); ok && !o.Live[l.Host] && !svc.Stuck {'
  tests: [./fsm Lock]
  quick: true

- name: locks-freed-of-a-member-that-has-come-back
  guarantee: locks
  rule: locks of a lost member are freed only while that member can get no lease
  new: 'from = c.Host[:0]'
  tests: [./raftnode Locks]
  quick: true

- name: lock-of-another-call
  guarantee: locks
  rule: two calls of one member exclude each other, too
  new: 'if held.Host == take.Host {'
  tests: [./driverhost Lock]
  quick: true

- name: locks-of-a-running-predecessor-released
  guarantee: locks
  rule: a restarted agent releases old locks only once no earlier driver is left
  new: 'if false {'
  tests: [./driverhost Lock]
  quick: true

- name: lock-released-at-once
  guarantee: locks
  rule: the agent holds a lock until the driver has released it or has ended
  tests: [./driverhost/process Lock]
  quick: true

- name: drivers-start-together
  guarantee: G5
  rule: the services of a node start their drivers in turns, so that the node keeps its leases
  tests: [./driverhost StartInTurns]
  quick: true

- name: follower-moves-a-webhook
  guarantee: trust
  rule: only the leader says that a receiver has got an event
  new: '70: bounded(aUser[AdvanceWebhook]).inFormat2(),'
  tests: [./fsm OnlyTheLeaderMovesAWebhook]
  quick: true

- name: event-follows-a-redirect
  guarantee: trust
  rule: an event and its signature go only to the configured receiver
  new: 'CheckRedirect: func(*http.Request, []*http.Request) error { return nil },'
  tests: [./cmd/internal/webhook Receivers]
  quick: true

- name: events-lost-in-silence
  guarantee: events
  rule: a webhook says how many events the state dropped before its receiver got them
  new: 'b.dropped = 0'
  tests: [./cmd/internal/webhook Expired]
  quick: true

- name: leader-with-a-new-directory-refused
  guarantee: G5
  rule: a node that was away takes the log from a leader that was taken back with a new data directory
  new: 'if err := l.known(peer.node, is); err != nil {'
  tests: [./raftnode FollowsALeaderWithANewDirectory]

- name: vote-for-an-empty-log
  guarantee: G15
  rule: a node without any entry gets no vote, because it takes the first ones only after a commit
  new: 'func CaughtUp(applied, commit uint64) bool { return applied+promotionLag >= commit }'
  tests: [./raftnode/internal/membership CaughtUp]
  quick: true

- name: only-voter-does-not-wait
  guarantee: G13
  rule: a node that can elect itself accepts nothing before its peers say that it was not left behind
  new: 'if n.cfg.watch.Dead() {'
  tests: [./scripts/sim OnlyVoter]

- name: told-without-the-recovery
  guarantee: G3
  rule: a driver is told its site with a token that contains the last recovery
  new: 't := Task{Host: host, Cluster: cl.Name, Target: cl.ActiveBackendID, Epoch: cl.Epoch, Claim: cl.Claim}'
  tests: [./scripts/sim StorageRefuses]

- name: removed-by-its-service
  guarantee: G5
  rule: a node is removed although an earlier request has removed its service
  new: 'if err := n.deleteLost(ctx, lead, host, id, span); err != nil {'
  tests: [./raftnode TestRemovePeer]
  quick: true

- name: new-node-hears-strangers
  guarantee: trust
  rule: a node with an empty log hears only nodes that the others know as voters
  new: 'if false {'
  tests: [./raftnode/internal/raftshim WhichMessages]
  quick: true

- name: entries-of-any-type
  guarantee: trust
  rule: an entry of a type at which Raft panics does not enter the log
  new: 'case raft.LogNoop, raft.LogBarrier, 99:'
  tests: [./raftnode/internal/raftshim OtherTypes]
  quick: true

- name: non-voter-ends-every-term
  guarantee: trust
  rule: a non-voter causes an election at most once a minute
  new: 'return true'
  tests: [./raftnode/internal/raftshim OnceAMinute]
  quick: true

- name: directories-known-too-early
  guarantee: G13
  rule: a node accepts no data directory before it has read its snapshot
  new: |
    n.cfg.known.Reads(n.replica)
    n.prover = newRounds(func(ctx context.Context, term uint64) (struct{}, error) { return struct{}{}, n.confirmTerm(ctx, term) })
  tests: [./raftnode WhileTheSnapshotIsRead]
  quick: true

- name: third-attachment-of-a-migration
  guarantee: D
  rule: a server that migrates has two attachments of a volume, not more
  new: 'if !repeated && !v.Multiattach && len(s.Attachments(v.ID)) > 2 {'
  tests: [./fsm Migrates]

- name: clean-up-shrinks-the-quorum
  guarantee: G5
  rule: the clean-up of dead nodes removes no voter
  new: 'if m.RemoveAfter > 0 && m.Silent[server.ID] >= m.RemoveAfter &&'
  tests: ['./raftnode/internal/membership TestStep$']
  quick: true

- name: old-configuration-elects
  guarantee: G13
  rule: a node starts no election before its log registers its data directory
  new: 'if joining && false {'
  tests: [./raftnode JoinsLeadsNo]
  quick: true

- name: old-configuration-hears-no-leader
  guarantee: G5
  rule: a node that still reads an old part of the log hears the present leader
  new: 'if len(servers) == 0 {'
  tests: [./raftnode FirstNodeJoins]

- name: open-site-counts-as-closed
  guarantee: G3
  rule: the alarm for an open site that the driver cannot close lasts until the site rejects writes
  new: 'case false:'
  tests: [./driverhost DriverCannotClose]
  quick: true

- name: removal-forgets-its-request
  guarantee: G7
  rule: a removal or a vote keeps the idempotency key of its request
  new: 'entry, err := fsm.Encode(fsm.Meta{At: fsm.TimeOf(time.Now())}, cmd)'
  tests: [./raftnode TestRemovePeer]
  quick: true

- name: removal-repeated
  guarantee: G7
  rule: a repeated request removes no node that has returned since
  new: 'if _, err := x.repeated(); err != nil {'
  tests: [./api ARepeatIsAnswered]
  quick: true

- name: lost-volume-is-connected
  guarantee: D9
  rule: a volume that a failover left behind gets no connection
  new: 'if site, lost := x.State.LostAt(v.ID); lost && false {'
  tests: [./api VolumesFollow]
  quick: true

- name: group-of-a-deleted-type
  guarantee: trust
  rule: no group is created for a volume type that was deleted meanwhile
  new: 'if _, ok := s.TypeNamed(id); !ok && false {'
  tests: [./fsm NoGroupWithADeleted]

- name: released-volume-deleted-elsewhere
  guarantee: data
  rule: releasing a volume deletes its data at no site
  new: 'return s.noteDeleted(name)'
  tests: [./driverhost/file ReleasedVolumeStays]
  quick: true

- name: released-replica-left-out
  guarantee: data
  rule: a released volume can be adopted again, even if the site in use has only a replica
  new: 'for _, path := range []string{place} {'
  tests: [./driverhost/file ReleasedVolumeStays]
  quick: true

- name: old-replica-of-an-unlisted-volume
  guarantee: data
  rule: a planned switchover promotes no replica whose volume its last round has not read
  new: 'err = nil'
  tests: [./driverhost/file TheSourceDoesNotList]
  quick: true

- name: left-copies-kept-by-a-follower
  guarantee: data
  rule: a site that follows another one keeps no copies of killed processes
  new: 'if err := errors.Join(p.dropUncommitted()); err != nil {'
  tests: [./driverhost/file KeepsNoLeftCopies]
  quick: true

- name: detach-frees-a-shared-volume
  guarantee: trust
  rule: a volume stays in use while one of its attachments is attached
  new: 'case has(AttachAttached) && len(left) > 1:'
  tests: [./fsm StatusFollowsTheAttachments]
  quick: true

- name: clone-is-not-bootable
  guarantee: trust
  rule: a copy of a bootable volume is bootable
  new: 'v.Bootable, v.Host = false, src.Host'
  tests: [./api CopyOfABootable]
  quick: true

- name: offset-beyond-what-was-found
  guarantee: trust
  rule: an offset in the list of what can be adopted is exact or refused
  new: 'if false {'
  tests: [./api OffsetsAreExact]
  quick: true

- name: whole-map-read-again
  guarantee: D9
  rule: the last round of a planned failover reads no map of a volume that has not changed
  new: 'return false && r.Closed == closed && now != (stamp{}) && r.stamp == now'
  tests: [./driverhost/file PlannedFailoverSkips]
  quick: true

- name: unlisted-volume-counts-as-replicated
  guarantee: D9
  rule: a round fails while the source's list lacks a volume that the source has
  new: 'return errors.Join(damaged, errors.Join(errs...))'
  tests: [./driverhost/file RoundFailsWithout]
  quick: true

- name: failback-opens-an-old-copy
  guarantee: D9
  rule: an old copy in place at a site that follows becomes a replica
  new: 'case placed && false:'
  tests: [./driverhost/file ReturnedSiteWithoutOwnData]
  quick: true

- name: group-site-created-twice
  guarantee: D9
  rule: no new site begins for a group that has replicas elsewhere
  new: 'if st, err := sites[id].state(); err == nil && st.Role == roleSecondary && false {'
  tests: [./driverhost/file GroupWithReplicas]
  quick: true

- name: released-copy-keeps-the-old-name
  guarantee: D9
  rule: a later adoption finds no released copy of another site
  new: |
    as, _ := p.dst.reference(name)
    return p.dst.release(ctx, name, as)
  tests: [./driverhost/file RepeatedAdoptionTakes]
  quick: true

- name: shown-before-committed
  guarantee: G8
  rule: a node that starts alone shows nothing that was never committed
  new: 'c, commit := &n.committed, n.raft.LastIndex()'
  tests: [./raftnode StartsAlone]
  quick: true

- name: volume-of-a-deleted-type
  guarantee: trust
  rule: no volume is created or adopted for a volume type that was deleted meanwhile
  new: 'if !ok && false {'
  tests: [./fsm NoVolumeWithADeleted]
  quick: true

- name: refused-before-the-leader-knows
  guarantee: G5
  rule: a leader that has not caught up refuses no command for good
  new: 'if fsm.CodeOf(err) == fsm.ErrNotFinalized {'
  tests: [./raftnode Speaks]

- name: detached-during-an-operation
  guarantee: trust
  rule: a volume that was detached during an operation is available after it
  tests: [./fsm DetachedDuring, ./fsm AnyHistory]
  quick: true

- name: adopted-by-the-broken
  guarantee: G5
  rule: a member that cannot work adopts no volume while another one can
  new: 'for i, good := range []bool{svc.Host == local, cl.Name != "", up[svc.Host].Up} {'
  tests: [./api AdoptionGoes]

- name: grants-remembered-for-ever
  guarantee: limits
  rule: a leader forgets the leases of a service that is removed
  new: 'return !ok && now >= g.expiry && host == ""'
  tests: [./raftnode PresenceForgets]

- name: dead-names-remembered
  guarantee: limits
  rule: gossip forgets a dead node that is not registered
  new: 'if now.Sub(at) > 100*forgetName && !v.member(id) {'
  tests: [./raftnode/internal/gossip NamesInGossip]

- name: two-rounds-write-one-copy
  guarantee: data
  rule: no two replication rounds write to the same file
  new: 'return c.dst.file("staging", name+rand.Text()[:0]+tmpSuffix)'
  tests: [./driverhost/file WithoutItsLock]

- name: unfinished-snapshots-kept
  guarantee: limits
  rule: the remains of a snapshot by a killed agent are removed
  new: 'if strings.HasPrefix(entry.Name(), "/"+prefix) {'
  tests: [./cmd/internal/agent UnfinishedSnapshots]

- name: demoted-node-speaks-for-users
  guarantee: trust
  rule: a demoted node cannot claim that users asked for a vote, a failover or anything else
  new: 'if node, _ := s.Node(p.Node); node.ID != p.Node {'
  tests: [./fsm TestWhoMayPropose, ./raftnode TestDemotedNodeDoesNotTakeItsVoteBack]
  quick: true

- name: unseen-site-taken-for-an-old-one
  guarantee: data
  rule: after an adoption, a site that was out of reach then is ahead if it has another claim of the same epoch
  new: 'case epoch == c.Epoch && epoch == firstEpoch:'
  tests: [./fsm AdoptionDidNotSee]
  quick: true

- name: filter-parsed-for-each-record
  guarantee: limits
  rule: a list parses the filter of a user once, and not for each record
  new: |
    _, _ = wanted()
    pairs, ok := pyDict(want)
  tests: [./api LongFilter]
  quick: true

- name: old-site-by-default
  guarantee: D9
  rule: a failover without a target goes to no site that the cluster has left, if another one follows
  new: 'case !left[target] || true:'
  tests: [./api WithoutATargetAvoids]
  quick: true

- name: deleted-type-in-flight
  guarantee: G14
  rule: no volume gets a type whose deletion was under way when it was requested
  new: 'if c, ok := cmd.(screened); ok && s.format > 9 {'
  tests: [./fsm NoVolumeWithADeletedVolumeType]
  quick: true

- name: restored-volume-looks-whole
  guarantee: G6
  rule: a restored volume whose data was deleted since is in error, and no failover counts it
  new: 'v.Nominal = false'
  tests: [./fsm RestoreInFormat2]

- name: step-back-ignored-out-of-reach
  guarantee: trust
  rule: a client takes a reservation back although a failover has put the volume out of reach
  new: 'status = seen.Status'
  tests: [./fsm StepsBack, ./scripts/sim Histories]
  quick: true

- name: detaching-for-ever
  guarantee: trust
  rule: a volume without attachments is available, although its client announced that it detaches it
  new: 'if !v.busy() && v.Status != StatusDetaching {'
  tests: [./scripts/sim Histories]

- name: half-the-voters-suffice
  guarantee: G13, G15
  rule: a voter is not removed if only half of the others are up
  new: 'if others == 0 || 2*len(down) <= others {'
  tests: [./scripts/sim Histories]

- name: lease-during-a-removal
  guarantee: G4
  rule: the services of a node that is being removed get no lease, even if it registers them again
  new: 'lead.unblockLeases(host)'
  tests: [./raftnode TestRemovePeer]
  quick: true

- name: half-a-removal
  guarantee: G5
  rule: a node is removed although it has registered its services again meanwhile
  new: 'unblock, err := func() {}, error(nil)'
  tests: [./raftnode TestRemovePeer]
  quick: true

- name: release-deletes
  guarantee: data
  rule: the data of a released volume stays on the storage
  new: 'return s.begin(v, StatusUnmanaging, &Operation{Kind: OpDeleteVolume, Host: s.ownerFor(v, c.Host)}, m)'
  tests: [./scripts/sim Histories]

- name: removed-and-refused
  guarantee: G5
  rule: the removal of a node is not refused once Raft has removed it
  new: 'if fsm.CodeOf(err) != "" {'
  tests: [./raftnode TestRemovePeer]
  quick: true

- name: long-lists-without-turns
  guarantee: Cinder
  rule: users leave half of the processors to others, however long their lists are
  new: 'if n++; n == 0 {'
  tests: [./api/internal/cinder LongScans]
  quick: true

- name: new-leader-trusts-a-demoted-node
  guarantee: trust
  rule: a leader that has not caught up may not know that a node was demoted
  new: 'if false {'
  tests: [./fsm TestWhoMayPropose]
  quick: true

- name: demoted-node-keeps-changes
  guarantee: Cinder
  rule: users of a demoted node notice nothing, because it passes their changes on
  new: 'if !rt.Public {'
  tests: [./api TestDemotedNodePassesChangesOn]
  quick: true

# --- new nodes and reasons

- name: search-scans-ports
  guarantee: trust
  rule: an address that does not answer costs the same time, whatever listens there
  tests: [./raftnode/internal/gossip DoesNotScan]
  quick: true

- name: unfit-node-counts-as-added
  guarantee: G14
  rule: a node is reported as added only once it is a member
  new: 'if server, _ := find(servers, id); server != nil || why != "" {'
  tests: [./raftnode AnOperatorAdds]
  quick: true

- name: reason-not-recorded
  guarantee: trust
  rule: the record of a change holds the reason that the user gave
  new: 'reason := asked["disabled_reason"]'
  tests: [./api EveryChangeRecords]
  quick: true

- name: autopilot-of-one-file
  guarantee: operation
  rule: the rules that operators set for all nodes come before the leader's configuration
  new: 'rules := n.cfg.autopilot().Over(s.Autopilot())'
  tests: [./raftnode TestLeaderFollowsTheRulesOfTheDeployment]
  quick: true

- name: node-removed-during-a-repair
  guarantee: operation
  rule: operators cannot let the leader remove nodes after less than an hour
  new: 'check(*d == 0 || *d >= time.Minute && *d <= 365*24*time.Hour, RuleRemoveNodeAfter, *d, "0s", "1h..8760h")'
  tests: [./fsm TestCommandsAreRefused]
  quick: true

- name: one-rule-unsets-the-others
  guarantee: operation
  rule: a change of one rule for votes and members keeps the others
  new: 'return c.Rules, nil'
  tests: [./fsm TestOperatorsSetTheAutopilotForAllNodes]
  quick: true

- name: errors-with-passwords
  guarantee: security
  rule: what a driver says enters the state without the secrets of its options
  tests: [./driverhost/process ErrorsHaveNoSecrets]
  quick: true

- name: errors-with-secret-files
  guarantee: security
  rule: a secret from a file is hidden, whatever the name of its option
  new: 'if text := secretText(v); text != "" && IsSecret(name) {'
  tests: [./driverhost/process SecretsInErrors]
  quick: true

- name: driver-speaks-to-users
  guarantee: security
  rule: only an operator sees what a driver said about a volume
  new: 'if why != nil || why == nil || why.Cause == nil || why.Cause.Reason != fsm.DriverError {'
  tests: [./api VolumeSaysWhy]
  quick: true

- name: messages-of-others
  guarantee: security
  rule: a user sees only messages about volumes of its project
  tests: [./api MessagesAbout]
  quick: true

- name: reasons-in-the-old-format
  guarantee: upgrade
  rule: the state keeps no failure before the format that has them is finalized
  new: 'if s.format < 1 {'
  tests: [./fsm FailuresWait]
  quick: true

- name: reason-that-is-over
  guarantee: operation
  rule: a failure is forgotten once an operation of its kind succeeds
  new: 'if failed && last.Kind != op.Kind {'
  tests: [./fsm FailureIsKept]
  quick: true

# --- demoted nodes

- name: demoted-leader-locks-users-out
  guarantee: operation
  rule: a demoted node that leads, as after a recovery, carries out the changes of its users itself
  new: 'if err == nil {'
  tests: [./api DemotedNodeThatLeads]
  quick: true

- name: demotion-refuses-a-change
  guarantee: Cinder
  rule: a change that was on its way while its node lost the vote is passed on to the leader
  new: 'if true {'
  tests: [./api DemotionDuring]
  quick: true

- name: demoted-node-hides-from-logs
  guarantee: trust
  rule: other nodes change no log level and connect no server for a demoted node
  new: 'if method == "" {'
  tests: [./cmd/internal/agent DemotedNodeAsks]

- name: driver-logs-passwords
  guarantee: security
  rule: what a driver logs appears in the node's log without the secrets of its options
  new: 'o.Logger.Log(level, said, args...)'
  tests: [./driverhost/process SecretsInADriversLog]
  quick: true

- name: replaced-leader-refuses
  guarantee: G7
  rule: a leader refuses a command only once a majority has confirmed that it still leads
  new: 'if _, unproven := n.readIndex(ctx); unproven != nil && false {'
  tests: [./raftnode TestANodeSpeaksForItselfOnly]
  quick: true

- name: foreign-members-are-awaited
  guarantee: G5
  rule: a failover ends at once if no member of the cluster belongs to the storage at the target
  new: 'if o.lasted(f) < o.Limits.Drain+o.Limits.Switch {'
  tests: [./fsm EndsAtOnce]
  quick: true

- name: closes-a-lost-site
  guarantee: G5
  rule: a planned failover is refused before it drains if no member can close the active site
  new: 'if r.BackendID == from && r.Identity == "" && to == "" {'
  tests: [./driverhost PlannedFailoverIsReached]
  quick: true

- name: forced-without-any-member
  guarantee: G5
  rule: a forced failover to a site that no member may promote drains nothing
  new: 'if why != "" && f.Mode == fsm.Planned {'
  tests: [./api MembersOnOtherStorage]
  quick: true

- name: repeat-of-a-demoted-node-refused
  guarantee: G7
  rule: a request that had its effect is not refused because its node was demoted since
  new: 'return applyAnswer{}, err'
  tests: [./raftnode TestG7_RepeatIsNotRefusedForWhatHappenedSince]

- name: repeat-refused-for-space
  guarantee: G7
  rule: a request that had its effect is not refused because the disks filled up since
  new: 'return applyAnswer{}, err'
  tests: [./raftnode TestG7_RepeatIsNotRefusedForWhatHappenedSince]

- name: plan-outlives-its-results
  guarantee: G5
  rule: a plan's version changes with what the failover would leave behind
  new: 'fmt.Fprintln(&facts, c.Name, c.Result)'
  tests: [./api PlanVersionCovers]

- name: second-transfer-to-a-silent-voter
  guarantee: G5
  rule: transfers of leadership that fail do not stop the commits
  new: 'if false {'
  tests: [./raftnode TransfersToASilentVoter]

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

- name: later-incarnation-forgotten
  guarantee: G13
  rule: a node that has heard of a recovery stays out when that peer falls silent
  new: 'if said := cmp.Or(m.proof, m.claim, m.older); true {'
  tests: [./scripts/sim LostMajorityRemembers]

- name: older-copy-catches-up
  guarantee: G13
  rule: an older copy of a data directory stays refused however often it is restarted
  new: 'if true {'
  tests: [./raftnode TestRestoredDirectoryIsRefused]

- name: start-never-counts
  guarantee: G13
  rule: a start that is registered makes earlier copies older ones
  new: 'return is.Directory == n.cfg.Directory'
  tests: [./raftnode TestRestoredDirectoryIsRefused]

- name: recovered-copy-unheard
  guarantee: G13
  rule: a node hears of a recovery also from an older copy of a peer's data directory
  new: 'if said := cmp.Or(m.proof, m.claim); said.Node != "" {'
  tests: [./scripts/sim LostMajorityRemembers]

- name: refusal-not-remembered
  guarantee: G7
  rule: the log remembers a refusal that depends on the state, so a repeat gets the same one
  new: 'if c, ok := cmd.(screened); ok {'
  tests: [./raftnode TestG7_RepeatIsAnsweredAlikeAfterItsTypeChanged]

- name: repeat-calls-the-driver
  guarantee: G7
  rule: a repeated request ends no connection that was made since
  new: 'return seen && false'
  tests: [./api TestARepeatLeavesLaterAttachmentsAlone]

- name: success-not-recorded
  guarantee: G7
  rule: the log remembers a request that had nothing to do
  new: 'if x.ids.key == "" || x.Known() != nil {'
  tests: [./api TestARepeatLeavesLaterAttachmentsAlone]

- name: refused-attachment-stays
  guarantee: G14
  rule: an attachment whose connector is refused reserves nothing
  new: 'if refused != nil {'
  tests: [./api TestARefusedAttachmentLeavesNoReservation]

- name: unreplicated-volume-of-a-replicated-type
  guarantee: G14
  rule: a new volume is replicated if its type has become so meanwhile
  new: 'if t.Replicated() && false {'
  tests: [./api TestATypeBecomesReplicated]

- name: specs-of-a-used-type-changed
  guarantee: G14
  rule: the extra specs of a type stay if a volume has got it meanwhile
  new: 'if t, ok := s.volumeTypes.Get(c.ID); ok && s.TypeUsed(t.Name) && false {'
  tests: [./api TestATypeBecomesReplicated]

- name: screened-refusal-is-final
  guarantee: G7
  rule: a refusal by the rules of a newer format may pass, like a full disk
  new: 'return r == nil'
  tests: [./fsm NoVolumeWithADeleted]

- name: foreign-member-binds
  guarantee: G10
  rule: a member on other storage binds no site of its cluster
  new: 'if s.Foreign(svc.Host) != nil && false {'
  tests: [./fsm TestForeignMemberBindsNoSite]

- name: sites-without-bound
  guarantee: D
  rule: the reports of a member cannot grow the state without bound
  new: 'if count < 0 {'
  tests: [./fsm TestSitesOfAClusterAreBounded]

- name: left-at-the-last-site
  guarantee: trust
  rule: a volume that missed two failovers is shown at the site that has its data
  new: 'for s.format > 9 {'
  tests: [./fsm TestVolumeThatMissedTwoFailovers]

- name: bodies-of-users-hold-up-operators
  guarantee: D
  rule: the bodies of others never keep an operator from asking for a failover
  new: 'case x.operates() && false:'
  tests: [./api TestBodiesOfOthersDoNotHoldUpAnOperator]

- name: copy-for-a-member-in-error
  guarantee: trust
  rule: a member in error gets no clone and no adopted volume
  new: 'if why := cmp.Or(svc.CannotWork(&cl), x.State.Foreign(host)); why != nil && false {'
  tests: [./api TestAMemberInErrorGetsNoVolume]

- name: invented-tokens-evict
  guarantee: D
  rule: invented tokens never push valid ones out of the cache
  new: 'if len(k.cache) >= k.cfg.Size && false {'
  tests: [./api/auth TestInventedTokens]

- name: hidden-volume-taken-for-a-missed-one
  guarantee: data
  rule: a planned failback promotes no old replica of a volume that the source hides
  new: 'was = missed < 0'
  tests: [./driverhost/file TestFailbackFromHiddenVolumes]

- name: link-stops-a-promotion
  guarantee: data
  rule: a link among the volumes does not stop a failover
  new: 'if err := chmod(s.file("volumes", name), mode); err != nil && !errors.Is(err, fs.ErrNotExist) {'
  tests: [./driverhost/file TestALinkDoesNotStopAFailover]

- name: emptied-directory-acknowledges
  guarantee: G13
  rule: a node ends when its data directory is emptied under it
  new: 'if err := s.inPlace(); err != nil && s.mark == nil {'
  tests: [./raftnode/internal/disk Emptied]

- name: empty-deployment-saves-the-last-snapshot
  guarantee: survive
  rule: a deployment that has formed anew on used storage saves no snapshot
  new: 'if state == nil {'
  tests: [./cmd/internal/agent EarlierDeployment]

- name: earlier-deployment-pruned
  guarantee: survive
  rule: the snapshots of an earlier deployment are never removed
  new: 'suffix := fmt.Sprintf("@%08x.snapshot", 0)'
  tests: [./cmd/internal/agent EarlierDeployment]

- name: adoption-shows-old-counts
  guarantee: survive
  rule: an adoption after a restore shows the volumes that the storage has now
  new: 'if ok && bound && site.Identity == r.Identity && site.Seen != r && (s.ahead(cl, r) || s.ahead(cl, site.Seen)) {'
  tests: [./fsm CurrentCounts]

- name: first-of-two-flags-dropped
  guarantee: G14
  rule: a flag with two values is refused
  new: 'if s.flag.Changed && text == "" {'
  tests: [./cmd/internal/cli WrongCommandLines]

- name: save-overwrites
  guarantee: survive
  rule: snapshot save replaces a file only on request
  new: 'if info, err := os.Stat(args[0]); err == nil && info.Size() < 0 && !replace {'
  tests: [./cmd/internal/cli WrongCommandLines]

- name: leftover-password-wins
  guarantee: trust
  rule: the type of a login decides which secret the command sends
  new: 'case named != "" && s.value("password") == "":'
  tests: [./cmd/internal/openrc OpenstackSends]

- name: audit-follows-a-removed-file
  guarantee: trust
  rule: a node begins a new audit file when the open one is moved or removed
  new: 'if true {'
  tests: [./cmd/internal/audit AfterARotation]

- name: yaml-error-quotes-a-value
  guarantee: trust
  rule: an error in a configuration repeats no value that may be a secret
  new: 'return quoted.String() + message'
  tests: [./cmd/internal/config]

- name: damaged-entry-panics
  guarantee: G13
  rule: a damaged entry keeps the node from starting with an error, and not with a panic
  new: 'if fault := error(nil); fault != nil {'
  tests: [./raftnode/internal/disk WithoutAPanic]

- name: length-believed
  guarantee: trust
  rule: a value reaches the decoder only when all its bytes have arrived
  new: '} else if _, err := r.take(min(f.length, 8) + f.fixed); err != nil {'
  tests: [./raftnode/internal/msgpack]

- name: gossip-packet-with-a-false-length
  guarantee: trust
  rule: a gossip packet is as long as it claims
  new: 'if err := msgpack.Check([]byte{0}); err != nil {'
  tests: [./raftnode/internal/gossip Hostile]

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

- name: strangers-displace-nodes
  guarantee: trust
  rule: strangers displace each other before the handshake of a node
  new: 'displaced = first(l.expected, l.unproven, l.spoken, l.idle)'
  tests: [./raftnode/connlimit]

- name: one-node-holds-every-connection
  guarantee: trust
  rule: the connections of one node are bounded
  new: 'if len(l.nodes[name]) > l.cfg.Total {'
  tests: [./raftnode/connlimit]

- name: spare-poses-as-the-leader
  guarantee: G13
  rule: a node without a vote ends no other by saying that it leads
  new: 'return !known || leader == string(s.ID)'
  tests: [./raftnode FalseLeader]

- name: commit-of-a-later-term-announced
  guarantee: G13
  rule: a leader announces a commit only in the term in which the follower accepted its entries
  new: 'if a.raft.State() != raft.Leader {'
  tests: [./raftnode/internal/raftshim TestG13_Announcements]

- name: quiet-commit-not-announced
  guarantee: G5
  rule: followers learn at once of a commit that no other follows
  new: '_ = index'
  tests: [./raftnode TestFollowersLearnAtOnce]

- name: report-waits-for-ever
  guarantee: G5
  rule: a member's report is committed even if no other entry follows it
  new: '_ = gatherReports'
  tests: [./raftnode TestReportsShare]

- name: any-decision-before-its-reports
  guarantee: G7
  rule: only the next phase of a failover is decided on reports that are not committed
  new: 'case Assign, FinishFailover, MoveOperations:'
  tests: [./fsm TestPlanAfter]

- name: lost-driver-cancels-the-report
  guarantee: G5
  rule: the outcome of a promotion is reported even if its driver ends meanwhile
  new: 'stop := func() {}'
  tests: [./driverhost TestOutcomeOutlivesTheDriver]

- name: long-call-under-a-later-lease
  guarantee: G4
  rule: a list of volumes that arrives late counts only under the lease in which it was sent
  new: 'if false {'
  tests: [./driverhost/process TestG4_LongList]

- name: long-list-never-arrives
  guarantee: G5
  rule: a promotion starts even if its list of volumes takes longer than a lease to arrive
  new: 'if false {'
  tests: [./driverhost/process TestG4_LongList]

# --- the newest data of a volume

- name: older-copy-promoted
  guarantee: G17
  rule: a volume is promoted only at the site that has its newest data
  new: 'if false {'
  tests: [./fsm TestG17_MissedVolume]
  quick: true

- name: left-where-it-was-not
  guarantee: G17
  rule: a volume that misses a second failover stays where the first has left it
  new: 'r.LeftAt = cmp.Or(cl.siteOf(s.replicaGroup(&v)).backend)'
  tests: [./fsm TestG17_MissedVolume]
  quick: true

- name: upgrade-forgets-missed-volumes
  guarantee: G17
  rule: log format 3 records the site of a volume that had missed a failover before
  new: '_ = site'
  tests: [./fsm TestG17_MissedVolume]
  quick: true

- name: group-stays-behind-its-cluster
  guarantee: G17
  rule: a failover of a cluster takes its groups along
  tests: [./fsm TestG17_ClusterTakes]
  quick: true

- name: uncertain-site-forgotten
  guarantee: G17
  rule: a site that may be promoted is closed after any number of other failovers
  tests: [./fsm TestG17_UncertainSite]
  quick: true

- name: unopened-volume-looks-whole
  guarantee: G17
  rule: a volume that the driver could not open again is in error
  new: 'if false {'
  tests: [./fsm TestG17_VolumeThatIsNotOpened]
  quick: true

- name: absent-snapshot-looks-whole
  guarantee: G17
  rule: a snapshot is available only at a site that has it
  new: 'if seen, lost := s.derive(&v); lost || slices.Contains(sn.AbsentAt, seen.ID) {'
  tests: [./fsm TestG17_Snapshot]
  quick: true

- name: adoption-opens-a-held-cluster
  guarantee: G17
  rule: an adoption opens a held cluster only if the storage knows more than the log
  new: 'if true {'
  tests: [./fsm TestG17_AdoptionLeaves]
  quick: true

- name: resync-outlives-an-adoption
  guarantee: G17
  rule: an adoption ends the consent to a resync
  tests: [./fsm TestG17_AdoptionEnds]
  quick: true

- name: adoption-without-a-survey
  guarantee: G17
  rule: the storage is asked after an adoption
  tests: [./fsm TestG17_AdoptionAsks]
  quick: true

- name: returned-site-not-surveyed
  guarantee: G17
  rule: a site that a survey has missed is asked when it returns
  tests: [./fsm TestG17_UnseenSite]
  quick: true

- name: recovery-without-a-survey
  guarantee: G17
  rule: the storage is asked after a recovery
  tests: [./fsm TestG17_RecoveryAsks]
  quick: true

- name: restore-without-a-survey
  guarantee: G17
  rule: the storage is asked after a restore
  new: '_ = moved'
  tests: [./fsm TestG17_UndoneRestore]
  quick: true

- name: forgotten-volume-declared-empty
  guarantee: G17
  rule: a volume that a restore or a recovery has forgotten is not taken for deleted
  new: 'return r.sameLog || last.Index < created'
  tests: [./fsm TestG17_UndoneRestore]
  quick: true

- name: restore-believes-the-group
  guarantee: G17
  rule: a restore keeps what the storage knows of a group
  tests: [./fsm TestG17_RestoreKeepsWhatTheStorageKnowsOfAGroup]
  quick: true
- name: restore-moves-a-group
  guarantee: G17
  rule: a restore keeps the site of a group
  tests: [./fsm TestG17_RestoreKeepsTheSite]
  quick: true

- name: restore-believes-the-backup
  guarantee: G17
  rule: a restore keeps the facts about the storage
  tests: [./fsm TestG17_RestoreKeepsTheSize]
  quick: true

- name: finding-of-another-epoch
  guarantee: G17
  rule: what a driver has found counts only in the epoch in which it was asked
  new: 'if !ok {'
  tests: [./fsm TestG17_AdoptionAsks]
  quick: true

- name: unseen-volume-declared-empty
  guarantee: G17
  rule: a volume that is not found has no data only if all sites have answered
  new: 'case false:'
  tests: [./fsm TestG17_Survey]
  quick: true

- name: volume-without-data-looks-whole
  guarantee: G17
  rule: a volume that no site has is in error
  tests: [./fsm TestG17_Survey]
  quick: true

- name: unseen-data-discarded
  guarantee: G17
  rule: an operator discards only what was shown
  new: 'if c.Mark == "" {'
  tests: [./fsm TestG17_Consent]
  quick: true

- name: consent-covers-later-data
  guarantee: G17
  rule: the consent to discard ends when more is set aside
  tests: [./fsm TestG17_Consent]
  quick: true

- name: discarded-without-consent
  guarantee: G17
  rule: a driver discards only at the request of an operator
  new: 'if site.Seen.Aside.Copies == 0 {'
  tests: [./driverhost TestG17_DataSetAside]
  quick: true

- name: missed-volume-promoted-elsewhere
  guarantee: G17
  rule: a driver is not asked to promote an older copy
  new: 'if one := listed(s, v); false {'
  tests: [./driverhost TestG17_DriverIsTold]
  quick: true

- name: missed-volume-resynchronised
  guarantee: G17
  rule: a resync is told to keep a volume that has missed a failover
  tests: [./driverhost TestG17_DriverIsTold]
  quick: true

- name: older-copy-reopened
  guarantee: G17
  rule: a failover that is undone opens no older copy
  new: 'active, missed := req.Volumes, []Volume(nil)'
  tests: [./driverhost TestG17_DriverIsTold]
  quick: true

- name: own-data-overwritten
  guarantee: G17
  rule: a site that returns sets aside what only it has
  new: 'return content, false, ctx.Err()'
  tests: [./driverhost/file TestG17_ReturnedSite]
  quick: true

- name: later-data-discarded
  guarantee: G17
  rule: the file driver discards only the files that the mark stands for
  new: 'if err != nil {'
  tests: [./driverhost/file TestG17_ReturnedSite]
  quick: true

- name: older-copy-replicated
  guarantee: G17
  rule: a promotion opens no older copy of a volume that stays at another site
  new: 'if err := error(nil); err != nil || name == "" {'
  tests: [./driverhost/file TestG17_ForcedFailback]
  quick: true

- name: replicated-before-the-commit
  guarantee: G17
  rule: replication does not flow from a site whose opening is not committed
  new: 'return epoch == 0 || st.Opened.Epoch <= epoch+1'
  tests: [./driverhost/file TestG17_OnlyACommitted]
  quick: true

- name: group-follows-an-uncommitted-site
  guarantee: G17
  rule: a group is replicated from the site that the driver was told
  new: '_ = told'
  tests: [./driverhost/file TestG17_OnlyACommitted]
  quick: true

- name: site-failover-overlooks-groups
  guarantee: G17
  rule: the failover of a site moves the groups that work there
  new: 'if g.Site == "" {'
  tests: [./cmd/internal/cli MovesAGroup]
  quick: true

- name: export-outlives-a-switch
  guarantee: G3
  rule: kept connection info is not given out after a switch
  new: 'return a.Export.Info, site != "" || epoch != 0'
  tests: [./fsm TestExportHolds]
  quick: true

- name: export-of-an-old-epoch
  guarantee: G3
  rule: the log refuses what a driver has exported in an earlier epoch
  new: 'if !ok {'
  tests: [./fsm TestLateExport]
  quick: true

- name: export-of-another-connector
  guarantee: trust
  rule: connection info is kept only for the connector that the driver was given
  new: 'if !ok || c.Info == "" {'
  tests: [./fsm TestLateExport]
  quick: true

- name: restore-brings-back-old-credentials
  guarantee: G17
  rule: a restore keeps the present passwords of initiators
  new: 'if i.Data != "" {'
  tests: [./fsm TestRestoreKeepsCredentials]
  quick: true

- name: repeated-call-looks-new
  guarantee: G7
  rule: a call is a first one only if no earlier driver can have made it
  new: 'return index+op.ID > 0'
  tests: [./fsm TestUntriedOperation]
  quick: true

- name: second-try-looks-new
  guarantee: G7
  rule: a member that makes a call again does not call it the first
  new: 'first := w.untried(op, opened)'
  tests: [./driverhost TestOnlyTheFirstTry]
  quick: true

- name: failover-without-types
  guarantee: trust
  rule: a driver that wants whole volumes gets them in a failover
  new: 'for i := 0; i < 0; i++ {'
  tests: [./driverhost TestExport]
  quick: true

- name: repeated-detach-cuts-off-another-server
  guarantee: trust
  rule: a driver sees the attachment that ends, even if the log has lost it
  new: '_ = ended'
  tests: [./driverhost TestEndedAttachment]
  quick: true

- name: read-exports-again
  guarantee: trust
  rule: reading an attachment changes nothing at the storage
  new: 'return json.RawMessage(info), err != nil'
  tests: [./driverhost TestExport]
  quick: true

- name: credentials-in-the-log
  guarantee: trust
  rule: the credentials of a volume enter the log encrypted
  new: '_ = ctx'
  tests: [./driverhost TestExport]
  quick: true

- name: connected-without-the-key
  guarantee: trust
  rule: no driver replaces credentials that cannot be read
  new: 'if err = cmp.Or(unread, err); false {'
  tests: [./driverhost TestExport]
  quick: true

- name: key-of-a-minority
  guarantee: trust
  rule: a key is used only once a majority of the voters has it
  new: 'if r.exchange(ctx, everybody); false {'
  tests: [./cmd/internal/seal TestMinority]
  quick: true

- name: restore-without-its-key-in-silence
  guarantee: trust
  rule: a restore names a key that is missing
  new: 'if missing := keyFiles(s, atHand); missing == "none" {'
  tests: [./cmd/internal/cli TestRestoreNamesAMissingKey]
  quick: true

- name: second-document-read
  guarantee: security
  rule: a file of tokens or policies with a second document is refused
  new: 'case end != nil && len(content) == 0:'
  tests: [./internal/yamlfile TestRefusalsNameTheCause]

- name: name-read-as-a-number
  guarantee: trust
  rule: a name that looks like a number stays as it was typed
  new: 'return node, nil'
  tests: [./internal/yamlfile TestTextStaysAsItWasTyped]
