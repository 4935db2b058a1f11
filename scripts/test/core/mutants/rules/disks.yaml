- name: disk-gate-ignored
  guarantee: G17
  rule: no action is sent while the gate has not admitted it
  new: 'if !isReady && false {'
  tests: [./cmd/internal/node/disks AMigrationIsConfirmed]

- name: missing-disk-unnoticed
  guarantee: G17
  rule: a set of disks is complete only with every disk that its labels name
  new: 'if !slices.Contains(present, name) && false {'
  tests: [./cmd/internal/node/disks TheGateNotices]

- name: outdated-disk-unnoticed
  guarantee: G17
  rule: a replica of another generation is outdated
  new: 'isOutdated = isOutdated || labelled == ""'
  tests: [./cmd/internal/node/disks AChangeJustBefore]

- name: rebuild-keeps-the-generation
  guarantee: G17
  rule: a rebuild begins a new generation of disks
  new: 'changesDisks := []string{"create", "unshelve", "resize", revert}'
  tests: [./cmd/internal/node/disks AChangeJustBefore]

- name: incomplete-disks-evacuated
  guarantee: G17
  rule: a planned failover does not begin while a replica is outdated
  new: 'if problem != nil && false {'
  tests: [./cmd/internal/node/disks StopsNoInstance]

- name: started-without-a-trash
  guarantee: G17
  rule: no instance starts where Nova could delete its disks for good
  new: 'if false {'
  tests: [./cmd/internal/node/disks WithoutATrash]

- name: protected-disks-shelved
  guarantee: G17
  rule: an instance with replicated disks is not shelved, also within its site
  new: 'd.protected = false'
  tests: [./api/instances NotShelvedForLack]

- name: old-connection-counts-as-current
  guarantee: G17
  rule: an attachment is completed only if Nova has stored its connection
  new: 'case (!stored && false) || c.unconnected:'
  tests: [./api/instances EachStageOfAFailedMove]

- name: replicated-disks-shelved
  guarantee: G17
  rule: an instance whose disks have switched is migrated, not shelved
  new: 'case false:'
  tests: [./cmd/internal/node/disks SurvivesASiteLoss]

- name: confirmed-before-the-snapshot-is-gone
  guarantee: G17
  rule: a migration is confirmed only after the former primary has lost Nova's snapshot
  new: 'if err == nil && !result.Arrived && false {'
  tests: [./cmd/internal/node/disks AMigrationIsConfirmed]

- name: disks-protected-before-their-copy
  guarantee: G17
  rule: a disk counts as replicated only once its replica is complete
  new: 'if result.Arrived || wasReplicated || true {'
  tests: [./cmd/internal/node/disks ProtectedOnlyOnce]

- name: shelved-instance-keeps-old-disks
  guarantee: G17
  rule: an unshelve finds no old replica
  new: 'if err := ctx.Err(); err != nil {'
  tests: [./cmd/internal/node/disks AShelvedInstance]

- name: outdated-disks-count-as-switched
  guarantee: G17
  rule: the former primary keeps the disks whose replicas are outdated
  new: 'case problem != nil && false:'
  tests: [./cmd/internal/node/disks AChangeJustBefore]

- name: only-copy-forgotten
  guarantee: G17
  rule: a disk that only the other site has keeps its record
  new: 'case false:'
  tests: [./cmd/internal/node/disks ThatWasLeftBehind]

- name: instance-current-without-its-disks
  guarantee: G17
  rule: an instance whose host lacks its disks is neither started nor called current
  new: 'return !r.switched'
  tests: [./cmd/internal/node/disks ThatWasLeftBehind]

- name: instance-returns-without-its-disks
  guarantee: G17
  rule: an instance with replicated disks moves only to their site
  new: 'reachesDisks := true'
  tests: [./cmd/internal/node/disks AFailbackTakes]

- name: adoption-forgets-the-former-primary
  guarantee: G17
  rule: after an adoption, instances still follow their disks
  new: 'if len(others) == 1 && (hasLeftPrimary || cl.Disks != nil) && false {'
  tests: [./cmd/internal/node/disks AfterAnAdoption]

- name: unchecked-disk-resynchronised
  guarantee: G17
  rule: a resync keeps a disk until it was compared with Nova
  new: 'if false {'
  tests: [./driverhost/worker AResyncKeepsADisk]

- name: outdated-disk-follows
  guarantee: G17
  rule: the record of an outdated disk names the site with its current data
  new: '_ = site'
  tests: [./fsm AnOutdatedDiskStays]

- name: disks-of-another-epoch
  guarantee: G17
  rule: a report about disks counts only in the epoch in which the driver was asked
  new: 'if !ok {'
  tests: [./fsm NoReportAboutDisks]

- name: leftover-used-as-a-blank-disk
  guarantee: G25
  rule: an instance that accepts blank disks does not start on an unmirrored image of its name
  new: 'everyImage.Names = nil'
  tests: [./cmd/internal/node/disks ALeftoverImage]
