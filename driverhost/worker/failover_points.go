package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// rollbackAttempts is how many attempts of a failover make rollbacks. Later ones leave them until after the
// switch, so that a rollback which crashes the driver cannot hold the cluster.
const rollbackAttempts = 4

// rollbackPhase bounds how long the switch of all volumes waits for rollbacks. So does [pointCallTimeout] without
// any progress.
const rollbackPhase = 10 * time.Minute

// pointOutcome is what an attempt has done about recovery points, for the failover's record.
type pointOutcome struct {
	fsm.FailoverPoints

	inconsistentServers uint64
	inconsistentGroups  uint64
}

// setVerdict is what happens to the disks of a set.
type setVerdict uint8

const (
	setUnaffected setVerdict = iota // it does not move, or cannot tear
	setReturns
	setComplete
	setOneChanged
	setNewest
	setUncovered
)

// setPlan is the verdict on a set, with the rollback that follows from it.
type setPlan struct {
	verdict setVerdict
	cover   fsm.PointCover
	volumes []string // to return
}

// pointFailover returns the volumes that one attempt has promoted to their recovery points (G27).
type pointFailover struct {
	*promoter

	attempt  claimedAttempt
	failover fsm.Failover
	driver   driverhost.PointKeeper             // nil without the capability
	moved    map[string]driverhost.Volume       // as they are at the target
	results  map[string]driverhost.VolumeResult // may lack a volume
}

// returnToPoints follows the promotion of a forced failover. An error leaves the outcome of the attempt unknown.
// A rollback that fails is no error: its volumes are blocked after the switch, until a member has finished it.
func (p *promoter) returnToPoints(
	ctx context.Context, driver driverhost.Driver, a claimedAttempt, result driverhost.FailoverResult,
) (pointOutcome, error) {
	s := p.cfg.State.Applied()
	if !s.MayHavePoints() {
		return pointOutcome{}, nil
	}
	f := newPointFailover(p, driver, a, result)
	f.failover, _ = s.Failover(a.task.Failover)

	// The driver's calls end with the phase. The commits do not.
	phase, endPhase := context.WithTimeout(ctx, rollbackPhase)
	defer endPhase()
	calls, endCalls := driverhost.WithProgressTimeout(phase, pointCallTimeout)
	defer endCalls()

	sets := s.PointSets(a.task.Cluster)
	plans := mapConcurrently(sets, func(set fsm.PointSet) setPlan { return f.plan(calls, s, &set) })
	outcome := f.count(s, sets, plans)

	// Commit the rollbacks before the driver changes a volume, so that a later attempt continues them.
	err := f.begin(ctx, plans)
	if err == nil {
		err = f.finish(ctx, calls, &outcome)
	}
	if err != nil {
		// Drop the error's type: nothing may take it for a guarantee that nothing is promoted.
		return outcome, fmt.Errorf("return to the recovery points: %s", err.Error())
	}
	return outcome, nil
}

func newPointFailover(p *promoter, driver driverhost.Driver, a claimedAttempt, result driverhost.FailoverResult) *pointFailover {
	f := &pointFailover{promoter: p, attempt: a, moved: map[string]driverhost.Volume{}, results: map[string]driverhost.VolumeResult{}}
	if keeper, ok := driver.(driverhost.PointKeeper); ok && driver.Capabilities().Points {
		f.driver = keeper
	}

	for _, r := range result.Volumes {
		f.results[r.VolumeID] = r
	}
	for _, v := range a.volumes {
		if v.Site != a.task.Target && !f.results[v.ID].Failed {
			v.Site = a.task.Target
			v.Missed = false
			f.moved[v.ID] = v
		}
	}
	return f
}

// request returns the request about those of some volumes that have moved.
func (f *pointFailover) request(point string, ids []string) driverhost.PointRequest {
	req := driverhost.PointRequest{Token: f.attempt.token, ID: point, Site: f.attempt.task.Target}
	for _, id := range ids {
		if v, ok := f.moved[id]; ok {
			req.Volumes = append(req.Volumes, v)
		}
	}
	return req
}

