package worker

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// pointOutcome is what an attempt has done about recovery points, for the failover's record.
type pointOutcome struct {
	fsm.FailoverPoints

	inconsistentServers uint64
	inconsistentGroups  uint64

	// The point of a crashed guest can be much older than the others. Its volumes are exceptions in the record.
	oldestUsualAt fsm.Time
	abandonedAt   map[string]fsm.Time // by volume
}

// setVerdict is what happens to the disks of a set.
type setVerdict uint8

const (
	setUnaffected setVerdict = iota // it does not move, or cannot tear
	setReturns
	setComplete
	setNewest
	setUncovered
)

// setPlan is the verdict on a set, with the rollback that follows from it.
type setPlan struct {
	verdict setVerdict
	cover   fsm.PointCover
	volumes []string // to return
}

// pointFailover decides which of the volumes that one attempt has promoted return to recovery points (G27).
type pointFailover struct {
	*promoter

	attempt     claimedAttempt
	failover    fsm.Failover
	takesPoints bool                               // the driver has the capability
	moved       map[string]bool                    // by volume
	results     map[string]driverhost.VolumeResult // may lack a volume
}

// choosePoints follows the promotion of a forced failover. It commits the rollbacks that the members make after the
// switch, and calls no driver. An error leaves the outcome of the attempt unknown.
func (p *promoter) choosePoints(
	ctx context.Context, driver driverhost.Driver, a claimedAttempt, result driverhost.FailoverResult,
) (pointOutcome, error) {
	s := p.cfg.State.Applied()
	if !s.MayHavePoints() {
		return pointOutcome{}, nil
	}
	f := newPointFailover(p, driver, a, result)
	f.failover, _ = s.Failover(a.task.Failover)

	sets := s.PointSets(a.task.Cluster)
	plans := make([]setPlan, len(sets))
	for i := range sets {
		plans[i] = f.plan(s, &sets[i])
	}
	outcome := f.count(s, sets, plans)

	if err := f.begin(ctx, plans); err != nil {
		// Drop the error's type: nothing may take it for a guarantee that nothing is promoted.
		return outcome, fmt.Errorf("record the recovery points: %s", err.Error())
	}
	f.countRollbacks(p.cfg.State.Applied(), &outcome)
	return outcome, nil
}

func newPointFailover(p *promoter, driver driverhost.Driver, a claimedAttempt, result driverhost.FailoverResult) *pointFailover {
	f := &pointFailover{
		promoter: p, attempt: a, takesPoints: driver.Capabilities().Points,
		moved: map[string]bool{}, results: map[string]driverhost.VolumeResult{},
	}
	for _, r := range result.Volumes {
		f.results[r.VolumeID] = r
	}
	for _, v := range a.volumes {
		f.moved[v.ID] = v.Site != a.task.Target && !f.results[v.ID].Failed
	}
	return f
}

// arrives reports whether a volume has moved, or will with the completion of this failover.
func (f *pointFailover) arrives(id string) bool { return f.moved[id] || f.results[id].Pending }

// plan decides about one set.
func (f *pointFailover) plan(s *fsm.State, set *fsm.PointSet) setPlan {
	target := f.attempt.task.Target
	plan := setPlan{cover: s.PointCover(set, target, f.failover.Moment)}
	plan.volumes = slices.DeleteFunc(slices.Clone(plan.cover.Volumes), func(id string) bool { return !f.arrives(id) })

	hasBegun := slices.ContainsFunc(set.Volumes, func(id string) bool {
		return slices.ContainsFunc(s.PointHistoriesOf(id), func(h fsm.PointHistory) bool { return s.ContinuesRollback(&h, id, target) })
	})
	lacksWrites := slices.ContainsFunc(set.Volumes, func(id string) bool { return f.arrives(id) && !f.results[id].HasAllWrites })

	// A history has one rollback at a time. That of a group which has failed over alone may still be open.
	h := s.PointHistory(set.Cluster, plan.cover.History)
	isTaken := h.Rollback.IsOpen() && slices.ContainsFunc(h.Rollback.Volumes, func(id string) bool { return s.ContinuesRollback(&h, id, target) })
	canReturn := f.takesPoints && !isTaken

	switch {
	case !slices.ContainsFunc(set.Volumes, f.arrives):
	case hasBegun:
		// The log has this rollback already.
		plan.verdict = setReturns
		plan.volumes = nil
	case plan.cover.Earlier && canReturn && len(plan.volumes) > 0:
		// The operator has asked for an earlier moment, so even a set that cannot tear returns.
		plan.verdict = setReturns
	case !set.CanTear():
	case !lacksWrites && !set.Split: //mutant:lagging-replicas-count-as-complete
		plan.verdict = setComplete
	case plan.cover.Choice == fsm.RecoverNewest:
		plan.verdict = setNewest
	case len(plan.volumes) < 2 || !canReturn:
		// The set may be torn, but no point can align its disks.
		plan.verdict = setUncovered
	default:
		plan.verdict = setReturns
	}
	return plan
}

