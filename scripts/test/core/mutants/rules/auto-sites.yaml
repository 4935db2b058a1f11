- name: responding-site-fenced
  guarantee: G22
  rule: a node that responds must confirm the loss of its storage
  new: 'if false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: old-report-confirms-the-loss
  guarantee: G22
  rule: only a current report confirms the loss
  new: 'current := true'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: node-report-not-relayed
  guarantee: G22
  rule: a voter passes on which nodes respond
  new: 'if false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: returned-voter-counts-at-once
  guarantee: G22
  rule: a voter that returns first tries to reach the site
  new: 'if false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: unaware-voter-counts
  guarantee: G22
  rule: a voter that knows no policy says nothing about the site
  new: 'return slices.ContainsFunc(reports, asksItself) || true'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: opposing-fence-ignored
  guarantee: G22
  rule: a policy waits while another site is fenced
  new: 'if run, found := c.state.OpposingFence(c.policy); found && false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: both-sites-fenced
  guarantee: G22
  rule: the log opens no run that would fence a second site
  new: 'if false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: unknown-sites-both-fenced
  guarantee: G22
  rule: policies with ambiguous sites exclude each other
  new: 'opposes = false'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: site-guessed-from-unrelated-names
  guarantee: G22
  rule: a site is inferred only if a node names the target
  new: 'if false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: fence-without-consent
  guarantee: G22
  rule: a fence stops a working cluster only with consent
  new: 'if unaccepted := UnacceptedClusters(c.state, &c.policy.Terms); false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: armed-without-consent
  guarantee: G22
  rule: turning a policy on names what its fence stops
  new: 'if true {'
  tests: [./api/internal/v1 G22_ArmingNamesWhat]

- name: fence-told-a-backend-id
  guarantee: G22
  rule: a fence hook is told the physical site
  new: 'scope := fenceScope{Site: from, Clusters: []string{run.Cluster}}'
  tests: [./cmd/internal/node/program G22_AFenceHook]

- name: tolerance-ignored
  guarantee: G17
  rule: a policy promotes no more bad replicas than it tolerates
  new: 'return CheckResult{Who: names, Replicas: len(volumes), Tolerated: len(volumes)}'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: tolerance-spent-twice
  guarantee: G17
  rule: late and faulty replicas share one tolerance
  new: 'result := c.countAgainstTolerance(slices.Concat(faulty, late[:0]))'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: all-replicas-late-and-tolerated
  guarantee: G17
  rule: the tolerance needs a replica within the RPO target
  new: 'return late, othersLag'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: recheck-hides-an-old-finding
  guarantee: G17
  rule: a repeated finding keeps its first drill
  new: 'if earlier, ok := s.suspects.Get(f.key()); ok && false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: failed-replica-counts-as-current
  guarantee: G17
  rule: a partial round does not cover a replica that has failed in it
  new: 'if _, failed := r.Failed[name]; failed && false {'
  tests: [./driverhost/file G17_OneMissingVolume]
