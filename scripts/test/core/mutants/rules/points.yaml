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
  new: 'isUsable := func(*Point) bool { return true }'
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
  new: 'if false {'
  tests: [./driverhost/worker TestPointsKeepTheirRate]

- name: failed-point-counts
  guarantee: G27
  rule: a point that has failed is never used
  new: 'case !errors.Is(err, errNotAdmitted):'
  tests: [./driverhost/worker TestAFailedPoint]

- name: point-usable-before-it-arrives
  guarantee: G27
  rule: a point is usable only when the driver says so
  new: 'default:'
  tests: [./driverhost/worker TestG27_AnInterrupted]

- name: half-rollback-counts-as-unchanged
  guarantee: G27
  rule: a rollback that has changed a volume stays open
  new: 'return keptErr == nil || hasKept, err'
  tests: [./driverhost/worker TestG27_AnInterrupted]

- name: lagging-replicas-count-as-complete
  guarantee: G27
  rule: only replicas with all writes need no point
  new: 'case !lacksWrites || !set.Split:'
  tests: [./driverhost/worker TestG27_DisksComeBack]

- name: two-changed-disks-stay-torn
  guarantee: G27
  rule: two changed disks return to their point
  new: 'case plan.cover.Choice == fsm.RecoverConsistent && f.replicatedEvenly(set):'
  tests: [./driverhost/worker TestG27_DisksComeBack]

- name: lagging-disk-counts-as-idle
  guarantee: G27
  rule: a replica that lags does not count as unchanged
  new: 'return !isUneven || true'
  tests: [./driverhost/worker TestG27_TheNewestWrites]

- name: failed-rollback-is-staged
  guarantee: G27
  rule: only a finished rollback opens its volumes
  new: 'if false {'
  tests: [./driverhost/worker TestG27_AnInterrupted]

- name: intact-copy-is-rolled-back
  guarantee: G27
  rule: a failback to a former primary that has kept its volumes ends their rollback
  new: 'return r.Site == target || (v.Blocked.Has(CauseRollback) && block.Site != "")'
  tests: [./fsm TestG27_ASecondFailover]

- name: retype-deletes-kept-writes
  guarantee: G17
  rule: no retype, migration or release deletes kept writes
  new: 'if false {'
  tests: [./fsm TestG27_OnlyAnOperator]
