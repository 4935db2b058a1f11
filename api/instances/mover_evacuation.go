package instances

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Nova never ends an evacuation whose message was lost, or whose host has restarted. The mover resets such a
// server to ERROR, and evacuates it again. The timeouts below only avoid disturbing a slow evacuation. These
// facts keep a server from starting twice, even if the first evacuation is still alive:
//
//  1. Nova advances the task by compare-and-set, so a reset stops an evacuation that has not begun to spawn.
//  2. Nova completes all attachments before it spawns, so the log shows each host that may have a guest.
//  3. The server then goes only to that host, which refuses it if the guest exists: see [planner.guestHost].
//     For the one exception, see [stepWorker.releaseFromGuestHost].

const (
	// stalledAfter is how long an evacuation may show no progress before the mover watches it.
	stalledAfter = 30 * time.Second
	// abandonedAfter is how long Nova must have worked, without advancing an evacuation, before a reset.
	abandonedAfter = 35 * time.Second
	// taskTimeout applies once a host has taken the task. It outlasts two of Nova's RPC timeouts.
	taskTimeout = 130 * time.Second
	// backlogTimeout applies while other servers advance. A host claims resources for one server at a time, and
	// a queued evacuation looks like a dropped one. If it fails late, it also breaks its repetition.
	backlogTimeout = 4 * time.Minute
	// spawnTimeout outlasts the 300 s for which Nova waits for Neutron.
	spawnTimeout = 6 * time.Minute
	// destinationTimeout is how long an evacuation waits for a destination that is down.
	destinationTimeout = 5 * time.Minute
	// resetSettleTime lets a surviving evacuation notice the reset before the next one begins.
	resetSettleTime = 10 * time.Second
	// lateFailureTimeout is the least time for which the mover watches a server that has recovered after a reset.
	lateFailureTimeout = 15 * time.Second

	taskRebuilding = "rebuilding" // the first task of an evacuation
	taskSpawning   = "rebuild_spawning"
)

func (s *Server) rebuilding() bool { return strings.HasPrefix(s.Task, "rebuild") }

// decideEvacuation returns Evacuate unless an earlier evacuation may be under way. Only Nova's
// evacuation records show that, because Nova ends the server's task before it changes the host.
func (w *stepWorker) decideEvacuation(ctx context.Context, t *trackedServer) (Action, error) {
	last, err := w.reads().Evacuation(ctx, t.ID)
	if err != nil {
		return noAction, err
	}
	if last.ID != "" { // the server must be idle after its record was read
		unchanged, err := w.isUnchanged(ctx, t)
		if err != nil || !unchanged {
			return noAction, err
		}
	}

	// Mark is Nova's newest record from before the last request, so any other record belongs to that request.
	inError := t.server.State == Broken
	recorded := t.EvacuationIntended() && last.ID != "" && last.ID != t.Mark
	knownToHaveEnded := recorded && (inError || !last.Building)
	pending := t.lastAction() == Evacuate && t.requestInFlight() && !knownToHaveEnded
	idleFor := min(time.Since(t.requestedAt), time.Since(t.progressAt))
	if pending && idleFor < t.evacuationRequestTimeout() { //mutant:evacuated-twice
		if t.request.action != Evacuate || t.responseErr != nil { // otherwise the accepted one is about to end
			w.skipRoundsWithin(t, t.evacuationRequestTimeout()-idleFor)
		}
		return noAction, nil
	}

	// Wait while Nova may still finish an evacuation, or has only just ended one. A guest that Nova has
	// failed to record needs an operator.
	switch {
	case last.Building && !inError && !w.isAbandoned(ctx, t, last):
		return noAction, nil
	case knownToHaveEnded && !last.Failed && idleFor < resetSettleTime:
		return noAction, nil
	case knownToHaveEnded && t.tries[Evacuate] > 0 && strings.Contains(t.server.Fault, "already exists"):
		t.finish(fsm.ServerBlocked, "compute host "+cmp.Or(last.Host, t.NewHost)+" has a guest of the instance, "+
			"which Nova has failed to record: remove that guest with `virsh destroy` and `virsh undefine`, and retry")
		return noAction, nil
	}
	if knownToHaveEnded && t.request.action == Evacuate && t.responseErr != nil { // only its answer was lost
		t.responseErr = nil
		t.triedHostWith = Evacuate
	}
	t.Mark = cmp.Or(last.ID, "none")
	return Evacuate, nil
}

// evacuationRequestTimeout returns how long the last request may still take effect.
func (t *trackedServer) evacuationRequestTimeout() time.Duration {
	if errors.Is(t.responseErr, ErrUnavailable) {
		return requestTimeout
	}
	return unansweredEvacuationTimeout
}

// isUnchanged reads a server again, and reports whether a decision about its last reading still applies.
func (w *stepWorker) isUnchanged(ctx context.Context, t *trackedServer) (bool, error) {
	before := t.server
	err := w.reloadServer(ctx, t)
	return err == nil && before.sameProgress(&t.server), err
}

