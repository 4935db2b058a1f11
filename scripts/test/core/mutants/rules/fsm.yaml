- name: epoch-not-compared
  guarantee: G3, G10
  rule: a call is admitted only if the driver was told the committed epoch
  new: 'case told == 0:'
  tests: [./fsm TestReopenedSiteKeepsTheVolumesThatFailed, ./fsm, ./driverhost/worker, ./scripts/test/core/sim]

- name: gate-open-while-draining
  guarantee: G3
  rule: from the request on, no gate of the cluster is open
  new: 'if f, ok := s.unfinished(cl.Name); ok && f.Phase == Promoting {'
  tests: [./fsm TestGroupFailover, ./fsm, ./driverhost/worker, ./scripts/test/core/sim]

- name: told-before-drain
  guarantee: G3
  rule: while a failover drains or promotes, a member owes only its drain or promotion
  new: 'if f, ok := s.unfinished(cl.Name); ok && f.Phase != Switching && told == cl.Epoch {'
  tests: [./fsm TestD3_TheNextLeaderResumes, ./fsm, ./driverhost/worker, ./scripts/test/core/sim]

- name: not-told-after-restart
  guarantee: G10, D4
  rule: a driver that has just started is told the site, even if its predecessor was told
  new: 'case !switchReported:'
  tests: [./fsm TestG10_LateMembersAreToldBeforeTheyServe, ./fsm, ./driverhost/worker, ./scripts/test/core/sim]

- name: second-failover-accepted
  guarantee: G1
  rule: a cluster has one unfinished failover
  new: 'if previous.Phase != Switching && previous.Target == c.Target {'
  tests: [./fsm TestG1_OneUnfinishedFailover, ./fsm, ./scripts/test/core/sim]

- name: switching-failover-left-unfinished
  guarantee: G1
  rule: a request ends an earlier failover whose switch is committed, in the same entry
  tests: [./fsm RequestEnds, ./scripts/test/core/sim]

- name: switching-failover-ended-by-a-refused-request
  guarantee: G14
  rule: a refused request, and a request for the site in use, end no failover
  new: |
    s.finishPreviousFailover(cl, c.ID, m)
    c.begin(s, cl, m)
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
  tests: [./fsm TestD2_AnUnknownTargetIsRefusedBeforeAnythingChanges, ./fsm, ./scripts/test/core/sim]

- name: abort-after-an-earlier-claim
  guarantee: G9
  rule: a failover that an executor of any attempt has claimed is not aborted
  new: 'return !f.Phase.Terminal() && !f.hasOpenClaim()'
  tests: [./fsm TestCommandsAreRefused, ./fsm, ./scripts/test/core/sim]

- name: assign-without-claim-index
  guarantee: G16
  rule: Assign is refused if there is a claim that the leader had not seen
  new: 'if c.Term != m.Term {'
  tests: [./fsm TestG16_ReplacedExecutorHasNoEffect, ./fsm, ./scripts/test/core/sim]

- name: plan-of-another-term
  guarantee: G3, G16
  rule: a decision is valid only in the term in which the leader looked
  new: 'if c.ClaimIndex != f.ClaimIndex {'
  tests: [./fsm TestCommandsAreRefused, ./fsm, ./scripts/test/core/sim]

- name: report-of-an-old-claim
  guarantee: G16
  rule: an executor's report is valid only under its latest claim
  new: 'if claim == 0 || f.Ended {'
  tests: [./fsm TestG16_ReplacedExecutorHasNoEffect, ./fsm, ./driverhost/worker, ./scripts/test/core/sim]

- name: executor-not-compared
  guarantee: G16
  rule: only the executor that was assigned can claim
  new: 'if f.Ended {'
  tests: [./fsm TestG16_ReplacedExecutorHasNoEffect, ./fsm, ./scripts/test/core/sim]

- name: replaced-attempt-forgotten
  guarantee: G9
  rule: a replaced attempt that had claimed may have promoted something
  new: 'next.Unknown = f.Unknown'
  tests: [./fsm TestG9_NothingPromotedLeavesMembersServingElseGatesStayClosed, ./fsm, ./scripts/test/core/sim]

- name: refusal-after-unknown-opens
  guarantee: G9
  rule: a refusal after an unknown outcome leaves the gates closed
  new: 'if f.Unknown && cl.Held {'
  tests: [./fsm TestG9_GroupDoesNotOpenWhatItsClusterHolds, ./fsm, ./scripts/test/core/sim]

- name: nothing-begun-counts-as-unknown
  guarantee: G9
  rule: an attempt that has begun nothing leaves no outcome unknown
  lines: 3
  new: |
    }
    next.Unknown = true
  tests: [./fsm G9, ./driverhost/worker G9]

- name: replaced-attempt-counts-as-not-begun
  guarantee: G9
  rule: an attempt that claimed and did not end may have promoted something, whatever later attempts report
  new: 'return f.Unknown || (f.hasOpenClaim() && len(f.NotBegun) == 0)'
  tests: [./fsm G9]

- name: failed-creation-promoted
  guarantee: G6
  rule: a volume whose creation has failed is not promoted
  tests: [./fsm NeverCreated]

- name: reopened-under-the-same-epoch
  guarantee: G9
  rule: a site that was demoted and opened again gets a new epoch
  new: 'if c.Reopened && cl.Held {'
  tests: [./fsm TestReopenedSiteKeepsTheVolumesThatFailed, ./fsm, ./scripts/test/core/sim]

- name: switch-without-results
  guarantee: G6, D6
  rule: the switch is refused while results are missing
  new: 'if results > want {'
  tests: [./fsm TestG6_ReadersSeeNoneOfTheSwitchOrAllOfIt, ./fsm, ./driverhost/worker, ./scripts/test/core/sim]

- name: results-after-the-switch
  guarantee: G6, D6
  rule: readers see a switch and its results together
  new: 'if !ok || st.Epoch != 0 || v.unmade() {'
  tests: [./fsm TestReopenedSiteKeepsTheVolumesThatFailed, ./fsm, ./scripts/test/core/sim]

- name: staged-results-kept
  guarantee: G6, G16
  rule: a new attempt or claim drops what an earlier one has staged
  new: 'if st, ok := s.staged.Get(cluster); ok && st.Cluster == "" {'
  tests: [./fsm TestD6_TheSwitchAndItsResultsAreOneCommit, ./fsm, ./scripts/test/core/sim]

- name: epoch-stays
  guarantee: G2
  rule: every switch has an epoch of its own
  new: 'cl.Epoch = max(cl.Epoch, 2)'
  tests: [./fsm TestReopenedSiteKeepsTheVolumesThatFailed, ./fsm, ./driverhost/worker, ./scripts/test/core/sim]

- name: registration-rewrites-the-cluster
  guarantee: G11, D3
  rule: starting a member changes nothing about its cluster
  new: |
    started := new(*cl)
    started.ReplicationStatus = ReplicationEnabled
    s.putCluster(started, m)
    svc.Targets = slices.Compact(slices.Sorted(slices.Values(c.Targets)))
  tests: [./fsm TestG11_StartUpChangesNothingAboutTheCluster, ./fsm, ./driverhost/worker, ./scripts/test/core/sim]

- name: freeze-forgets-members
  guarantee: G12, D5
  rule: a freeze applies to the cluster and to every member
  new: 'if !v.Disabled && v.Host == owner {'
  tests: [./fsm TestG12_FreezeAndThawAreSymmetric, ./fsm, ./scripts/test/core/sim]

- name: operation-of-an-old-epoch
  guarantee: G3
  rule: the end of a call from before a switch is ignored
  new: 'if !ok {'
  tests: [./fsm TestOperationsOfAnOlderEpochAreRepeated, ./fsm, ./scripts/test/core/sim]

- name: request-id-ignored
  guarantee: G7
  rule: a request id that was applied before changes nothing
  new: 'if seen, refusal := s.requests.repeated(m.Request); seen && refusal != nil {'
  tests: [./fsm TestG7_OneRequestIDHasOneEffect, ./fsm, ./raftnode, ./scripts/test/core/sim]

- name: requests-forgotten-early
  guarantee: G7
  rule: a request id is remembered for ten minutes
  new: 'rememberedFor = int64(7 * time.Minute / time.Microsecond)'
  tests: [./fsm TestG7_]

- name: requests-remembered-by-count
  guarantee: G7
  rule: request ids are remembered for that long even at full speed
  new: 'maxRequests   = 1 << 14'
  tests: [./fsm TestG7_]

- name: requests-without-bound
  guarantee: limits
  rule: the number of remembered request ids is bounded
  new: 'if s.age-g.ended <= rememberedFor {'
  tests: [./fsm/internal/dedup TestRequests]

