- name: stray-request-frees-a-volume
  guarantee: G18
  rule: a host that an instance has left ends no attachment that the instance uses
  new: 'if used[a.VolumeID] == a.ID && false {'
  tests: [./api/internal/cinder/attachment AHostThatAnInstanceHasLeft]
