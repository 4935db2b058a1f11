package worker

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

// verificationLock is held by the member that verifies the replicas of its cluster. The rate is that of
// the whole cluster, so the other members wait in the lock's queue.
const verificationLock = "lockstep:verification"

// verifyCallTimeout is how long a comparison may make no progress.
const verifyCallTimeout = 5 * time.Minute

// errNotAdmitted means that the gate has refused or cancelled a call, which says nothing about the storage.
var errNotAdmitted = errors.New("the call was not admitted")

// replicaVerifier compares the replicas of a cluster with their volumes.
// [verificationSchedule] chooses the calls, and [verificationReports] commits their results.
type replicaVerifier struct {
	*member

	status       *conditionReporter
	records      *recordConverter
	measurements *measurementStore
	process      driverhost.Process

	// Set by run.
	driver  driverhost.Verifier
	cluster string

	// These describe one epoch under one hold of the lock.
	epoch    uint64
	schedule *verificationSchedule
	reports  *verificationReports
	settings verificationSettings // at the last scan
	nextScan time.Time

	// Each driver call has a goroutine, which touches nothing that changes.
	calls    sync.WaitGroup
	outcomes chan verifyOutcome // has room for all calls
}

// verifyCall is a driver call, with a copy of what it needs from its job.
type verifyCall struct {
	scheduledCall

	id      replicaID
	epoch   uint64
	request driverhost.VerifyRequest // without what the state has
}

// verifyOutcome is a driver call that has ended.
type verifyOutcome struct {
	scheduledCall

	result driverhost.VerifyResult
	err    error

	// These describe the state in which the call began.
	index     uint64
	snapshots []string // ids of the available ones
	newest    uint64   // their greatest Index
}

// verificationSettings is what operators have asked for. A change ends each pause.
type verificationSettings struct {
	policy        fsm.VerificationPolicy
	lastRequestIn uint64
}

// run verifies replicas in the background until ctx ends, if the driver can.
func (v *replicaVerifier) run(ctx context.Context) {
	driver, ok := v.process.(driverhost.Verifier)
	if !ok || !v.process.Capabilities().Verify || len(v.svc.Targets) == 0 {
		return
	}
	s := v.cfg.State.Applied()
	v.driver = driver
	v.cluster = v.clusterName(s)
	v.outcomes = make(chan verifyOutcome, shortCallsAtOnce+longCallsAtOnce)

	// A driver that has just started has more urgent work, and may be in a crash loop.
	v.settings = v.settingsIn(s)
	if v.settings.lastRequestIn == 0 {
		v.pause(ctx, startDelay(v.settings.policy))
	}
	for ctx.Err() == nil && v.state.waitUntil(ctx, v.isWanted) {
		v.runWithLock(ctx)
		_ = sleep.For(ctx, time.Second)
	}
}

func (v *replicaVerifier) settingsIn(s *fsm.State) verificationSettings {
	record := s.ClusterVerification(v.cluster)
	return verificationSettings{policy: record.Policy, lastRequestIn: record.LastRequestIn}
}

// pause waits for a time, or until an operator asks for something else.
func (v *replicaVerifier) pause(ctx context.Context, d time.Duration) {
	known := v.settings
	unchanged, stop := v.state.contextWhile(ctx, func(s *fsm.State) bool { return v.settingsIn(s) == known })
	defer stop()
	_ = sleep.For(unchanged, d)
}

// isWanted reports whether this member should hold the lock, or wait for it.
func (v *replicaVerifier) isWanted(s *fsm.State) bool {
	cl, _ := s.Cluster(v.cluster)
	svc, _ := s.Service(v.svc.Host)
	hasWork := s.VolumesIn(v.cluster) > 0 && !s.ClusterVerification(v.cluster).Policy.Off
	return hasWork && s.Moving() == nil && svc.CannotWork(&cl) == nil
}

func (v *replicaVerifier) holdsLock(s *fsm.State) bool {
	lock, _ := s.Lock(v.cluster, verificationLock)
	return lock.Host == v.svc.Host
}

// runWithLock waits for the lock, and verifies until it is lost or no longer wanted.
func (v *replicaVerifier) runWithLock(ctx context.Context) {
	wanted, stopWanting := v.state.contextWhile(ctx, v.isWanted)
	defer stopWanting()
	unlock, err := v.status.acquireLock(wanted, verificationLock)
	if err != nil {
		return
	}
	defer unlock()
	held, stopHolding := v.state.contextWhile(wanted, v.holdsLock)
	defer v.discardCalls()
	defer stopHolding()

	v.epoch = 0 // another member may have verified meanwhile, so begin with what the log has
	for held.Err() == nil {
		if err := v.step(held); err != nil {
			v.logger.Debug("replica verification paused", "error", err)
			_ = sleep.For(held, time.Second)
		}
	}
}

