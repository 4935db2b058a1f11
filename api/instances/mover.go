package instances

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// placementTimeout is how long a move waits for Placement. After that it assumes that only this node cannot
	// reach Placement, and continues without knowing the capacity.
	placementTimeout = 4 * time.Minute
	// groupsTimeout is how long a move waits for the server groups before it continues without them.
	groupsTimeout = 20 * time.Second
	// drillCleanupTimeout is how long servers without capacity wait for a drill to delete its test instances.
	drillCleanupTimeout = 2 * time.Minute
)

// Log is the replicated log.
type Log interface {
	// Applied returns a state that never changes.
	Applied() *fsm.State
	// Propose returns once this node has applied the command.
	Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error)
}

// Mover runs the steps that list, stop, move and start servers.
type Mover struct {
	Compute Compute
	Log     Log
	// Disconnect makes the driver end the connection of an attachment. It may be nil.
	Disconnect func(ctx context.Context, cluster string, a fsm.Attachment) error
	// Disks may be nil if no cluster replicates Nova's own disks.
	Disks DiskGate

	kept atomic.Pointer[preparation] // for the step after the switch
}

// Do runs a claimed attempt at a step, and is safe for concurrent use. The context must end with the
// member's lease. A failed server is not an error: its record says why, and the log then fails the step.
func (m *Mover) Do(ctx context.Context, task fsm.StepTask) error {
	var requests atomic.Uint64
	for {
		run, ok := m.Log.Applied().Run(task.Run)
		if !ok {
			return fmt.Errorf("run %s: %w", task.Run, fsm.ErrStale)
		}
		w := m.newStepWorker(&run, task, &requests)
		err := w.work(ctx)

		// If an operator has declared further hosts lost, begin again as a successor would.
		if ctx.Err() != nil || !w.isAmended() {
			return err
		}
	}
}

// isAmended reports whether the run has other options than when the worker began. See [fsm.AmendRun].
func (w *stepWorker) isAmended() bool {
	now, _ := w.Log.Applied().Run(w.task.Run)
	return !w.options.Declares(now.Options)
}

// work runs the step until it has ended, or the run is amended.
func (w *stepWorker) work(ctx context.Context) error {
	task := w.task
	defer w.jobs.goroutines.Wait()
	w.lock()
	defer w.unlock()

	// Every step looks for its servers again, because tenants attach volumes during a run.
	if err := w.awaitControlPlane(ctx); err != nil {
		return err
	}
	if task.Kind == fsm.StepStart {
		return w.restartAll(ctx)
	}
	if err := w.commitRecords(ctx); err != nil {
		return err
	}

	// A server that is already failed at the first attempt has just used its tries in a peer run.
	// An automatic retry leaves blocked servers to the operator: a host may have come back since the fence.
	w.keepOnly(func(t *trackedServer) bool {
		failedInPeerRun := t.State == fsm.ServerFailed && task.Attempt <= 1
		awaitsOperator := t.State == fsm.ServerBlocked && w.run.Steps[task.Step].Retries > 0
		return t.State != fsm.ServerFollowed && !failedInPeerRun && !awaitsOperator
	})

	if task.Kind == fsm.StepMove {
		if err := w.moveAll(ctx); err != nil {
			return err
		}
		err := w.verifyReachability(ctx)
		return cmp.Or(err, w.removeSpentConsents(ctx), w.checkAllListed())
	}

	// A blocked server ends a planned failover before any guest is stopped.
	if !w.Forced {
		if err := w.plan.Refusal(); err != nil {
			return err
		}
	}
	if task.Kind == fsm.StepStop {
		if err := w.stopAll(ctx); err != nil {
			return err
		}
	}
	w.keepPreparation()
	return nil
}

func (w *stepWorker) isMove() bool { return w.task.Kind == fsm.StepMove }

func (w *stepWorker) isStop() bool { return w.task.Kind == fsm.StepStop }

// stepWorker runs one attempt at a step. Its decisions depend on Nova and the log, so another member
// can take over at any point.
type stepWorker struct {
	*Mover
	planner

	task     fsm.StepTask
	run      fsm.Run        // as it was before the servers were listed
	options  fsm.RunOptions // from which the question was made
	began    time.Time
	requests *atomic.Uint64 // numbers the request ids of log entries

	plan    Plan                      // from the last listing
	tracked []*trackedServer          // the servers that the step works on, in order
	byID    map[string]*trackedServer // every listed server

	tiers   bootTiers
	retries tierRetries

	busyServers []string // of all clusters of the site; see checkServersIdle

	owner chan struct{} // the lock; see mover_jobs.go
	jobs  jobQueue

	hostFailures hostFailures
	forcedDown   map[string]*forceDownRequest // by host

	throttle           throttle
	readsSingly        bool                               // see mover_polling.go
	recheckAfter       time.Duration                      // in this round; see skipRounds
	currentAttachments func() map[string][]fsm.Attachment // by server, when this round first asks

	isOutdated        bool // the ledger contradicts what Nova has done since the survey
	isBlockedBySurvey bool // see dependsOnSurvey

	reachabilityNoted   map[string]bool // by server; see noteUnreachable
	reachabilityNotedAt time.Time
	networkCheck        *networkCheck // nil unless one runs

	surveyedAt     time.Time // when Nova first answered
	novaAPI        responsiveness
	novaLists      responsiveness
	placement      serviceHealth
	keystone       serviceHealth
	novaFault      string    // why the whole step waits
	advancedAt     time.Time // see noteAdvances
	committedFault string    // see [fsm.ReportServers.Fault]
}