// arrives reports whether a volume has moved, or will with the completion of this failover.
func (f *pointFailover) arrives(id string) bool {
	_, moved := f.moved[id]
	return moved || f.results[id].Pending
}

// plan decides about one set.
func (f *pointFailover) plan(ctx context.Context, s *fsm.State, set *fsm.PointSet) setPlan {
	target := f.attempt.task.Target
	plan := setPlan{cover: s.PointCover(set, target, f.failover.Moment)}
	plan.volumes = slices.DeleteFunc(slices.Clone(plan.cover.Volumes), func(id string) bool { return !f.arrives(id) })

	hasBegun := slices.ContainsFunc(set.Volumes, func(id string) bool {
		return slices.ContainsFunc(s.PointHistoriesOf(id), func(h fsm.PointHistory) bool { return s.ContinuesRollback(&h, id, target) })
	})
	lacksWrites := slices.ContainsFunc(set.Volumes, func(id string) bool { return f.arrives(id) && !f.results[id].HasAllWrites })

	switch {
	case !slices.ContainsFunc(set.Volumes, f.arrives):
	case hasBegun:
		// The log has this rollback already, and finish continues it.
		plan.verdict = setReturns
		plan.volumes = nil
	case plan.cover.Earlier && f.driver != nil:
		// The operator has asked for an earlier moment, so even a set that cannot tear returns.
		plan.verdict = f.judge(ctx, set, &plan)
	case !set.CanTear():
	case !lacksWrites && !set.Split: //mutant:lagging-replicas-count-as-complete
		plan.verdict = setComplete
	case plan.cover.Choice == fsm.RecoverNewest:
		plan.verdict = setNewest
	case len(plan.volumes) < 2 || f.driver == nil:
		// The set may be torn, but no point can align its disks.
		plan.verdict = setUncovered
	default:
		plan.verdict = f.judge(ctx, set, &plan)
	}
	return plan
}

// judge looks at the promoted volumes of a set that has a point. If that fails, they count as changed.
func (f *pointFailover) judge(ctx context.Context, set *fsm.PointSet, plan *setPlan) setVerdict {
	req := f.request(plan.cover.Point.ID, plan.volumes)
	if len(req.Volumes) == 0 || ctx.Err() != nil {
		return setReturns
	}
	found, err := inspectPoint(ctx, f.driver, req)
	if err != nil {
		return setReturns
	}
	driverhost.ReportProgress(ctx)

	// A disk that Nova has replaced lacks the point.
	changed := len(plan.volumes) - len(req.Volumes) // the pending ones
	for i, v := range found {
		if v.Missing {
			f.logger.Warn("recovery point is missing at the target", "volume", req.Volumes[i].ID, "point", req.ID)
			plan.volumes = slices.DeleteFunc(plan.volumes, func(id string) bool { return id == req.Volumes[i].ID })
		} else if v.Changed {
			changed++
		}
	}

	switch {
	case len(plan.volumes) == 0:
		return setUncovered
	case plan.cover.Earlier:
	case slices.ContainsFunc(found, isMissing):
		return setUncovered
	case changed == 0:
		return setOneChanged
	case changed == 1 && plan.cover.Choice == fsm.RecoverConsistent && f.replicatedEvenly(set): //mutant:two-changed-disks-stay-torn
		// Only one disk has been written since the point, and no replica lags. So the newest data are of one moment.
		return setOneChanged
	}
	return setReturns
}