- name: request-clock-of-one-leader
  guarantee: G7
  rule: a leader whose clock is ahead does not make the log forget request ids early
  new: 's.age += max(at-s.clock, 0)'
  tests: [./fsm TestG7_]

- name: request-key-reused
  guarantee: G7
  rule: an idempotency key that is used again for another request is refused
  new: 'case match == dedup.Reused && id.Key == 0:'
  tests: [./fsm TestG7_]

- name: failure-staged-twice-counts-twice
  guarantee: G6, D6
  rule: the last result of each volume counts, and counts once
  new: 'if old.Failed && !r.Failed {'
  tests: [./fsm D6]

- name: silent-member-counts-as-drained
  guarantee: G3
  rule: Plan waits for a member that has not drained until its lease must have ended
  new: 'return v.State == MemberStateWaiting && o.Live[v.Host]'
  tests: [./fsm TestPlan, ./fsm, ./scripts/test/core/sim]

- name: silent-executor-replaced
  guarantee: G16
  rule: Plan replaces an executor when its lease must have ended
  new: 'return o.Live[f.Executor]'
  tests: [./fsm TestPlan, ./fsm, ./scripts/test/core/sim]

- name: no-deadline-for-a-drain
  guarantee: G5
  rule: a member that does not drain in time is refused its next lease
  new: 'left = 1000*o.Limits.Drain - o.stepAge(f)'
  tests: [./fsm TestOverdue, ./fsm, ./scripts/test/core/sim]

- name: attempts-without-end
  guarantee: G5
  rule: a failover ends after a limited number of attempts
  new: 'if !leaseLost && claimed >= 1000*o.Limits.Attempts {'
  tests: [./fsm TestG5_EveryFailoverEnds, ./fsm, ./scripts/test/core/sim]

- name: unclaimed-attempt-waits
  guarantee: G5
  rule: an attempt that its executor does not claim goes to another member
  new: 'if !f.awaitsAttempt(o) {'
  tests: [./fsm Plan]

- name: unclaimed-attempts-use-up-the-tries
  guarantee: G5
  rule: an attempt that no executor claimed does not count towards that limit
  new: 'next.Unclaimed += 0'
  tests: [./fsm Plan]

- name: executor-without-a-driver
  guarantee: G5
  rule: a member without a working driver executes no failover
  new: 'driverWorks := true'
  tests: [./fsm Plan]

- name: volumes-for-a-member-without-a-driver
  guarantee: G14
  rule: a service without a working driver gets no new volumes, and is shown as such
  new: 'return driverError(v.Reported.Error)'
  tests: [./api ServiceWithoutADriver, ./fsm]

- name: removal-of-any-directory
  guarantee: G5
  rule: a removal removes a node only with the data directory that the removal names
  new: 'case node.Directory.ID != c.Directory && c.ID == "":'
  tests: [./fsm Refus, ./raftnode Removal, ./raftnode, ./scripts/test/core/sim]

- name: thawed-while-another-freezes
  guarantee: G12
  rule: one member at a time tells the driver of a freeze or thaw
  new: 'if old.FreezeOwner == "" {'
  tests: [./fsm D5_]

- name: bounds-not-checked-when-encoded
  guarantee: limits
  rule: every text of a command has a bound
  new: 'if v.Len() <= defaultText || field == "HostName" {'
  tests: [./fsm Bound]

- name: lists-without-bound
  guarantee: limits
  rule: every list of a command has a bound
  new: 'if most := tagged(tag, "items", defaultItems); v.Len() > 2*most {'
  tests: [./fsm Bound]

- name: attachments-without-bound
  guarantee: limits
  rule: a volume has a thousand attachments at most
  new: 'if len(s.Attachments(v.ID)) > 2*maxAttachments {'
  tests: [./fsm Attachments]

- name: undeclared-command-may-be-proposed
  guarantee: trust
  rule: a command without a declared proposer is refused
  new: 'if by == nil || p.Node == "" { by = aUser }; if by == nil {'
  tests: ['./fsm Declared|Propose']

- name: undeclared-command-uses-the-reserve
  guarantee: trust
  rule: a command grows the state unless it declares that it does not
  new: 'func Grows(cmd Command) bool { return declared(kindOf(cmd)).decode != nil && !declared(kindOf(cmd)).bounded }'
  tests: ['./fsm Declared|Propose']

- name: any-node-speaks-for-any
  guarantee: trust
  rule: a node reports, claims and registers only for itself and its services
  new: 'if p.Node != node && p.Node == "" {'
  tests: ['./fsm Declared|Propose']

- name: followers-decide
  guarantee: trust
  rule: only the leader proposes what the leader decides
  new: 'if !p.Leads && p.Node == "" {'
  tests: ['./fsm Declared|Propose']

- name: service-of-another-node
  guarantee: trust
  rule: a service's host begins with the name of its node
  new: 'if node, backend, ok := strings.Cut(c.Host, "@"); !ok || node == "" || backend == "" {'
  tests: [./fsm Refused]

- name: giving-up-forgets-the-stuck
  guarantee: G5
  rule: a failover that is given up while a driver cannot be ended says what to do about it
  new: 'if svc, ok := s.stuck(f.Cluster); ok && c.Error == nil {'
  tests: [./fsm GivingUpNames]

- name: site-bound-by-one-word
  guarantee: G10
  rule: a site stays bound to the storage that its cluster uses, whatever one member finds
  new: 'case r.Identity == "":'
  tests: [./fsm ForeignMember, ./fsm MostMembers]

- name: unbound-by-a-minority
  guarantee: G10
  rule: a site of an unused cluster is bound to what most members find
  new: 'return votes > -9'
  tests: [./fsm MostMembers]

- name: one-storage-two-sites
  guarantee: G10
  rule: a storage belongs to one site of one cluster
  new: 'if other, taken := s.identities.Get(r.Identity); taken && other == "" {'
  tests: [./fsm OneStorage]

- name: foreign-claims
  guarantee: G10
  rule: a member that found storage other than its cluster's claims nothing
  new: 'if problem := s.Foreign(c.Host); problem != nil && c.Host == "" {'
  tests: [./fsm ForeignMember]

- name: foreign-executes
  guarantee: G10
  rule: a member that found storage other than its cluster's gets no attempt
  new: 'seesOwnStorage := true'
  tests: [./fsm ForeignMember]

- name: foreign-admitted
  guarantee: G10
  rule: a driver of a member on other storage is not called
  new: 'if bound, ok := s.sites.Get(tree.ChildKey(cl.Name, id.BackendID)); !ok || bound.Identity == "" {'
  tests: ['./fsm Site|Foreign|Storage']

- name: ahead-fails-over
  guarantee: trust
  rule: a cluster whose storage is ahead of the log takes no failover until it is adopted
  new: 'if err := s.refuseAhead(cl.Name); err != nil && false {'
  tests: ['./fsm StorageIsAhead|StorageAhead']

- name: ahead-claims
  guarantee: trust
  rule: a cluster whose storage turns out to be ahead of the log promotes nothing
  new: 'if err := s.refuseAhead(f.ID); err != nil {'
  tests: ['./fsm StorageIsAhead|StorageAhead']

- name: ahead-waits
  guarantee: G5
  rule: a failover whose storage turns out to be ahead of the log ends
  new: 'if cmd, decided := s.planStorageAhead(f, o); decided && f.Unknown {'
  tests: ['./fsm StorageIsAhead|StorageAhead']

- name: ahead-admitted
  guarantee: trust
  rule: a cluster whose storage is ahead of the log creates no volumes
  new: 'if _, ahead := s.Ahead(cl.Name); ahead && told == 0 {'
  tests: [./fsm Ahead, ./driverhost/worker Ahead]

- name: ahead-told
  guarantee: trust
  rule: no driver is told a site while the storage is ahead of the log
  new: 'case cl.Held, ahead && told != 0:'
  tests: [./fsm Ahead, ./driverhost/worker Ahead]

- name: adopted-within-the-epoch
  guarantee: G2
  rule: a cluster is adopted with an epoch above every token of its storage
  new: 'cl.beginEpoch(max(seen, cl.Epoch), m)'
  tests: ['./fsm StorageIsAhead|StorageAhead']

- name: adopted-unseen
  guarantee: trust
  rule: the log adopts only the storage state that the operator was shown
  new: 'if (tokenDiffers && false) || active.BackendID != c.ActiveBackendID {'
  tests: ['./fsm Ahead|Adopt']

- name: claims-not-remembered
  guarantee: trust
  rule: the token of the cluster's own claim is not taken for that of another log
  tests: [./fsm TokenOfAClaim]

- name: message-fields-share-a-key
  guarantee: G13
  rule: a snapshot keeps every field of a failover
  new: 'Unclaimed uint64 `cbor:"28,keyasint,omitempty" json:"unclaimed,omitempty"`'
  tests: [./fsm ShareAKey]