// decideReset returns Reset if Nova has abandoned the task of an evacuated server.
func (w *stepWorker) decideReset(ctx context.Context, t *trackedServer) (Action, error) {
	s := &t.server

	// Only two kinds of stalled task are reset: an evacuation from a lost host, and a task that follows one.
	evacuating := s.rebuilding() && w.hostLost(s.Host) && !w.hosts.alive[s.Host] && t.Way == fsm.WayEvacuate
	taskLeftOver := s.rebuilding() && s.State == Broken && !w.hostLost(s.Host) // after two evacuations have collided
	finishing := (strings.HasPrefix(s.Task, "powering-") || taskLeftOver) && t.EvacuationIntended() && !t.localDisk
	stalled := min(time.Since(t.progressAt), time.Since(t.requestedAt)) >= stalledAfter
	if w.task.Kind != fsm.StepMove || !stalled || (!evacuating && !finishing) {
		return noAction, nil
	}
	if t.fault == "" && w.mayBeQueued(t) && time.Since(t.progressAt) < taskTimeout {
		return noAction, nil // it keeps its place in the rounds, so that a slow Nova gets no further work
	}

	// A task that stalls because a service is down is not abandoned, and a repetition would stall too.
	if _, err := w.checkServices(ctx); err != nil {
		return noAction, fmt.Errorf("task %s makes no progress: %w", s.Task, err)
	}

	// Find out who works on the task. A rebuild without an evacuation record is the owner's request, which
	// the lost host will never finish.
	work := Evacuation{Host: s.Host, Building: true}
	if evacuating {
		var err error
		if work, err = w.reads().Evacuation(ctx, t.ID); err != nil {
			return noAction, err
		}
	}

	isOwnersRebuild := evacuating && work.ID == "" // Nova records an evacuation before it answers
	if isOwnersRebuild {
		t.addTasks(s.Task)
	}
	if (isOwnersRebuild && !touchedByRun(t)) || w.isAbandoned(ctx, t, work) {
		return Reset, nil
	}

	if s.Task != taskSpawning || time.Since(t.progressAt) >= taskTimeout { // a slow boot is not a fault
		w.blameHost(t, cmp.Or(work.Host, t.NewHost))
		w.postpone(t, "Nova's task "+s.Task+" makes no progress: it is reset and repeated if Nova has dropped it")
	}
	return noAction, nil
}

// watchResetServers reopens the servers that Nova has set to ERROR after their recovery, because an evacuation
// that was reset has arrived after all. It reports whether the step must keep watching.
func (w *stepWorker) watchResetServers() (watching bool) {
	for _, t := range w.tracked {
		switch {
		case !t.isWatched(), t.hasJob():
		case t.server.State == Broken:
			t.reopen()
		case time.Since(t.progressAt) < lateFailureTimeout:
			watching = true
		}
	}
	return watching
}

func (t *trackedServer) isWatched() bool { return t.State == fsm.ServerFollowed && t.tries[Reset] > 0 }

// mayBeQueued reports whether a server may only be waiting behind others, which Nova is still advancing.
func (w *stepWorker) mayBeQueued(t *trackedServer) bool {
	novaAdvances := w.advancedAt.After(t.progressAt) && time.Since(w.advancedAt) < abandonedAfter
	return novaAdvances && time.Since(t.progressAt) < backlogTimeout
}

// noteAdvances records when Nova last advanced a server. Repairs do not count, or each would delay the next.
func (w *stepWorker) noteAdvances() {
	for _, t := range w.tracked {
		if t.tries[Reset] == 0 && t.changedAt.After(w.advancedAt) {
			w.advancedAt = t.changedAt
		}
	}
}

// isAbandoned reports whether Nova has had enough time to advance a task, while its services were working.
func (w *stepWorker) isAbandoned(ctx context.Context, t *trackedServer, work Evacuation) bool {
	failedAt, err := w.checkServices(ctx)
	if err != nil {
		return false
	}
	since := later(failedAt, t.progressAt)

	// Each reset doubles the wait, in case Nova is only slow.
	hasWorked := func(b heartbeats) bool { return b.steadyAfter(since) >= abandonedAfter<<t.tries[Reset] }
	overdue := time.Since(t.progressAt) >= t.timeForTask(work) && !w.mayBeQueued(t)

	// The destination decides. If it is unknown, lost or down, the heartbeats of other hosts show that Nova
	// works. A live one must have worked itself.
	name := cmp.Or(work.Host, t.NewHost)
	host, known := w.hosts.byName[name]
	switch {
	case !known, w.hostLost(name):
		return w.hosts.anyHeartbeats(hasWorked) && overdue
	case !host.Up: // a host that may have spawned the guest is the only possible destination
		return t.server.Task != taskSpawning && host.Silent >= destinationTimeout && w.hosts.anyHeartbeats(hasWorked)
	case !hasWorked(w.hosts.beats[name]):
		return false
	}
	return w.hosts.restartedAfter(name, t.progressAt) || overdue
}

// timeForTask returns how long a working host may need for the server's current task.
func (t *trackedServer) timeForTask(work Evacuation) time.Duration {
	switch {
	case t.server.Task == taskSpawning && t.localDisk: // includes the download of an image
		return diskCopyTimeout / 2
	case t.server.Task == taskSpawning:
		return spawnTimeout
	case t.server.Task == taskRebuilding && !work.Building: // no host has taken it
		return 0
	}
	return taskTimeout
}

// checkDestination returns why Nova could not carry out a move to the server's destination now.
func (w *stepWorker) checkDestination(ctx context.Context, t *trackedServer) error {
	if host := w.hosts.byName[t.destination.Host]; host.hasHeartbeatGap() {
		return fmt.Errorf("compute host %s sends no heartbeats: "+
			"check its nova-compute, nova-conductor and the message bus", host.Name)
	}
	_, err := w.checkPlacement(ctx)
	return err
}
