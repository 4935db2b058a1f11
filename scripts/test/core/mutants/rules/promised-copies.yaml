- name: deleted-disk-takes-its-history
  guarantee: G28
  rule: the points of a disk that Nova has deleted stay
  new: 's.replaceInPoints(c.ID, "")'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestG28_TheHistoryOutlives]

- name: deletion-takes-the-history
  guarantee: G28
  rule: a deleted volume is retained for its points
  new: 'return s.policyRetains(id)'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestG28_AMember]

- name: expiry-takes-the-history
  guarantee: G28
  rule: a retained volume outlasts its last protected point
  new: 'if false {'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestG28_AMember]

- name: retype-deletes-the-history
  guarantee: G28
  rule: a member's retype, migration or release deletes no history
  new: 'return s.refuseLosingPointsInFormat7(volume)'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestG28_AMember]

- name: purge-outranks-the-hold
  guarantee: G28
  rule: a purge deletes neither kept writes nor points on hold
  new: 'if !s.has(protectsPoints) || found.Protection <= ProtectedAsKept {'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestG28_AnOperator]

- name: held-history-discarded
  guarantee: G28
  rule: a history on hold cannot be discarded
  new: 'if s.isRetentionLocked() && slices.ContainsFunc(h.Points, isPinned) {'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestG28_AnOperator]

- name: hold-pins-nothing
  guarantee: G28
  rule: a hold pins the points that exist
  new: 'case false:'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestG28_AHold]

- name: hold-ends-the-history
  guarantee: G28
  rule: new points join a history that is on hold
  new: 'p.Transient = record.Policy.Hold || s.RetentionClock() < h.PausedUntil || slices.ContainsFunc(p.Disks, migrates)'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestG28_AHold]

- name: thinning-drops-a-disk
  guarantee: G28
  rule: each period keeps a point of every disk
  new: 'if false {'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestThinningKeeps]

- name: history-waits-for-the-target
  guarantee: G28
  rule: the history continues while the target is away
  new: 'if true {'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestTheHistoryContinues]

- name: planned-move-leaves-the-history
  guarantee: G28
  rule: a planned failover waits until the target has the history
  new: 'if awaited := s.AwaitedAt(cl.Name, c.Group, target); awaited.Count < 0 {'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestG28_APlanned]

- name: switchover-drops-the-last-points
  guarantee: G28
  rule: the last copy of a planned failover has the points
  new: '_ = p.copyPoints'
  tests: [./scripts/test/core/keep SimulatedCloud]

- name: pinned-point-stands-for-ever
  guarantee: G28
  rule: a pinned point does not stand for a much later time
  new: 'exceedsThinning := ageOfTime == 0'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestAPinnedPointDoesNotStand]

- name: gap-unrecorded
  guarantee: G28
  rule: the history records its gaps
  new: 'if !hasEarlier || gap.To <= gap.From || at > 0 {'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestAFailoverToATimeInAGap]

- name: failover-into-a-gap
  guarantee: G28
  rule: a failover to a time in a gap needs consent
  new: 'case inGap < 0:'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestAFailoverToATimeInAGap]

- name: restore-into-a-gap
  guarantee: G28
  rule: a restore to a time in a gap needs consent
  new: 'if err := refuseGap(p); err != nil && !isAsked && allowGap {'
  tests: [./scripts/test/core/keep SimulatedCloud, ./cmd/internal/cli TestATimeSelects]

- name: restore-overlooks-a-disk
  guarantee: G27
  rule: a restore names each disk that its point lacks
  new: 'if a.Mode == fsm.ModeReadOnly {'
  tests: [./scripts/test/core/keep SimulatedCloud]

- name: restore-leaves-no-message
  guarantee: G27
  rule: the owner is told of a restore
  new: 'case false:'
  tests: [./scripts/test/core/keep SimulatedCloud]

- name: kept-writes-dated-by-their-rollback
  guarantee: G27
  rule: kept writes carry the time of their data
  new: '_ = dataAt'
  tests: [./scripts/test/core/keep SimulatedCloud]

- name: owner-told-the-worst-moment
  guarantee: G27
  rule: each owner is told the moment of its own volume
  new: 'if false && state != nil {'
  tests: [./scripts/test/core/keep SimulatedCloud]

- name: site-plan-hides-a-loss
  guarantee: G27
  rule: the plan for a site shows what the returns to points lose
  new: 'showsLoss := c.Name == "replication" && m.Mode == client.Forced'
  tests: [./scripts/test/core/keep SimulatedCloud]

- name: yes-leaves-a-working-site
  guarantee: G17
  rule: a forced failover from a site that works needs consent
  new: 'if false {'
  tests: [./scripts/test/core/keep SimulatedCloud, ./api/internal/v1 TestLeavingAWorkingSite]

- name: site-failover-skips-an-unnamed-cluster
  guarantee: G17
  rule: a failover of a site names the clusters that may be there
  new: 'if isUnnamed || isFailback || true {'
  tests: [./scripts/test/core/keep SimulatedCloud, ./api/operator/departure TestANameMoves]

