- name: step-claim-outlives-its-lease
  guarantee: G18
  rule: a step starts only under the lease of its claim
  new: 'if false {'
  tests: [./cmd/internal/node/steps AClaimEndsWithItsLease]

- name: step-outlives-its-lease
  guarantee: G18
  rule: a step ends with its member's lease
  new: 'leased, cancel := context.WithCancel(wanted)'
  tests: [./cmd/internal/node/steps OnlyUnderALease]
