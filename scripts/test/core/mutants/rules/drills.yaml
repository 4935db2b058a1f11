- name: old-data-pass-a-drill
  guarantee: G19
  rule: a replica that is older than promised fails a drill
  new: 'case false:'
  tests: [./cmd/internal/node/drills OnlyACompleteResultPasses]

- name: twin-boots-from-the-volume
  guarantee: G19
  rule: Nova gets the ids of copies for a twin
  new: 'o.Disks = append(o.Disks, d.Volume)'
  tests: [./cmd/internal/node/drills TwinsBootFrom]

- name: drill-ends-before-its-twins
  guarantee: G19
  rule: a drill ends only once its twins are deleted
  new: 'if false {'
  tests: [./cmd/internal/node/drills NoTwinIsLeft]

- name: slow-twin-is-left
  guarantee: G19
  rule: the clean-up waits for a twin that Nova is still creating
  new: 'if t.ID == "?" {'
  tests: [./cmd/internal/node/drills NoTwinIsLeft]

- name: unmarked-server-is-deleted
  guarantee: G19
  rule: the clean-up deletes only servers with the mark of a twin
  new: 'marked := true'
  tests: [./cmd/internal/node/drills AndNoOtherServer]

- name: server-with-a-volume-is-deleted
  guarantee: G19
  rule: the clean-up deletes no server that has a real volume
  new: 'case !marked || hasVolume && false:'
  tests: [./cmd/internal/node/drills AndNoOtherServer]
