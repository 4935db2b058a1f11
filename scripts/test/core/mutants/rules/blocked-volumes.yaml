- name: unconfirmed-replica-is-available
  guarantee: G26
  rule: a volume whose own site has a divergence is blocked
  new: 'if d, diverges := s.Divergence(v.ID, out.Site); diverges && lost {'
  tests: [./fsm TestG26_AChangeBlocks]

- name: earlier-evidence-confirms-a-change
  guarantee: G26
  rule: only evidence that began after a change confirms the replica
  new: 'isCovered := true'
  tests: [./fsm TestG26_AChangeBlocks]

- name: overwrite-ignores-the-replica
  guarantee: G26
  rule: a restore, a reimage and a revert leave the replicas unconfirmed
  new: '_ = causes'
  tests: [./fsm TestG26_AChangeBlocks]

- name: transfer-ignores-the-replica
  guarantee: G26
  rule: a transfer leaves the replicas unconfirmed
  new: 'd.Causes &^= CauseOffer'
  tests: [./fsm TestG26_AChangeBlocks]

- name: snapshot-of-a-blocked-volume
  guarantee: G26
  rule: the snapshots of a blocked volume are in error
  new: 'if s.hasFormerOwnersDamage(sn, seen.Site) {'
  tests: [./fsm TestG26_AChangeBlocks]

- name: damaged-replica-is-available
  guarantee: G26
  rule: a forced failover blocks a volume whose replica is known to be damaged
  new: 'if f, found := s.suspects.Get(d.key()); found && f.Untested {'
  tests: [./fsm TestG26_ADamagedReplica]

- name: operation-on-a-blocked-volume
  guarantee: G26
  rule: the only operation on a blocked volume is its deletion
  new: 'return cmp.Or(s.refuseUse(v.ID, op.use(), ConditionBeingCopied, ConditionBlocked), s.refuseBesideReaders(v.ID, op))'
  tests: [./fsm TestG26_NothingReads]

- name: blocked-volume-connected
  guarantee: G26
  rule: an attachment of a blocked volume gets no connector
  new: 'if err := s.refuseUse(v.ID, UseConnect, ConditionMaintenance, ConditionIncomplete, ConditionBlocked); err != nil {'
  tests: [./fsm TestG26_AServerCanOnlyLeave]

- name: copy-of-a-blocked-volume-continues
  guarantee: G26
  rule: a copy that began before the failover does not read a blocked volume
  new: 'if err := s.RefuseBlocked(id); err != nil && op.Kind == 0 {'
  tests: [./fsm TestG26_ACopyFromBefore]

- name: accepted-for-the-new-owner
  guarantee: G26
  rule: a transferred volume is accepted only for its former owner
  new: 'return present'
  tests: [./fsm TestG26_AnAcceptedTransfer]

- name: second-transfer-hides-the-first-owner
  guarantee: G26
  rule: after several unconfirmed transfers, the data are those of the first owner
  new: 'if causes.Has(CauseOffer) {'
  tests: [./fsm TestG26_AnAcceptedTransfer]

- name: snapshots-stay-with-the-new-owner
  guarantee: G26
  rule: snapshots return with their volume
  new: 'if !s.tookOverSnapshot(id, v, d) {'
  tests: [./fsm TestG26_AnAcceptedTransfer]

- name: later-owner-writes-unnoticed
  guarantee: G26
  rule: the state records that a new owner has had write access
  new: '_ = volume'
  tests: [./fsm TestG26_NoProjectGets]

- name: mixed-volume-accepted
  guarantee: G26
  rule: a volume that two projects may have written to has no recipient
  new: 'case false:'
  tests: [./fsm TestG26_NoProjectGets]

- name: accepted-volume-still-on-offer
  guarantee: G26
  rule: a blocked volume is not accepted while another project can take it
  new: 'case offered && offer.ID == "":'
  tests: [./fsm TestG26_AnOfferedVolume]

- name: reprotect-overwrites-the-intact-copy
  guarantee: G17, G26
  rule: no resync overwrites the only intact copy of a blocked volume
  new: 'if d.IntactAt == "" {'
  tests: [./fsm TestG26_TheFormerPrimary]

- name: failback-unblocks-the-same-data
  guarantee: G26
  rule: a block follows its volume to every site but the intact one
  new: 'if !wasBlocked || block.IntactAt == target || mode == Planned {'
  tests: [./fsm TestG26_ABlockOutlasts]

- name: restore-unblocks-a-volume
  guarantee: G26
  rule: a state backup brings the blocks of its volumes
  new: '_ = saved'
  tests: [./fsm TestG26_ABlockOutlasts]

- name: older-recovery-point-confirms
  guarantee: G26
  rule: only a recovery point after a change confirms the replica
  new: 'if !point.IsZero() || hasWaited {'
  tests: [./driverhost/worker TestG26_OnlyALater]

- name: outage-counts-as-replication
  guarantee: G26
  rule: a driver without a lag confirms nothing while the active site is lost
  new: 'if _ = isSiteUp; !isUnreported {'
  tests: [./driverhost/worker TestG26_ADriverWithoutALag]

- name: zeroed-data-need-no-comparison
  guarantee: G26
  rule: where replication can damage changes, only a whole comparison confirms the replica
  new: 'r.comparison.isEqual = true'
  tests: [./driverhost/worker TestG26_AReplicaAtRisk]

- name: member-copies-a-blocked-volume
  guarantee: G26
  rule: a member repeats no copy from a blocked volume
  new: 'if err := refuseBlockedInput(records.State, fsm.Operation{}); err != nil {'
  tests: [./driverhost/worker TestG26_AMemberRepeats]
