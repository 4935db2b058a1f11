package worker

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// passLane is a queue of passes. Lanes share the rate by their weights, so none starves another.
type passLane int

const (
	noLane       passLane = iota
	atRiskLane            // the changes of volumes that replication can damage
	faultyLane            // full passes over faulty replicas
	snapshotLane          // the new snapshots of volumes that are at risk
	firstLane             // full passes that an operator has requested, and those over new volumes
	changesLane           // the changes of other volumes
	backlogLane           // changes that need more than one call, and other new snapshots
	periodicLane          // full passes within the period
	laneCount
)

func (l passLane) weight() int64 {
	return [laneCount]int64{atRiskLane: 32, faultyLane: 8, snapshotLane: 8, firstLane: 4, changesLane: 2, backlogLane: 4, periodicLane: 2}[l]
}

// hasShortCalls reports whether the lane has only the first call of each pass. That call ends most passes
// over the changes, so a volume with many changes delays no other.
func (l passLane) hasShortCalls() bool { return l == atRiskLane || l == changesLane }

const (
	// A short call mostly waits for round trips to the other site, and a long one for disks.
	shortCallsAtOnce = 16
	longCallsAtOnce  = 4

	// A long call does a second's worth of work, within these bounds.
	minVerifyBytes = 4 << 20
	maxVerifyBytes = 256 << 20
	maxShortBytes  = 32 << 20

	// These least charges bound the number of calls that read nothing, or that fail.
	minVerifyWork    = 256 << 10
	failedVerifyWork = 4 << 20

	// turnLength is how much of the rate one pass gets before the others of its lane have their turn.
	turnLength = time.Minute
)

// startDelay shrinks with a short period.
func startDelay(p fsm.VerificationPolicy) time.Duration { return min(time.Minute, p.Period/10) }

// verificationSchedule decides which pass gets the next driver call, and when.
type verificationSchedule struct {
	// These are from the last scan.
	policy fsm.VerificationPolicy
	load   fsm.VerificationLoad

	replicas map[replicaID]*trackedReplica
	scans    uint64

	// A queue may still list a job that has left its lane. Used is the work of a lane, divided by its weight.
	queues [laneCount][]*verificationJob
	used   [laneCount]int64

	shortCalls, longCalls int       // under way
	nextCall              time.Time // when the rate has paid for all calls so far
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
	period := sc.policy.Period
	return period - min(max(2*sc.policy.TimeFor(sc.load.Allocated), period/4), period/2)
}

func (sc *verificationSchedule) changeInterval(r *trackedReplica) time.Duration {
	if r.atRisk {
		return sc.policy.AtRiskInterval()
	}
	return sc.policy.ChangeInterval(sc.load)
}

