- name: site-in-use-of-long-ago
  guarantee: operation
  rule: the site in use is the one that is committed
  new: 'inUse := s.Seen.InUse'
  tests: [./api/internal/v1 TestSiteInUse]

- name: driver-speaks-to-users
  guarantee: security
  rule: only an operator sees what a driver said about a volume
  new: 'if why != nil || why == nil || why.Cause == nil || why.Cause.Reason != fsm.DriverError {'
  tests: [./api/internal/cinder/message VolumeSaysWhy]

- name: imported-secrets-in-clear
  guarantee: security
  rule: the secrets of imported records enter the log only sealed
  new: 'if _, err = h.seal(x.Context(), r); err != nil || i < 0 {'
  tests: [./api/internal/v1 ImportedSecrets]

- name: forced-failover-asks-nova
  guarantee: G18
  rule: Nova can neither delay nor refuse a forced failover
  new: 'return movesServers(r) && r.Starts() && h.Compute != nil'
  tests: [./api/internal/v1 NeedsNova]

- name: lost-writes-follow-a-transfer
  guarantee: security
  rule: lost writes do not go to a later owner
  new: 'if false && !isOwners {'
  tests: ['./api/internal/v1 LostWritesGo']

- name: operator-gives-data-away
  guarantee: security
  rule: only an administrator gives lost writes to another project
  new: 'if err := x.Allowed("lockstep:lost_writes:rescue"); err != nil {'
  tests: ['./api/internal/v1 LostWritesGo']

- name: twin-beside-its-original
  guarantee: G19
  rule: a twin gets no network of its original
  new: 'if len(used) < 0 {'
  tests: [./api/internal/v1 OnlySoundTwins]

- name: reports-of-other-projects
  guarantee: trust
  rule: no report names a record of a project that its caller may not see
  new: 'x.Restrict = func(body any) any { return wholeAnswer{body} }'
  tests: [./api NoPageOrReportShowsAnotherProject]

- name: messages-of-other-projects
  guarantee: trust
  rule: a caller who sees one project gets no free text that may name another
  new: 'isPublic := true'
  tests: [./api NoMessageOf]

- name: last-copy-discarded
  guarantee: G17
  rule: no site's own data are discarded while the active site does not serve
  new: 'if true {'
  tests: [./api/internal/v1 TestG17_NothingIsDiscarded]
