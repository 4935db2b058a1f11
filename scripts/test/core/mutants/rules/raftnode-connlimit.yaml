- name: no-room-for-the-proven
  guarantee: limits
  rule: idle connections without credentials are closed to make room for new ones
  new: 'displaced = oldestOf(l.unprovenIdle, l.idle, l.unprovenTrusted)'
  tests: [./raftnode/connlimit TestStrangersKeepNobodyOut, ./raftnode/connlimit]

- name: address-without-bound
  guarantee: limits
  rule: one address has a bounded number of connections
  new: 'case !trusted && from.count > 2*l.cfg.PerAddress:'
  tests: [./raftnode/connlimit TestOneAddress, ./raftnode/connlimit]

- name: node-displaced
  guarantee: limits
  rule: a node's connection is never closed to make room for another one
  new: 'case c.dropped || !waits && c.inUnproven != nil:'
  tests: [./raftnode/connlimit TestIdleConnectionsMakeRoom, ./raftnode/connlimit]

- name: api-unproven-without-bound
  guarantee: limits
  rule: only a few hundred connections without credentials can hold headers in memory
  new: 'api = Limits{Total: a - a/8, Reserve: a / 8, PerAddress: max(a/4, 16), Unproven: a-a/8}'
  tests: [./raftnode/connlimit TestShare, ./raftnode/connlimit]

- name: unproven-after-a-request
  guarantee: limits
  rule: a connection without credentials still counts as one after its first request
  new: 'case l.total >= l.cfg.Total, l.unproven.Len()+l.unprovenTrusted.Len() >= l.cfg.Unproven:'
  tests: [./raftnode/connlimit TestUnprovenConnectionsAreBoundedAfterARequest, ./raftnode/connlimit]

- name: strangers-displace-nodes
  guarantee: trust
  rule: strangers displace each other before the handshake of a node
  new: 'displaced = oldestOf(l.unprovenTrusted, l.unproven, l.unprovenIdle, l.idle)'
  tests: [./raftnode/connlimit]

- name: one-node-holds-every-connection
  guarantee: trust
  rule: the connections of one node are bounded
  new: 'if len(l.nodes[name]) > l.cfg.Total {'
  tests: [./raftnode/connlimit]
