- name: forged-record-accepted
  guarantee: trust
  rule: a record of a user's request that was replaced is found, even if its own hash fits
  new: 'return r.Number == l.number+1 && (l.hash == "" || r.Previous != "") && (l.number > 0 || r.Previous == "")'
  tests: [./cmd/internal/node/audit EveryEdit]

- name: audit-follows-a-removed-file
  guarantee: trust
  rule: a node begins a new audit file when the open one is moved or removed
  new: 'if true {'
  tests: [./cmd/internal/node/audit AfterARotation]
