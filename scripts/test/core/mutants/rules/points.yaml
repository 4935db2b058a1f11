- name: point-crosses-a-transfer
  guarantee: G27
  rule: no volume returns to the data of another project
  new: 'sameOwner := true'
  tests: [./fsm TestG27_APointNever]

- name: point-copied-for-another-project
  guarantee: G27
  rule: only the project of a point gets a volume from it
  new: 'case !covered || !isStored || !fits:'
  tests: [./fsm TestG27_APointNever]

- name: point-undoes-a-restore
  guarantee: G27
  rule: a failover uses no point from before a detach, an overwrite or a switch
  new: 'if !s.canReturn(d) {'
  tests: [./fsm TestG27_AFailoverUndoes]

- name: recovery-repeats-a-rollback
  guarantee: G27
  rule: a recovered state repeats no rollback
  new: '_ = next.Rollback'
  tests: [./fsm TestG27_AFailedRollback]

- name: locked-history-shortened
  guarantee: G27
  rule: the retention lock delays a shorter history
  new: 'if shortens && false {'
  tests: [./fsm TestAHistoryIsThinned]

- name: unconfirmed-point-is-used
  guarantee: G27
  rule: a failover uses only a point that its target has
  new: 'if !p.IsScheduled() {'
  tests: [./fsm TestG27_AFailoverUsesOnly]

- name: points-change-during-a-failover
  guarantee: G27
  rule: no point is dropped during a failover
  new: 'if false {'
  tests: [./fsm TestG27_AFailoverUsesOnly]

- name: kept-writes-dropped-unasked
  guarantee: G27
  rule: kept writes stay until an operator discards them
  new: 'case s.IsLeftOver(h, p), p.Kept:'
  tests: [./fsm TestG27_ARollbackBlocks]

- name: newest-usable-point-pruned
  guarantee: G27
  rule: the newest usable point of each site stays
  new: '_ = next'
  tests: [./fsm TestG27_AFailoverUsesOnly]

- name: half-returned-volume-is-available
  guarantee: G27
  rule: a volume is blocked until it has returned
  new: '_ = d.Causes'
  tests: [./fsm TestG27_ARollbackBlocks]

- name: rollback-ignores-the-replica
  guarantee: G27
  rule: a rollback leaves the replicas unconfirmed
  new: '_ = m'
  tests: [./fsm TestG27_ARollbackBlocks]

- name: second-attempt-chooses-another-point
  guarantee: G27
  rule: a rollback that has begun ends on its own point
  new: 'if slices.ContainsFunc(asked.Volumes, hasBegun) && false {'
  tests: [./fsm TestG27_TheRollbackOfAFailover]

- name: rollback-at-another-site-counts
  guarantee: G27
  rule: a staged rollback counts only with the switch to its site
  new: 'if r.StagedAt != "" {'
  tests: [./fsm TestG27_TheRollbackOfAFailover]

- name: rpo-ignores-the-point
  guarantee: G27
  rule: the lag of a disk counts from its point
  new: 'if at.IsZero() {'
  tests: [./driverhost/worker TestG27_DisksComeBack]

- name: points-ignore-their-rate
  guarantee: G27
  rule: points keep the rate of the policy
  new: 'return true'
  tests: [./driverhost/worker TestPointsKeepTheirRate]

- name: failed-point-counts
  guarantee: G27
  rule: a point that has failed is never used
  new: 'case !errors.Is(r.err, errNotAdmitted):'
  tests: [./driverhost/worker TestAFailedPoint]

- name: point-usable-before-it-arrives
  guarantee: G27
  rule: a point is usable only when the driver says so
  new: 'default:'
  tests: [./driverhost/worker TestG27_AnInterrupted]

- name: half-rollback-counts-as-unchanged
  guarantee: G27
  rule: a rollback that has changed a volume stays open
  new: 'return err == nil || hasKept, err'
  tests: [./driverhost/worker TestG27_AnInterrupted]

- name: lagging-replicas-count-as-complete
  guarantee: G27
  rule: only replicas with all writes need no point
  new: 'case !lacksWrites || !set.Split:'
  tests: [./driverhost/worker TestG27_DisksComeBack]

- name: changed-disk-stays-torn
  guarantee: G27
  rule: one changed disk returns its instance to the point
  new: 'case hasChanged && !lacksPoint && found[0].Changed:'
  tests: [./driverhost/worker TestG27_TheNewestWrites]

- name: half-rollback-is-left
  guarantee: G27
  rule: a volume that a try has changed is never released as it is
  new: 'case len(left) > 0 && (mayLeave || true):'
  tests: [./driverhost/worker TestG27_ARollbackWhoseReport]

- name: two-members-return-one-set
  guarantee: G27
  rule: a claim holds while its lock does
  new: 'if !h.Rollback.IsOpen() || !h.Rollback.Shared {'
  tests: [./fsm TestG27_OneMemberAtATime]

- name: report-without-the-claim
  guarantee: G27
  rule: only the member with the claim ends a rollback
  new: 'if false {'
  tests: [./fsm TestG27_OneMemberAtATime]

- name: replaced-rollback-changes-hands
  guarantee: G27
  rule: a rollback stays with the member that may still work on the one it replaces
  new: 'if false {'
  tests: [./fsm TestG27_AReplacedRollback]

- name: instance-starts-before-its-rollback
  guarantee: G27
  rule: no instance is recovered before its disks have returned
  new: 'if ids := w.returningVolumes(&t.server); len(ids) < 0 {'
  tests: [./api/instances TestG27_]

- name: intact-copy-is-rolled-back
  guarantee: G27
  rule: a failback to a former primary that has kept its volumes ends their rollback
  new: 'return r.Site == target || (v.Blocked.Has(CauseRollback) && block.Site != "")'
  tests: [./fsm TestG27_ASecondFailover]

- name: retype-deletes-kept-writes
  guarantee: G17
  rule: no retype, migration or release deletes kept writes
  new: 'case ProtectedAsKept + 1:'
  tests: [./fsm TestG27_OnlyAnOperator]

- name: changed-disks-renewed
  guarantee: G27
  rule: only the point of unchanged disks is renewed
  new: 'case r.err != nil:'
  tests: [./driverhost/worker TestG27_AnUnchangedInstance]

- name: outdated-point-renewed
  guarantee: G27
  rule: a point with an outdated disk is not renewed
  new: 'if p.IsUntaken() {'
  tests: [./fsm TestG27_OnlyTheNewestPoint]

- name: crash-hides-lost-writes
  guarantee: G27
  rule: the lag covers the writes that the point of a crashed guest lacks
  new: 'case false:'
  tests: [./fsm TestG27_ThePointOfACrashedGuest]

- name: detach-brings-no-point
  guarantee: G27
  rule: any change of a set's disks brings a point
  new: 'case false:'
  tests: [./fsm TestG27_AnyChangeOfTheDisks]

- name: prune-meets-a-new-point
  guarantee: G27
  rule: no volume gets a point while it is being pruned
  new: 'if slices.Contains(volumes, "") {'
  tests: [./driverhost/worker TestG27_SlowPruning]
