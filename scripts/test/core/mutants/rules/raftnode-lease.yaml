- name: new-leader-does-not-wait
  guarantee: G3, G16
  rule: a new leader counts no member as gone before earlier grants have run out
  new: 'earlier := t.inherited.last(host) + min(0, span)'
  tests: [./raftnode/internal/lease]

- name: longer-leases-of-before
  guarantee: G3
  rule: a new leader waits for the longest lease that an earlier one may have granted
  new: 'earlier := t.inherited.last(host) + t.timing.graceFor(min(0, span))'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/test/core/sim]

- name: own-grants-forgotten
  guarantee: G3, G16
  rule: a leader that succeeds itself still waits for the leases that it has granted
  new: 't.grants[host] = grant{index: g.index}'
  tests: [./raftnode KeepsItsGrants]

- name: grace-too-short
  guarantee: G3, G16
  rule: a member counts as gone only when its lease and its calls must have ended
  new: 'g.expiry = max(g.expiry, now+span/3)'
  tests: [./raftnode/internal/lease]

- name: longer-lease-under-the-own-grace
  guarantee: G3
  rule: a leader waits for a lease that outlasts its own grace
  new: 'g.expiry = max(g.expiry, now+t.timing.graceFor(min(0, span)))'
  tests: [./raftnode ConfiguredDifferently]

- name: confirmation-not-recorded
  guarantee: G3, G16
  rule: a voter records when it has confirmed a term
  new: '_ = host'
  tests: [./raftnode/internal/lease]

- name: restart-forgets-confirmations
  guarantee: G3, G16
  rule: a voter that has restarted may have confirmed a term until then
  new: 'return &Confirmations{timing: timing, last: began, unscoped: began - time.Hour, hosts: map[string]time.Duration{}}'
  tests: [./raftnode NewLeader]

- name: quiet-by-a-fast-clock
  guarantee: G3, G16
  rule: a voter allows for the error of its clock when it says how long ago that was
  new: 'since := func(at time.Duration) time.Duration { return now - at }'
  tests: [./raftnode NewLeader]

- name: longest-quiet-counts
  guarantee: G3, G16
  rule: the latest confirmation among a majority counts
  new: 'i.hosts[host] = at(quiet)'
  tests: [./raftnode/internal/lease]

- name: voters-not-asked-for-the-last-lease
  guarantee: G3, G16
  rule: a new leader waits from the last confirmation of an earlier term
  new: 'at := func(quiet time.Duration) time.Duration { return min(now-2*quiet, elected) }'
  tests: [./raftnode/internal/lease]

- name: earlier-voters-forgotten
  guarantee: G3, G16
  rule: a new leader waits from the last change of the voters
  new: 'i := Inherited{all: min(reconfigured, 0), hosts: map[string]time.Duration{}}'
  tests: [./raftnode NewLeader]

- name: no-time-to-ask-a-new-leader
  guarantee: G5
  rule: members have time to ask a new leader before they count as gone
  new: 'return max(earlier, own)'
  tests: [./raftnode/internal/lease]

- name: no-time-to-report-a-stuck-driver
  guarantee: G3
  rule: a member that asks for a lease in vain has time to report a stuck driver
  new: 'g.expiry = max(g.expiry, g.Until)'
  tests: [./raftnode AsksInVain]

- name: inequality-not-checked
  guarantee: G3
  rule: a configuration whose grace is too short is refused
  new: 'if least := t.LeastGrace(t.Span()); t.Grace <= 0 {'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode]

- name: lease-from-the-answer
  guarantee: G4
  rule: a lease counts from before it was asked for
  new: 'l.extend(max(asked, l.cfg.Clock()) + l.cfg.Timing.Duration)'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/test/core/sim]

- name: lease-does-not-lapse
  guarantee: G4, G15
  rule: a lease ends at its deadline
  new: 'if l.held != nil && now >= l.deadline+l.cfg.Timing.Grace {'
  tests: ['./raftnode Lease|Grant|Leadership|NewLeader|G4_|G8_|G15|Prove|Proof', ./raftnode, ./scripts/test/core/sim]

- name: lease-revived-after-a-sleep
  guarantee: G4
  rule: an answer does not revive a lease that expired while the machine slept
  tests: [./raftnode G4_Lease]

- name: lease-outlives-a-sleep
  guarantee: G4
  rule: a lease that expired while the machine slept has ended for the next caller, whatever its timer says
  tests: [./raftnode G4_Lease]

- name: leases-of-the-unable-go-on
  guarantee: G16
  rule: operations of a member that cannot work are moved once its leases have run out
  new: 'if t.blocked[host] > 0 {'
  tests: [./raftnode WhatIsMoved]

- name: grants-remembered-for-ever
  guarantee: limits
  rule: a leader forgets the leases of a service that is removed
  new: 'return !ok && now >= g.expiry && host == ""'
  tests: [./raftnode/internal/lease]

- name: late-question-hides-the-next-holder
  guarantee: G3
  rule: a return ends no wait for the lease of another holder
  new: '_ = g.others'
  tests: [./raftnode/internal/lease]

- name: late-return-ends-the-next-lease
  guarantee: G3
  rule: a return counts only from the holder that asked last
  new: 'if holder == 0 && asked {'
  tests: [./raftnode/internal/lease]

- name: earlier-leader-confirmed-for-no-service
  guarantee: G3
  rule: a confirmation that names no services counts for all
  new: '_ = now'
  tests: [./raftnode/internal/lease]

- name: lease-after-its-return
  guarantee: G4
  rule: a lease that was given back never returns
  new: 'if until <= now || until <= l.deadline {'
  tests: [./raftnode GivenBack]
