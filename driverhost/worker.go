package driverhost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
)

// worker serves one service. It compares the state with what its driver was told, does the
// one task that is due, and reports. Volume operations run concurrently beside it.
type worker struct {
	svc    Service
	cfg    Config
	state  view
	gate   *gate
	starts startLimiter
	logger hclog.Logger
	jobEnv jobEnv

	mu        sync.Mutex
	stats     *Stats
	replicas  replicaReports      // of stats
	down      bool                // stats came with an error
	past      map[string]*pastLag // by target
	journals  journalForecast
	sites     []SiteReport   // the sites as last read, together with stats
	switched  []Switched     // of the last measurement
	outdated  bool           // the active site has failed since sites was read
	ahead     lastLogged     // why the storage is ahead of the log
	lost      map[uint64]int // by operation: number of driver processes that ended during its calls
	opened    uint64         // number of drivers opened so far
	condition condition      // condition of the driver
	noted     chan struct{}  // closed and replaced when condition changes

	poolProblem string // as last logged; under mu

	tracker replicaTracker
	probed  atomic.Pointer[probeResult] // the last one; nil before the first, and without a probe

	contact     *keptContact  // the last stats without an error; under mu, like the next two
	restored    *keptContact  // those of an earlier agent, until the first measurement
	contactKept time.Time     // when contact was last due to be written
	contactDue  chan struct{} // capacity one

	awaySince map[string]time.Time // by unreachable site, when a measurement first missed it; under mu

	stopped      <-chan struct{}              // closed when the worker must end
	ungated      atomic.Int32                 // running driver calls that bypass the gate
	driverSites  atomic.Pointer[SiteReader]   // of the open driver; nil without one
	capabilities atomic.Pointer[Capabilities] // of the last driver that was opened; nil before the first

	testifiedAt time.Time // only [Host.Sites] uses it

	// Only the task loop uses these.
	slowSurveys     int    // surveys that timed out
	driverExitEpoch uint64 // the epoch in which a driver last exited while it was told its site

	// cancelledFor is the forced failover that has cancelled an Open. That failover does not cancel the
	// next Open, which may be waiting for the first to end.
	cancelledFor string

	requests         chan request  // from callers of the host, for the open driver
	isolatedCallSlot chan struct{} // capacity one: serialises operations during which a driver process ended
	isolatedCopySlot chan struct{} // the same for image copies

	round atomic.Uint64 // of the import, when the driver was opened
}

func newWorker(cfg Config, svc Service, starts startLimiter, sources *sourceTable) *worker {
	w := &worker{
		svc:              svc,
		cfg:              cfg,
		starts:           starts,
		state:            view{cfg.State, svc.Host},
		gate:             newGate(svc.Host, cfg.State, svc.Lease),
		logger:           cfg.Logger.With("service", svc.Host),
		lost:             map[uint64]int{},
		past:             map[string]*pastLag{},
		isolatedCallSlot: make(chan struct{}, 1),
		isolatedCopySlot: make(chan struct{}, 1),
		contactDue:       make(chan struct{}, 1),
		requests:         make(chan request),
		noted:            make(chan struct{}),
		condition:        condition{locks: map[uint64]string{}},
	}
	w.jobEnv = newJobEnv(w, sources)
	return w
}

// run keeps a driver open and serves the service until ctx ends.
func (w *worker) run(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	w.stopped = ctx.Done()
	if w.svc.ContactFile != "" {
		w.restoreContact()
		wg.Go(func() { w.writeContacts(ctx) })
	}
	if w.svc.Probe != nil {
		wg.Go(func() { w.probeReplication(ctx) })
	}
	wg.Go(func() { w.register(ctx) })
	wg.Go(func() { w.gate.watch(ctx) })
	wg.Go(func() { w.logFailovers(ctx) })
	// A driver may turn out to be stuck only while the worker stops, so this outlives ctx.
	reporting, stopReporting := context.WithCancel(context.WithoutCancel(ctx))
	defer stopReporting()
	wg.Go(func() { w.reportCondition(reporting) })

	for ctx.Err() == nil {
		w.awaitStorage(ctx)
		w.runSession(ctx)
	}
}