// step begins the driver calls that the schedule allows. Then it waits for the end of one, for the rate, or for
// the next scan.
func (v *replicaVerifier) step(ctx context.Context) error {
	if err := v.scanIfDue(ctx); err != nil {
		return err
	}
	isPaid := !time.Now().Before(v.schedule.nextCall)
	if isPaid && v.beginCall(ctx) {
		return nil
	}
	wakeAt := v.nextScan
	if !isPaid && v.schedule.nextCall.Before(wakeAt) {
		wakeAt = v.schedule.nextCall
	}

	// A change of the state matters only if it changes the settings.
	var settings verificationSettings
	changed := v.state.View(func(s *fsm.State) { settings = v.settingsIn(s) })
	if settings != v.settings {
		return nil
	}
	timer := time.NewTimer(time.Until(wakeAt))
	defer timer.Stop()
	select {
	case outcome := <-v.outcomes:
		return v.endCall(outcome)
	case <-timer.C:
	case <-changed:
	case <-ctx.Done():
	}
	return nil
}

// beginCall reports false if no job can run now.
func (v *replicaVerifier) beginCall(ctx context.Context) bool {
	scheduled, ok := v.schedule.begin()
	if !ok {
		return false
	}
	job := scheduled.job
	r := job.replica
	call := verifyCall{scheduledCall: scheduled, id: r.id, epoch: v.epoch, request: driverhost.VerifyRequest{
		Target: r.id.site, Offset: job.pass.Offset, MaxBytes: scheduled.maxBytes,
		Full: job.kind == fullPass, Quick: job.kind == changesPass,
	}}
	if call.request.Quick && r.verifiedAt == 0 {
		call.request.SkipBefore = r.status.Since.Time()
	}
	v.calls.Go(func() { v.outcomes <- v.compare(ctx, call) })
	return true
}

func (v *replicaVerifier) endCall(o verifyOutcome) error {
	r := o.job.replica
	work := max(o.result.Work, minVerifyWork)

	switch {
	case errors.Is(o.err, errNotAdmitted):
		o.job.lane = noLane
		v.schedule.end(o.scheduledCall, work)
		v.nextScan = time.Time{} // the volume may be gone
		return o.err
	case v.schedule.replicas[r.id] != r: // the volume has another replica by now, or none
	case o.err != nil:
		work = failedVerifyWork
		v.noteFailure(o.job, o.err)
	default:
		v.noteResult(o)
	}

	v.schedule.end(o.scheduledCall, work)
	if v.reports.hasNewFinding {
		v.nextScan = time.Time{} // commits the finding, and puts its replica first
	}
	return nil
}

// discardCalls waits for calls that have been cancelled, and drops their outcomes.
func (v *replicaVerifier) discardCalls() {
	v.calls.Wait()
	for len(v.outcomes) > 0 {
		<-v.outcomes
	}
}

// scanIfDue looks for replicas that are due. It commits the results first, because the scan reads them.
func (v *replicaVerifier) scanIfDue(ctx context.Context) error {
	if err := v.gate.admits(fsm.CallVolume); err != nil {
		return err
	}

	var epoch uint64
	var settings verificationSettings
	var failingOver bool
	v.state.View(func(s *fsm.State) {
		epoch = tokenOf(s, v.svc.Host).Epoch
		settings = v.settingsIn(s)
		_, failingOver = s.Unfinished(v.cluster)
	})

	// A failover makes the whole schedule void. New settings only bring the next call and the scan forward.
	switch {
	case failingOver:
		return fsm.ErrFailingOver
	case epoch != v.epoch:
		v.discardCalls() // the gate has cancelled them
		v.epoch = epoch
		v.schedule = newVerificationSchedule()
		v.reports = newVerificationReports(v.member, epoch, v.schedule)
	case settings != v.settings:
		v.schedule.nextCall = time.Time{}
	case time.Now().Before(v.nextScan):
		return nil
	}

	if err := v.reports.commitIfDue(ctx); err != nil {
		return err
	}
	s := v.cfg.State.Applied()
	v.settings = v.settingsIn(s)
	v.schedule.scan(s, v.cluster)
	v.nextScan = time.Now().Add(v.schedule.scanInterval())
	return nil
}

// comparableIn returns the status of a replica, unless the verifier must leave the replica alone now.
func (v *replicaVerifier) comparableIn(s *fsm.State, id replicaID, epoch uint64) (fsm.VerificationStatus, bool) {
	_, failingOver := s.Unfinished(v.cluster)
	volume, _ := s.Volume(id.volume)
	if failingOver || !hasStableReplicas(&volume) || tokenOf(s, v.svc.Host).Epoch != epoch {
		return fsm.VerificationStatus{}, false
	}
	for status := range s.Verifications(&volume) {
		if status.Site == id.site {
			return status, true
		}
	}
	return fsm.VerificationStatus{}, false
}