func (m *Mover) newStepWorker(run *fsm.Run, task fsm.StepTask, requests *atomic.Uint64) *stepWorker {
	q := Question{
		Cluster:   run.Cluster,
		Forced:    run.Mode == fsm.Forced,
		LostHosts: run.DeadHosts(),
		Leave:     run.Options.Leave,

		OldDisksRemoved: run.Options.OldDisksRemoved,
	}

	if task.Kind == fsm.StepList || task.Kind == fsm.StepStop { // the volumes may not have switched yet
		q.Target = run.Target
	}
	if task.Kind != fsm.StepStart { // a start step means that the cluster stays at its site
		q.HostsOff = run.Options.HostsOff
		q.With = run.Options.With
	}

	step := run.Steps[task.Step]
	retried := step.Tries < step.Attempt
	return &stepWorker{
		Mover:             m,
		Question:          q,
		Survey:            &Survey{nova: m.Compute, isForOnePlan: true, isForRun: true, needsProof: task.Kind == fsm.StepList && !q.Forced},
		peersPending:      run.Kind == fsm.RunFailover && (!retried || run.Auto != nil),
		unusedAttachments: map[string]bool{},
		task:              task,
		run:               *run,
		options:           run.Options,
		began:             time.Now(),
		requests:          requests,

		owner:             make(chan struct{}, 1),
		hostFailures:      hostFailures{},
		forcedDown:        map[string]*forceDownRequest{},
		reachabilityNoted: map[string]bool{},
	}
}

// checkSurvey returns an error while a move should wait for a missing part of the survey.
func (w *stepWorker) checkSurvey() error {
	if w.surveyedAt.IsZero() {
		w.surveyedAt = time.Now()
	}
	worthWaiting := func(err error, timeout time.Duration) bool {
		return w.task.Kind == fsm.StepMove && err != nil && !errors.Is(err, ErrRefused) && time.Since(w.surveyedAt) < timeout
	}
	switch {
	case w.cellDown: // Nova's lists of hypervisors and groups need every cell
		return nil
	case worthWaiting(w.capacityErr, placementTimeout):
		return w.capacityErr
	case worthWaiting(w.groupsErr, groupsTimeout):
		return w.groupsErr
	}
	return nil
}

// listServers surveys the cloud, plans, and replaces the tracked servers.
func (w *stepWorker) listServers(ctx context.Context) error {
	w.prepared = nil
	if err := w.read(ctx); err != nil {
		return err
	}
	if err := w.checkSurvey(); err != nil {
		return err
	}
	return w.trackPlannedServers(ctx)
}

// trackPlannedServers plans from the survey, and replaces the tracked servers.
func (w *stepWorker) trackPlannedServers(ctx context.Context) error {
	w.refreshState()
	plan, candidates, err := w.buildPlan(ctx, w.recordedServers)
	if err != nil {
		return err
	}

	w.plan = plan
	w.byID = map[string]*trackedServer{}
	w.tracked = nil
	w.busyServers = nil
	w.isBlockedBySurvey = false

	// The record of a server that was deleted during the run still needs a final state.
	for _, s := range w.deleted {
		if _, recorded := w.run.Server(s.ID); recorded {
			w.trackServer(s)
		}
	}
	w.trackForgottenServers(ctx)

	// A move includes the servers of peer runs, so that the whole site moves in one priority order.
	for _, c := range candidates {
		if hasNote(c.Doubts, codeTask) && Action(c.record.Sent) != Stop {
			w.busyServers = append(w.busyServers, c.ID)
		}
		if c.exceedsRun || (c.peerOnly && w.task.Kind != fsm.StepMove) {
			continue
		}
		w.isBlockedBySurvey = w.isBlockedBySurvey || slices.ContainsFunc(c.Obstacles, dependsOnSurvey)
		t := w.trackServer(c.server)
		t.notePlan(c)
		t.peerOnly = c.peerOnly
		t.localDisk = c.hasLocalDisk(c.server) && !c.replicas.switched
		if t.ID == "" || w.task.Kind == fsm.StepList {
			t.initRecord(c)
		}
	}
	return nil
}

// recordedServers returns the server records of a cluster's open run.
func (w *stepWorker) recordedServers(cluster string) []fsm.RunServer {
	if cluster == w.Cluster {
		return w.run.Servers
	}
	other, _ := w.state.OpenRun(cluster)
	return other.Servers
}

func (w *stepWorker) trackServer(s *Server) *trackedServer {
	record, _ := w.run.Server(s.ID)
	t := &trackedServer{RunServer: record, committed: record, tries: map[Action]int{}, request: &sentRequest{}, mayStayOff: w.mayStayOff}
	t.observe(*s)
	w.tracked = append(w.tracked, t)
	w.byID[s.ID] = t
	return t
}

// keepOnly excludes the unwanted servers from the step, without changing their records.
func (w *stepWorker) keepOnly(wanted func(*trackedServer) bool) {
	for _, t := range w.tracked {
		t.done = !wanted(t)
	}
	w.tracked = slices.DeleteFunc(w.tracked, func(t *trackedServer) bool { return t.done })
}
