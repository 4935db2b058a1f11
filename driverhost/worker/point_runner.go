package worker

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// pointsLock is held by the member that looks after the recovery points of its cluster.
	pointsLock = fsm.PointsLock

	// pointCallsAtOnce is how many calls of one kind a member may make at once, unless a high rate needs more. Most
	// of a call is a wait for the storage.
	pointCallsAtOnce = 32

	// pointCallTimeout is how long a call about points may make no progress.
	pointCallTimeout = time.Minute

	// restShare is how many times as long as its planning took a loop rests, so that a large cloud costs little.
	restShare = 20
)

// pointRunner looks after the recovery points of a cluster, on one member at a time.
type pointRunner struct {
	*member

	status       *conditionReporter
	measurements *measurementStore
}

// pointSession is the work on points in one epoch, under one hold of the lock. The log has all that a successor needs.
type pointSession struct {
	*member

	driver       driverhost.PointKeeper
	measurements *measurementStore
	cluster      string
	epoch        uint64

	goroutines sync.WaitGroup // of the loops and their calls
	claims     volumeClaims

	unprunedMu sync.Mutex
	unpruned   map[string]time.Time // the volumes that may have points which the log has dropped, and since when
}

// run works until ctx ends, if the driver can.
func (r *pointRunner) run(ctx context.Context, driver driverhost.Driver) {
	keeper, ok := driver.(driverhost.PointKeeper)
	if !ok || !driver.Capabilities().Points || len(r.svc.Targets) == 0 {
		return
	}
	var idleAt uint64 // the log index of a state without work
	isWorthALook := func(s *fsm.State) bool { return s.Index() != idleAt && r.mayWork(s) }
	for ctx.Err() == nil && r.state.waitUntil(ctx, isWorthALook) {
		began := time.Now()
		s := r.cfg.State.Applied()
		hasWork := r.hasWork(s)
		planning := time.Since(began)
		if hasWork {
			r.runWithLock(ctx, keeper)
		} else {
			idleAt = s.Index()
		}
		_ = sleep.For(ctx, r.restAfter(planning))
	}
}

// mayWork reports whether this member could hold the lock.
func (r *pointRunner) mayWork(s *fsm.State) bool {
	cl, _ := s.Cluster(r.clusterName(s))
	svc, _ := s.Service(r.svc.Host)
	return s.MayHavePoints() && s.Moving() == nil && svc.CannotWork(&cl) == nil
}

// hasWork reports whether the cluster has had a point, or wants one.
func (r *pointRunner) hasWork(s *fsm.State) bool {
	cluster := r.clusterName(s)
	wants := func(set fsm.PointSet) bool { return s.WantsPoints(&set) }
	return s.ClusterPoints(cluster).Used || (s.TakesPoints(cluster) && slices.ContainsFunc(s.PointSets(cluster), wants))
}

// runWithLock waits for the lock, and works until it is lost or no longer wanted.
func (r *pointRunner) runWithLock(ctx context.Context, driver driverhost.PointKeeper) {
	wanted, stopWanting := r.state.contextWhile(ctx, r.mayWork)
	defer stopWanting()
	unlock, err := r.status.acquireLock(wanted, pointsLock)
	if err != nil {
		return
	}
	defer unlock()
	held, stopHolding := r.state.contextWhile(wanted, func(s *fsm.State) bool {
		lock, _ := s.Lock(r.clusterName(s), pointsLock)
		return lock.Host == r.svc.Host && !r.hasCloserRival(s)
	})
	defer stopHolding()

	for held.Err() == nil {
		r.gate.await(held, fsm.CallLook, func(*fsm.State) bool { return true })
		r.runSession(held, driver)
	}
}

// hasCloserRival reports whether this member is away from the active site, while one there waits for the lock.
// A point delays the guest's writes for several round trips to the storage.
func (r *pointRunner) hasCloserRival(s *fsm.State) bool {
	cl, _ := s.Cluster(r.clusterName(s))
	site := s.PhysicalSite(cl.Name, cl.ActiveBackendID)
	isClose := func(svc fsm.Service) bool {
		node, _ := s.Node(svc.Node)
		return node.Site == site
	}
	if own, _ := s.Service(r.svc.Host); site == "" || isClose(own) {
		return false
	}
	for svc := range s.Members(cl.Name) {
		waits := slices.ContainsFunc(s.LocksOf(svc.Host), func(l fsm.Lock) bool { return l.Name == pointsLock })
		if waits && isClose(svc) && svc.CannotWork(&cl) == nil {
			return true
		}
	}
	return false
}

