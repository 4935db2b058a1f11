- name: demoted-node-hides-from-logs
  guarantee: trust
  rule: other nodes change no log level and connect no server for a demoted node
  new: 'if method == "" {'
  tests: [./cmd/internal/node/agent DemotedNodeAsks]
