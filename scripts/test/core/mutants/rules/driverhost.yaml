- name: drained-though-something-may-work
  guarantee: G3
  rule: a member without a driver reports its drain only if no process of a driver is left at work
  new: 'if err != nil {'
  tests: [./driverhost/worker MemberWhoseDriver]

- name: moved-call-goes-on
  guarantee: G16
  rule: a call ends when its service no longer owes it
  new: '_, token, err := g.check(purpose{call: a.call})'
  tests: [./driverhost/worker Moved]

- name: moved-call-begins
  guarantee: G16
  rule: a call that its service no longer owes is not begun
  new: 'held, token, err := g.check(purpose{call: p.call})'
  tests: [./driverhost/worker Gate]

- name: gate-ignores-the-state
  guarantee: G3, G10
  rule: the gate asks the applied state for every call
  new: 'if g.told == 0 { err = s.Admit(g.host, g.told, p.call) }'
  tests: [./driverhost/worker TestFreezeAndThawReachTheDriver, ./driverhost/worker, ./scripts/test/core/sim]

- name: gate-ignores-the-lease
  guarantee: G4, G15
  rule: without a lease the gate admits nothing
  new: 'held = context.Background()'
  tests: [./driverhost/worker TestG4_LeaseLost, ./driverhost/worker, ./scripts/test/core/sim]

- name: running-calls-go-on
  guarantee: G3
  rule: a call in flight is cancelled when the state no longer admits it
  new: '_ = a'
  tests: [./driverhost/worker TestG3_DrainWaitsForTheCallsInFlight, ./driverhost/worker, ./scripts/test/core/sim]

- name: told-kept-over-a-restart
  guarantee: G10
  rule: what a driver was told is forgotten when its process ends
  new: 'g.told = max(g.told, epoch)'
  tests: [./driverhost/worker TestG10_RestartedDriverIsToldTheSiteAgain, ./driverhost/worker, ./scripts/test/core/sim]

- name: drain-does-not-wait
  guarantee: G3
  rule: a member reports its drain only when no call is in flight
  new: 'if err := context.Cause(wanted); err != nil {'
  tests: [./driverhost/worker TestG3_DrainWaitsForTheCallsInFlight, ./driverhost/worker, ./scripts/test/core/sim]

- name: promoted-again-beside-a-call
  guarantee: G3
  rule: a survey repeats a promotion only when no call of its driver is in flight
  new: 'if err := context.Cause(ctx); err != nil {'
  tests: [./driverhost/worker TestG3_SurveyWaitsForTheCallsInFlight]

- name: hung-call-has-the-whole-drain
  guarantee: G5
  rule: in a forced failover, a call that hangs is ended with its process
  new: 'return record.ID, false'
  tests: [./driverhost/worker HoldUp]

- name: planned-calls-killed
  guarantee: G5
  rule: in a planned failover, a call has the whole time of a drain
  new: 'return record.ID, true'
  tests: [./driverhost/worker HoldUp]

- name: drain-waits-for-the-next-driver
  guarantee: G5
  rule: a service whose driver has ended reports its drain before the next driver is opened
  tests: [./driverhost/worker HoldUp]

- name: hung-open-has-the-whole-drain
  guarantee: G5
  rule: in a forced failover a driver that hangs while it opens is ended
  tests: [./driverhost/worker OpenThatHangs]

- name: hung-start-shown-as-current
  guarantee: G10
  rule: a member whose driver does not open, or does not take its site, is an error after 10 seconds
  new: 'const responseTimeout = 1000 * time.Hour'
  tests: [./driverhost/worker HungSite]

- name: hung-target-promoted
  guarantee: G9
  rule: a driver is not asked to promote a site that did not answer
  new: 'if !p.isSiteUnreachable(sites, "") {'
  tests: [./driverhost/worker NotPromoted]

