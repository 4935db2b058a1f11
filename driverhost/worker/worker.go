package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// worker serves one service. It owns the life of the driver: it opens one when the member may have one,
// starts the loops that use it, and opens the next when it is lost. All other work belongs to the parts
// below. No part refers back to the worker.
type worker struct {
	*member

	starts startLimiter
	jobEnv jobEnv

	// These parts run for as long as the worker, with or without a driver.
	registrar   *registrar
	status      *conditionReporter
	failoverLog *failoverLogger
	prober      *replicationProber
	contacts    *contactKeeper

	// These parts run for as long as one driver is open.
	taskRunner    *taskRunner
	operations    *operationRunner
	requests      *requestServer
	monitor       *storageMonitor
	reprotector   *reprotector
	periodicWork  *periodicWork
	importChecker *importChecker
	watchdog      *watchdog

	// These parts have no loop. The worker and the host call them.
	tasks        *taskWatcher
	drainer      *drainer
	outcomes     *outcomeReporter
	sites        *siteChecker
	measurements *measurementStore
	records      *recordConverter
	saver        *recordSaver
	connections  *volumeConnector
}

// newWorker connects the parts of a worker. Each part depends only on those that are built before it.
func newWorker(cfg Config, svc Service, starts startLimiter, sources *sourceTable) *worker {
	m := newMember(cfg, svc)
	w := &worker{member: m, starts: starts}

	// The service and its driver.
	w.status = newConditionReporter(m)
	w.records = &recordConverter{member: m}
	w.tasks = &taskWatcher{member: m}
	w.drainer = &drainer{member: m, tasks: w.tasks}
	w.registrar = &registrar{member: m, status: w.status}
	w.watchdog = &watchdog{member: m, status: w.status, drainer: w.drainer}
	w.requests = &requestServer{member: m, queue: make(chan request)}
	w.periodicWork = &periodicWork{member: m, records: w.records}
	w.importChecker = &importChecker{member: m, records: w.records}

	// The storage and its health.
	w.sites = &siteChecker{member: m, status: w.status, starts: starts}
	w.prober = &replicationProber{member: m}
	w.contacts = newContactKeeper(m)
	w.measurements = newMeasurementStore(m, w.contacts, w.prober)
	placement := &placementReporter{member: m, status: w.status}
	w.monitor = &storageMonitor{member: m, sites: w.sites, measurements: w.measurements, placement: placement}

	// Failovers.
	w.failoverLog = &failoverLogger{member: m}
	w.reprotector = &reprotector{member: m}
	w.outcomes = &outcomeReporter{member: m, records: w.records}
	w.taskRunner = w.newTaskRunner()

	// Volumes.
	w.saver = &recordSaver{member: m, records: w.records}
	w.connections = &volumeConnector{member: m, status: w.status, records: w.records, measurements: w.measurements}
	caller := newOperationCaller(m, w.records)
	w.jobEnv = w.newJobEnv(caller, sources)
	w.operations = &operationRunner{member: m, caller: caller, records: w.records, jobEnv: w.jobEnv}
	return w
}

// newTaskRunner connects the parts that execute a failover.
func (w *worker) newTaskRunner() *taskRunner {
	surveys := &surveyor{member: w.member, status: w.status, records: w.records}
	return &taskRunner{
		member:  w.member,
		tasks:   w.tasks,
		status:  w.status,
		drainer: w.drainer,
		promoter: &promoter{
			member:   w.member,
			tasks:    w.tasks,
			sites:    w.sites,
			records:  w.records,
			contacts: w.contacts,
			surveyor: surveys,
			outcomes: w.outcomes,
		},
		switcher: &switcher{
			member:   w.member,
			tasks:    w.tasks,
			sites:    w.sites,
			status:   w.status,
			monitor:  w.monitor,
			surveyor: surveys,
		},
	}
}

