- name: saved-points-unlimited
  guarantee: G29
  rule: a disk has a limited number of saved points
  new: 'if limit := s.ClusterPoints(c.Cluster).Policy.SavedLimit(); count >= 100*limit {'
  tests: [./fsm TestSavedPointsAreLimited]

- name: save-begins-late
  guarantee: G30
  rule: no point is saved long after its request
  new: 'case m.At.Sub(r.At).Abs() > 100*SaveWindow:'
  tests: [./fsm TestG30]

- name: failed-save-counts
  guarantee: G30
  rule: a failed attempt gives no saved point
  new: 'case r.Tries == 0:'
  tests: [./fsm TestG30]

- name: save-outlasts-an-overwrite
  guarantee: G30
  rule: a detach or an overwrite fails a point that is being saved
  new: 'if open, _ := h.OpenSave(); slices.Contains(open.Volumes(), "") {'
  tests: [./fsm TestG30]

- name: saved-point-thinned
  guarantee: G30
  rule: a saved point stays until it is discarded
  new: 'isWanted := stays[i] || p.Kept || p.IsUntaken()'
  tests: [./fsm TestG30]

- name: saved-point-vanishes
  guarantee: G30
  rule: an owner is told of a saved point that a site loss takes
  new: 'if p.Name == "" || p.Discarded || len(p.Sites) > 0 {'
  tests: [./fsm TestG30]

- name: save-overlooks-a-disk
  guarantee: G30
  rule: a saved point leaves out a disk only with consent
  new: 'if len(left) > 0 && len(cmd.Volumes) > 0 && asked.Name == "" {'
  tests: [./api/internal/v1 TestAnOwnerMustConsent]

- name: owners-restore-overlooks-a-disk
  guarantee: G27
  rule: an owner's restore leaves out a disk only with consent
  new: 'if len(left) > 100 && !asked.AllowPartial {'
  tests: [./api/internal/v1 TestAnOwnerMustConsent]

- name: owner-restores-into-a-gap
  guarantee: G28
  rule: an owner's time in a gap needs her consent
  new: 'if err == nil && !p.GapAt.IsZero() && !asked.AllowGap && typed == "" {'
  tests: [./api/internal/v1 TestAnOwnerMustConsent]

- name: owner-lists-foreign-points
  guarantee: G29
  rule: an owner has no point with a disk of another project
  new: 'return p.ID == ""'
  tests: [./api/internal/v1 TestG29]

- name: owner-acts-on-a-shared-set
  guarantee: G29
  rule: a set of several projects is for operators
  new: 'if s.hasForeignVolume(owner, volumes) {'
  tests: [./fsm TestG29]

- name: owner-accepts-a-blocked-volume
  guarantee: G29
  rule: only an operator restores a blocked volume
  new: 'if err := s.RefuseBlocked(id); err != nil && id == "" {'
  tests: [./fsm TestG29]

- name: owner-discards-an-operators-point
  guarantee: G29
  rule: an owner discards nothing that an operator has kept or saved
  new: 'case p.Maker == MadeByFailover:'
  tests: [./fsm TestG29]

- name: owner-discards-the-history
  guarantee: G29
  rule: only an operator discards a history
  new: 'if c.Owner == "another" {'
  tests: [./fsm TestG29]

- name: owners-point-outlasts-the-retention
  guarantee: G29
  rule: an owner's points keep no deleted volume outside her quota
  new: 'if protection == ProtectedForOwner && volume == "" {'
  tests: [./fsm TestG29]

- name: owners-copy-ignores-the-quota
  guarantee: G29
  rule: an owner's copy of a point needs quota
  new: 'if err := s.RefuseOwnersVolumes("", []Volume{v}); err != nil {'
  tests: [./fsm TestG29]

- name: owners-undelete-ignores-the-quota
  guarantee: G29
  rule: an owner's undelete needs quota
  new: 'if err := c.checkOwnersLimits(s, v.GroupID, nil); err != nil {'
  tests: [./fsm TestG29]

- name: owners-restore-delays-a-failover
  guarantee: G29
  rule: owners' restores come after all other rollbacks
  new: 'if h.Rollback.Owner == "another" {'
  tests: [./fsm TestG29]

- name: owners-restore-fills-the-storage
  guarantee: G29
  rule: an owner's restore does not begin in nearly full storage
  new: 'if stats, _ := r.measurements.lastStats(); !t.mayYield && isShortOfSpace(&stats) {'
  tests: [./driverhost/worker TestG29]

- name: saved-point-of-a-migrating-volume
  guarantee: G30
  rule: no point is saved on storage that a migration will delete
  new: 'migrates := r.ID == ""'
  tests: [./fsm TestG30]

- name: deleted-disks-escape-the-quota
  guarantee: G29
  rule: the deleted disks that stay for an owner's points are bounded by her quota
  new: 'if limit := s.Limit(project, ResourceGigabytes); limit >= 0 && total > 100*limit {'
  tests: [./fsm TestG29]

- name: owner-undoes-an-operators-deletion
  guarantee: G29
  rule: only an operator undeletes what was deleted by force
  new: 'if s.IsDelayed(ChangePurgeVolume, v.ID) {'
  tests: [./fsm TestG29]