- name: worker-edge-triggered
  guarantee: G5, G10
  rule: a worker does what it owes, whether it saw the change or not
  lines: 2
  new: |
    first, _, _ := tr.tasks.nextTask()
    for ctx.Err() == nil {
      task, due, changed := tr.tasks.nextTask()
      due = due && task != first
  tests: [./driverhost/worker TestG9_DriverErrorDecidesTheReport, ./driverhost/worker, ./scripts/test/core/sim]

- name: failback-without-a-name
  guarantee: G3, D1
  rule: a driver is told the site by name, default included
  new: 'ActiveBackendID: map[bool]string{false: task.Target}[task.Target == fsm.DefaultBackendID],'
  tests: [./driverhost/worker TestG10_RestartedDriverIsToldTheSiteAgain, ./driverhost/worker, ./scripts/test/core/sim]

- name: claim-outlives-its-lease
  guarantee: G16
  rule: the claim and the call belong to one unbroken lease
  new: 'if now, _ := p.svc.Lease.Current(); err == nil && now == nil {'
  tests: [./driverhost/worker TestG16_ClaimAndCallBelongToOneLease, ./driverhost/worker, ./scripts/test/core/sim]

- name: promotion-outlives-the-claim
  guarantee: G16
  rule: the call of a promotion ends with its lease and its claim
  new: 'claimed, forget := p.whileClaimed(context.WithoutCancel(leased), a)'
  tests: [./driverhost/worker TestG16_ClaimAndCallBelongToOneLease, ./driverhost/worker, ./scripts/test/core/sim]

- name: unknown-reported-as-refusal
  guarantee: G9
  rule: only the driver's own word says that nothing is promoted
  new: 'return errors.Is(err, driverhost.ErrInvalidReplicationTarget) || errors.Is(err, driverhost.ErrUnableToFailOver) || err != nil'
  tests: [./driverhost/worker TestProcessOfADriver, ./driverhost/worker, ./scripts/test/core/sim]

- name: failed-before-reopening
  guarantee: G9
  rule: a planned failover fails only after the old site is open again
  new: 'err = context.Cause(ctx)'
  tests: [./driverhost/worker TestPlannedSwitchover, ./driverhost/worker, ./scripts/test/core/sim]

- name: one-request-for-every-claim
  guarantee: G16
  rule: no two calls of a promotion have the same token, however often its executor claims
  new: 'if _, err := p.cfg.Proposer.Propose(ctx, uuid.NewSHA1(uuid.Nil, []byte(task.Failover)).String(), cmd); err != nil {'
  tests: [./driverhost/worker G16]

- name: reopened-without-the-claim
  guarantee: G16
  rule: the old site is opened again under the claim, or not at all
  new: 'var err error'
  tests: [./driverhost/worker G16]

- name: operation-ends-at-a-later-epoch
  guarantee: G3
  rule: an operation is reported at the epoch under which its call was made
  new: 'end := fsm.EndOperation{Operation: op.ID, Host: r.svc.Host, Epoch: r.gate.lastTold(), Update: update, Size: did.SizeGiB}'
  tests: [./driverhost/worker OperationIsRepeated]

- name: told-although-cancelled
  guarantee: G10
  rule: a driver that a cancelled call has told a site is told again before it serves
  new: 'return problem, nil'
  tests: [./driverhost/worker G10]

- name: deadline-not-asked
  guarantee: G3, G4
  rule: a driver checks its lease right before each request to the storage
  new: 'if until, _ := d.Deadline(); until < 0 && until <= now {'
  tests: [./driverhost Allowed, ./driverhost/worker, ./driverhost/file, ./driverhost/process]

- name: misplaced-service-not-shown
  guarantee: G11
  rule: a node whose service is registered in another cluster says so, also without a leader
  new: 'problem = explain.Refusal(cmp.Or(s.Foreign(cr.svc.Host)))'
  tests: [./driverhost/worker AnotherCluster]

- name: lease-before-the-storage-is-known
  guarantee: G4, G10
  rule: a member on other storage asks for no lease and opens no driver
  new: 'if problem == cr.svc.Host {'
  tests: [./driverhost/worker ForeignStorage]

- name: promotes-an-unknown-storage
  guarantee: G10
  rule: a site that was unreachable is checked before it is promoted
  new: 'if err != nil && ctx.Err() != nil {'
  tests: [./driverhost/worker SiteThatWasAway]

- name: told-an-unknown-storage
  guarantee: G10
  rule: a site that was unreachable is checked before the driver is told about it
  new: 'if _, err := sw.sites.verifySites(ctx, driver); err != nil && ctx.Err() != nil {'
  tests: [./driverhost/worker SiteThatWasAway]

- name: serving-not-said
  guarantee: G5
  rule: a member whose gate is open in spite of its error reports that
  new: 'cmd := fsm.MemberSwitched{Host: sm.svc.Host, Epoch: told, Error: sanitizeText(problem.Error())}'
  tests: [./driverhost/worker SiteThatBecomesUnusable]

- name: lost-volume-worked-on
  guarantee: G6
  rule: the driver gets no calls about an unreachable volume
  new: 'if site, lost := d.LostAt(volume); lost && site == "" {'
  tests: [./driverhost/worker OutOfReach]

- name: reached-by-another-storage
  guarantee: trust
  rule: a member whose target is other storage does not count as reaching the cluster's target
  new: 'case bound != "" && r.Identity == backendID:'
  tests: [./driverhost/worker TargetOfAPlanned]

- name: stuck-for-ever
  guarantee: G5
  rule: a member is no longer stuck when no process of its driver is left
  new: 'w.status.noteStuck(true)'
  tests: [./driverhost/worker CannotBeOpened]

- name: unwritable-target-reached
  guarantee: trust
  rule: a member that cannot write to a target does not count as reaching it
  new: 'case r.Error == backendID:'
  tests: [./driverhost/worker TargetOfAPlanned]

- name: course-not-told
  guarantee: CLI
  rule: the log of a node tells each step of a failover
  new: 'if now.epoch != last.epoch && !endedBeforeStart {'
  tests: [./driverhost/worker EachStep]

- name: call-outlives-its-epoch
  guarantee: G3
  rule: a call ends when its driver's site changes, however quickly that happens
  new: 'if err == nil && token == (driverhost.Token{}) {'
  tests: [./driverhost/worker EndsWithItsEpoch]

- name: old-site-stays-out-of-reach
  guarantee: G3
  rule: if a member keeps failing at an old site, another one tries
  new: 'if task.State == fsm.OldSiteUnreachable || last.tries > 0 || errors.Is(err, errCannotClose) {'
  tests: [./driverhost/worker HandsItOver]

- name: old-site-call-outlives-its-task
  guarantee: data
  rule: the resync of a site that turns out to be writable ends
  new: 'admitted, token, leave, err := rp.gate.enter(ctx, purpose{fsm.CallOldSite, func(*fsm.State) bool { return true }})'
  tests: [./driverhost/worker ResyncOfASite]

- name: switch-waits-for-the-measurement
  guarantee: G5
  rule: a member reports the switch although a lost site holds up its measurement
  new: 'problem = sw.monitor.measureOnce(ctx, driver)'
  tests: [./driverhost/worker MeasurementThatHangs]

- name: open-site-waits-for-a-lost-one
  guarantee: G3
  rule: a call for a lost site ends when another old site accepts writes and must be closed
  new: 'return slices.Contains(tasks, task) && (isOpen(task) || !slices.ContainsFunc(tasks, isOpen) || true)'
  tests: [./driverhost/worker OpenSiteIsClosedWhile]

- name: lock-of-another-call
  guarantee: locks
  rule: two calls of one member exclude each other, too
  new: 'return held.Host == take.Host'
  tests: [./driverhost/worker Lock]

- name: locks-of-a-running-predecessor-released
  guarantee: locks
  rule: a restarted agent releases old locks only once no earlier driver is left
  new: 'if false {'
  tests: [./driverhost/worker Lock]

- name: drivers-start-together
  guarantee: G5
  rule: the services of a node start their drivers in turns, so that the node keeps its leases
  tests: [./driverhost/worker StartInTurns]

- name: open-site-counts-as-closed
  guarantee: G3
  rule: the alarm for an open site that the driver cannot close lasts until the site rejects writes
  new: 'case false:'
  tests: [./driverhost/worker DriverCannotClose]

- name: closes-a-lost-site
  guarantee: G5
  rule: a planned failover is refused before it drains if no member can close the active site
  new: 'if r.BackendID == from && r.Identity == "" && to == "" {'
  tests: [./driverhost/worker PlannedFailoverIsReached]

- name: lost-driver-cancels-the-report
  guarantee: G5
  rule: the outcome of a promotion is reported even if its driver ends meanwhile
  new: 'stop := func() {}'
  tests: [./driverhost/worker TestOutcomeOutlivesTheDriver]

- name: discarded-without-consent
  guarantee: G17
  rule: a driver discards only at the request of an operator
  new: 'if site.Seen.Aside.Copies == 0 {'
  tests: [./driverhost/worker TestG17_DataSetAside]

- name: missed-volume-promoted-elsewhere
  guarantee: G17
  rule: a driver is not asked to promote an older copy
  new: 'if promoted && false {'
  tests: [./driverhost/worker TestG17_DriverIsTold]

- name: missed-volume-resynchronised
  guarantee: G17
  rule: a resync is told to keep a volume that has missed a failover
  tests: [./driverhost/worker TestG17_DriverIsTold]

- name: older-copy-reopened
  guarantee: G17
  rule: a failover that is undone opens no older copy
  new: 'active, missed := req.Volumes, []driverhost.Volume(nil)'
  tests: [./driverhost/worker TestG17_DriverIsTold]

- name: second-try-looks-new
  guarantee: G7
  rule: a member that makes a call again does not call it the first
  new: 'first := r.isUntried(op, opened)'
  tests: [./driverhost/worker TestOnlyTheFirstTry]

- name: failover-without-types
  guarantee: trust
  rule: a driver that wants whole volumes gets them in a failover
  new: 'for i := 0; i < 0; i++ {'
  tests: [./driverhost/worker TestExport]

- name: repeated-detach-cuts-off-another-server
  guarantee: trust
  rule: a driver sees the attachment that ends, even if the log has lost it
  new: '_ = ended'
  tests: [./driverhost/worker TestEndedAttachment]

- name: read-exports-again
  guarantee: trust
  rule: reading an attachment changes nothing at the storage
  new: 'return json.RawMessage(info), err != nil'
  tests: [./driverhost/worker TestExport]

- name: credentials-in-the-log
  guarantee: trust
  rule: the credentials of a volume enter the log encrypted
  new: '_ = ctx'
  tests: [./driverhost/worker TestExport]

- name: connected-without-the-key
  guarantee: trust
  rule: no driver replaces credentials that cannot be read
  new: 'if err = cmp.Or(unread, err); false {'
  tests: [./driverhost/worker TestExport]

- name: half-written-volume-looks-untouched
  guarantee: G7
  rule: a repeated copy is not called the first, so the driver looks for half a volume
  new: '_ = c.untouched'
  tests: [./driverhost/worker TestACopyThatTakesLong]

- name: consistent-snapshots-one-by-one
  guarantee: G7
  rule: snapshots that must be consistent are not taken one after the other
  new: 'if false {'
  tests: [./driverhost/worker TestGroupSnapshots]

- name: standby-opens-its-driver
  guarantee: G23
  rule: a member checks its role under each new lease, before it opens its driver
  new: 'if false {'
  tests: [./driverhost/worker G23]

- name: driver-outlives-the-export
  guarantee: G7
  rule: no driver is open while Cinder may use the storage
  new: 'awake, stop := w.state.contextWhile(ctx, func(s *fsm.State) bool { return s.Move().Round == round })'
  tests: [./driverhost/worker TestMoveLeaves]

- name: name-id-ignored
  guarantee: G7
  rule: no driver looks for a migrated volume under the wrong name
  new: 'if true {'
  tests: [./driverhost/worker TestImportCheck]

- name: failed-check-passes
  guarantee: G7
  rule: imported volumes do not count as checked if the driver has failed
  new: '_ = err'
  tests: [./driverhost/worker TestImportCheck]

- name: drill-fills-the-target
  guarantee: G19
  rule: a drill leaves the reserve of its target
  new: 'if freeGiB < needGiB {'
  tests: [./driverhost/file DrillSparesTheReserve]

- name: lapse-blames-the-site
  guarantee: G5
  rule: a measurement that has lost its lease does not put its member in error
  new: 'if false {'
  tests: [./driverhost/worker LapseDoesNot]

- name: lapse-counts-as-a-loss
  guarantee: G5
  rule: a driver that ends with its lease does not count against an operation
  new: 'if false {'
  tests: [./driverhost/worker LapseDoesNot]

- name: slow-target-taken-for-lost
  guarantee: G5
  rule: a failover waits for a slow target
  new: 'sites, err = p.sites.verifySites(claimed, driver)'
  tests: [./driverhost/worker SlowTarget]

- name: broken-replica-hides-from-the-lag
  guarantee: G17
  rule: the lag of the last contact, by which a policy decides, includes broken replicas
  new: 'return report.Lag'
  tests: [./driverhost/worker ContactCovers]

- name: restart-understates-the-loss
  guarantee: G17
  rule: a contact from before a restart includes the writes that the site may have taken since
  new: 'lag += 0'
  tests: [./driverhost/worker ContactSurvives]

- name: contact-of-another-epoch
  guarantee: G17
  rule: a contact from an earlier epoch is not shown
  new: 'case ck.last == nil && earlier != nil:'
  tests: [./driverhost/worker ContactSurvives]

- name: lapse-fails-the-attempt
  guarantee: G5
  rule: a promotion that has lost only its lease says so
  new: 'out.leaseLost = false'
  tests: [./driverhost/worker LapseDoesNot]

- name: twin-connected-to-the-volume
  guarantee: G19
  rule: the disk of a twin leads to the copy
  new: 'c.VolumeID = disk.Volume'
  tests: [./driverhost/worker DiskOfATwin]

- name: progress-before-the-flush
  guarantee: G17
  rule: the progress of a restore counts only flushed writes
  new: 'if err := ctx.Err(); err != nil {'
  tests: [./driverhost/worker TestAJobCommitsBeforeItCleansUp]

- name: finished-backup-cleaned-up
  guarantee: G17
  rule: only a backup whose failure is committed is removed
  new: 'if true {'
  tests: [./driverhost/worker TestAJobCommitsBeforeItCleansUp]

- name: backup-of-two-sites
  guarantee: G17
  rule: a backup of an idle volume begins again after a switch
  new: 'mustRestart := false'
  tests: [./driverhost/worker TestAJobContinuesOnlyWithTheSameBytes]

- name: backup-without-its-key
  guarantee: data
  rule: a backup whose key is gone fails the check
  new: 'case false:'
  tests: [./driverhost/worker TestABackupNeedsItsKey]

- name: overwritten-with-a-corrupt-backup
  guarantee: data
  rule: a backup is read completely before it overwrites a volume
  new: 'if true {'
  tests: [./driverhost/worker TestABackupIsChecked]

- name: restore-skips-the-checked-part
  guarantee: data
  rule: the progress of the check is not that of the copy
  new: '_ = next.Done'
  tests: [./driverhost/worker TestABackupIsChecked]

- name: restore-keeps-its-offset
  guarantee: G17
  rule: a restore begins again after a switch
  new: 'mustRestart := false'
  tests: [./driverhost/worker TestAJobContinuesOnlyWithTheSameBytes]

- name: unchecked-draft-published
  guarantee: data
  rule: a volume gets no part of an image that has failed its check
  new: 'if err := j.copyUnlessFinished(ctx, write); ctx.Err() != nil {'
  tests: [./driverhost/worker TestARawImageIsCopiedByAJob]

- name: copy-not-compared
  guarantee: G21
  rule: a migration compares its copy
  new: 'passes := []chunkFunc{copier.copyChunk}'
  tests: [./scripts/test/core/keep FlawedStorage]

- name: older-replica-counts
  guarantee: G21
  rule: only a replica from after the copy counts
  new: 'if target.Healthy && storageID != "" {'
  tests: [./scripts/test/core/keep WaitsForItsReplica]

- name: backup-onto-a-bare-mount-point
  guarantee: data
  rule: a store without its marker takes no backup
  new: 'case found.IsZero(): return found, nil; case false:'
  tests: [./driverhost/worker TestABareMountPointTakesNoBackup]

- name: written-in-the-clear
  guarantee: data
  rule: an encrypted volume gets only ciphertext
  new: '_ = d.cipher'
  tests: [./driverhost/worker EncryptedAndDecrypted]