// replicatedEvenly reports whether the replicas of a set were equally recent at the last contact. Otherwise a
// replica may be unchanged only because it lags.
func (f *pointFailover) replicatedEvenly(set *fsm.PointSet) bool {
	contact := f.attempt.contact
	if contact == nil || slices.ContainsFunc(set.Volumes, func(id string) bool { return f.results[id].RolledBack }) {
		return false
	}
	_, isUneven := slices.BinarySearch(contact.Uneven[f.attempt.task.Target], set.ID)
	return !isUneven //mutant:lagging-disk-counts-as-idle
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
		case setReturns, setOneChanged:
			isTorn = len(plan.volumes) > 0 && (set.Split || len(plan.volumes) < len(set.Volumes))
			if isTorn {
				outcome.Uncovered++
			} else if plan.verdict == setOneChanged {
				outcome.OneChanged++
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
	if err := f.mayCall(ctx, f.attempt); err != nil {
		return err // the plans may rest on cancelled calls
	}

	var rollbacks []fsm.SetRollback
	for _, plan := range plans {
		if plan.verdict == setReturns && len(plan.volumes) > 0 {
			keepAs := driverhost.KeptPrefix + uuid.NewString()
			rollbacks = append(rollbacks, fsm.SetRollback{Set: plan.cover.History, Point: plan.cover.Point.ID, KeepAs: keepAs, Volumes: plan.volumes})
		}
	}

	task := f.attempt.task
	return reportChunks(ctx, f.member, rollbacks, func(part []fsm.SetRollback) fsm.Command {
		return fsm.BeginRollbacks{Failover: task.Failover, Attempt: task.Attempt, ClaimIndex: f.attempt.claimIndex, Rollbacks: part}
	})
}

// finish makes all rollbacks that the log has for the promoted volumes, stages them, and counts them.
func (f *pointFailover) finish(ctx, calls context.Context, outcome *pointOutcome) error {
	task := f.attempt.task
	s := f.cfg.State.Applied()
	var due []fsm.SetRollback
	for h := range s.PointHistories(task.Cluster) {
		if !h.Rollback.IsOpen() {
			continue
		}
		volumes := slices.DeleteFunc(slices.Clone(h.Rollback.Volumes), func(id string) bool {
			_, moved := f.moved[id]
			return !moved || !s.ContinuesRollback(&h, id, task.Target)
		})
		if len(volumes) > 0 {
			due = append(due, fsm.SetRollback{Set: h.Set, Point: h.Rollback.Point, KeepAs: h.Rollback.KeepAs, Volumes: volumes})
			point, _ := h.Point(h.Rollback.Point)
			outcome.OldestAt = min(cmp.Or(outcome.OldestAt, point.At), point.At)
		}
	}

	errs := mapConcurrently(due, func(r fsm.SetRollback) error { return f.returnSet(calls, s, r) })
	if err := f.mayCall(ctx, f.attempt); err != nil {
		return err
	}

	// Stage only the rollbacks that have finished. The volumes of the others are blocked after the switch.
	var done []fsm.SetRollback
	for i, r := range due {
		if errs[i] != nil { //mutant:failed-rollback-is-staged
			f.logger.Warn("return to a recovery point failed", "failover", task.Failover, "set", r.Set, "error", errs[i])
			outcome.Unfinished++
			continue
		}
		outcome.Returned++
		done = append(done, r)
	}
	return reportChunks(ctx, f.member, done, func(part []fsm.SetRollback) fsm.Command {
		return fsm.StageRollbacks{Failover: task.Failover, Attempt: task.Attempt, ClaimIndex: f.attempt.claimIndex, Rollbacks: part}
	})
}

var errRollbackDeferred = errors.New("it is left until after the switch")

// returnSet makes one rollback.
func (f *pointFailover) returnSet(ctx context.Context, s *fsm.State, r fsm.SetRollback) error {
	if f.driver == nil || f.failover.Attempt-f.failover.Unclaimed-f.failover.Lapsed > rollbackAttempts {
		return errRollbackDeferred
	}
	if err := f.mayCall(ctx, f.attempt); err != nil {
		return err
	}

	req := f.request(r.Point, r.Volumes)
	req.KeepAs = r.KeepAs
	h := s.PointHistory(f.attempt.task.Cluster, r.Set)
	if point, _ := h.Point(r.Point); !point.UsableAt(req.Site) {
		return errPointUnconfirmed
	}

	if err := f.driver.ReturnToPoint(ctx, req); err != nil {
		return err
	}
	driverhost.ReportProgress(ctx)
	return nil
}