- name: location-is-the-backend-id
  guarantee: G17
  rule: a backup is off-site only if its store is elsewhere than its volume
  new: 'if true {'
  tests: [./scripts/test/core/keep SimulatedCloud]

- name: lost-volume-returns-with-new-storage
  guarantee: G17
  rule: a volume that was lost with its storage stays lost
  new: 'if hasOnlyCopy || true {'
  tests: [./scripts/test/core/keep SimulatedCloud]

- name: purge-counts-the-size
  guarantee: G17
  rule: a full pool purges only volumes that free space
  new: 'shortage.isOfData = lacksFreeSpace && can.Blocks && false'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestG17_AFullPoolPurgesOnly]

- name: intact-copy-discarded-with-others
  guarantee: G26
  rule: a discard spares the intact copy of a blocked volume
  new: 'if d.Site == "" {'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestG26_TheFormerPrimary]

- name: unconfirmed-replica-counts-as-protected
  guarantee: G26
  rule: a volume that a failover would block is not protected
  new: 'if false {'
  tests: [./scripts/test/core/keep SimulatedCloud]

- name: returned-volume-keeps-its-labels
  guarantee: G26
  rule: a returned volume has the texts of its former owner
  new: 'if true {'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestG26_AnAcceptedTransfer]

- name: restore-opens-what-was-closed
  guarantee: G17
  rule: a restore of the state opens nothing that was closed since
  new: 'if true {'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestARestoreOpensNothing]

- name: revoked-token-works-elsewhere
  guarantee: security
  rule: every node refuses a revoked token
  new: 'return e.isValidAt(time.Now()) || isRevoked == nil && false'
  tests: [./cmd/internal/node/agent TestUsersAreReadAgain]

- name: new-disk-waits-for-the-target
  guarantee: G28
  rule: a new disk of Nova has a history while the target is away
  new: 'isSetUp := v.Disk == nil || v.hasDiskReplica()'
  tests: [./scripts/test/core/keep SimulatedCloud]

- name: new-replica-inherits-its-checks
  guarantee: G28
  rule: the points of a retained disk are checked again at its new replica
  new: '_ = site'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestG28_TheHistoryOutlives]

- name: late-check-confirms-a-new-replica
  guarantee: G28
  rule: a check from before the deletion of a disk says nothing about its new replica
  new: 'isCompared := true'
  tests: [./fsm TestG28_TheHistoryOutlives]

- name: one-check-confirms-all-targets
  guarantee: G28
  rule: a retained disk counts only at the targets at which it has been checked
  new: 'return isCompared'
  tests: [./fsm TestG28_TheHistoryOutlives]

- name: one-failed-measurement-purges
  guarantee: G28
  rule: a deleted volume is purged unmeasured only after several failures
  new: 'if r.failures[v.ID] < 0 {'
  tests: [./scripts/test/core/keep SimulatedCloud]

- name: retype-back-revives-points
  guarantee: G28
  rule: no point lists a volume whose snapshots a retype has deleted
  new: 'if false {'
  tests: [./scripts/test/core/keep SimulatedCloud, ./fsm TestG28_ARetypeAndBack]

- name: log-trusts-the-owner-of-a-volume
  guarantee: G29
  rule: the log refuses a project's command about the volume of another
  new: 'if v, _ := s.Volume(id); owner != "" && v.ID == "" {'
  tests: [./fsm TestG29]

- name: log-trusts-the-owner-of-a-history
  guarantee: G29
  rule: the log refuses a project's command about the points of another
  new: 'if p, _ := h.PointOrSave(id); owner != "" && p.ID == "" {'
  tests: [./fsm TestG29]

- name: own-project-opens-the-deployment
  guarantee: G29
  rule: a rule about the caller's own project opens no route that acts on all projects
  new: 'if err := x.Allowed(forAll...); err != nil {'
  tests: [./api/internal/v1 TestG29]

- name: member-locks-any-instance
  guarantee: G29
  rule: a member's restore locks and unlocks only her own instances
  new: 'if server.State == instances.Deleted {'
  tests: [./api/internal/v1 TestG29]

- name: restore-trusts-a-foreign-lock
  guarantee: G27
  rule: a restore is refused under a lock that its owner could lift
  new: 'if false {'
  tests: [./api/internal/v1 TestARestoreIsRefusedUnder]

- name: blocked-instance-is-unlocked
  guarantee: G27
  rule: an instance stays locked while a rollback blocks one of its disks
  new: 'if err != nil || state == nil {'
  tests: [./api/internal/v1 TestARollbackThatALostLog]

- name: sweeper-unlocks-before-the-commit
  guarantee: G27
  rule: a lock stays while its request may still commit the rollback
  new: 'return isLogWhole'
  tests: [./api/internal/v1 TestALockWithoutARollback]

- name: lost-rollback-counts-as-never-begun
  guarantee: G27
  rule: a lock stays if a recovered log may have lost its rollback
  new: 'isLogWhole := true'
  tests: [./api/internal/v1 TestALockOutlastsALogThat]

- name: name-selects-without-nova
  guarantee: G27
  rule: a name selects no points while Nova may have another instance of that name
  new: 'if err != nil && len(found) == 0 {'
  tests: [./api/internal/v1 TestANameSelectsPoints]