- name: advises-an-abort-that-is-refused
  guarantee: trust
  rule: a refusal advises only commands that would be accepted
  new: 'if f.abortable() || f.ClaimIndex != 0 {'
  tests: [./fsm AdviceIs]

- name: late-removal-of-a-service
  guarantee: G11
  rule: a removal does not affect a service that has registered again
  new: 'case c.Registered > svc.Registered:'
  tests: [./fsm Removal]

- name: last-service-of-volumes-removed
  guarantee: G2
  rule: the last service of a cluster with volumes is not removed
  new: 'case !isLastMember && s.refuseIfHasData(svc.ClusterName()) != nil:'
  tests: [./fsm IsRemovedOnce]

- name: cluster-removed-with-services
  guarantee: G2
  rule: a cluster that has services is not removed
  new: 'if host := s.memberOr(c.Cluster, ""); host == c.Cluster {'
  tests: [./fsm IsRemovedOnce]

- name: cluster-removed-with-volumes
  guarantee: G2
  rule: a cluster that has volumes or groups is not removed
  new: 'if err := s.refuseIfHasData(c.Cluster); err != nil && c.Cluster == "" {'
  tests: [./fsm IsRemovedOnce]

- name: managed-volume-adopted
  guarantee: data
  rule: a file that is already a volume is not adopted as another one
  new: 'id, _ := s.VolumeNamed(reference); if r, managed := s.volumes.Get(id); !managed || r.status == StatusCreating {'
  tests: [./fsm ManagedVolume]

- name: id-of-an-adoption-given-away
  guarantee: data
  rule: no new volume gets the id of a volume whose file is being adopted
  new: 'if v.Status == StatusCreating {'
  tests: [./fsm BeingAdopted]

- name: group-deletes-what-is-not-ours
  guarantee: data
  rule: deleting a group does not delete files that were never adopted
  new: 'kind := OpDeleteVolume'
  tests: [./fsm OnlyWhatWasAdopted]

- name: unadopted-volumes-used
  guarantee: data
  rule: a volume whose adoption failed gets no size, so its deletion spares data that were never adopted
  new: 'if true {'
  tests: [./fsm UnadoptedVolumeIsNotUsed]

- name: operations-for-the-untold
  guarantee: G5
  rule: a member that was not told the active site gets no operation while another one was told
  new: 'return cmp.Or(firstWorking, first)'
  tests: [./fsm AMemberThatWasToldTheSite]

- name: condition-forbids-nothing
  guarantee: G10
  rule: a volume that the switch left out of reach gets no connections
  new: 'return r.forbids&use != 0 && r.condition != ConditionLeftBehind && !r.outsideLog && !slices.Contains(except, r.condition)'
  tests: [./fsm LostVolumeIsNot]

- name: operations-move-to-the-broken
  guarantee: G5
  rule: operations of a lost member go to a member that can work
  new: 'case o.Live[svc.Host] && !svc.Stuck:'
  tests: [./fsm OperationsMove]

- name: what-the-broken-owe-stays
  guarantee: G5
  rule: operations of a member that cannot work are moved to one that can
  new: 'case move.From == "" && lost && s.owesWork(cl, svc.Host):'
  tests: [./fsm OperationsOfAMember]

- name: moved-while-served
  guarantee: G5
  rule: a member that serves in spite of its error keeps its operations
  new: 'return !v.Stuck && v.CannotWork(cl) != nil && (v.Error != "" || v.Reported.Serving || true)'
  tests: [./fsm OperationsOfAMember]

- name: moved-although-healed
  guarantee: G5
  rule: a move is refused once its member can work again
  new: 'hasRecovered := false'
  tests: [./fsm MoveIsRefused]

- name: given-to-the-broken
  guarantee: G5
  rule: a new operation is not given to a member that cannot work while another can
  new: 'if !svc.Stuck {'
  tests: [./fsm OperationsAreGiven]

- name: lost-volume-deleted
  guarantee: G6
  rule: a volume that is out of reach is not deleted
  new: 'if seen, _ := s.derive(v); !lost || !ok || !seen.Replicated {'
  tests: [./fsm OutOfReachIsNotDeleted]

- name: deleted-where-it-is-not
  guarantee: G6
  rule: an operation on a volume that has become unreachable ends as failed
  new: '_ = c.endLost(s, op)'
  tests: [./fsm NotDeletedAtAnotherSite]

- name: lost-group-deleted
  guarantee: G6
  rule: a group with an unreachable volume is not deleted together with its volumes
  new: 'if err := s.refuseLost(&v); err != nil && false {'
  tests: [./fsm OutOfReachIsNotDeleted]

- name: forgotten-within-reach
  guarantee: G6
  rule: only an unreachable volume can be forgotten, and only at the site where it was left
  new: 'case c.Site != site && c.Site == "":'
  tests: [./fsm ForgetVolume]

- name: migration-refused
  guarantee: Cinder
  rule: a server may attach a volume a second time, and another server may not
  new: 'slices.ContainsFunc(s.Attachments(a.VolumeID), func(other Attachment) bool { return other.Instance != "" })'
  tests: [./fsm ServerMigrates]

- name: connected-twice
  guarantee: Cinder
  rule: two attachments of one server are on two hosts
  new: 'sameHost := host == "" && other.HostName == host'
  tests: [./fsm ServerMigrates]

- name: type-of-a-group-deleted
  guarantee: G5
  rule: a volume type that a group names is not deleted
  new: 'if s.TypeUsed(t.Name) {'
  tests: [./fsm VolumeTypeInUse]

- name: extension-not-reserved
  guarantee: G14
  rule: an extension counts towards the project's quota from the request on
  new: 's.reserve(op, Usage{})'
  tests: [./fsm ExtensionsReserve]

- name: attachment-of-another-project
  guarantee: security
  rule: an attachment belongs to the project of its volume
  new: '_ = a.ProjectID'
  tests: [./api/internal/cinder/attachment AttachmentBelongs]

- name: detached-from-all
  guarantee: Cinder
  rule: a detach without an attachment's ID ends no more than one attachment
  new: 'if c.ID == "" && len(all) > 2 {'
  tests: [./api/internal/cinder/attachment DetachNames]

- name: multiattach-changed-in-use
  guarantee: Cinder
  rule: whether several servers can use a volume changes only while none does
  new: 'if t.Multiattach() && !v.Multiattach && seen.Status != StatusAvailable {'
  tests: [./api/internal/cinder/volume MultiattachFollows]

- name: retype-not-reserved
  guarantee: G14
  rule: a retype counts for the quota of the new type from the request on
  new: 's.count(typeKey(r.project, op.VolumeType), Usage{})'
  tests: [./fsm RetypesReserve]

- name: another-log-not-noticed
  guarantee: trust
  rule: a log does not use storage that another log has used, however little
  new: 'return claim == 0 && c.Claim != 0'
  tests: [./fsm AnotherLog]

- name: sites-shown-as-they-were
  guarantee: CLI
  rule: the site in use is shown as the storage reports it now
  new: 'if r.Volumes = site.Seen.Volumes; site.Seen.Epoch > r.Epoch {'
  tests: [./driverhost/worker StateFollowsTheStorage]

- name: epochs-reported-without-bound
  guarantee: G2
  rule: a member cannot report an epoch that no switch can have led to
  new: 'if most := cl.Epoch + maxEpochLead; max(r.Epoch, r.SinceEpoch) == most {'
  tests: [./fsm CommandsAreRefused]

- name: span-without-bound
  guarantee: G5
  rule: a failover does not wait longer for a lost node than a lease can last
  new: 'if n.LeaseSpan < 0 {'
  tests: [./fsm CommandsAreRefused]

- name: deleted-volume-must-follow
  guarantee: G5
  rule: a volume that is being deleted need not follow a failover
  new: '_ = s.isBeingDeleted'
  tests: [./fsm VolumeBeingDeleted]

- name: members-sleep-through-their-turn
  guarantee: G5
  rule: the members of a cluster wake when an entry of another cluster begins their failover
  new: 'if false {'
  tests: [./fsm PartnersWake]

- name: sites-concern-one-cluster
  guarantee: G10
  rule: a report of sites wakes the members of other clusters, whose storage it may take
  new: 'case ForgetSite:'
  tests: [./raftnode/internal/replica MembersWake]

- name: planned-to-an-old-site
  guarantee: data
  rule: a planned failover never goes to a site that does not follow the active one
  new: 'if !ok || c.Group == "" {'
  tests: [./fsm FailoverToAnOldSite]

- name: open-site-resynchronised
  guarantee: data
  rule: only a closed site is resynchronised
  lines: 2
  tests: [./fsm OldSite]