// scan puts each pass that is due into its lane, and forgets the replicas that are gone.
func (sc *verificationSchedule) scan(s *fsm.State, cluster string) {
	sc.measureLoad()
	sc.policy = s.VerificationPolicyFor(cluster, sc.load)
	sc.scans++

	for v, statuses := range s.ClusterVerifications(cluster) {
		for _, status := range statuses {
			r := sc.track(s, v, status)
			isStarting := time.Since(status.Since.Time()) < startDelay(sc.policy) && !r.isRequested()
			if isStarting || !hasStableReplicas(v) {
				r.leaveLanes()
				continue
			}
			sc.enqueue(&r.full, r.fullLane(v, sc.fullInterval()))
			sc.enqueue(&r.changes, sc.changeLane(r))
			sc.enqueue(&r.snapshots, r.snapshotLane(s, v))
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

func (sc *verificationSchedule) measureLoad() {
	sc.load = fsm.VerificationLoad{}
	for _, r := range sc.replicas {
		sc.load.Allocated += r.allocated
		if r.atRisk {
			sc.load.AtRisk++
		}
	}
}

// track returns the record of a replica, with its present status.
func (sc *verificationSchedule) track(s *fsm.State, v *fsm.Volume, status fsm.VerificationStatus) *trackedReplica {
	r := sc.replicas[replicaID{v.ID, status.Site}]
	if r != nil && r.status.Since != status.Since { // the volume has another replica now
		r.leaveLanes()
		r = nil
	}
	if r == nil {
		r = newTrackedReplica(s, v, status)
		sc.replicas[r.id] = r
	}
	if status.RequestedIn != r.status.RequestedIn || (status.Faulty && !r.status.Faulty) {
		r.full.notBefore = time.Time{}
	}
	r.status = status
	r.mayBeAtRisk = s.MayBeAtRisk(v.ID)
	r.seenIn = sc.scans
	r.restartOutdatedPass()
	return r
}

func (r *trackedReplica) fullLane(v *fsm.Volume, interval time.Duration) passLane {
	isNew := r.endedPass == 0 && v.CreatedAt == r.status.Since // and not from before a switch, or an upgrade
	switch {
	case r.status.Faulty:
		return faultyLane
	case r.isRequested(), isNew:
		return firstLane
	case r.full.inProgress(), r.verifiedAt == 0, time.Since(r.verifiedAt.Time()) >= interval:
		return periodicLane
	}
	return noLane
}

func (sc *verificationSchedule) changeLane(r *trackedReplica) passLane {
	age := min(time.Since(r.changesAt), time.Since(r.changes.beganAt))
	switch {
	case r.changes.inProgress():
		return backlogLane
	case age < sc.changeInterval(r)*9/10: // the rest is for the wait in the lane
		return noLane
	case r.atRisk:
		return atRiskLane
	}
	return changesLane
}

func (r *trackedReplica) snapshotLane(s *fsm.State, v *fsm.Volume) passLane {
	isDue := r.snapshots.inProgress() || newestSnapshotOf(s, v.ID) > r.newestSnapshot
	switch {
	case r.atRisk && (isDue || len(s.UncomparedSnapshots(v, r.id.site)) > 0):
		return snapshotLane
	case isDue && r.verifiedAt != 0: // otherwise the first full pass compares it
		return backlogLane
	}
	return noLane
}

// enqueue moves a job to a lane. A running job enters the queue when its call ends.
func (sc *verificationSchedule) enqueue(job *verificationJob, to passLane) {
	if time.Now().Before(job.notBefore) {
		to = noLane
	}
	if job.lane != to && to != noLane && !job.running {
		sc.queues[to] = append(sc.queues[to], job)
	}
	job.lane = to
}

// scheduledCall is a driver call that the schedule has allowed.
type scheduledCall struct {
	job      *verificationJob
	lane     passLane
	maxBytes int64
	prepaid  int64 // work
	beganAt  time.Time
}

// begin takes the next call from the lane that has had the least of its share. It reports false if no
// job can run now. The caller waits for nextCall first, and passes the call to [verificationSchedule.end].
func (sc *verificationSchedule) begin() (scheduledCall, bool) {
	chosen := noLane
	position := 0
	for l := noLane + 1; l < laneCount; l++ {
		if i := sc.firstReady(l); i >= 0 && (chosen == noLane || sc.used[l] < sc.used[chosen]) {
			chosen = l
			position = i
		}
	}
	if chosen == noLane {
		return scheduledCall{}, false
	}

	// A lane that was empty gets no credit for the time in which it did no work.
	least := sc.used[chosen]
	for l := range sc.used {
		sc.used[l] = max(sc.used[l]-least, 0)
	}

	// Take the job out of its queue. Those before it keep their order.
	queue := sc.queues[chosen]
	call := scheduledCall{job: queue[position], lane: chosen, beganAt: time.Now()}
	copy(queue[1:], queue[:position])
	sc.queues[chosen] = queue[1:]
	call.job.running = true

	// Pay for the expected work now, so that calls which run side by side keep to the rate.
	call.maxBytes = min(max(sc.policy.Rate, minVerifyBytes), maxVerifyBytes)
	call.prepaid = call.maxBytes
	if chosen.hasShortCalls() {
		call.maxBytes = min(call.maxBytes, maxShortBytes)
		call.prepaid = minVerifyWork
	}
	*sc.callsLike(chosen)++
	sc.nextCall = call.beganAt.Add(sc.policy.TimeFor(call.prepaid))
	return call, true
}

func (sc *verificationSchedule) callsLike(l passLane) *int {
	if l.hasShortCalls() {
		return &sc.shortCalls
	}
	return &sc.longCalls
}

// firstReady returns the position of the first job in a lane that can run now, or -1.
func (sc *verificationSchedule) firstReady(l passLane) int {
	limit := longCallsAtOnce
	if l.hasShortCalls() {
		limit = shortCallsAtOnce
	}
	if *sc.callsLike(l) >= limit {
		return -1
	}
	for len(sc.queues[l]) > 0 && sc.queues[l][0].lane != l {
		sc.queues[l] = sc.queues[l][1:]
	}
	return slices.IndexFunc(sc.queues[l], func(job *verificationJob) bool { return job.lane == l && !job.replica.isBusy() })
}

// end counts the work of a call against the rate and its lane, and queues the job again unless it has left its lane.
func (sc *verificationSchedule) end(call scheduledCall, work int64) {
	*sc.callsLike(call.lane)--
	sc.used[call.lane] += work / call.lane.weight()
	sc.nextCall = sc.nextCall.Add(sc.policy.TimeFor(work - call.prepaid))

	job := call.job
	job.running = false
	job.turnWork += work
	job.replica.restartOutdatedPass()
	if job.lane.hasShortCalls() && job.inProgress() {
		job.lane = backlogLane
	}

	// The first turn of a full pass is one call, so that the log soon has the size of every volume.
	isFirst := job.kind == fullPass && !job.replica.measured
	job.replica.measured = job.replica.measured || isFirst
	keepsTurn := job.lane == call.lane && !isFirst && sc.policy.TimeFor(job.turnWork) < turnLength
	if keepsTurn {
		sc.putFirst(job)
		return
	}
	job.turnWork = 0
	if job.lane != noLane {
		sc.queues[job.lane] = append(sc.queues[job.lane], job)
	}
}

func (sc *verificationSchedule) putFirst(job *verificationJob) {
	sc.queues[job.lane] = slices.Insert(sc.queues[job.lane], 0, job)
}

// isAwaited reports whether an operator has asked for a full pass over a replica, or will be alerted to it.
func (sc *verificationSchedule) isAwaited(r *trackedReplica) bool {
	return r.isRequested() || r.status.Faulty || fsm.TimeOf(time.Now()) >= r.status.OverdueAt(sc.policy)
}
