- name: old-data-pass-a-drill
  guarantee: G19
  rule: a replica that is older than promised fails a drill
  new: 'case false:'
  tests: [./cmd/internal/drills OnlyACompleteResultPasses]