- name: old-site-not-left
  guarantee: G3
  rule: a site that a failed failover may have promoted is closed after the next one
  new: 'if site != f.Target && false {'
  tests: [./fsm SiteThatMayHaveBeenPromoted]

- name: active-site-closed
  guarantee: G3
  rule: a site that is active again is no old site, and is not closed
  tests: [./fsm FailoverToAnOldSite]

- name: old-site-report-of-another-epoch
  guarantee: G3
  rule: a report on an old site counts only in the epoch in which its call began
  new: 'if !ok {'
  tests: [./fsm ReportOnAnOldSite]

- name: resync-outlives-its-source
  guarantee: data
  rule: a forced failover ends the resync of other sites
  new: 'if f.Mode == Forced && false {'
  tests: [./fsm ForcedFailoverEndsAResync]

- name: opened-again-unnoticed
  guarantee: G3
  rule: a member that finds an old site writable reports it, also for the second time
  new: 'if site, ok := s.sites.Get(key); ok && site.Seen.InUse && false {'
  tests: [./fsm OldSiteThatOpensAgain]

- name: old-site-stays-with-a-lost-member
  guarantee: G3
  rule: another member closes the old site if its member is lost
  tests: [./fsm WorkAtAnOldSite]

- name: held-gates-opened-as-planned
  guarantee: G9
  rule: a planned failover that no driver can execute is refused, also while the gates are held
  new: 'needsPromotion := target != c.sourceSite(s, cl)'
  tests: [./fsm PlannedFailoverNeeds]

- name: open-site-forgotten
  guarantee: G3
  rule: an old site that accepts writes is closed, and is not forgotten before
  new: 'if false && old.State == OldSiteOpen {'
  tests: [./fsm OpenSiteIsNotForgotten]

- name: forgotten-site-follows
  guarantee: data
  rule: storage that appears at a forgotten site takes no planned failover before a resync
  new: 's.oldSites.Delete(tree.ChildKey(site.Cluster, site.BackendID))'
  tests: [./fsm ForgottenOldSite]

- name: left-behind-keeps-the-storage
  guarantee: G3
  rule: after a recovery the storage refuses the nodes that were left behind
  new: 'func (s *State) Fence(claim uint64) uint64 { return claim }'
  tests: [./fsm RecoveryFences]

- name: earlier-incarnation-is-foreign
  guarantee: G10
  rule: a recovered deployment knows the tokens that it issued before
  new: 'if usable && !cl.isUnknownClaim(report.Epoch, report.Claim) {'
  tests: [./fsm RecoveryFences]

- name: history-changes-after-the-end
  guarantee: trust
  rule: the history of a failover stays as it was at its end
  new: 'if f.ID != "" {'
  tests: [./fsm FrozenAtItsEnd]

- name: newer-field-proposed
  guarantee: upgrade
  rule: before an upgrade is finalized, the log holds only what the previous release reads
  new: 'if format, field := needs(cmd); format > Format {'
  tests: ['./fsm AnyHistory|WaitForTheirFinalization']

- name: newer-field-of-an-older-entry
  guarantee: upgrade
  rule: a field that the format of an entry lacks has no effect, as in the previous release
  new: 'if format == 0 {'
  tests: [./fsm AnEntrysFormatLacks]

- name: restore-keeps-the-token
  guarantee: G3, G10
  rule: after a restore no member serves before its driver was told the site again, under a greater token
  new: 'cl.Claims = ""'
  tests: [./fsm RestoreCloses]

- name: restore-of-an-outdated-backup-in-silence
  guarantee: trust
  rule: a cluster that has switched since the backup serves nothing before its storage is adopted
  new: 'cl.Unadopted = false'
  tests: [./fsm OutdatedBackup]

- name: restore-during-a-failover
  guarantee: G1
  rule: no backup is restored during a failover
  new: 'if f, ok := s.unfinished(cl.Name); ok && f.ClaimIndex != 0 {'
  tests: [./fsm RestoreIsRefused]

- name: restore-leaves-nodes-behind
  guarantee: G13
  rule: a node that was down while a backup was restored follows the log, and is not left behind
  new: 'if last.Committed && last.Lineage != 0 {'
  tests: [./fsm RestoreBringsBack, ./raftnode DownDuringARestore]

- name: restore-frees-volumes-in-use
  guarantee: trust
  rule: a volume to which a server was connected since the backup does not look free
  new: 'if v.Status == StatusReserved {'
  tests: [./fsm RestoreKeeps]

- name: lock-taken-twice
  guarantee: locks
  rule: a lock that is held goes to no other member
  new: 'return true'
  tests: [./fsm Lock]

- name: late-release-of-a-lock
  guarantee: locks
  rule: a late release does not end a lock that the member has taken again
  new: 'if l.Host == c.Host {'
  tests: [./fsm Lock]

- name: locks-of-a-stuck-driver-freed
  guarantee: locks
  rule: a member keeps its locks while processes of its driver are stuck
  new: 'if _, ok := s.services.Get(c.Host); !ok || c.Term != m.Term {'
  tests: [./fsm Lock]

- name: two-active-members
  guarantee: G23
  rule: a standby becomes active only if all members are standbys
  new: 'if member.Stuck {'
  tests: [./fsm G23]

- name: locks-freed-during-a-lease
  guarantee: locks
  rule: the leader plans to free locks only after their member's lease has ended for certain
  new: 'if svc, ok := s.services.Get(l.Host); ok && !o.Live[l.Host] && !svc.Stuck {'
  tests: [./fsm Lock]

- name: follower-moves-a-webhook
  guarantee: trust
  rule: only the leader says that a receiver has got an event
  new: '70: bounded(aUser[AdvanceWebhook]).since(2),'
  tests: [./fsm OnlyTheLeaderMovesAWebhook]

- name: told-without-the-recovery
  guarantee: G3
  rule: a driver is told its site with a token that contains the last recovery
  new: 't.Claim = cl.Claim'
  tests: [./scripts/test/core/sim StorageRefuses]

- name: third-attachment-of-a-migration
  guarantee: D
  rule: a server that migrates has two attachments of a volume, not more
  new: 'if !repeated && !v.Multiattach && len(s.Attachments(v.ID)) > 2 {'
  tests: [./fsm Migrates]

- name: group-of-a-deleted-type
  guarantee: trust
  rule: no group is created for a volume type that was deleted meanwhile
  new: 'if _, ok := s.TypeNamed(id); !ok && false {'
  tests: [./fsm NoGroupWithADeleted]

- name: detach-frees-a-shared-volume
  guarantee: trust
  rule: a volume stays in use while one of its attachments is attached
  new: 'case has(AttachAttached) && len(left) > 1:'
  tests: [./fsm StatusFollowsTheAttachments]

- name: volume-of-a-deleted-type
  guarantee: trust
  rule: no volume is created or adopted for a volume type that was deleted meanwhile
  new: 'if !ok && false {'
  tests: [./fsm NoVolumeWithADeleted]

- name: detached-during-an-operation
  guarantee: trust
  rule: a volume that was detached during an operation is available after it
  tests: [./fsm DetachedDuring, ./fsm AnyHistory]

- name: demoted-node-speaks-for-users
  guarantee: trust
  rule: a demoted node cannot claim that users asked for a vote, a failover or anything else
  new: 'if node, _ := s.Node(p.Node); node.ID != p.Node {'
  tests: [./fsm TestWhoMayPropose, ./raftnode TestDemotedNodeDoesNotTakeItsVoteBack]

- name: unseen-site-taken-for-an-old-one
  guarantee: data
  rule: after an adoption, a site that was out of reach then is ahead if it has another claim of the same epoch
  new: 'case epoch == c.Epoch && epoch == firstEpoch:'
  tests: [./fsm AdoptionDidNotSee]

- name: deleted-type-in-flight
  guarantee: G14
  rule: no volume gets a type whose deletion was under way when it was requested
  new: 'if c, ok := cmd.(screened); ok && s.format > 9 {'
  tests: [./fsm NoVolumeWithADeletedVolumeType]

- name: restored-volume-looks-whole
  guarantee: G6
  rule: a restored volume whose data was deleted since is in error, and no failover counts it
  new: 'v.Nominal = false'
  tests: [./fsm RestoreInFormat2]

- name: step-back-ignored-out-of-reach
  guarantee: trust
  rule: a client takes a reservation back although a failover has put the volume out of reach
  new: 'status = seen.Status'
  tests: [./fsm StepsBack, ./scripts/test/core/sim Histories]

- name: detaching-for-ever
  guarantee: trust
  rule: a volume without attachments is available, although its client announced that it detaches it
  new: 'if !v.busy() && v.Status != StatusDetaching {'
  tests: [./scripts/test/core/sim Histories]

