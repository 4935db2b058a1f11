package driverhost

import (
	"context"
	"errors"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

// verificationLock is held by the member that verifies the replicas of its cluster. The rate is that of
// the whole cluster, so the other members wait in the lock's queue.
const verificationLock = "lockstep:verification"

const (
	// verifyCallTimeout is how long a comparison may make no progress.
	verifyCallTimeout = 5 * time.Minute

	// A call does a second's worth of work, within these bounds.
	minVerifyBytes = 4 << 20
	maxVerifyBytes = 256 << 20

	// These least charges bound the number of calls that read nothing, or that fail.
	minVerifyWork    = 256 << 10
	failedVerifyWork = 4 << 20
)

// errNotAdmitted means that the gate has refused or cancelled a call, which says nothing about the storage.
var errNotAdmitted = errors.New("the call was not admitted")

// replicaVerifier compares the replicas of a cluster with their volumes, one driver call at a time.
// [verificationSchedule] chooses the calls, and [verificationReports] commits their results.
type replicaVerifier struct {
	*member

	status       *conditionReporter
	records      *recordConverter
	measurements *measurementStore
	process      Process

	// Set by run.
	driver  Verifier
	cluster string

	// These describe one epoch under one hold of the lock.
	epoch    uint64
	schedule *verificationSchedule
	reports  *verificationReports
	settings verificationSettings // at the last scan
	nextScan time.Time
}

// verificationSettings is what operators have asked for. A change ends each pause.
type verificationSettings struct {
	policy        fsm.VerificationPolicy
	lastRequestIn uint64
}

// run verifies replicas in the background until ctx ends, if the driver can.
func (v *replicaVerifier) run(ctx context.Context) {
	driver, ok := v.process.(Verifier)
	if !ok || !v.process.Capabilities().Verify || len(v.svc.Targets) == 0 {
		return
	}
	s := v.cfg.State.Applied()
	v.driver = driver
	v.cluster = v.clusterName(s)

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
	return hasWork && s.Moving() == nil && svc.CannotWork(&cl) == nil && s.Supports(fsm.TakeLock{}) == nil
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
	defer stopHolding()

	v.epoch = 0 // another member may have verified meanwhile, so begin with what the log has
	for held.Err() == nil {
		if err := v.step(held); err != nil {
			v.logger.Debug("replica verification paused", "error", err)
			_ = sleep.For(held, time.Second)
		}
	}
}

// step makes the next driver call and waits for as long as the rate demands, or waits for the next scan.
func (v *replicaVerifier) step(ctx context.Context) error {
	if err := v.scanIfDue(ctx); err != nil {
		return err
	}
	job := v.schedule.next()
	if job == nil {
		err := v.reports.commitIfDue(ctx)
		v.pause(ctx, time.Until(v.nextScan))
		return err
	}

	began := time.Now()
	result, err := v.compare(ctx, job)
	if errors.Is(err, errNotAdmitted) {
		v.nextScan = time.Time{} // the volume may be gone
		return err
	}
	work := max(result.Work, minVerifyWork)
	if err != nil {
		work = failedVerifyWork
		v.noteFailure(job, err)
	} else {
		v.noteResult(job, result)
	}
	v.schedule.charge(job, work)

	if v.reports.hasNewFinding {
		v.nextScan = time.Time{} // commits the finding, and puts its replica first
	}
	v.pause(ctx, v.settings.policy.TimeFor(work)-time.Since(began))
	return nil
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
	switch {
	case failingOver:
		return fsm.ErrFailingOver
	case epoch != v.epoch:
		v.epoch = epoch
		v.schedule = newVerificationSchedule()
		v.reports = newVerificationReports(v.member, epoch)
	case settings == v.settings && time.Now().Before(v.nextScan):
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
func (v *replicaVerifier) comparableIn(s *fsm.State, id replicaID) (fsm.VerificationStatus, bool) {
	_, failingOver := s.Unfinished(v.cluster)
	volume, _ := s.Volume(id.volume)
	if failingOver || !hasStableReplicas(&volume) || tokenOf(s, v.svc.Host).Epoch != v.epoch {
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
func (v *replicaVerifier) compare(ctx context.Context, job *verificationJob) (VerifyResult, error) {
	id := job.replica.id
	isComparable := func(s *fsm.State) bool {
		_, ok := v.comparableIn(s, id)
		return ok
	}
	admitted, token, leave, err := v.gate.enter(ctx, purpose{fsm.CallVolume, isComparable})
	if err != nil {
		return VerifyResult{}, errors.Join(errNotAdmitted, err)
	}
	stopWatching := v.watchCopy(admitted, v.process)
	defer stopWatching()
	defer leave()

	d := v.records.describer(admitted, v.process)
	if job.pass.Offset == 0 {
		job.pass.BeganIn = d.Index()
	}
	req := v.request(d, job)
	req.Token = token
	bounded, cancel := WithProgressTimeout(admitted, verifyCallTimeout)
	defer cancel()
	result, err := v.driver.VerifyReplica(bounded, req)
	switch {
	case err != nil && (admitted.Err() != nil || leaseEnded(admitted)):
		return VerifyResult{}, errors.Join(errNotAdmitted, err)
	case err != nil:
		return VerifyResult{}, err
	case !result.Done && result.Next == req.Offset && result.Work == 0:
		return VerifyResult{}, errors.New("the driver has made no progress")
	}
	if result.Problem != "" && !req.Repair {
		result.Problem = notRepaired
	}
	return result, nil
}

// notRepaired replaces the driver's advice, which would be to overwrite the replica.
const notRepaired = "the replica differs, and is not repaired: " +
	"the volume was promoted from a faulty replica, so this one may be better. " +
	"Check the volume's data. To keep them, run: lockstep cluster verification start CLUSTER VOLUME --trust-volume"

func (v *replicaVerifier) request(d describer, job *verificationJob) VerifyRequest {
	id := job.replica.id
	volume, _ := d.Volume(id.volume)
	status, _ := v.comparableIn(d.State, id)
	req := VerifyRequest{
		Volume: d.volume(volume), Target: id.site, Full: job.full, Offset: job.pass.Offset, Repair: status.MayRepair,
		TrustVolume: status.Trusted,
		MaxBytes:    min(max(v.settings.policy.Rate, minVerifyBytes), maxVerifyBytes),
	}
	for _, snapshot := range d.VolumeSnapshots(id.volume) {
		if sn, _ := d.Snapshot(snapshot); sn.Status == fsm.StatusAvailable {
			req.Snapshots = append(req.Snapshots, d.snapshot(snapshot))
		}
	}
	return req
}

func (v *replicaVerifier) noteFailure(job *verificationJob, err error) {
	r := job.replica
	v.logger.Debug("replica not compared", "volume", r.id.volume, "site", r.id.site, "error", err)
	v.schedule.postpone(job)

	// An outage of a site fails every call, so the log gets only the errors that an operator looks for.
	if !job.full || !v.schedule.isAwaited(r) {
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

func (v *replicaVerifier) noteResult(job *verificationJob, result VerifyResult) {
	r := job.replica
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
	pass := v.schedule.advance(job, result)
	v.reports.addResult(job, pass, result)
	r.status.Faulty = r.status.Faulty || result.Problem != ""
}
