- name: stopped-leader-leads-on
  guarantee: G5
  rule: a leader that is stopped hands over before its drivers and its API stop
  tests: [./cmd/internal/node/agent StoppedLeader]

- name: empty-deployment-saves-the-last-snapshot
  guarantee: survive
  rule: a deployment that has formed anew on used storage saves no snapshot
  new: 'if state == nil {'
  tests: [./cmd/internal/node/agent EarlierDeployment]

- name: earlier-deployment-pruned
  guarantee: survive
  rule: the snapshots of an earlier deployment are never removed
  new: 'suffix := fmt.Sprintf("@%08x.snapshot", 0)'
  tests: [./cmd/internal/node/agent EarlierDeployment]
