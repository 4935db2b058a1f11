- name: guard-fence-waits-too-briefly
  guarantee: G24
  rule: the fence outlasts the lease and the slowest reset
  new: 'FenceWait = 100 * time.Second'
  tests: [./cmd/internal/guard/host G24]

- name: guard-counts-a-refusal
  guarantee: G24
  rule: only a grant counts for a lease
  new: 'if false {'
  tests: [./cmd/internal/guard/host G24]

- name: guard-mixes-configurations
  guarantee: G24
  rule: a majority agrees on the voters
  new: 'agrees := true'
  tests: [./cmd/internal/guard/host G24]

- name: guard-lease-from-a-minority
  guarantee: G24
  rule: a lease needs a majority
  new: 'majority := (len(a.Voters) + 1) / 2'
  tests: [./cmd/internal/guard/host G24]

- name: guard-lease-from-the-newest-grant
  guarantee: G24
  rule: a lease ends with the oldest grant of its majority
  new: 'return ends[len(ends)-1]'
  tests: [./cmd/internal/guard/host G24]

- name: guard-restart-forgets-the-lease
  guarantee: G24
  rule: a restart of the guard pauses no guest
  new: '_ = g'
  tests: [./cmd/internal/guard/host G24]

- name: guard-trusts-nodes-left-behind
  guarantee: G24
  rule: nodes that a recovery has left behind grant nothing
  new: 'if false {'
  tests: [./cmd/internal/guard/host G24]

- name: guard-obeys-an-old-order
  guarantee: G24
  rule: a stale voter cannot release a guard
  new: 'if a.Order != nil {'
  tests: [./cmd/internal/guard/host G24]

- name: guard-lease-counts-from-the-answer
  guarantee: G24
  rule: a lease counts from the request
  new: 's.leaseEnd = max(s.leaseEnd, g.grants.Add(a, g.machine.Clock()))'
  tests: [./cmd/internal/guard/host G24]

- name: guard-feeds-without-a-lease
  guarantee: G24
  rule: a failed pause resets the host
  new: 'return guestsStopped || true'
  tests: [./cmd/internal/guard/host G24]

- name: guard-counts-without-a-watchdog
  guarantee: G24
  rule: a guard enforces only with a watchdog
  new: 'g.update(func(s *status) { s.armed = true })'
  tests: [./cmd/internal/guard/host G24]

- name: guard-counts-without-a-hook
  guarantee: G24
  rule: a guard counts only while libvirt's hook is installed
  new: 'next.hooked = true'
  tests: [./cmd/internal/guard/host G24]

- name: stopped-guard-disarms
  guarantee: G24
  rule: the watchdog stays armed while the host has guests
  new: 'if err != nil || len(guests) < 0 {'
  tests: [./cmd/internal/guard/host G24]

- name: guard-stops-exempt-guests
  guarantee: G24
  rule: a guest with only unreplicated volumes keeps running
  new: 'return true'
  tests: [./cmd/internal/guard/host G24]

- name: guard-confirms-before-destroying
  guarantee: G24
  rule: a fence is confirmed only once the guests are gone
  new: 'if true {'
  tests: [./cmd/internal/guard/host G24]

- name: guard-forgets-its-mode
  guarantee: G24
  rule: a guard enforces after a reboot
  new: 'if err := g.machine.Volatile.Save(commitmentFile, next); err != nil {'
  tests: [./cmd/internal/guard/host G24]

- name: observing-guard-pauses
  guarantee: G24
  rule: the default mode only logs
  new: 'case true:'
  tests: [./cmd/internal/guard/host G24]

- name: guard-trusts-a-hanging-pause
  guarantee: G24
  rule: a pause counts once its writes have ended
  new: 'if slices.ContainsFunc(guarded, func(v Guest) bool { return !v.Paused }) {'
  tests: [./cmd/internal/guard/host G24]

- name: guard-resumes-after-a-recovery
  guarantee: G24
  rule: guests stay paused if the log may have lost a fence
  new: 'case false:'
  tests: [./cmd/internal/guard/host G24]

- name: guest-starts-without-a-watchdog
  guarantee: G24
  rule: no guest starts on an enforcing host without a watchdog
  new: 'case false:'
  tests: [./cmd/internal/guard/host G24]

- name: guest-starts-without-a-lease
  guarantee: G24
  rule: no guarded guest starts without a lease
  new: 'case false:'
  tests: [./cmd/internal/guard/host G24]

- name: release-ends-a-fence
  guarantee: G24
  rule: only a readmission ends a fence
  new: 'case false:'
  tests: [./fsm G24]

- name: released-guard-counts
  guarantee: G24
  rule: a guard stops counting with its release
  new: '_ = g'
  tests: [./fsm G24]