// count sums up the plans, apart from the rollbacks.
func (f *pointFailover) count(s *fsm.State, sets []fsm.PointSet, plans []setPlan) (outcome pointOutcome) {
	tornGroups := map[string]bool{}
	for i, plan := range plans {
		set := &sets[i]
		if f.failover.Moment.Before != 0 && slices.ContainsFunc(set.Volumes, f.arrives) && (!plan.cover.Earlier || plan.verdict != setReturns) {
			outcome.NotEarlier++
		}

		isTorn := false
		switch plan.verdict {
		case setUnaffected:
		case setComplete:
			outcome.Complete++
		case setNewest:
			outcome.Newest++
			isTorn = true
		case setUncovered:
			outcome.Uncovered++
			isTorn = set.CanTear()
		case setReturns:
			isTorn = len(plan.volumes) > 0 && (set.Split || len(plan.volumes) < len(set.Volumes))
			if isTorn {
				outcome.Uncovered++
			}
		}

		if isTorn {
			outcome.inconsistentServers += uint64(len(set.Instances))
			for _, id := range set.Groups {
				tornGroups[id] = true
			}
		}
	}

	for _, g := range s.InconsistentGroups(f.attempt.task.Cluster, f.attempt.task.Group) {
		tornGroups[g.ID] = true
	}
	outcome.inconsistentGroups = uint64(len(tornGroups))
	return outcome
}

// begin commits the new rollbacks. From then on, every attempt ends on their points.
func (f *pointFailover) begin(ctx context.Context, plans []setPlan) error {
	replicatedAt := f.replicatedAt()
	var rollbacks []fsm.SetRollback
	for _, plan := range plans {
		if plan.verdict == setReturns && len(plan.volumes) > 0 {
			rollbacks = append(rollbacks, fsm.SetRollback{
				Set: plan.cover.History, Point: plan.cover.Point.ID, KeepAs: driverhost.KeptPrefix + uuid.NewString(),
				Volumes: plan.volumes, ReplicatedAt: replicatedAt(plan.volumes),
			})
		}
	}

	task := f.attempt.task
	return reportChunks(ctx, f.member, rollbacks, func(part []fsm.SetRollback) fsm.Command {
		return fsm.BeginRollbacks{Failover: task.Failover, Attempt: task.Attempt, ClaimIndex: f.attempt.claimIndex, Rollbacks: part}
	})
}

// replicatedAt returns a function for [fsm.SetRollback].ReplicatedAt.
func (f *pointFailover) replicatedAt() func(volumes []string) fsm.Time {
	s := f.cfg.State.Applied()
	report := f.attempt.lastReport(s)
	if report.Lag < 0 || s.Supports(fsm.BeginRollbacks{Rollbacks: []fsm.SetRollback{{ReplicatedAt: 1}}}) != nil {
		return func([]string) fsm.Time { return 0 }
	}
	lookup := report.Lookup()
	return func(volumes []string) fsm.Time {
		hasProblem := func(id string) bool {
			replica, _ := lookup(id)
			return replica.Problem != ""
		}
		if slices.ContainsFunc(volumes, hasProblem) {
			return 0
		}
		return fsm.TimeOf(report.At.Add(-report.Lag))
	}
}

// countRollbacks counts all rollbacks that the log has for the promoted volumes.
func (f *pointFailover) countRollbacks(s *fsm.State, outcome *pointOutcome) {
	outcome.abandonedAt = map[string]fsm.Time{}
	for h := range s.OpenRollbacks(f.attempt.task.Cluster) {
		returns := func(id string) bool { return f.moved[id] && s.ContinuesRollback(&h, id, f.attempt.task.Target) }
		if !slices.ContainsFunc(h.Rollback.Volumes, returns) {
			continue
		}

		point, _ := h.Point(h.Rollback.Point)
		at := point.AsOf(f.failover.Moment.Before)
		outcome.OldestAt = min(cmp.Or(outcome.OldestAt, at), at)
		outcome.Unfinished++
		if !point.Abandoned {
			outcome.oldestUsualAt = min(cmp.Or(outcome.oldestUsualAt, at), at)
			continue
		}
		for _, id := range h.Rollback.Volumes {
			outcome.abandonedAt[id] = at
		}
	}
}