// runSession serves under leases, with one driver after another. It ends with ctx, or when
// the storage turns out to be foreign. No lease is held outside a session.
func (w *worker) runSession(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { w.svc.Lease.Run(ctx) })

	pause := newBackoff(w.cfg.Retry)
	for ctx.Err() == nil {
		w.rest(ctx)
		began := time.Now()
		err := w.openUntilRest(ctx)
		if errors.Is(err, errForeign) {
			return
		}
		if err == nil || ctx.Err() != nil {
			continue
		}

		// Back off before the next driver. One that has run for a while was not in a crash loop.
		w.logger.Warn("driver unavailable, reopening it", "error", err)
		if time.Since(began) > time.Minute {
			pause.reset()
		}

		// With no driver process left, the member can still drain for a failover while it waits.
		if errors.Is(err, ErrNothingLeft) { //mutant:drained-though-something-may-work
			w.noteStuck(false) // clears a report that an earlier agent may have made //mutant:stuck-for-ever
			w.waitWithoutDriver(ctx, pause.next())
			continue
		}
		pause.wait(ctx)
	}
}

// runDriver opens the driver and serves it until it is lost.
func (w *worker) runDriver(ctx context.Context, role fsm.Role, lease Deadline) error {
	driver, err := w.startDriver(ctx, role, lease)
	if err != nil {
		return err
	}
	has := driver.Capabilities()
	if w.needsOtherRole(role, has) {
		if err := driver.Close(); err != nil {
			return err
		}
		return w.leaveRole(ctx, role)
	}

	// Reject a driver that does not fit the configuration or the existing volumes.
	err = errors.Join(w.checkCapabilities(has), w.checkNames(has), w.checkTargets(driver.About().Targets))
	if err != nil {
		w.noteProblem(err.Error())
		if closeErr := driver.Close(); closeErr != nil {
			return errors.Join(err, closeErr)
		}
		return fmt.Errorf("%w (%w)", err, ErrNothingLeft)
	}

	w.noteOpened()
	err = w.serveDriver(ctx, driver)
	w.gate.setTold(0)
	if errors.Is(err, ErrDriverLost) {
		err = errors.Join(err, w.drainAfterDriverLoss(ctx)) //mutant:drain-waits-for-the-next-driver
	}
	return errors.Join(err, driver.Close())
}

// startDriver starts a driver. It first waits for a lease, which proves that this node has caught
// up and so knows the committed site and the member's role.
func (w *worker) startDriver(ctx context.Context, role fsm.Role, lease Deadline) (Process, error) {
	if _, err := w.awaitLease(ctx); err != nil {
		return nil, err
	}
	defer w.starts.acquire(ctx)() //mutant:drivers-start-together
	// The lease may have ended in the meantime.
	if _, err := w.awaitLease(ctx); err != nil {
		return nil, err
	}
	if w.role() != role { //mutant:standby-opens-its-driver
		return nil, errRoleChanged
	}
	req := w.openRequest(lease)
	if err := cmp.Or(w.foreign(), w.resting()); err != nil {
		return nil, err
	}
	driver, err := w.openDriver(ctx, req)
	if w.refusesCluster(req, err) {
		return nil, w.leaveRole(ctx, role)
	}
	if err != nil {
		err = fmt.Errorf("open driver: %w", err)
		if ctx.Err() == nil {
			w.noteProblem(err.Error())
		}
	}
	return driver, err
}

