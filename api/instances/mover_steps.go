package instances

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// stopAll is the stop step, which precedes a planned failover.
func (w *stepWorker) stopAll(ctx context.Context) error {
	if err := w.awaitPeerRuns(ctx); err != nil {
		return err
	}
	if err := w.retryNova(ctx, w.checkServersIdle); err != nil {
		return err
	}
	slices.Reverse(w.tracked) // the servers with the highest priority stop last
	return w.runRounds(ctx, fsm.ServerStopping, w.nextStopAction)
}

// checkServersIdle returns an error while Nova has a task for a server that must be stopped. That task may
// never end, and the other guests would be off meanwhile.
func (w *stepWorker) checkServersIdle(ctx context.Context) error {
	if slices.ContainsFunc(w.tracked, func(t *trackedServer) bool { return t.lastAction() == Stop }) {
		return nil // an earlier attempt has begun to stop them
	}
	for len(w.busyServers) > 0 {
		s, err := w.Compute.Server(ctx, w.busyServers[0])
		if err != nil {
			return err
		}
		if w.hasTaskToAwait(&s) {
			return fmt.Errorf("no instance is stopped yet, because of %s: %s",
				describeServers(cmp.Or(s.Name, s.ID), 1), taskDoubt(&s).Message)
		}
		w.busyServers = w.busyServers[1:]
	}
	return nil
}

func (w *stepWorker) nextStopAction(t *trackedServer) Action {
	w.reassess(t)
	if t.done {
		return noAction
	}
	return applyTransition(w.stopTransitions(), t)
}

// restartAll is the start step, which undoes the stop step if the failover does not happen.
func (w *stepWorker) restartAll(ctx context.Context) error {
	w.keepOnly(func(t *trackedServer) bool { return touchedByRun(t) && t.Running && !t.State.Settled() })
	return w.runRounds(ctx, fsm.ServerStopped, w.nextRestartAction)
}

func (w *stepWorker) nextRestartAction(t *trackedServer) Action {
	if problem := w.restartProblem(t); problem != "" {
		t.finish(fsm.ServerFailed, problem)
		return noAction
	}
	return applyTransition(restartTransitions(), t)
}

// restartProblem returns why a server must not be started where it is, or "".
func (w *stepWorker) restartProblem(t *trackedServer) string {
	s := &t.server
	d := w.inspectDisks(s, &t.RunServer)
	reusesConnections := s.State != Offloaded // an unshelve fetches new ones
	switch {
	case reusesConnections && d.stale && !d.outdated:
		return "the instance stays off, because its other cluster has switched: " +
			"cancel this run, and repeat the failover, or fail that cluster back"
	case reusesConnections && !d.connectionsCurrent(), !d.replicas.areOnItsHost():
		return "the instance was not recovered after an earlier failover, and the guest may be off: " +
			"cancel this run, and run `lockstep instances recover " + w.Cluster + "`"
	case w.hostLost(s.Host) || w.hostDown(s.Host):
		return "compute host " + s.Host + " is down: bring it back, and run `openstack server start " + t.ID + "`"
	}
	return ""
}

// moveAll is the move step, which recovers the servers after a failover.
func (w *stepWorker) moveAll(ctx context.Context) error {
	// Prepare Nova: its scheduler must use the hosts of the active site.
	if err := w.retryNova(ctx, w.openActiveAggregates); err != nil {
		return err
	}

	if err := w.runMoveRounds(ctx); err != nil {
		return err
	}
	if err := w.retryAfterDrillCleanup(ctx); err != nil {
		return err
	}

	// Mistyped names are reported last, so that they delay no server. Only the operator's names are
	// checked, because a fence may also name machines that are not compute hosts.
	plan := w.plan
	plan.UnknownHosts = w.hosts.unknownNames(w.run.Options.LostHosts)
	return cmp.Or(plan.Mistake(), plan.excessError(w.Cluster))
}

