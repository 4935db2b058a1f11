- name: rbd-left-behind-is-a-stray
  guarantee: G17
  rule: an image that a failover has left behind does not count as switched by hand
  new: 'if other.expected {'
  tests: [./driverhost/rbd MakesAStray]

- name: rbd-open-twice-unseen
  guarantee: G17
  rule: an image that was promoted by hand beside its volume is reported
  new: 'return !home.primary'
  tests: [./driverhost/rbd MakesAStray]

- name: rbd-write-hides-damage
  guarantee: G17
  rule: a write excuses only its own chunks of a replica that differs
  new: 'written := !slices.Equal(later.Source.Checksums, d.Source.Checksums)'
  tests: [./driverhost/rbd/internal/replica HidesNoDamage]

- name: rbd-discard-is-no-change
  guarantee: G17
  rule: a planned failover compares the objects that a guest has discarded last
  new: 'if state := later.State(object); state != unchanged && state != cls.ObjectAbsent {'
  tests: [./driverhost/rbd/internal/replica DiscardedObjects]

- name: rbd-rolls-back-too-far
  guarantee: G17
  rule: a promotion during a copy keeps the data of the last complete copy
  new: 'plan.To = plan.LastComplete.ID'
  tests: [./driverhost/rbd/internal/replica NewestCompleteState]

- name: rbd-rolls-back-to-a-mixture
  guarantee: G17
  rule: a snapshot into which the interrupted copy has written is never promoted
  new: 'case true:'
  tests: [./driverhost/rbd/internal/replica NewestCompleteState]

- name: rbd-unsent-writes-count
  guarantee: G17
  rule: a recovery point covers only journal entries that the replica has applied
  new: 'if false {'
  tests: [./driverhost/rbd/internal/replica RecoveryPointIsTrue]
