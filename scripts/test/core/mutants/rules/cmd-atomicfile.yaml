- name: unfinished-snapshots-kept
  guarantee: limits
  rule: the remains of a snapshot by a killed agent are removed
  new: 'if strings.HasPrefix(entry.Name(), "/"+prefix) {'
  tests: [./cmd/internal/node/agent UnfinishedSnapshots]