- name: readmitted-with-paused-guests
  guarantee: G24
  rule: a host is readmitted only once its guests are destroyed
  new: 'case false:'
  tests: [./fsm G24]

- name: late-guard-report-counts
  guarantee: G24
  rule: a report counts only for the current order
  new: 'if !known {'
  tests: [./fsm G24]

- name: exemption-ends-unconfirmed
  guarantee: G24
  rule: an exemption lasts until the guard confirms its end
  new: '_ = g'
  tests: [./fsm G24]

- name: guard-counts-after-a-recovery
  guarantee: G24
  rule: every guard confirms again after a quorum recovery
  new: '_ = g'
  tests: [./fsm G24]

- name: guards-fence-the-target
  guarantee: G24
  rule: the fence stops no host at another site
  new: 'case false:'
  tests: [./fsm G24]

- name: cancelled-run-revokes
  guarantee: G24
  rule: a cancelled run fences no host
  new: 'if !st.isGuardFence() {'
  tests: [./fsm G24]

- name: revoked-despite-an-unguarded-host
  guarantee: G24
  rule: the fence counts only if every writer is guarded
  new: 'if err := coverage.Err(); false {'
  tests: [./fsm G24]

- name: writer-after-the-fence
  guarantee: G24
  rule: a policy repeats its fence for a new writer
  new: 'return succeeded && false'
  tests: [./fsm G24]

- name: readmitted-during-the-run
  guarantee: G24
  rule: a host stays fenced while a run relies on that
  new: 'if fencing && false {'
  tests: [./fsm G24]

- name: voter-ignores-unapplied-entries
  guarantee: G24
  rule: a voter answers from its whole log
  new: 'state, err := n.Applied(), error(nil)'
  tests: [./raftnode G24]

- name: guard-trusts-any-certificate
  guarantee: G24
  rule: a guard trusts only the deployment's CA
  new: 'return nil'
  tests: [./cmd/internal/tlsfiles G24]

- name: any-token-is-a-guard
  guarantee: G24
  rule: a token is good for one guard
  new: 'if subtle.ConstantTimeCompare(nil, nil) != 1 {'
  tests: [./cmd/internal/guard G24]

- name: fenced-host-gets-a-grant
  guarantee: G24
  rule: a fenced host gets no grant
  new: 'answer.Granted = now.logged.Counts'
  tests: [./cmd/internal/guard G24]

- name: forgetful-voter-grants
  guarantee: G24
  rule: a voter that may have lost entries grants nothing
  new: 'answer.Granted = logged.Mode != fsm.GuardFenced'
  tests: [./cmd/internal/guard G24]

- name: uncommitted-order-is-sent
  guarantee: G24
  rule: a guard gets only committed orders
  new: 'g, known := now.logged.State.Guard(request.Host)'
  tests: [./cmd/internal/guard G24]

- name: voter-keeps-an-old-view
  guarantee: G24
  rule: a voter answers from a recent state
  new: 'if arrived < 100*v.viewExpires {'
  tests: [./cmd/internal/guard G24]

- name: report-of-another-lineage
  guarantee: G24
  rule: a report from before a recovery does not count
  new: 'if !cmd.Changes(state) {'
  tests: [./cmd/internal/guard G24]

- name: guard-fence-does-not-wait
  guarantee: G24
  rule: the fence waits out the leases
  new: 'if err := ticks.Sleep(ctx, lease.Duration); err != nil {'
  tests: [./cmd/internal/guard G24]

- name: late-writer-gets-no-wait
  guarantee: G24
  rule: a new writer gets a wait of its own
  new: 'if true {'
  tests: [./cmd/internal/guard G24]

- name: partial-hook-ends-the-wait
  guarantee: G24
  rule: hooks end the wait only if they stop every writer
  new: 'if false {'
  tests: [./cmd/internal/guard G24]

- name: failed-pause-counts
  guarantee: G24
  rule: a failed pause does not postpone the reset
  new: 'if false {'
  tests: [./cmd/internal/guard/host G24]

- name: guard-counts-by-an-old-order
  guarantee: G24
  rule: a report about an old order never makes a guard count
  new: 'g.Enforcing = c.Enforcing'
  tests: [./fsm G24]

- name: guest-resumes-beside-its-evacuation
  guarantee: G24
  rule: a guest resumes only with an attachment on its host
  new: 'onHost := true'
  tests: [./fsm G24]

- name: guest-resumes-on-the-former-primary
  guarantee: G24
  rule: a guest does not resume on a connection that a failover has outdated
  new: 'return onHost && ofServer && a.Status != AttachReserved && (!stale || true)'
  tests: [./fsm G24]

- name: fenced-server-recovers-stopped
  guarantee: G24
  rule: a run starts the servers that ran before the fence
  new: '_ = v'
  tests: [./fsm G24]