- name: release-deletes
  guarantee: data
  rule: the data of a released volume stays on the storage
  new: 'return s.begin(v, &Operation{Kind: OpDeleteVolume, Host: s.ownerFor(v, c.Host)}, m)'
  tests: [./scripts/test/core/sim Histories]

- name: new-leader-trusts-a-demoted-node
  guarantee: trust
  rule: a leader that has not caught up may not know that a node was demoted
  new: 'if false {'
  tests: [./fsm TestWhoMayPropose]

- name: node-removed-during-a-repair
  guarantee: operation
  rule: operators cannot let the leader remove nodes after less than an hour
  new: 'check(*d == 0 || *d >= time.Minute && *d <= 365*24*time.Hour, RuleRemoveNodeAfter, *d, "0s", "1h..8760h")'
  tests: [./fsm TestCommandsAreRefused]

- name: one-rule-unsets-the-others
  guarantee: operation
  rule: a change of one rule for votes and members keeps the others
  new: 'return c.Rules, nil'
  tests: [./fsm TestOperatorsSetTheAutopilotForAllNodes]

- name: reasons-in-the-old-format
  guarantee: upgrade
  rule: the state keeps no failure before the format that has them is finalized
  new: 'if false {'
  tests: [./fsm FailuresWait]

- name: reason-that-is-over
  guarantee: operation
  rule: a failure is forgotten once an operation of its kind succeeds
  new: 'if failed && last.Kind != op.Kind {'
  tests: [./fsm FailureIsKept]

- name: foreign-members-are-awaited
  guarantee: G5
  rule: a failover ends at once if no member of the cluster belongs to the storage at the target
  new: 'if f.awaitsMember(o) {'
  tests: [./fsm EndsAtOnce]

- name: unreplicated-volume-of-a-replicated-type
  guarantee: G14
  rule: a new volume is replicated if its type has become so meanwhile
  new: 'if t.Replicated() && false {'
  tests: [./api/internal/cinder/volume TestATypeBecomesReplicated]

- name: specs-of-a-used-type-changed
  guarantee: G14
  rule: the extra specs of a type stay if a volume has got it meanwhile
  new: 'if t, ok := s.volumeTypes.Get(c.ID); ok && s.TypeUsed(t.Name) && false {'
  tests: [./api/internal/cinder/volume TestATypeBecomesReplicated]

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

- name: adoption-shows-old-counts
  guarantee: survive
  rule: an adoption after a restore shows the volumes that the storage has now
  new: 'if ok && bound && site.Identity == r.Identity && site.Seen != r && (s.isUnknownToken(cl, r) || s.isUnknownToken(cl, site.Seen)) {'
  tests: [./fsm CurrentCounts]

- name: any-decision-before-its-reports
  guarantee: G7
  rule: only the next phase of a failover is decided on reports that are not committed
  new: 'case Assign, FinishFailover, MoveOperations:'
  tests: [./fsm TestPlanAfter]

- name: older-copy-promoted
  guarantee: G17
  rule: a volume is promoted only at the site that has its newest data
  new: 'if leftAlone && false {'
  tests: [./fsm TestG17_MissedVolume]

- name: late-completion-fails-over
  guarantee: G22
  rule: a policy's completion that arrives after a failback does not fail the cluster over
  new: 'if false {'
  tests: [./fsm Completion]

- name: resync-outlives-a-completion
  guarantee: G17
  rule: a completion ends the consent to resync the site that its volumes have left
  new: '_ = site'
  tests: [./fsm Completion]

- name: left-where-it-was-not
  guarantee: G17
  rule: a volume that misses a second failover stays where the first has left it
  new: 'r.LeftAt = cmp.Or(cl.siteOf(s.replicaGroup(&v)).backend)'
  tests: [./fsm TestG17_MissedVolume]

- name: upgrade-forgets-missed-volumes
  guarantee: G17
  rule: log format 3 records the site of a volume that had missed a failover before
  new: '_ = site'
  tests: [./fsm TestG17_MissedVolume]

- name: group-stays-behind-its-cluster
  guarantee: G17
  rule: a failover of a cluster takes its groups along
  tests: [./fsm TestG17_ClusterTakes]

- name: uncertain-site-forgotten
  guarantee: G17
  rule: a site that may be promoted is closed after any number of other failovers
  tests: [./fsm TestG17_UncertainSite]

- name: unopened-volume-looks-whole
  guarantee: G17
  rule: a volume that the driver could not open again is in error
  new: 'if false {'
  tests: [./fsm TestG17_VolumeThatIsNotOpened]

- name: absent-snapshot-looks-whole
  guarantee: G17
  rule: a snapshot is available only at a site that has it
  new: 'if lost || slices.Contains(sn.AbsentAt, seen.ID) {'
  tests: [./fsm TestG17_Snapshot]

- name: adoption-opens-a-held-cluster
  guarantee: G17
  rule: an adoption opens a held cluster only if the storage knows more than the log
  new: 'if true {'
  tests: [./fsm TestG17_AdoptionLeaves]

- name: resync-outlives-an-adoption
  guarantee: G17
  rule: an adoption ends the consent to a resync
  tests: [./fsm TestG17_AdoptionEnds]

- name: adoption-without-a-survey
  guarantee: G17
  rule: the storage is asked after an adoption
  tests: [./fsm TestG17_AdoptionAsks]

- name: returned-site-not-surveyed
  guarantee: G17
  rule: a site that a survey has missed is asked when it returns
  tests: [./fsm TestG17_UnseenSite]

- name: recovery-without-a-survey
  guarantee: G17
  rule: the storage is asked after a recovery
  tests: [./fsm TestG17_RecoveryAsks]

- name: restore-without-a-survey
  guarantee: G17
  rule: the storage is asked after a restore
  new: '_ = moved'
  tests: [./fsm TestG17_UndoneRestore]

- name: forgotten-volume-declared-empty
  guarantee: G17
  rule: a volume that a restore or a recovery has forgotten is not taken for deleted
  new: 'return r.sameLog || last.Index < created'
  tests: [./fsm TestG17_UndoneRestore]

- name: restore-believes-the-group
  guarantee: G17
  rule: a restore keeps what the storage knows of a group
  tests: [./fsm TestG17_RestoreKeepsWhatTheStorageKnowsOfAGroup]

- name: restore-moves-a-group
  guarantee: G17
  rule: a restore keeps the site of a group
  tests: [./fsm TestG17_RestoreKeepsTheSite]

- name: restore-believes-the-backup
  guarantee: G17
  rule: a restore keeps the facts about the storage
  tests: [./fsm TestG17_RestoreKeepsTheSize]

- name: finding-of-another-epoch
  guarantee: G17
  rule: what a driver has found counts only in the epoch in which it was asked
  new: 'if !ok {'
  tests: [./fsm TestG17_AdoptionAsks]

- name: unseen-volume-declared-empty
  guarantee: G17
  rule: a volume that is not found has no data only if all sites have answered
  new: 'case false:'
  tests: [./fsm TestG17_Survey]

- name: volume-without-data-looks-whole
  guarantee: G17
  rule: a volume that no site has is in error
  tests: [./fsm TestG17_Survey]

- name: unseen-data-discarded
  guarantee: G17
  rule: an operator discards only what was shown
  new: 'if c.Mark == "" {'
  tests: [./fsm TestG17_Consent]

- name: consent-outlives-its-epoch
  guarantee: G17
  rule: a request that was decided before a failover is refused after it
  new: 'if false {'
  tests: [./fsm TestG17_ARequestHoldsOnlyInItsEpoch]

- name: consent-covers-later-data
  guarantee: G17
  rule: the consent to discard ends when more is set aside
  tests: [./fsm TestG17_Consent]

- name: export-outlives-a-switch
  guarantee: G3
  rule: kept connection info is not given out after a switch
  new: 'return a.Export.Info, site != "" || epoch != 0'
  tests: [./fsm TestExportHolds]

- name: export-of-an-old-epoch
  guarantee: G3
  rule: the log refuses what a driver has exported in an earlier epoch
  new: 'if _, ok := s.clusters.Get(name); !ok {'
  tests: [./fsm TestLateExport]

- name: save-of-an-old-epoch
  guarantee: G3
  rule: the log refuses what a driver has saved in an earlier epoch
  new: 'if _, ok := s.clusters.Get(name); !ok {'
  tests: [./fsm TestASaveCountsOnly]

- name: save-in-another-cluster
  guarantee: G17
  rule: a driver saves only on the records of its own cluster
  new: 'if home, ok := c.home(s); !ok && home == cluster {'
  tests: [./fsm TestASaveCountsOnly]

- name: export-of-another-connector
  guarantee: trust
  rule: connection info is kept only for the connector that the driver was given
  new: 'if !ok || c.Info == "" {'
  tests: [./fsm TestLateExport]

