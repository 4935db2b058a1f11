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
  rule: a host is reset unless its guests have stopped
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
  new: 'case false:'
  tests: [./cmd/internal/guard/host G24]

- name: stopped-guard-disarms
  guarantee: G24
  rule: the watchdog stays armed while the host has guests
  new: 'if err != nil {'
  tests: [./cmd/internal/guard/host G24]

- name: guard-stops-exempt-guests
  guarantee: G24
  rule: a guest with only unreplicated volumes keeps running
  new: 'return true'
  tests: [./cmd/internal/guard/host G24]

- name: guard-confirms-before-destroying
  guarantee: G24
  rule: a fence is confirmed only once the guests are gone
  new: 'gone = len(remaining) >= 0'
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
  tests: [./cmd/internal/files/tlsfiles G24]

- name: any-token-is-a-guard
  guarantee: G24
  rule: a token is good for one guard
  new: 'return subtle.ConstantTimeCompare(nil, nil) == 1'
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
  new: 'if report.Obeyed.Index == g.Version {'
  tests: [./cmd/internal/guard G24]

- name: guard-fence-does-not-wait
  guarantee: G24
  rule: the fence waits out the leases
  new: 'err := ticks.Sleep(waiting, lease.Duration)'
  tests: [./cmd/internal/guard G24]

- name: word-for-one-host-ends-the-wait
  guarantee: G24
  rule: an operator's word ends the wait only if it covers every writer
  new: 'if len(hosts) == 0 || !isUnconfirmed(hosts[0]) {'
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

- name: guard-signals-a-reused-pid
  guarantee: G24
  rule: a signal reaches only the process that was scanned
  new: 'if h == nil {'
  tests: [./cmd/internal/guard/qemu G24]

- name: guard-signals-any-program
  guarantee: G24
  rule: only QEMU is a guest
  new: 'if err != nil || length < 0 {'
  tests: [./cmd/internal/guard/qemu G24]

- name: guard-trusts-the-main-thread
  guarantee: G24
  rule: a process is stopped only if each thread is
  new: 'case err != nil:'
  tests: [./cmd/internal/guard/qemu G24]

- name: guard-only-asks-libvirt
  guarantee: G24
  rule: the guard stops the process itself
  new: 'err := error(nil)'
  tests: [./cmd/internal/guard/host G24]

- name: guard-trusts-a-sent-signal
  guarantee: G24
  rule: only a scan shows that a process has stopped
  new: 'return v.mustStop(before.order) && !v.process.Stopped && v.signalledAt == 0'
  tests: [./cmd/internal/guard/host G24]

- name: guard-trusts-an-incomplete-scan
  guarantee: G24
  rule: a scan that may lack guests feeds no watchdog
  new: 'if mayWrite {'
  tests: [./cmd/internal/guard/host G24]

- name: undescribed-guest-keeps-running
  guarantee: G24
  rule: a guest with unknown disks is stopped
  new: 'return v.isGuarded(o)'
  tests: [./cmd/internal/guard/host G24]

- name: guard-trusts-an-old-description
  guarantee: G24
  rule: only a description from after the lease spares a guest
  new: '_ = v'
  tests: [./cmd/internal/guard/host G24]

- name: description-of-another-process
  guarantee: G24
  rule: a description spares only the one process of its guest
  new: 'v.verified = true'
  tests: [./cmd/internal/guard/host G24]

- name: stuck-guest-resets-the-host
  guarantee: G24
  rule: a process that does not stop is killed before the reset
  new: 'if now < s.fedAt+2*killAfter {'
  tests: [./cmd/internal/guard/host G24]

- name: lease-suffices-to-resume
  guarantee: G24
  rule: a guest resumes only with the approval of the voters
  new: 'return nil'
  tests: [./cmd/internal/guard/host G24]

- name: guard-ignores-a-refused-volume
  guarantee: G24
  rule: a refusal is no approval
  new: 'if slices.Contains(a.Refused, use) && false {'
  tests: [./cmd/internal/guard/host G24]

- name: old-approval-counts
  guarantee: G24
  rule: an approval expires
  new: 'func (p *Approval) Holds(now time.Duration) bool { return p.end > 0 }'
  tests: [./cmd/internal/guard/host G24]

- name: guard-resumes-what-an-owner-paused
  guarantee: G24
  rule: the guard ends only its own pauses
  new: 'case v.state == nil:'
  tests: [./cmd/internal/guard/host G24]

- name: guard-counts-without-seeing-guests
  guarantee: G24
  rule: a guard counts only while it sees the process of each guest
  new: 'case false:'
  tests: [./cmd/internal/guard/host G24]

