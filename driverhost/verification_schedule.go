package driverhost

import (
	"maps"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// passLane is a queue of passes. Lanes share the rate by their weights, so none starves another.
type passLane int

const (
	noLane       passLane = iota
	faultyLane            // full passes over faulty replicas
	snapshotLane          // the changes of volumes that are at risk, and have a new snapshot
	firstLane             // full passes that an operator has requested, and those over new volumes
	atRiskLane            // the changes of volumes that replication can damage
	changesLane           // the changes of other volumes
	periodicLane          // full passes within the period
	laneCount
)

func (l passLane) weight() int64 {
	return [laneCount]int64{faultyLane: 8, snapshotLane: 8, firstLane: 4, atRiskLane: 2, changesLane: 1, periodicLane: 2}[l]
}

// The following times shrink with a short period.

func startDelay(p fsm.VerificationPolicy) time.Duration { return min(time.Minute, p.Period/10) }

func atRiskInterval(p fsm.VerificationPolicy) time.Duration { return min(3*time.Minute, p.Period/10) }

func changeInterval(p fsm.VerificationPolicy) time.Duration { return min(time.Hour, p.Period/4) }

// turnLength is how much of the rate one pass gets before the others of its lane have their turn.
const turnLength = time.Minute

type replicaID struct{ volume, site string }

// trackedReplica is what the verifier knows about a replica. That is more than the log has: passes over
// the changes are not logged, and nothing is before log format 6.
type trackedReplica struct {
	id     replicaID
	status fsm.VerificationStatus // from the last scan
	seenIn uint64                 // number of that scan

	verifiedAt     fsm.Time
	endedPass      uint64
	allocated      int64
	measured       bool
	atRisk         bool
	newestSnapshot uint64 // its Index

	full, changes verificationJob
}

// verificationJob is the series of full passes over one replica, or of passes over its changes.
type verificationJob struct {
	replica *trackedReplica
	full    bool

	lane     passLane
	servedIn passLane // of its last call
	pass     fsm.VerificationPass
	turnWork int64
	endedAt  time.Time // of the last pass

	// Calls that fail, and passes that leave the replica unverified, are repeated with growing pauses.
	failedCalls, failedPasses int
	notBefore                 time.Time
}

func newTrackedReplica(id replicaID, status fsm.VerificationStatus) *trackedReplica {
	r := &trackedReplica{
		id: id, status: status, verifiedAt: status.VerifiedAt, endedPass: status.EndedPass,
		allocated: status.Allocated, measured: status.Allocated > 0,
	}
	r.full = verificationJob{replica: r, full: true, pass: status.Pass}
	r.changes = verificationJob{replica: r}
	return r
}

func (r *trackedReplica) isRequested() bool { return r.status.RequestedIn > r.endedPass }

func (r *trackedReplica) leaveLanes() {
	r.full.lane = noLane
	r.changes.lane = noLane
}

// hasStableReplicas is false while an operation rewrites a volume, or may remove its replicas.
func hasStableReplicas(v *fsm.Volume) bool {
	rewriting := v.Copying && v.Partial
	return !rewriting && v.Status != fsm.StatusDeleting && v.Status != fsm.StatusUnmanaging && v.Status != fsm.StatusRetyping
}

// verificationSchedule decides which pass gets the next driver call.
type verificationSchedule struct {
	policy   fsm.VerificationPolicy
	replicas map[replicaID]*trackedReplica
	scans    uint64

	// A queue may still list a job that has left its lane. Used is the work of a lane, divided by its weight.
	queues [laneCount][]*verificationJob
	used   [laneCount]int64
}

func newVerificationSchedule() *verificationSchedule {
	return &verificationSchedule{replicas: map[replicaID]*trackedReplica{}}
}

// scanInterval grows with the cluster, because a scan looks at every volume.
func (sc *verificationSchedule) scanInterval() time.Duration {
	return max(min(5*time.Second, sc.policy.Period/10), time.Duration(len(sc.replicas))*time.Millisecond/2)
}

// fullInterval returns the age of a verification at which the next full pass is due. The rest of the period
// should suffice for all replicas at half the rate. Passes more often than twice in a period would only
// take the rate from those that are late.
func (sc *verificationSchedule) fullInterval() time.Duration {
	var allocated int64
	for _, r := range sc.replicas {
		allocated += r.allocated
	}
	period := sc.policy.Period
	return period - min(max(2*sc.policy.TimeFor(allocated), period/4), period/2)
}

// scan puts each pass that is due into its lane, and forgets the replicas that are gone.
func (sc *verificationSchedule) scan(s *fsm.State, cluster string) {
	sc.policy = s.ClusterVerification(cluster).Policy
	sc.scans++
	fullInterval := sc.fullInterval()
	for v, statuses := range s.ClusterVerifications(cluster) {
		for _, status := range statuses {
			r := sc.track(replicaID{v.ID, status.Site}, status)
			isStarting := time.Since(status.Since.Time()) < startDelay(sc.policy) && !r.isRequested()
			if isStarting || !hasStableReplicas(v) {
				r.leaveLanes()
				continue
			}
			sc.enqueue(&r.full, r.fullLane(v, fullInterval))
			sc.enqueue(&r.changes, sc.changeLane(s, r))
		}
	}
	maps.DeleteFunc(sc.replicas, func(_ replicaID, r *trackedReplica) bool {
		gone := r.seenIn != sc.scans
		if gone {
			r.leaveLanes()
		}
		return gone
	})
}

// track returns the record of a replica, with its present status.
func (sc *verificationSchedule) track(id replicaID, status fsm.VerificationStatus) *trackedReplica {
	r := sc.replicas[id]
	if r != nil && r.status.Since != status.Since { // the volume has another replica now
		r.leaveLanes()
		r = nil
	}
	if r == nil {
		r = newTrackedReplica(id, status)
		sc.replicas[id] = r
	}
	if status.RequestedIn != r.status.RequestedIn || (status.Faulty && !r.status.Faulty) {
		r.full.notBefore = time.Time{}
	}
	if r.full.pass.BeganIn < status.RequestedIn { // only a later pass answers the request
		r.full.pass = fsm.VerificationPass{}
	}
	r.status = status
	r.seenIn = sc.scans
	return r
}

func (r *trackedReplica) fullLane(v *fsm.Volume, interval time.Duration) passLane {
	isNew := r.endedPass == 0 && v.CreatedAt == r.status.Since // and not from before a switch, or an upgrade
	switch {
	case r.status.Faulty:
		return faultyLane
	case r.isRequested(), isNew:
		return firstLane
	case r.full.pass.BeganIn != 0, r.verifiedAt == 0, time.Since(r.verifiedAt.Time()) >= interval:
		return periodicLane
	}
	return noLane
}

func (sc *verificationSchedule) changeLane(s *fsm.State, r *trackedReplica) passLane {
	if r.endedPass == 0 {
		return noLane // all data count as changed, and the first full pass compares them
	}
	if !r.atRisk {
		if time.Since(r.changes.endedAt) >= changeInterval(sc.policy) {
			return changesLane
		}
		return noLane
	}
	newest, _ := s.Snapshot(s.LatestSnapshot(r.id.volume))
	hasNewSnapshot := newest.Status == fsm.StatusAvailable && newest.Index > r.newestSnapshot
	if hasNewSnapshot {
		r.newestSnapshot = newest.Index
	}
	switch {
	case hasNewSnapshot, r.changes.lane == snapshotLane:
		return snapshotLane
	case time.Since(r.changes.endedAt) >= atRiskInterval(sc.policy):
		return atRiskLane
	}
	return noLane
}

func (sc *verificationSchedule) enqueue(job *verificationJob, to passLane) {
	if time.Now().Before(job.notBefore) {
		to = noLane
	}
	if job.lane != to && to != noLane {
		sc.queues[to] = append(sc.queues[to], job)
	}
	job.lane = to
}

// next returns the first job of the lane that has had the least of its share, or nil.
func (sc *verificationSchedule) next() *verificationJob {
	chosen := noLane
	for l := noLane + 1; l < laneCount; l++ {
		for len(sc.queues[l]) > 0 && sc.queues[l][0].lane != l {
			sc.queues[l] = sc.queues[l][1:]
		}
		if len(sc.queues[l]) > 0 && (chosen == noLane || sc.used[l] < sc.used[chosen]) {
			chosen = l
		}
	}
	if chosen == noLane {
		clear(sc.used[:])
		return nil
	}

	// An empty lane saves up nothing.
	least := sc.used[chosen]
	for l := range sc.used {
		sc.used[l] = max(sc.used[l]-least, 0)
	}
	job := sc.queues[chosen][0]
	job.servedIn = chosen
	return job
}

// charge counts the work of a call against the lane of its job, and may end the job's turn.
func (sc *verificationSchedule) charge(job *verificationJob, work int64) {
	l := job.servedIn
	sc.used[l] += work / l.weight()
	job.turnWork += work

	// The first turn is one call, so that the size of every volume is soon known.
	turnIsOver := sc.policy.TimeFor(job.turnWork) >= turnLength || !job.replica.measured
	job.replica.measured = true
	if job.lane == noLane || turnIsOver {
		job.turnWork = 0
		sc.queues[l] = sc.queues[l][1:]
	}
	if job.lane != noLane && turnIsOver {
		sc.queues[l] = append(sc.queues[l], job)
	}
}

// postpone follows a call that has failed. The pass continues later.
func (sc *verificationSchedule) postpone(job *verificationJob) {
	job.lane = noLane
	job.notBefore = time.Now().Add(min(doubled(5*time.Second, job.failedCalls), 10*time.Minute, sc.policy.Period/10))
	job.failedCalls++
}

func doubled(d time.Duration, times int) time.Duration { return d << min(times, 16) }

// isAwaited reports whether an operator has asked for a full pass over a replica, or will be alerted to it.
func (sc *verificationSchedule) isAwaited(r *trackedReplica) bool {
	return r.isRequested() || r.status.Faulty || fsm.TimeOf(time.Now()) >= r.status.OverdueAt(sc.policy)
}

// advance follows a call that has succeeded. It returns the pass as the call has left it.
func (sc *verificationSchedule) advance(job *verificationJob, result VerifyResult) fsm.VerificationPass {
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
	job.endedAt = time.Now()
	if !job.full {
		return pass
	}
	r.endedPass = pass.BeganIn
	if !pass.Flawed {
		r.verifiedAt = fsm.TimeOf(job.endedAt)
	}
	if !pass.Flawed && !r.status.Faulty {
		job.failedPasses = 0
		return pass
	}
	job.notBefore = job.endedAt.Add(min(doubled(15*time.Second, job.failedPasses), 6*time.Hour, sc.policy.Period/10))
	job.failedPasses++
	return pass
}