- name: restore-brings-back-old-credentials
  guarantee: G17
  rule: a restore keeps the present passwords of initiators
  new: 'if i.Data != "" {'
  tests: [./fsm TestRestoreKeepsCredentials]

- name: repeated-call-looks-new
  guarantee: G7
  rule: a call is a first one only if no earlier driver can have made it
  new: 'return index+op.ID > 0'
  tests: [./fsm TestUntriedOperation]

- name: reimaged-under-a-server
  guarantee: G17
  rule: no image overwrites a volume to which a server is connected
  new: 'if i > 0 || a.ID == "" {'
  tests: [./fsm OverwriteSpares]

- name: overwritten-while-copied
  guarantee: G17
  rule: a volume is not overwritten while it is copied
  new: 'case false:'
  tests: [./fsm OverwriteSpares]

- name: reverted-to-any-snapshot
  guarantee: G17
  rule: a volume reverts only to its own latest snapshot
  new: 'case !ok:'
  tests: [./fsm OverwriteSpares]

- name: half-overwritten-looks-whole
  guarantee: G17
  rule: a failed overwrite leaves the volume in error
  new: 'if why == nil || op.hasFlag(keepsStatusOnFailure) || op.Long() {'
  tests: [./fsm HalfOverwritten]

- name: recovery-overwrites-again
  guarantee: G17
  rule: a recovery repeats no copy that may have ended
  tests: [./fsm RecoveryRepeatsNoCopy]

- name: half-copied-volume-found-whole
  guarantee: G17
  rule: a survey does not make a half-copied volume available
  new: 'if false {'
  tests: [./fsm RecoveryRepeatsNoCopy]

- name: managed-snapshot-adopted
  guarantee: G17
  rule: a snapshot with a record is not adopted again
  new: 'if false {'
  tests: [./fsm SnapshotAdoption]

- name: unadopted-snapshot-deleted
  guarantee: G17
  rule: the deletion of a failed adoption leaves the data
  new: 'if false {'
  tests: [./fsm SnapshotAdoption]

- name: copy-of-other-volumes
  guarantee: G17
  rule: a copy of a group has exactly its volumes
  new: 'if slices.Equal(copies, nil) {'
  tests: [./fsm GroupSnapshotComes]

- name: restore-undoes-a-transfer
  guarantee: security
  rule: a restore does not give a transferred volume back
  new: 'if err != nil || v != nil {'
  tests: [./fsm TestTransferIsNotUndone]

- name: writes-during-a-move
  guarantee: data
  rule: users change nothing while the deployment moves in or out
  new: 'return nil'
  tests: [./fsm TestExportPauses]

- name: import-over-live-records
  guarantee: data
  rule: a deployment that has served takes no import
  new: 'if s.move.Phase.inward() || s.move.Imported {'
  tests: [./fsm TestImportNeverReplaces]

- name: incomplete-import-finished
  guarantee: data
  rule: an import is finished only with exactly the records of its dump
  new: 'if has := s.move.Tally; has.Records != c.Tally.Records {'
  tests: [./fsm TestImportOpensOnly]

- name: import-opened-unchecked
  guarantee: data
  rule: an import is opened only after the storage was checked
  new: 'case s.uncheckedCluster() != "" && !c.Accept:'
  tests: [./fsm TestImportOpensOnly]

- name: step-report-of-an-old-attempt
  guarantee: G18
  rule: only the latest attempt at a step may report
  new: 'if !slices.Contains(states, r.Steps[t.Step].State) {'
  tests: [./fsm G18_StepHasOneMember]

- name: step-beside-a-superseded-run
  guarantee: G18
  rule: no step begins while a member may work for a superseded run
  new: 'if old.Cluster == "" {'
  tests: [./fsm G18_ForcedFailover]

- name: failed-fence-names-dead-hosts
  guarantee: G18
  rule: only a fence that has succeeded makes a compute host count as dead
  new: 'if st.Kind == StepFence {'
  tests: [./fsm G18_OnlyASuccessfulFence]

- name: run-waits-for-a-drill
  guarantee: G19
  rule: no step of a failover waits for a drill
  new: 'if false {'
  tests: [./fsm G19_FailoverEndsADrill]

- name: drill-outlives-a-failover
  guarantee: G19
  rule: a failover ends the tests of a drill
  new: 'if false {'
  tests: [./fsm G19_FailoverEndsADrill]

- name: clean-up-beside-a-copy
  guarantee: G19
  rule: the clean-up begins only when no member may make a copy
  new: 'return earlier.State == StepWaiting || earlier.State == StepDue'
  tests: [./fsm G19_CleanUpIsOwed]

- name: failed-clean-up-is-final
  guarantee: G19
  rule: a clean-up is repeated until it succeeds
  new: 'case false:'
  tests: [./fsm G19_CleanUpIsOwed]

- name: member-drills-at-will
  guarantee: G19
  rule: a member starts only the drill that a promise asks for
  new: 'if !drillDue && !recheckDue && false {'
  tests: [./fsm PromiseSchedulesDrills]

- name: sample-hides-a-failed-volume
  guarantee: G19
  rule: a failed drill counts until its volumes have passed
  new: 'if s.Drillable(v.ID) && !slices.ContainsFunc(later, passes) && len(later) == 0 {'
  tests: [./fsm FailedVolumeCounts]

- name: volumes-out-of-reach-not-listed
  guarantee: G17
  rule: a list of the volumes in error has those that a failover has left behind
  new: 'if wantsErrors && false {'
  tests: [./fsm AnyHistory]

- name: lapses-use-up-the-tries
  guarantee: G5
  rule: an attempt that lost only its lease does not count as failed
  new: 'next.Lapsed += 0'
  tests: [./fsm LostLease]

- name: hung-promotion-is-forgiven
  guarantee: G5
  rule: a call that has used up its time counts as failed, although it loses its lease
  new: 'inTime := true'
  tests: [./fsm LostLease]

- name: progress-without-end
  guarantee: G5
  rule: progress restarts the timeout of a promotion only for a limited time
  new: 'if false {'
  tests: [./fsm EndlessProgress]

- name: lapses-without-end
  guarantee: G5
  rule: a failover forgives a limited number of lost leases
  new: 'withinLimit := true'
  tests: [./fsm TestG5_EveryFailoverEnds]

- name: late-request-begins
  guarantee: G20
  rule: the leader ends a request that was committed late
  new: 'if term != 0 && o.Late[id] && f.InTime {'
  tests: [./fsm G20]

- name: drained-failover-expires
  guarantee: G20
  rule: a failover that members began to drain in time continues after any outage
  new: 'if term != 0 && o.Late[id] && f.ID == id {'
  tests: [./fsm G20]

- name: late-drain-saves-a-request
  guarantee: G20
  rule: a report that comes late itself proves nothing about the request
  new: 'if f.AskedTerm != 0 {'
  tests: [./fsm G20]

- name: promotion-expires
  guarantee: G20
  rule: a run whose failover has had an executor does not expire
  new: 'case isRun && r.State == RunRunning && r.Outcome == "":'
  tests: [./fsm G20]

- name: run-at-work-expires
  guarantee: G20
  rule: a run with an assigned step does not expire
  new: 'r.AskedTerm += 0'
  tests: [./fsm G20]

- name: delayed-request-appended
  guarantee: G20
  rule: the leader appends no request that has waited on its way
  new: 'if _, expires := s.Expiring(cmd); !expires || m.At != 0 {'
  tests: [./raftnode G20]

- name: source-not-held
  guarantee: G17
  rule: an unfinished operation holds what it reads
  new: 'if slices.Contains(ids, id+"x") && !yield(id, 0) {'
  tests: ['./fsm HoldsWhatItReads']

- name: earlier-owner-wins
  guarantee: security
  rule: the latest owner counts
  new: 'if !s.has(remembersOwners) {'
  tests: ['./fsm OwnerOutlives']

- name: forgotten-transfer-undone
  guarantee: security
  rule: a second restore does not undo a transfer
  new: '_ = o'
  tests: ['./fsm OwnerOutlives']

- name: owner-at-the-storage-ignored
  guarantee: security
  rule: the storage corrects the owner in a lost log
  new: 'continue'
  tests: ['./fsm OwnerAtTheStorage']

- name: rescue-beside-a-resync
  guarantee: G17
  rule: a copy that is being overwritten is not rescued
  new: 'if false {'
  tests: ['./fsm RescueHolds']

- name: clean-up-beside-another-drill
  guarantee: G19
  rule: the drills of a cluster take turns
  new: 'if other.ID == "" {'
  tests: ['./fsm TakesTurns']