func (w *worker) openRequest(lease Deadline) OpenRequest {
	req := OpenRequest{
		Node: w.svc.Node, Host: w.svc.Host, Logger: w.logger.Named("driver"), Lease: lease,
		OnStuck: w.noteStuck, Lock: w.acquireLock, Save: w.save, Identities: map[string]string{},
	}
	if w.cfg.OnCall != nil {
		req.OnCall = func(c Call) { w.cfg.OnCall(w.svc.Host, c) }
	}
	w.state.View(func(s *fsm.State) {
		cl, _ := s.Cluster(w.clusterName(s))
		req.Cluster = w.sharedCluster(s)
		req.ActiveBackendID = cl.ActiveBackendID
		req.Token = tokenOf(s, w.svc.Host)
		req.Used = s.VolumesIn(cl.Name) > 0
		for site := range s.Sites(cl.Name) {
			req.Identities[site.BackendID] = site.Identity
		}
	})
	return req
}

// checkCapabilities rejects a driver that cannot fail over to the configured targets.
func (w *worker) checkCapabilities(has Capabilities) error {
	standalone := w.sharedCluster(w.cfg.State.Applied()) == ""
	canFailOver := has.Failover && (has.ActiveActive || standalone)
	if len(w.svc.Targets) == 0 || canFailOver {
		return nil
	}
	if standalone {
		return fmt.Errorf("the replication targets %q need a driver with failover: "+
			"remove the targets or use another driver", w.svc.Targets)
	}
	return fmt.Errorf("the replication targets %q of cluster %q need a driver with failover and failover_completed: "+
		"remove the targets, take the service out of the cluster or use another driver",
		w.svc.Targets, w.svc.Cluster)
}

// checkTargets rejects a driver whose options name other replication targets than the
// configuration. A failover to one that only the configuration names could never succeed.
func (w *worker) checkTargets(named []string) error {
	if named == nil {
		return nil
	}
	for _, target := range w.svc.Targets {
		if !slices.Contains(named, target) {
			return fmt.Errorf("the driver's options do not name the replication target %q, only %q: "+
				"correct targets or options of the backend", target, named)
		}
	}
	return nil
}

// lastCapabilities returns the capabilities of the last driver that was opened.
func (w *worker) lastCapabilities() Capabilities {
	if has := w.capabilities.Load(); has != nil {
		return *has
	}
	return Capabilities{}
}

// serveDriver makes the calls to an open driver until ctx ends, the driver is lost, or the
// storage turns out to be foreign.
func (w *worker) serveDriver(ctx context.Context, driver Process) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel(context.Canceled)
	w.gate.setTold(0)
	w.capabilities.Store(new(driver.Capabilities()))
	w.driverSites.Store(new(SiteReader(driver.Sites)))
	defer w.driverSites.Store(nil)

	// These loops run beside the failover tasks, and end with this driver.
	wg.Go(func() { w.awaitLoss(ctx, driver, cancel) })
	wg.Go(func() { w.killHungDriver(ctx, driver) })
	wg.Go(func() { w.operate(ctx, driver) })
	wg.Go(func() { w.reprotect(ctx, driver) })
	wg.Go(func() { (&snapshotCleaner{w: w, driver: driver}).run(ctx) })
	wg.Go(func() { w.measure(ctx, driver) })
	wg.Go(func() { w.runPeriodicWork(ctx, driver) })
	wg.Go(func() { verifyReplicas(ctx, w, driver) })
	wg.Go(func() { w.checkImport(ctx, driver) })
	wg.Go(func() { w.serveRequests(ctx, driver) })
	return w.runTasks(ctx, driver)
}

// awaitLoss cancels all work when the driver has ended. What the driver was told is lost
// with it.
func (w *worker) awaitLoss(ctx context.Context, driver Process, cancel context.CancelCauseFunc) {
	select {
	case <-driver.Lost():
		w.gate.setTold(0)
		cancel(ErrDriverLost)
	case <-ctx.Done():
	}
}

