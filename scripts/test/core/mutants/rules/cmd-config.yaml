- name: yaml-error-quotes-a-value
  guarantee: trust
  rule: an error in a configuration repeats no value that may be a secret
  new: 'return quoted.String() + message'
  tests: [./cmd/internal/config]
