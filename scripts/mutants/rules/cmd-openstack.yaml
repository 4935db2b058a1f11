- name: user-asks-as-the-node
  guarantee: security
  rule: Glance and Nova judge a user's request by that user's token
  new: '_ = r.user'
  tests: [./cmd/internal/openstack NeverAsksAsTheNode]

- name: any-404-frees-an-attachment
  guarantee: security
  rule: only Nova itself says that a server does not use a volume
  new: 'case Status(err) == http.StatusNotFound:'
  tests: [./cmd/internal/openstack OnlyNovaItself]