// runTasks does the tasks that are due, and retries those that fail.
func (w *worker) runTasks(ctx context.Context, driver Driver) error {
	pause := newBackoff(w.cfg.Retry)
	var last fsm.Task
	var logged lastLogged
	for ctx.Err() == nil { //mutant:worker-edge-triggered
		task, due, changed := w.nextTask()
		if err := w.foreign(); err != nil {
			return err
		}
		if task != last {
			pause.reset()
			last = task
			logged = ""
		}
		if !due {
			receive(ctx, changed)
			continue
		}

		err := w.runTask(ctx, driver, task)
		switch {
		case err == nil || ctx.Err() != nil:
			continue
		case errors.Is(err, errForeign):
			return err
		}
		isNew := logged.changes(err.Error())
		if isNew {
			w.logger.Warn("task failed, retrying",
				"task", task.Kind, "failover", task.Failover, "epoch", task.Epoch, "error", err)
		}
		w.pauseWhileDue(ctx, pause, task)
	}
	return context.Cause(ctx)
}

// nextTask returns the task that is due now.
func (w *worker) nextTask() (task fsm.Task, due bool, changed <-chan struct{}) {
	told := w.gate.lastTold()
	changed = w.state.View(func(s *fsm.State) {
		if svc, _ := s.Service(w.svc.Host); !svc.Reported.KeepsGroups && w.reportsGroups(s) {
			told = 0 // it has reported before the upgrade was finalized
		}
		task, due = s.Todo(w.svc.Host, told)
	})
	return task, due, changed
}

func (w *worker) runTask(ctx context.Context, driver Driver, task fsm.Task) error {
	switch task.Kind {
	case fsm.TaskDrain:
		return w.drain(ctx, task)
	case fsm.TaskPromote:
		return w.promote(ctx, driver, task)
	case fsm.TaskSwitch:
		return w.switchTo(ctx, driver, task)
	case fsm.TaskFreeze, fsm.TaskThaw:
		return w.freezeOrThaw(ctx, driver, task)
	}
	return fmt.Errorf("task %d: %w", task.Kind, fsm.ErrInvalid)
}

// pauseWhileDue waits before a retry of task, or until another task is due. Other changes
// of the state do not shorten the pause: otherwise a driver that refuses would be called at
// every commit.
func (w *worker) pauseWhileDue(ctx context.Context, pause *backoff, task fsm.Task) {
	wanted, stop := w.whileDue(ctx, task)
	defer stop()
	pause.wait(wanted)
}

// whileDue returns a context that ends when task is no longer due.
func (w *worker) whileDue(ctx context.Context, task fsm.Task) (context.Context, func()) {
	return w.state.contextWhile(ctx, w.isDue(task))
}

// isDue returns a check whether task is still due.
func (w *worker) isDue(task fsm.Task) func(*fsm.State) bool {
	told := w.gate.lastTold()
	return func(s *fsm.State) bool {
		now, due := s.Todo(w.svc.Host, told)
		return due && now == task
	}
}

// freezeOrThaw tells the driver that the backend's management is frozen, or thawed.
func (w *worker) freezeOrThaw(ctx context.Context, driver Driver, task fsm.Task) error {
	wanted, stop := w.whileDue(ctx, task)
	defer stop()
	if _, err := w.awaitLease(wanted); err != nil {
		return err
	}
	admitted, token, leave, err := w.gate.enter(wanted, purpose{fsm.CallFreeze, w.isDue(task)})
	if err != nil {
		return err
	}
	frozen := task.Kind == fsm.TaskFreeze
	call := driver.ThawBackend
	if frozen {
		call = driver.FreezeBackend
	}
	err = call(admitted, token)
	leave()
	if err != nil {
		return err
	}
	return w.report(ctx, fsm.FreezeReported{Cluster: task.Cluster, Host: w.svc.Host, Frozen: frozen})
}

// clusterName returns the name of the cluster in which the state has this service.
func (w *worker) clusterName(s *fsm.State) string {
	svc, _ := s.Service(w.svc.Host)
	return svc.ClusterName()
}
