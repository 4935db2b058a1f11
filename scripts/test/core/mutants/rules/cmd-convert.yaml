- name: encrypted-volume-moves-as-plain
  guarantee: trust
  rule: a volume is never imported without its encryption
  new: 'case c.stays[v.typeID]:'
  tests: [./cmd/internal/cinder/move/convert EncryptedVolume]

- name: left-volume-taken-for-moved
  guarantee: survive
  rule: a volume that did not follow Cinder's failover is imported at the site that has its data
  new: 'case false:'
  tests: [./cmd/internal/cinder/move/convert FailedOverCinder]

- name: split-cluster-moves
  guarantee: survive
  rule: a cluster whose members disagree about the site is not imported
  new: 'if site := siteOf(member); false {'
  tests: [./cmd/internal/cinder/move/convert EachFinding]

- name: one-drop-waives-all
  guarantee: survive
  rule: an import leaves behind only what the operator names
  new: 'if f.Drop != "" && len(drop) > 0 {'
  tests: [./cmd/internal/cinder/move/convert EachFinding]