func (w *stepWorker) nextMoveAction(t *trackedServer) Action {
	c := w.assessServer(&t.server, t.RunServer)
	if w.isReconnected(c) {
		return applyTransition(w.reconnectedTransitions(), t)
	}

	// What is left to repair on the new host needs a stopped server.
	needsStop := t.server.State == Broken || (t.server.State == Active && t.hasOldConnections)
	if c.arrived && c.Outlook == Follows && needsStop {
		return Stop
	}

	// Plan the server again, because hosts and volumes may have changed since the last round.
	if t.migrationRefused() || (t.migrationFailed() && !t.localDisk) {
		t.Way = fsm.WayShelve
	}
	w.reassess(t)
	if t.done || c.staysOnItsHost() || w.awaitsHeartbeat(t.server.Host) {
		return noAction
	}

	action := applyTransition(w.moveTransitions(), t)
	if action.choosesHost() && w.destinationMayBeDead(t) {
		return noAction
	}
	return action
}

// reassess updates the method and the destination of a server. It finishes a server that will not move.
func (w *stepWorker) reassess(t *trackedServer) {
	c := w.assessServer(&t.server, t.RunServer)
	w.completeVerdict(c)
	t.applyVerdict(c)
	switch c.Outlook {
	case Current:
		t.finish(fsm.ServerCurrent, "")
	case Left:
		if !c.Deletes() {
			t.finish(fsm.ServerLeft, c.leftBecause)
		}
	case Blocked:
		w.block(t, c)
	}
}

// destinationMayBeDead reports whether Nova could put a server on a host that is not known to be alive.
func (w *stepWorker) destinationMayBeDead(t *trackedServer) bool {
	mayBeDead := func(h Host) bool {
		return w.awaitsHeartbeat(h.Name) || w.lossUnconfirmed(h.Name) || w.awaitsForceDown(h.Name)
	}
	if t.destination.Host == "" {
		return w.hosts.anySchedulable(mayBeDead)
	}
	host := w.hosts.byName[t.destination.Host]
	return host.Up && !host.Disabled && mayBeDead(host)
}

// awaitsHeartbeat reports whether a host must send a heartbeat before it gets work, which would hang
// on a dead host. A list of the lost hosts avoids that wait, unless it is visibly wrong.
func (w *stepWorker) awaitsHeartbeat(host string) bool {
	if !w.Forced || w.hostLost(host) || !w.hosts.upWithoutHeartbeat(host) {
		return false
	}
	for name := range w.lostHostSet {
		if w.hosts.alive[name] || w.hosts.byName[name].Name == "" {
			return true
		}
	}
	return len(w.lostHostSet) == 0
}

// retryAfterDrillCleanup gives the capacity of a drill's test instances to the blocked servers. The
// failover has ended that drill, but the other servers did not wait for its clean-up.
func (w *stepWorker) retryAfterDrillCleanup(ctx context.Context) error {
	if len(w.testInstances) == 0 {
		return nil
	}
	for began := time.Now(); time.Since(began) < drillCleanupTimeout && w.hasTestInstances(ctx); {
		if err := pause(ctx, time.Second); err != nil {
			return err
		}
	}

	if err := w.planAgain(ctx); err != nil {
		return err
	}
	w.keepOnly(func(t *trackedServer) bool { return t.peerOnly || t.State == fsm.ServerBlocked })
	return w.runMoveRounds(ctx)
}

// hasTestInstances reports whether one that competes for capacity may still exist.
func (w *stepWorker) hasTestInstances(ctx context.Context) bool {
	return slices.ContainsFunc(w.testInstances, func(id string) bool {
		s, err := w.Compute.Server(ctx, id)
		return err != nil || s.State != Deleted
	})
}

// planAgain replaces the tracked servers, from the current records and capacity.
func (w *stepWorker) planAgain(ctx context.Context) error {
	w.run, _ = w.state.Run(w.run.ID)
	return w.retryNova(ctx, w.listServers)
}
