- name: planned-strands-a-member
  guarantee: trust
  rule: a planned failover to a site that a live member does not reach drains nothing
  new: 'case len(stranded) > len(answers):'
  tests: [./cmd/internal/members WouldBeStranded]
  quick: true

- name: demoted-node-hides-from-logs
  guarantee: trust
  rule: other nodes change no log level and connect no server for a demoted node
  new: 'if method == "" {'
  tests: [./cmd/internal/agent DemotedNodeAsks]
