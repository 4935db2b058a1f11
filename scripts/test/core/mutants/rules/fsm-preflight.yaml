- name: planned-without-preflight
  guarantee: trust
  rule: a planned failover to a site that no member reaches drains nothing
  new: 'return false'
  tests: [./api/internal/v1 OutOfReach]

- name: forced-without-any-member
  guarantee: G5
  rule: a forced failover to a site that no member may promote drains nothing
  new: 'Forced: Stalls,'
  tests: [./api/internal/v1 MembersOnOtherStorage]

- name: planned-strands-a-member
  guarantee: trust
  rule: a planned failover to a site that a live member does not reach drains nothing
  new: 'case able && len(stranded) > len(answers):'
  tests: [./fsm/preflight WouldBeStranded]

- name: plan-outlives-its-results
  guarantee: G5
  rule: a plan's version changes with what the failover would leave behind
  new: 'facts = fmt.Appendln(facts, c.Name, c.Result)'
  tests: [./api/internal/v1 PlanVersionCovers]

- name: group-elsewhere-not-judged
  guarantee: trust
  rule: a group at another site counts for lag and promise
  new: 'if worstOfCluster && false {'
  tests: ['./fsm/preflight GroupAtAnotherSite']

- name: newer-site-not-named
  guarantee: G17
  rule: the plan names a site with newer data
  new: 'if ahead && false {'
  tests: ['./fsm/preflight AboutTheCopies']
