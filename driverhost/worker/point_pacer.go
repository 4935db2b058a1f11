package worker

import (
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// pointBurst is for how long unused snapshots of the rate are saved up.
	pointBurst = 2 * time.Second

	// mostPointCalls bounds [callsForRate].
	mostPointCalls = 512

	// After each paceWindow, the slowdown doubles if the storage is under strain, and otherwise shrinks by speedUp.
	paceWindow   = 10 * time.Second
	speedUp      = 1.25
	mostSlowdown = 8

	// The storage is under strain if most of a window's points fail, in at least leastFailedSets sets.
	leastFailedSets = 8

	// It is also under strain if it has yet to trim a whole round of snapshots, and at least leastTrimBacklog.
	leastTrimBacklog = 1000
)

// callsForRate returns how many calls of one kind may run at once. That reaches the rate while a point of two disks
// takes up to four seconds.
func callsForRate(policy fsm.PointPolicy) int {
	return min(max(2*policy.SnapshotRate(), pointCallsAtOnce), mostPointCalls)
}

// pointPacer keeps new points within the cluster's rate, and slows them down while the storage is under strain.
type pointPacer struct {
	logger hclog.Logger
	policy fsm.PointPolicy

	budget   float64 // snapshots that the rate allows now
	budgetAt time.Time

	// slowdown multiplies the interval, and divides the rate and the calls at once. It is 1 without strain.
	slowdown float64
	strain   fsm.PointLimit // the last one

	windowAt   time.Time
	succeeded  int
	failedSets map[string]bool
}

func newPointPacer(logger hclog.Logger) *pointPacer {
	now := time.Now()
	return &pointPacer{logger: logger, budgetAt: now.Add(-pointBurst), slowdown: 1, windowAt: now, failedSets: map[string]bool{}}
}

func (p *pointPacer) stretch(span time.Duration) time.Duration {
	return time.Duration(float64(span) * p.slowdown)
}

func (p *pointPacer) callsAtOnce() int { return int(float64(callsForRate(p.policy)) / p.slowdown) }

// hasBudget reports whether the rate allows another point now.
func (p *pointPacer) hasBudget() bool {
	rate := float64(p.policy.SnapshotRate()) / p.slowdown
	p.budget = min(p.budget+rate*time.Since(p.budgetAt).Seconds(), rate*pointBurst.Seconds())
	p.budgetAt = time.Now()
	return p.budget > 0 //mutant:points-ignore-their-rate
}

func (p *pointPacer) spend(snapshots int) { p.budget -= float64(snapshots) }

func (p *pointPacer) noteSuccess() { p.succeeded++ }

// noteFailure counts a set's failed point. A set that keeps failing has a fault of its own, and must not slow the rest.
func (p *pointPacer) noteFailure(set string, inARow int) {
	if inARow <= quietTries {
		p.failedSets[set] = true
	}
}

func (p *pointPacer) isWindowOver() bool { return time.Since(p.windowAt) >= paceWindow }

// adjust ends a window, given the storage's trim backlog and the snapshots of one round.
func (p *pointPacer) adjust(trimBacklog uint64, snapshots int) {
	var strain fsm.PointLimit
	switch failed := len(p.failedSets); {
	case trimBacklog > uint64(max(snapshots, leastTrimBacklog)): //nolint:gosec // it is positive
		strain = fsm.LimitTrimBacklog
	case failed >= leastFailedSets && failed > p.succeeded:
		strain = fsm.LimitFailures
	}
	p.windowAt = time.Now()
	p.succeeded = 0
	clear(p.failedSets)

	if strain == "" {
		p.slowdown = max(p.slowdown/speedUp, 1)
		return
	}
	if p.slowdown == 1 {
		p.logger.Warn("slowing down recovery points", "cause", strain)
	}
	p.slowdown = min(2*p.slowdown, mostSlowdown)
	p.strain = strain
}

// roundCost is what it takes to renew the point of each set of a cluster, or to give it a new one.
type roundCost struct {
	snapshots int

	inspecting, taking time.Duration // the sums of the calls
	longest            time.Duration // of one set
}

// pace returns what the rounds achieve, given the policy's interval.
func (p *pointPacer) pace(cost roundCost, interval time.Duration) fsm.PointPace {
	byCalls := max(cost.inspecting, cost.taking) / time.Duration(callsForRate(p.policy))
	byStorage := max(byCalls, cost.longest).Round(time.Second)
	pace := fsm.PointPace{Snapshots: cost.snapshots}
	switch {
	case p.slowdown > 1:
		pace.Shortest = p.stretch(max(interval, byStorage, p.policy.ShortestInterval(cost.snapshots))).Round(time.Second)
		pace.Limit = p.strain
	case byStorage > interval:
		pace.Shortest = byStorage
		pace.Limit = fsm.LimitSlowStorage
	}
	return pace
}
