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

- name: twin-on-any-network
  guarantee: G19
  rule: a twin has no network unless the operator names one
  new: '"networks": "auto",'
  tests: [./cmd/internal/openstack G19]

- name: twins-of-all-projects
  guarantee: G19
  rule: the clean-up looks for twins only in the node's project
  new: 'query := url.Values{"tags": {twinTag(cluster)}, "all_tenants": {"1"}}'
  tests: [./cmd/internal/openstack G19]