// run keeps a driver open and serves the service until ctx ends.
func (w *worker) run(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()

	w.outcomes.stopped = ctx.Done()
	if w.svc.ContactFile != "" {
		w.contacts.restoreFromFile()
		wg.Go(func() { w.contacts.runWriter(ctx) })
	}
	if w.svc.Probe != nil {
		wg.Go(func() { w.prober.run(ctx) })
	}
	wg.Go(func() { w.registrar.run(ctx) })
	wg.Go(func() { w.gate.watch(ctx) })
	wg.Go(func() { w.failoverLog.run(ctx) })

	// A driver may turn out to be stuck only while the worker stops, so this outlives ctx.
	reporting, stopReporting := context.WithCancel(context.WithoutCancel(ctx))
	defer stopReporting()
	wg.Go(func() { w.status.run(reporting) })

	for ctx.Err() == nil {
		w.sites.awaitStorage(ctx)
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
		w.waitWhilePaused(ctx)
		began := time.Now()
		err := w.runUntilPaused(ctx)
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
		if errors.Is(err, driverhost.ErrNothingLeft) { //mutant:drained-though-something-may-work
			w.status.noteStuck(false) // clears a report that an earlier agent may have made //mutant:stuck-for-ever
			w.drainer.waitWithoutDriver(ctx, pause.next())
			continue
		}
		pause.wait(ctx)
	}
}

// runDriver opens the driver and serves it until it is lost.
func (w *worker) runDriver(ctx context.Context, role fsm.Role, lease driverhost.Deadline) error {
	driver, err := w.startDriver(ctx, role, lease)
	if err != nil {
		return err
	}

	// Only an open driver shows whether it supports active/active. If that contradicts the role, the state gives
	// the member another.
	has := driver.Capabilities()
	if w.needsOtherRole(role, has) {
		if err := driver.Close(); err != nil {
			return err
		}
		return w.leaveRole(ctx, role)
	}

	// Reject a driver that does not fit the configuration or the existing volumes.
	err = errors.Join(w.checkCapabilities(has), w.checkNames(has), w.checkDisks(has), w.checkTargets(driver.About().Targets))
	if err != nil {
		w.status.noteProblem(err.Error())
		if closeErr := driver.Close(); closeErr != nil {
			return errors.Join(err, closeErr)
		}
		return fmt.Errorf("%w (%w)", err, driverhost.ErrNothingLeft)
	}

	w.status.noteOpened()
	err = w.serveDriver(ctx, driver)
	w.gate.setTold(0)
	if errors.Is(err, driverhost.ErrDriverLost) {
		err = errors.Join(err, w.drainer.drainAfterDriverLoss(ctx)) //mutant:drain-waits-for-the-next-driver
	}
	return errors.Join(err, driver.Close())
}

// startDriver starts a driver. It first waits for a lease, which proves that this node has caught
// up and so knows the committed site and the member's role.
func (w *worker) startDriver(ctx context.Context, role fsm.Role, lease driverhost.Deadline) (driverhost.Process, error) {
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

	// Opening may write to the storage. So it must not happen while the storage is another cluster's, or Cinder
	// may use it.
	req := w.openRequest(lease)
	if err := cmp.Or(w.status.checkOwnership(), w.checkNotPaused()); err != nil {
		return nil, err
	}

	driver, err := w.watchdog.openDriver(ctx, req)
	if w.refusesCluster(req, err) {
		return nil, w.leaveRole(ctx, role)
	}
	if err != nil {
		err = fmt.Errorf("open driver: %w", err)
		if ctx.Err() == nil {
			w.status.noteProblem(err.Error())
		}
	}
	return driver, err
}