// compare makes one driver call. The gate cancels it when a failover or a rewrite of the volume begins.
func (v *replicaVerifier) compare(ctx context.Context, call verifyCall) verifyOutcome {
	o := verifyOutcome{scheduledCall: call.scheduledCall}
	isComparable := func(s *fsm.State) bool {
		_, ok := v.comparableIn(s, call.id, call.epoch)
		return ok
	}
	admitted, token, leave, err := v.gate.enter(ctx, purpose{fsm.CallVolume, isComparable})
	if err != nil {
		o.err = errors.Join(errNotAdmitted, err)
		return o
	}
	stopWatching := v.watchCopy(admitted, v.process)
	defer stopWatching()
	defer leave()

	// Complete the request from the state.
	d := v.records.describer(admitted, v.process)
	volume, _ := d.Volume(call.id.volume)
	status, _ := v.comparableIn(d.State, call.id, call.epoch)
	req := call.request
	req.Token = token
	req.Volume = d.volume(volume)
	req.Repair = status.MayRepair
	req.TrustVolume = status.Trusted
	o.index = d.Index()
	for _, id := range d.VolumeSnapshots(volume.ID) {
		if sn, _ := d.Snapshot(id); sn.Status == fsm.StatusAvailable {
			req.Snapshots = append(req.Snapshots, d.snapshot(id))
			o.snapshots = append(o.snapshots, id)
			o.newest = max(o.newest, sn.Index)
		}
	}

	bounded, cancel := driverhost.WithProgressTimeout(admitted, verifyCallTimeout)
	defer cancel()
	o.result, o.err = v.driver.VerifyReplica(bounded, req)
	switch {
	case o.err != nil && (admitted.Err() != nil || leaseEnded(admitted)):
		o.err = errors.Join(errNotAdmitted, o.err)
	case o.err == nil && !o.result.Done && o.result.Next == req.Offset && o.result.Work == 0:
		o.err = errors.New("the driver has made no progress")
	case o.result.Problem != "" && !req.Repair:
		o.result.Problem = notRepaired
	}
	return o
}

// notRepaired replaces the driver's advice, which would be to overwrite the replica.
const notRepaired = "the replica differs, and is not repaired: " +
	"the volume was promoted from a faulty replica, so this one may be better. Check the volume's data."

func (v *replicaVerifier) noteFailure(job *verificationJob, err error) {
	r := job.replica
	v.logger.Debug("replica not compared", "volume", r.id.volume, "site", r.id.site, "error", err)
	job.postpone(v.schedule.policy)

	// An outage of a site fails every call, so the log gets only the errors that an operator looks for.
	if job.kind != fullPass || !v.schedule.isAwaited(r) {
		return
	}
	text := sanitizeLabel(sanitizeText(err.Error()))
	if v.isBeingCopied(r.id) {
		text = "the replica is still being copied" // the driver may not even find it
	}
	if r.status.Error != text {
		r.status.Error = text
		v.reports.addError(r, text)
	}
}

// isBeingCopied reports whether a replica is syncing, or is too new for the last measurement.
func (v *replicaVerifier) isBeingCopied(id replicaID) bool {
	const measuredWithin = time.Minute
	report := v.measurements.lastReplicaReport(id.site)
	if report != nil {
		if replica, listed := report.Lookup()(id.volume); listed {
			return replica.Problem == fsm.RecoverySyncing
		}
	}
	volume, _ := v.cfg.State.Applied().Volume(id.volume)
	return time.Since(volume.CreatedAt.Time()) < measuredWithin
}

func (v *replicaVerifier) noteResult(o verifyOutcome) {
	job := o.job
	r := job.replica
	result := o.result
	if !job.inProgress() {
		job.pass.BeganIn = o.index
		job.beganAt = o.beganAt
		job.snapshots = o.snapshots
		job.newest = o.newest
	}

	logger := v.logger.With("volume", r.id.volume, "site", r.id.site)
	if result.Repaired > 0 {
		logger.Warn("replica differed from its volume, and was repaired", "bytes", result.Repaired)
	}
	if result.Problem != "" && !r.status.Faulty {
		logger.Error("replica differs from its volume", "error", result.Problem)
	}
	if len(result.ChangedSnapshots) > 0 {
		logger.Warn("replicas of snapshots differ, and cannot be repaired", "snapshots", result.ChangedSnapshots)
	}
	pass := job.advance(result, v.schedule.policy)
	v.reports.addResult(job, pass, result)
	if job.kind != changesPass && result.Done && !pass.Flawed && result.AtRisk {
		v.reports.addEqualSnapshots(job, o.snapshots, result)
	}
	r.status.Faulty = r.status.Faulty || result.Problem != ""
}
