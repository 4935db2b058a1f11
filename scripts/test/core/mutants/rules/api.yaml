- name: headers-without-bound
  guarantee: limits
  rule: the headers of a request are bounded
  new: 'maxHeaderBytes        = 64 << 10'
  tests: [./api HeadersAreBounded]

- name: unwanted-body-holds-its-connection
  guarantee: limits
  rule: a body that no handler wants does not hold the connection of a user
  new: 'restTimeout           = time.Minute'
  tests: [./api NoHandlerWants]

- name: long-bodies-of-cinder
  guarantee: limits
  rule: a body that is too long for Cinder is refused before it is read
  new: 'if cinder.Owns(x.Request.URL.Path) && r.ContentLength > 10*x.MaxBody {'
  tests: [./api ATooLongBody]

- name: bodies-of-users-hold-up-nodes
  guarantee: limits
  rule: request bodies of users never delay questions between nodes
  tests: [./api NodesAreNotPaced]

- name: silent-connections-hold-up-the-stop
  guarantee: G5
  rule: a server that stops closes connections that have sent no request
  tests: [./api ShutdownWaits]

- name: demoted-leader-locks-users-out
  guarantee: operation
  rule: a demoted node that leads, as after a recovery, carries out the changes of its users itself
  new: 'if err == nil {'
  tests: [./api DemotedNodeThatLeads]

- name: any-node-reads-without-a-token
  guarantee: security
  rule: only a node's own key reads its API without a token
  new: 'return err == nil && node != ""'
  tests: [./cmd/internal/cli TestDoctorReadsItsOwnNodeWithoutAToken]
