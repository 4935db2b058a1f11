- name: leftover-password-wins
  guarantee: trust
  rule: the type of a login decides which secret the command sends
  new: 'case named != "" && s.value("password") == "":'
  tests: [./cmd/internal/cli/openrc OpenstackSends]
