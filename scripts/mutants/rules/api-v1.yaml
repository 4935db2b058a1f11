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
