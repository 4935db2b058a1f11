package worker

import (
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

type replicaID struct{ volume, site string }

// trackedReplica is what the verifier knows about a replica. That is more than the log has: passes over
// the changes are logged only in sum.
type trackedReplica struct {
	id     replicaID
	status fsm.VerificationStatus // from the last scan
	seenIn uint64                 // number of that scan

	verifiedAt fsm.Time
	endedPass  uint64
	allocated  int64
	measured   bool

	changesAt      time.Time // start of the last pass that left no difference; zero before the first
	atRisk         bool      // as the driver has said, or else the log
	mayBeAtRisk    bool      // see [fsm.State.MayBeAtRisk]
	newestSnapshot uint64    // Index of the newest snapshot that needs no further pass

	full, changes, snapshots verificationJob
}

// passKind says what a pass compares.
type passKind int

const (
	fullPass     passKind = iota // every allocated byte
	changesPass                  // the changes, in a quick pass
	snapshotPass                 // the changes, and the snapshots that have not been compared yet
)

// verificationJob is the series of passes of one kind over one replica.
type verificationJob struct {
	replica *trackedReplica
	kind    passKind

	lane     passLane
	running  bool
	turnWork int64

	pass      fsm.VerificationPass
	beganAt   time.Time // of the last pass; zero if another member has begun it
	snapshots []string  // ids of those that were available then
	newest    uint64    // their greatest Index

	// Calls that fail, and passes that leave something unverified, are repeated with growing pauses.
	failedCalls, failedPasses int
	notBefore                 time.Time
}

// newTrackedReplica begins with what the log has.
func newTrackedReplica(s *fsm.State, v *fsm.Volume, status fsm.VerificationStatus) *trackedReplica {
	r := &trackedReplica{
		id: replicaID{v.ID, status.Site}, status: status, verifiedAt: status.VerifiedAt, endedPass: status.EndedPass,
		allocated: status.Allocated, measured: status.Allocated > 0,
		changesAt: s.ChangesComparedAt(v, status).Time(), atRisk: s.AtRisk(v), newestSnapshot: newestSnapshotOf(s, v.ID),
	}
	r.full = verificationJob{replica: r, kind: fullPass, pass: status.Pass}
	r.changes = verificationJob{replica: r, kind: changesPass}
	r.snapshots = verificationJob{replica: r, kind: snapshotPass}
	return r
}

// newestSnapshotOf returns the Index of a volume's newest snapshot, or 0 if that is not available.
func newestSnapshotOf(s *fsm.State, volume string) uint64 {
	newest, _ := s.Snapshot(s.LatestSnapshot(volume))
	if newest.Status != fsm.StatusAvailable {
		return 0
	}
	return newest.Index
}

func (r *trackedReplica) isRequested() bool { return r.status.RequestedIn > r.endedPass }

// isBusy reports whether a driver call about the replica is under way. Each has one at a time.
func (r *trackedReplica) isBusy() bool {
	return r.full.running || r.changes.running || r.snapshots.running
}

func (r *trackedReplica) leaveLanes() {
	r.full.lane = noLane
	r.changes.lane = noLane
	r.snapshots.lane = noLane
}

// restartOutdatedPass drops a full pass that began before an operator's request, which only a later one answers.
func (r *trackedReplica) restartOutdatedPass() {
	if !r.full.running && r.full.pass.BeganIn < r.status.RequestedIn {
		r.full.pass = fsm.VerificationPass{}
	}
}

// hasStableReplicas is false while an operation rewrites a volume, or may remove its replicas.
func hasStableReplicas(v *fsm.Volume) bool {
	rewriting := v.Copying && v.Partial
	return !rewriting && v.Status != fsm.StatusDeleting && v.Status != fsm.StatusUnmanaging && v.Status != fsm.StatusRetyping
}

func (job *verificationJob) inProgress() bool { return job.pass.BeganIn != 0 }

// postpone follows a call that has failed. The pass continues later.
func (job *verificationJob) postpone(policy fsm.VerificationPolicy) {
	job.lane = noLane
	job.notBefore = time.Now().Add(sleep.Backoff(5*time.Second, job.longestPause(policy), job.failedCalls))
	job.failedCalls++
}

// longestPause keeps the end of an outage from making the changes late.
func (job *verificationJob) longestPause(policy fsm.VerificationPolicy) time.Duration {
	if job.kind != fullPass && job.replica.atRisk {
		return policy.AtRiskInterval()
	}
	return min(10*time.Minute, policy.Period/10)
}

// advance follows a call that has succeeded. It returns the pass as the call has left it.
func (job *verificationJob) advance(result driverhost.VerifyResult, policy fsm.VerificationPolicy) fsm.VerificationPass {
	r := job.replica
	r.allocated = max(result.Allocated, 0)
	r.atRisk = result.AtRisk
	job.failedCalls = 0
	job.pass.Offset = result.Next
	job.pass.Flawed = job.pass.Flawed || result.Incomplete || result.Problem != ""
	pass := job.pass
	if !result.Done {
		return pass
	}

	job.lane = noLane
	job.pass = fsm.VerificationPass{}
	if !pass.Flawed && job.beganAt.After(r.changesAt) {
		r.changesAt = job.beganAt
	}

	switch job.kind {
	case fullPass:
		r.endedPass = pass.BeganIn
		if !pass.Flawed {
			r.verifiedAt = fsm.TimeOf(time.Now())
		}
		job.repeatLater(pass.Flawed || r.status.Faulty, min(6*time.Hour, policy.Period/10))
	case snapshotPass:
		unfinished := pass.Flawed || len(result.UncomparedSnapshots) > 0
		if !unfinished {
			r.newestSnapshot = max(r.newestSnapshot, job.newest)
		}
		job.repeatLater(unfinished, min(time.Hour, policy.Period/10))
	case changesPass: // its interval is its pause
	}
	return pass
}

// repeatLater delays the next pass if this one has left something to do.
func (job *verificationJob) repeatLater(unfinished bool, longest time.Duration) { //nolint:revive // it is the pass's result
	if !unfinished {
		job.failedPasses = 0
		return
	}
	job.notBefore = time.Now().Add(sleep.Backoff(15*time.Second, longest, job.failedPasses))
	job.failedPasses++
}
