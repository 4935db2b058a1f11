- name: pause-does-not-stop-the-fence
  guarantee: G22
  rule: a pause withdraws a run whose fence has not begun
  new: 'if false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: restored-policy-acts-again
  guarantee: G22
  rule: a restore disarms a policy
  new: 'p.Disarmed = false'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: verdict-about-another-policy
  guarantee: G22
  rule: a verdict counts only for the policy, stage and term that it saw
  new: 'if !exists || (outdated && false) {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: promoted-before-the-fence
  guarantee: G22
  rule: a cluster is released only after all fences
  new: 'case r.Steps[0].lastBegunAt() != 0:'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: fence-lasts-for-ever
  guarantee: G22
  rule: an old fence allows no failover
  new: 'return age < 0'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: fence-on-an-old-verdict
  guarantee: G22
  rule: a fence needs a recent verdict of the present leader
  new: 'return expired && false'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: policy-acts-twice
  guarantee: G22
  rule: a policy acts once
  new: 'p.Disarmed = false'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: failover-without-a-second-verdict
  guarantee: G22
  rule: the leader judges again after the fence
  new: 'if false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: one-cluster-speaks-for-all
  guarantee: G22
  rule: all clusters of a policy must pass
  new: 'for _, c := range all[:0] {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: advice-acts
  guarantee: G22
  rule: the mode advise moves nothing
  new: 'case failoverDue:'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: released-without-a-target
  guarantee: G22
  rule: a release needs the target
  new: 'if true {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: policy-compares-two-clocks
  guarantee: G22
  rule: a leader with another clock neither ends a pause nor forgets a long lag
  new: 'if true {'
  tests: [./cmd/internal/node/auto UnderAnotherClock]

- name: paused-policy-acts
  guarantee: G22
  rule: a paused policy does not act
  new: 'case false:'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: policy-moves-a-frozen-cluster
  guarantee: G22
  rule: a policy leaves a frozen cluster alone
  new: 'Auto: 0,'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: policy-overrules-an-operator
  guarantee: G22
  rule: a policy leaves a cluster alone that is held, fails over or has an open run
  new: 'return CheckResult{}'
  tests: [./cmd/internal/node/auto G22_APolicyLeaves]

- name: faulty-replica-promoted-by-a-policy
  guarantee: G17
  rule: a policy promotes no replica that a drill has found faulty
  new: 'if false && c.drillCounts(cmp.Or(f.FirstDrill, f.Drill)) {'
  tests: [./cmd/internal/node/auto G22_APolicyPromotesNo]

- name: fence-despite-a-stuck-member
  guarantee: G22
  rule: a policy does not fence for a promotion that would be refused
  new: 'Auto: 0,'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: policy-fences-its-target
  guarantee: G22
  rule: a policy does not act at its target
  new: 'case false:'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: minority-decides
  guarantee: G22
  rule: a majority must be heard
  new: 'if false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: answer-to-another-member-ignored
  guarantee: G22
  rule: an answer to any member counts
  new: 'case age < 0:'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: silence-without-a-question
  guarantee: G22
  rule: a member must have asked for the whole patience
  new: 'case false:'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: target-not-reached
  guarantee: G22
  rule: a live member must reach the target
  new: 'if true {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: dead-pulse-counts
  guarantee: G22
  rule: replication must have shown life while the site worked
  new: 'case interval == 0, stoppedLongBeforeSite && false:'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: replication-ignored
  guarantee: G22
  rule: the target must have received nothing
  new: 'if false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: policy-breaks-the-promise
  guarantee: G22
  rule: the loss must be within the promise
  new: 'case false:'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: restart-forgets-a-long-lag
  guarantee: G22
  rule: the log remembers a loss beyond the promise
  new: 'if false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: servers-without-a-host
  guarantee: G22
  rule: servers need Nova and a host
  new: 'if hasHost && false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: armed-without-a-fence
  guarantee: G22
  rule: each cluster needs a fence
  new: 'if false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: armed-at-two-sites
  guarantee: G22
  rule: a policy needs a third site
  new: 'case len(voters) == 0:'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: armed-without-a-drill
  guarantee: G22
  rule: a policy needs a drill that has passed
  new: 'if false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: refusal-counts-as-silence
  guarantee: G22
  rule: a refusal of the storage is an answer
  new: 'case site.Identity != "":'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: stall-counts-as-silence
  guarantee: G22
  rule: a stalled member has not asked
  new: 't.report.UnreachableFor += now.Sub(t.probedAt)'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: report-not-relayed
  guarantee: G22
  rule: a voter passes on what it hears
  new: 'if relayed || sender.Vote == fsm.VoteNever {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: restart-forgets-an-answer
  guarantee: G22
  rule: a voter remembers the site's last answer when the member restarts
  new: 'if false {'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]

- name: leader-keeps-a-target-out
  guarantee: G22
  rule: a leader that does not hear the target hands over
  new: 'case false:'
  tests: [./cmd/internal/node/auto G22_A(Policy|Stall)]