- name: guard-counts-with-an-uncalled-hook
  guarantee: G24
  rule: a guard counts only once libvirt has called its hook
  new: 'case false:'
  tests: [./cmd/internal/guard/host G24]

- name: guard-disarms-during-a-start
  guarantee: G24
  rule: the watchdog stays armed for a guest that is starting
  new: 'if false {'
  tests: [./cmd/internal/guard/host G24]

- name: watchdog-dies-with-the-guard
  guarantee: G24
  rule: a watchdog counts only if it outlives the guard
  new: 'return info != nil'
  tests: [./cmd/internal/guard/host G24]

- name: voter-approves-by-its-commits
  guarantee: G24
  rule: a voter refuses a volume by its whole log
  new: 'if !mayUse(now.committed, request.Host, use) {'
  tests: [./cmd/internal/guard G24]

- name: guards-kill-before-the-list
  guarantee: G24
  rule: the fence asks Nova what runs before it revokes
  new: 'case <-time.After(0):'
  tests: [./cmd/internal/guard G24]

- name: disk-hosts-are-no-writers
  guarantee: G24
  rule: the host of a replicated disk is a writer
  new: 'for _, host := range diskHosts[:0] {'
  tests: [./fsm G24]

- name: disk-of-an-unknown-site-has-no-writer
  guarantee: G24
  rule: a host whose site is unknown may write at any site
  new: 'return v.hasDiskWriter() && v.Disk.HostSite == backendID'
  tests: [./fsm G24]

- name: deselected-disks-lose-their-guards
  guarantee: G24
  rule: guards stop disks until the last one is no longer replicated
  new: 'if v.Replicated && false {'
  tests: [./fsm G24]

- name: guard-counts-without-the-disk-order
  guarantee: G24
  rule: a guard counts for disks only once it has confirmed that order
  new: 'case false:'
  tests: [./fsm G24]

- name: old-guard-counts-for-disks
  guarantee: G24
  rule: confirming the version of an order does not confirm its disks
  new: 'return g.Disks'
  tests: [./fsm G24]

- name: guard-counts-for-disks-after-the-order
  guarantee: G24
  rule: a guard stops counting for disks with the order that ends them
  new: '_ = g'
  tests: [./fsm G24]

- name: fence-misses-a-migrated-disk
  guarantee: G24
  rule: the fence corrects the host of a disk by the list of Nova
  new: '_ = server'
  tests: [./fsm G24]

- name: recovered-disks-keep-their-old-host
  guarantee: G24
  rule: a run records the new host of the disks that it has recovered
  new: '_ = site'
  tests: [./fsm G24]

- name: disk-guest-resumes-beside-its-evacuation
  guarantee: G24
  rule: a guest with disks resumes only on the host of its instance
  new: 'onHost := s.isDiskHostCurrent(&v)'
  tests: [./fsm G24]

- name: disk-guest-resumes-on-the-former-primary
  guarantee: G24
  rule: a guest resumes only at the site that has its disks
  new: 'return !onHost || site == ""'
  tests: [./fsm G24]

- name: disk-host-trusted-during-a-run
  guarantee: G24
  rule: during a run, only the run can confirm the host of a disk
  new: 'if true {'
  tests: [./fsm G24]

- name: voter-approves-any-disks
  guarantee: G24
  rule: a voter checks the disks of a guest by their records
  new: 'if false {'
  tests: [./cmd/internal/guard G24]

- name: guard-spares-replicated-disks
  guarantee: G24
  rule: a guard stops the guests with disks of Nova if its order says so
  new: 'return guardsDisks && false'
  tests: [./cmd/internal/guard/host G24]

- name: disks-resume-without-approval
  guarantee: G24
  rule: the disks of a guest need the approval of the voters
  new: 'if volumeIDPattern.MatchString(volume) {'
  tests: [./cmd/internal/guard/host G24]

- name: disks-confirmed-with-an-old-hook
  guarantee: G24
  rule: a guard confirms disks only if its hook knows them
  new: 'report.Disks = s.stored.Order.Disks'
  tests: [./cmd/internal/guard/host G24]

- name: description-hides-disks
  guarantee: G24
  rule: the description of a guest shows its disks in the pool of Nova
  new: 'if hasNovaDisk && false {'
  tests: [./cmd/internal/guard/host G24]

- name: command-line-hides-disks
  guarantee: G24
  rule: the command line of a guest shows its disks in the pool of Nova
  new: 'if slices.Contains(images, "none") {'
  tests: [./cmd/internal/guard/qemu G24]
