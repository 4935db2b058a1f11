- name: cookie-outlives-its-logout
  guarantee: trust
  rule: the cookie of a session that has ended opens nothing
  new: 'if s.hasEnded(session) && session.Token == "" {'
  tests: [./api/auth/session BeginsAndEndsOnAllNodes]

- name: forgotten-logout-revives
  guarantee: trust
  rule: the bound on a user's logouts revives no session
  new: 'if len(ended) > maxLogoutsOfUser && serial < ended[0] {'
  tests: [./api/auth/session ManyLogouts]

- name: restart-misses-a-logout
  guarantee: trust
  rule: a node that has restarted asks its peers before it accepts a session
  new: 'if deadline.IsZero() {'
  tests: [./api/auth/session ANodeThatWasDown]