func (w *worker) openRequest(lease driverhost.Deadline) driverhost.OpenRequest {
	req := driverhost.OpenRequest{
		Node: w.svc.Node, Host: w.svc.Host, Logger: w.logger.Named("driver"), Lease: lease,
		OnStuck: w.status.noteStuck, Lock: w.status.acquireLock, Save: w.saver.save, Identities: map[string]string{},
	}
	if w.cfg.OnCall != nil {
		req.OnCall = func(c driverhost.Call) { w.cfg.OnCall(w.svc.Host, c) }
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
func (w *worker) checkCapabilities(has driverhost.Capabilities) error {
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

// serveDriver makes the calls to an open driver until ctx ends, the driver is lost, or the
// storage turns out to be foreign.
func (w *worker) serveDriver(ctx context.Context, driver driverhost.Process) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel(context.Canceled)

	// The new driver knows no site. Its gate stays closed until the switch task has told it one (G10).
	w.gate.setTold(0)
	w.tasks.setCapabilities(driver.Capabilities())
	w.sites.attachDriver(driver)
	defer w.sites.detachDriver()

	cleaner := &snapshotCleaner{member: w.member, status: w.status, records: w.records, driver: driver}
	verifier := &replicaVerifier{
		member: w.member, status: w.status, records: w.records, measurements: w.measurements, process: driver,
	}
	confirmer := &replicaConfirmer{member: w.member, measurements: w.measurements}
	if compares, ok := driver.(driverhost.Verifier); ok && driver.Capabilities().Verify {
		confirmer.comparer = &changeComparer{member: w.member, status: w.status, records: w.records, process: driver, driver: compares}
	}

	points := &pointRunner{member: w.member, status: w.status, measurements: w.measurements}

	// These loops run beside the failover tasks, and end with this driver.
	wg.Go(func() { w.awaitLoss(ctx, driver, cancel) })
	wg.Go(func() { w.watchdog.killHungDriver(ctx, driver) })
	wg.Go(func() { w.operations.run(ctx, driver) })
	wg.Go(func() { w.reprotector.run(ctx, driver) })
	wg.Go(func() { cleaner.run(ctx) })
	wg.Go(func() { w.monitor.run(ctx, driver) })
	wg.Go(func() { w.periodicWork.run(ctx, driver) })
	wg.Go(func() { verifier.run(ctx) })
	wg.Go(func() { confirmer.run(ctx) })
	wg.Go(func() { points.run(ctx, driver) })
	wg.Go(func() { w.measureRetained(ctx, driver) })
	wg.Go(func() {
		(&rollbackSharer{member: w.member, status: w.status, measurements: w.measurements}).run(ctx, driver)
	})
	wg.Go(func() { w.importChecker.run(ctx, driver) })
	wg.Go(func() { w.requests.run(ctx, driver) })
	return w.taskRunner.run(ctx, driver)
}

// awaitLoss cancels all work when the driver has ended. What the driver was told is lost
// with it.
func (w *worker) awaitLoss(ctx context.Context, driver driverhost.Process, cancel context.CancelCauseFunc) {
	select {
	case <-driver.Lost():
		w.gate.setTold(0)
		cancel(driverhost.ErrDriverLost)
	case <-ctx.Done():
	}
}

// ready returns why the service does not work at the committed site, or has not reported
// that it does.
func (w *worker) ready() error {
	if err := cmp.Or(w.status.problem(), w.status.checkOwnership()); err != nil {
		return err
	}

	var ahead, refused string
	var behind bool
	w.state.View(func(s *fsm.State) {
		svc, _ := s.Service(w.svc.Host)
		cl, _ := s.Cluster(svc.ClusterName())
		ahead = explain.Refusal(s.AheadReason(svc.ClusterName()))
		behind = svc.Reported.Epoch != cl.Epoch
		if !behind {
			refused = svc.Reported.Error
		}
	})
	if ahead != "" {
		return fmt.Errorf("%w: %s", fsm.ErrAhead, ahead)
	}

	// A service is ready if its gate is open, or is closed for a reason that the service cannot change.
	err := w.gate.admits(fsm.CallFreeze)
	switch {
	case errors.Is(err, fsm.ErrFailingOver), errors.Is(err, fsm.ErrHeld), errors.Is(err, fsm.ErrMoving):
		return nil
	case w.role() == fsm.RoleStandby && !errors.Is(err, errNoLease):
		return nil
	case refused != "" && (err == nil || errors.Is(err, fsm.ErrBehind)):
		return errors.New(refused)
	case err == nil && behind:
		return fsm.ErrBehind
	}
	return err
}
