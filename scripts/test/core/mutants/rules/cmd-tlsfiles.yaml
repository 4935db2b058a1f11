- name: renewal-trusts-any-server
  guarantee: security
  rule: a renewal shows the administrator's token only to the holder of the node's key
  new: 'if len(state.PeerCertificates) == 0 {'
  tests: [./cmd/internal/files/tlsfiles TestARenewalReachesOnlyTheHolderOfTheKey]