- name: tenant-blocks-a-forced-failover
  guarantee: G5
  rule: no request of a tenant blocks the forced failover of a group
  new: 'return false'
  tests: ['./fsm NoTenantBlocks']

- name: finding-forgotten
  guarantee: G17
  rule: the finding of a drill stays with its volume
  new: 'continue'
  tests: ['./fsm FindingStays']

- name: repair-from-a-faulty-volume
  guarantee: G17
  rule: a volume that was promoted from a faulty replica overwrites no other without consent
  new: 'status.MayRepair = sourceFaulty || !sourceFaulty'
  tests: ['./fsm G17_APromotedFaultyReplica']

- name: new-replica-counts-as-compared
  guarantee: trust
  rule: the record of compared changes does not cover a replica that is newer than it
  new: 'if record == nil {'
  tests: ['./fsm OneEntrySaysUntilWhen']

- name: uncompared-snapshot-stays-available
  guarantee: G17
  rule: a forced failover hands out no snapshot that replication may have damaged unnoticed
  new: '_ = id'
  tests: ['./fsm HandsOutOnlySnapshots']

- name: drill-outlives-two-failovers
  guarantee: trust
  rule: a drill counts only until the next switch
  new: 'since = 0'
  tests: ['./fsm BeforeTwoFailovers']

- name: suspect-promoted-by-plan
  guarantee: G17
  rule: a planned failover promotes no faulty replica
  new: 'if abilities.Ancestry || true {'
  tests: ['./fsm FindingStays']

- name: served-before-the-survey
  guarantee: security
  rule: a user gets no path before the storage has named the owner
  new: 'return exists && cl.Name == ""'
  tests: ['./api/internal/v1 UserGetsNoPath']

- name: transfer-in-cinder-undone
  guarantee: security
  rule: an owner from before an import does not count
  new: 'return found.Since > min(known.Since, imported.Since)'
  tests: ['./fsm OwnerInCinder']

- name: first-open-site-adopted
  guarantee: G17
  rule: an adoption takes the open site with the greater token
  new: 'return false'
  tests: ['./fsm AdoptionTakesTheOpenSite']

- name: closed-site-stays-adopted
  guarantee: trust
  rule: a cluster whose adopted site returns closed is held
  new: 'if false && wasAdopted && noFailoverSince {'
  tests: [./fsm AdoptedSiteThatReturnsClosed]

- name: twin-begins-after-the-clean-up
  guarantee: G19
  rule: no twin is created once its drill cleans up
  new: 'if !found.Copied {'
  tests: [./fsm ACopyServesOneTwin]

- name: copy-for-a-second-server
  guarantee: G19
  rule: the disks of a twin go to one server
  new: 'if false {'
  tests: [./fsm ACopyServesOneTwin]

- name: attached-volume-deleted-by-force
  guarantee: data
  rule: not even force deletes a volume to which a server is connected
  new: 'if false && slices.ContainsFunc(s.Attachments(c.ID), reaches) {'
  tests: [./fsm ForcedDeletionSpares]

- name: cascade-into-another-project
  guarantee: data
  rule: a cascade deletes the snapshots of other projects only with consent
  new: 'if sn, ok := s.snapshots.Get(id); false && ok && sn.ProjectID != v.ProjectID {'
  tests: [./fsm CascadeSpares]

- name: group-deletes-another-project
  guarantee: data
  rule: a group takes the volumes of other projects along only with consent
  new: 'if v, _ := s.stored(id); false && v.ProjectID != g.ProjectID {'
  tests: [./fsm GroupDeletionSpares]

- name: group-deletes-in-maintenance
  guarantee: data
  rule: a group takes no volume along that is in maintenance
  new: 'if err := s.refuseFor(id, ConditionMaintenance); false {'
  tests: [./fsm GroupDeletionSpares]

- name: connected-in-maintenance
  guarantee: data
  rule: no server connects to a volume in maintenance, or ends that status
  new: 'return nil'
  tests: [./fsm MaintenanceLetsServers]

- name: read-only-becomes-writable
  guarantee: security
  rule: a read-only attachment stays so
  new: 'if false {'
  tests: [./fsm ReadOnlyStays]

- name: unsent-notices-struck
  guarantee: G13
  rule: only notices that the broker has confirmed leave the outbox
  new: 'if number == 0 {'
  tests: [./fsm NoticesWaitUntilTheyAreStruck]

- name: deleted-volumes-not-audited
  guarantee: G13
  rule: the audit reports a record that was deleted within the period
  new: 'take("", keysFrom(s.deleted, "~"))'
  tests: [./fsm AuditReportsEachRecordOnce]

- name: restored-volume-billed-again
  guarantee: G7
  rule: a deleted volume that a restore brings back is not billed
  new: 'if false {'
  tests: [./fsm RestoreBillsNothingTwice]

- name: backup-bills-again
  guarantee: G7
  rule: a deployment that continues from a backup repeats no notice and no audit
  new: '_ = r.At'
  tests: [./fsm RestoreBillsNothingTwice]

- name: cinders-periods-audited-again
  guarantee: G7
  rule: a period that ended while Cinder served is not audited
  new: '_ = m.At'
  tests: [./fsm MoveBillsNothingTwice]

- name: pool-overfilled
  guarantee: trust
  rule: requests that saw the same state do not fill a pool beyond its limit
  new: 'return true'
  tests: [./fsm RequestsThatSawOneState]

- name: fallback-of-an-earlier-owner
  guarantee: G17
  rule: a rescue uses no backup from before a transfer
  new: 'return true'
  tests: [./fsm AWrongClockChangesNeither, ./fsm/preflight TestARescueGivesNoOwnerTheDataOfAnEarlierOne]

- name: quick-check-clears-corruption
  guarantee: data
  rule: only a full check clears corruption
  new: 'return true'
  tests: [./fsm TestAFindingIsCleared]

- name: key-of-lost-writes-deleted
  guarantee: data
  rule: a key stays while unreplicated writes may need it
  new: 'return volumeExists || k.Cause == KeyUseUnknown'
  tests: [./fsm TestUnreplicatedWritesKeepTheirKey]

- name: retention-deletes-another-series
  guarantee: data
  rule: retention counts only the backups of its schedule
  new: 'case b.ProjectID != v.ProjectID:'
  tests: [./fsm TestRetention]

- name: retention-deletes-the-last-backup
  guarantee: data
  rule: only restorable backups count as kept
  new: 'return false'
  tests: [./fsm TestRetention]

- name: half-restored-looks-intact
  guarantee: G17
  rule: a volume that a restore has opened is not intact
  new: '_ = op.Job.Intact'
  tests: [./fsm TestAFailedRestoreLeaves]

- name: parent-of-another-project
  guarantee: G17
  rule: an incremental backup has a parent of its own project
  new: 'case false:'
  tests: [./fsm TestAChainOfBackupsStaysInOneProjectAndStore]

- name: parent-backup-deleted
  guarantee: G17
  rule: a backup stays while another needs it
  new: 'case false:'
  tests: [./fsm TestAChainOfBackupsStaysInOneProjectAndStore]

- name: foreign-backup-deleted
  guarantee: G17
  rule: the backups of another deployment are deleted only with consent
  new: 'if false {'
  tests: [./fsm TestTheBackupOfAnotherDeploymentIsDeletedOnlyWithConsent]

- name: running-job-moved
  guarantee: G17
  rule: a live member keeps a job that it has started
  new: 'if false {'
  tests: [./fsm TestQueuedJobsSpreadOverTheMembersThatReachTheStore]

- name: backup-of-another-project-imported
  guarantee: G17
  rule: an imported record reaches no other project's data
  new: 'if false {'
  tests: [./fsm TestAnImportedRecordReachesNoOtherProject]

- name: half-made-backup-available
  guarantee: G17
  rule: only a whole backup is available
  new: 'case false:'
  tests: [./fsm TestAHalfMadeBackupIsNeverAvailable]

- name: late-progress-of-a-job
  guarantee: G17
  rule: a late report does not undo a later one
  new: 'inSequence := true'
  tests: [./fsm TestAHalfMadeBackupIsNeverAvailable]

- name: backup-deleted-during-a-restore
  guarantee: G17
  rule: a backup stays while it is restored
  new: 'case cancelsCreation && false:'
  tests: [./fsm TestAVolumeFromABackupIsAvailableOnlyWithItsData]

- name: restored-under-a-server
  guarantee: G17
  rule: no restore overwrites an attached volume
  new: 'case false:'
  tests: [./fsm TestABackupLeavesAVolumeToItsServers]

- name: any-volume-deleted-as-remains
  guarantee: G21
  rule: the leader deletes only what is given up
  new: 'if err != nil {'
  tests: [./fsm G21_]