// runSession runs the loops until the next epoch. A long call of one kind delays no other kind.
func (r *pointRunner) runSession(ctx context.Context, driver driverhost.PointKeeper) {
	s := r.cfg.State.Applied()
	session := &pointSession{
		member: r.member, driver: driver, measurements: r.measurements, cluster: r.clusterName(s), epoch: tokenOf(s, r.svc.Host).Epoch,
		unpruned: map[string]time.Time{},
	}
	ctx, stop := r.state.contextWhile(ctx, session.isCurrent)
	defer stop()

	loops := &session.goroutines
	loops.Go(func() { session.drive(ctx, newPointTaker(session)) })
	loops.Go(func() { session.drive(ctx, newPointChecker(session)) })
	loops.Go(func() { session.drive(ctx, newPointPruner(session)) })
	loops.Go(func() { newPointReturner(session, 0).run(ctx) })
	loops.Go(func() { (&pointSaver{pointSession: session, dueAt: map[string]time.Time{}}).run(ctx) })
	loops.Wait()
}

// restAfter returns the pause between two plans, of which the last has taken some time.
func (m *member) restAfter(planning time.Duration) time.Duration {
	return max(m.cfg.StatsEvery/2, restShare*planning)
}

func (ps *pointSession) isCurrent(s *fsm.State) bool {
	return tokenOf(s, ps.svc.Host).Epoch == ps.epoch
}

// call makes one driver call through the gate, while the state wants it. A freeze stops no point, because the
// RPO depends on them. The error is [errNotAdmitted] if the gate has refused or cancelled the call.
func (ps *pointSession) call(ctx context.Context, wanted func(*fsm.State) bool, call func(context.Context, driverhost.Token) error) error {
	isOwed := func(s *fsm.State) bool { return ps.isCurrent(s) && wanted(s) }
	admitted, token, leave, err := ps.gate.enter(ctx, purpose{fsm.CallLook, isOwed})
	if err != nil {
		return errNotAdmitted
	}
	defer leave()

	bounded, cancel := driverhost.WithProgressTimeout(admitted, pointCallTimeout)
	defer cancel()
	err = call(bounded, token)
	if err != nil && admitted.Err() != nil {
		return errNotAdmitted
	}
	return err
}

// hasPoint returns a check whether the log still has a point.
func (ps *pointSession) hasPoint(set, id string) func(*fsm.State) bool {
	return func(s *fsm.State) bool {
		h := s.PointHistory(ps.cluster, set)
		_, exists := h.Point(id)
		return exists
	}
}

// commit commits reports, and has the points pruned that the log drops because of them.
func (ps *pointSession) commit(ctx context.Context, reports []fsm.PointReport) error {
	if len(reports) == 0 {
		return nil
	}
	before := ps.cfg.State.Applied()
	err := reportChunks(ctx, ps.member, reports, func(part []fsm.PointReport) fsm.Command {
		return fsm.ReportPoints{Host: ps.svc.Host, Epoch: ps.epoch, Reports: part}
	})

	// After an error, the reports may still be committed.
	after := ps.cfg.State.Applied()
	for _, report := range reports {
		was := before.PointHistory(ps.cluster, report.Set)
		is := after.PointHistory(ps.cluster, report.Set)
		isDropped := func(p fsm.Point) bool {
			_, stays := is.Point(p.ID)
			return !stays
		}
		if err != nil || slices.ContainsFunc(was.Points, isDropped) {
			ps.markUnpruned(was.Volumes())
		}
	}
	return err
}

func (ps *pointSession) markUnpruned(volumes []string) {
	ps.unprunedMu.Lock()
	defer ps.unprunedMu.Unlock()
	for _, id := range volumes {
		ps.unpruned[id] = cmp.Or(ps.unpruned[id], time.Now())
	}
}

func (ps *pointSession) forgetUnpruned(volumes []string) {
	ps.unprunedMu.Lock()
	defer ps.unprunedMu.Unlock()
	for _, id := range volumes {
		delete(ps.unpruned, id)
	}
}

// unprunedVolumes returns the marked volumes, the one that has waited longest first.
func (ps *pointSession) unprunedVolumes() []string {
	ps.unprunedMu.Lock()
	defer ps.unprunedMu.Unlock()
	return slices.SortedFunc(maps.Keys(ps.unpruned), func(a, b string) int { return ps.unpruned[a].Compare(ps.unpruned[b]) })
}

// volumesByID describes volumes for a request about points.
func volumesByID(s *fsm.State, ids []string) []driverhost.Volume {
	volumes := make([]driverhost.Volume, len(ids))
	for i, id := range ids {
		v, _ := s.Volume(id)
		volumes[i] = volumeOf(v)
	}
	return volumes
}
