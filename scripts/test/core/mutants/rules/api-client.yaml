- name: following-ends-with-the-node
  guarantee: CLI
  rule: the command line follows a failover through a restart of all known nodes
  new: 'nodesMayReturn := false'
  tests: [./api/client Following]

- name: lost-answer-is-the-end
  guarantee: CLI
  rule: the client repeats a request whose answer was lost
  new: 'case sent && last != nil:'
  tests: [./api/client AnswerWasLost]

- name: site-failover-repeated-as-new
  guarantee: CLI
  rule: a repeated failover of a site begins nothing twice
  new: 'm.Begun, m.Err = c.RequestRun(ctx, m.runRequest(), "")'
  tests: [./cmd/internal/cli BeginsNothingTwice]

- name: site-failover-of-a-cluster-that-left
  guarantee: CLI
  rule: a failover of a site spares a cluster that has switched since the user decided
  new: 'case now.Epoch < m.Before.Epoch:'
  tests: [./cmd/internal/cli SparesAClusterThatHasLeft]

- name: site-failover-overlooks-groups
  guarantee: G17
  rule: the failover of a site moves the groups that work there
  new: 'if g.Site == "" {'
  tests: [./cmd/internal/cli MovesAGroup]

- name: site-failover-waits-for-a-step
  guarantee: CLI
  rule: a forced failover of a site does not wait for a planned run
  new: 'overtaken := false'
  tests: [./cmd/internal/cli WhatWasTypedAndConfirmed]

- name: old-form-discards-new-writes
  guarantee: G17
  rule: a consent ends with the next failover
  new: 'case false:'
  tests: [./api/internal/ui OnlyWhatWasShown]

- name: old-consent-forces-a-working-site
  guarantee: G17
  rule: a consent to force a failover ends when the site works again
  new: 'case false:'
  tests: [./api/internal/v1 TestG17_AConsentEnds]