- name: migration-drops-snapshots
  guarantee: G21
  rule: a volume with snapshots does not migrate
  new: 'case len(snapshots) < 0:'
  tests: [./fsm G21_]

- name: volume-changed-while-it-migrates
  guarantee: G21
  rule: a source stays as it is while it is copied
  new: 'return (migrates && mg.ID == 0) || isInternal'
  tests: [./fsm G21_]

- name: recovery-deletes-the-copy
  guarantee: G21
  rule: a recovered log keeps a copy that may have become the volume
  new: '_ = mg.Connected'
  tests: [./fsm G21_]

- name: source-deleted-before-the-replica
  guarantee: G21
  rule: a source stays until its copy has a replica
  new: 'return dest.Replicated && false'
  tests: [./fsm G21_]

- name: copy-survives-a-failover
  guarantee: G21
  rule: a copy does not count after a failover of its cluster
  new: 'case false:'
  tests: [./fsm G21_]

- name: failed-copy-switches
  guarantee: G21
  rule: only a checked copy becomes the volume
  new: 'case op.ID == mg.Work:'
  tests: [./fsm G21_]

- name: copy-with-writes-deleted
  guarantee: G21
  rule: a copy stays if a server may have written to it
  new: 'case false:'
  tests: [./fsm G21_]

- name: completed-before-nova-has-copied
  guarantee: G21
  rule: a report counts only if a server uses the copy
  new: 'case expected && (copied || true):'
  tests: [./fsm G21_]

- name: restore-undoes-a-migration
  guarantee: G21
  rule: a restore keeps the storage that a volume has now
  new: '_ = present.dataLocation()'
  tests: [./fsm G21_]

- name: key-of-a-snapshot-deleted
  guarantee: data
  rule: a snapshot keeps its key
  new: '_ = sn'
  tests: [./fsm ASnapshotKeepsAKey]

- name: retention-skipped
  guarantee: G17
  rule: a deleted volume is retained if the policy says so
  new: 'if false {'
  tests: [./fsm RetainedByDefault]

- name: deleted-volume-still-served
  guarantee: G17
  rule: a retained volume does not exist for users
  new: 'if false {'
  tests: [./fsm GoneForUsers]

- name: live-volume-purged
  guarantee: G17
  rule: only a retained volume can be purged
  new: 'if err != nil {'
  tests: [./fsm GoneForUsers]

- name: restore-deletes-again
  guarantee: G17
  rule: a state restore does not undo an undelete
  new: '_ = v'
  tests: [./fsm FateOfRetained]

- name: recovery-purges-an-undeleted-volume
  guarantee: G17
  rule: a retained volume does not expire after a recovery
  new: '_ = r'
  tests: [./fsm UnknownHistory]

- name: cache-skips-the-signature
  guarantee: access
  rule: a cached image counts only with the same signature
  new: 'facts := []byte(fields[0])'
  tests: [./fsm ImageCache]

- name: unmanaged-snapshot-deleted-again
  guarantee: G17
  rule: after a failover, a member deletes only snapshots that a user has deleted
  new: 'if true {'
  tests: [./fsm OnlyASnapshotThatAUserHasDeleted]

- name: scheduled-backup-destroyed
  guarantee: G17
  rule: a user only hides a scheduled backup
  new: 'case isLocked || s.Increments(b.ID) > 0:'
  tests: [./fsm AUserCannotDestroy]

- name: on-site-backup-displaces-an-off-site-one
  guarantee: G17
  rule: only off-site backups replace an off-site one
  new: 'if r.isOffSite(b) && false {'
  tests: [./fsm AnOnSiteBackupDisplacesNo]

- name: expired-for-an-unchecked-backup
  guarantee: data
  rule: a backup expires only if its replacement was checked recently
  new: 'if true {'
  tests: [./fsm AFullStoreIsFreed]

- name: backups-ordered-by-the-clock
  guarantee: G17
  rule: the log orders the backups of a volume
  new: 'byPosition := 0'
  tests: [./fsm AWrongClockChangesNeither]

- name: old-backup-follows-a-transfer
  guarantee: security
  rule: a backup without a recorded owner follows no transfer
  new: 'if false {'
  tests: [./fsm WithoutARecordedOwner]

- name: lost-writes-of-an-earlier-owner
  guarantee: security
  rule: lost writes go to a new owner only if the transfer precedes the failover
  new: 'return true'
  tests: [./api/internal/v1 LostWritesGo]

- name: rescue-skips-in-silence
  guarantee: data
  rule: a rescue names each backup that its store may still have
  new: 'return b.Usable() || isBeingImported'
  tests: [./fsm/preflight]

- name: replaced-store-trusted
  guarantee: data
  rule: the backups of a replaced store are in doubt
  new: 'b.Problem = nil'
  tests: [./fsm AReplacedStoreIsInDoubt]

- name: orphans-expire-without-consent
  guarantee: data
  rule: backups of deleted volumes expire only if their schedule says so
  new: 'if false {'
  tests: [./fsm ExpireOnlyWithConsent]

- name: backups-of-a-forgotten-volume-expire
  guarantee: G17
  rule: only a deletion starts the expiry of backups
  new: 'if true {'
  tests: [./fsm BackupsStayIfNoUser]

- name: clock-jump-purges-a-volume
  guarantee: G17
  rule: a wrong date purges no retained volume
  new: 'return v.Retention.expired(now)'
  tests: [./fsm AClockJumpPurgesNoVolume]

- name: retention-clock-jumps
  guarantee: G17
  rule: one entry advances the retention clock by a bounded step
  new: 'next := c.To'
  tests: [./fsm TheRetentionLockDelaysEach]

- name: scratch-volume-displaces-an-older-one
  guarantee: G17
  rule: a deletion purges no older volume
  new: 'if total <= limit {'
  tests: [./fsm ScratchVolumesStayWithin]

- name: quota-bypasses-the-lock
  guarantee: G17
  rule: a lower quota purges no locked volume at once
  new: 'if false {'
  tests: [./fsm ALowerQuotaDoesNotBypass]

- name: locked-change-made-early
  guarantee: G17
  rule: a delayed change waits for its delay
  new: 'if made == maxDueChanges {'
  tests: [./fsm TheRetentionLockDelaysEach]

- name: locked-policy-weakened
  guarantee: G17
  rule: the lock delays a weaker policy
  new: 'if false {'
  tests: [./fsm TheRetentionLockDelaysEach]

- name: locked-schedule-shortened
  guarantee: G17
  rule: the lock delays a shorter history
  new: 'if weakensProtection && false {'
  tests: [./fsm TheRetentionLockDelaysEach]

- name: locked-volume-purged
  guarantee: G17
  rule: the lock delays the purge of a volume
  new: 'if isEarly && false {'
  tests: [./fsm TheRetentionLockDelaysEach]

- name: locked-backup-purged
  guarantee: G17
  rule: the lock delays the purge of a backup
  new: 'if false {'
  tests: [./fsm TheRetentionLockDelaysEach]

- name: locked-backup-forgotten
  guarantee: G17
  rule: the lock delays forgetting a scheduled backup
  new: 'case false:'
  tests: [./fsm TheRetentionLockDelaysEach]

- name: locked-history-displaced
  guarantee: G17
  rule: forced backups displace no locked history
  new: 'return age < 0'
  tests: [./fsm ForcedBackupsDisplaceNo]

- name: writers-need-no-consent
  guarantee: G17
  rule: a planned failover with clients that keep running needs consent
  new: 'if c.Attached || c.Run == nil {'
  tests: [./fsm SwitchoverWithAttachedClientsNeedsConsent]

- name: failback-strands-a-volume
  guarantee: G17
  rule: a planned failback leaves no volume behind that exists only at the active site
  new: 'if !v.unmade() && s.optsOut(v.VolumeType) {'
  tests: [./fsm FailbackStrandsNoVolume]

- name: superseded-original-returns
  guarantee: G26
  rule: a volume that a rescue has replaced returns blocked
  new: 'd.Causes &^= CauseSuperseded'
  tests: [./fsm SupersededOriginalReturnsBlocked]

- name: left-server-counts-as-stopped
  guarantee: G17
  rule: an instance that a run leaves behind may still write
  new: 'return listed && server.ID != ""'
  tests: [./fsm RunSwitchesOnlyWithClients]

- name: used-volume-counts-as-verified
  guarantee: G17
  rule: a volume that was in use since its last comparison is named after a forced failover
  new: 'if s.has(namesUnverified) && stored.Unverified.ComparedAt != 0 {'
  tests: [./fsm NamesEveryVolumeWithUnverified]

- name: confirm-all-undoes-a-known-transfer
  guarantee: G17
  rule: a volume that Nova has found at another project opens only by its name
  new: 'if true {'
  tests: [./fsm TestG17_AVolumeThatAnotherProjectUses]
