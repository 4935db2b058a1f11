package instances

import "github.com/lockstep-storage/lockstep/fsm"

// This file decides the next Nova action for an idle server. The mover keeps no position in a sequence:
// each round looks the server's vm_state up again, so another member can resume at any point.
// The server's record in the run passes through these states:
//
//	stop step   waiting -> stopping -> stopped            stopTransitions
//	move step   waiting or stopped -> moving -> followed  moveTransitions, then reconnectedTransitions
//	start step  stopped -> restarted                      restartTransitions
//
// Instead, the planner may end a server as current, left or blocked. A timeout or a refusal by Nova
// ends it as failed, see mover_action.go.

// transition is a row of a state table.
type transition struct {
	vmState string
	when    func(*trackedServer) bool
	then    nextAction
}

// nextAction returns the action that a server needs, or noAction if the server must wait or has finished.
type nextAction func(*trackedServer) Action

const (
	// anyState matches every vm_state in a state table.
	anyState = "*"

	noAction Action = ""
	// verify is never sent to Nova. The mover checks the attachments, and ends the server as followed.
	verify Action = "verify"
)

// stopTransitions shuts the guests down before a planned failover, so that none writes.
func (w *stepWorker) stopTransitions() []transition {
	hostNotLost := func(t *trackedServer) bool { return !w.hostLost(t.server.Host) }
	return []transition{
		{Resized, hostNotLost, perform(Confirm)},
		{Active, hostNotLost, perform(Stop)},
		{Broken, hostNotLost, perform(Stop)},
		{anyState, touchedByRun, finishAs(fsm.ServerStopped)},
		{anyState, always, finishUnchanged}, // the guest was already off
	}
}

// restartTransitions starts the guests again if the planned failover does not happen.
func restartTransitions() []transition {
	return []transition{
		{Stopped, always, perform(Start)},
		{Offloaded, always, perform(Unshelve)},
		{Active, always, finishAs(fsm.ServerRestarted)},
		{anyState, always, failWith("the instance cannot be started")},
	}
}

// moveTransitions makes Nova replace the attachments of a server, by the method that the planner chose.
func (w *stepWorker) moveTransitions() []transition {
	return []transition{
		{anyState, methodIs(fsm.WayDelete), perform(Delete)},
		{anyState, evacuatesAfterReset, perform(Reset)},

		// Continue a method that has begun.
		{Offloaded, shelvedByOwner, finishAs(fsm.ServerCurrent)},
		{Offloaded, always, perform(Unshelve)},
		{Shelved, always, perform(Offload)},
		{Resized, w.sourceIsLost, perform(Reset)},
		{Resized, w.sourceIsDown, w.blockConfirmation},
		{Resized, always, perform(Confirm)},

		// Begin the method.
		{anyState, methodIs(fsm.WayEvacuate), perform(Evacuate)},
		{Broken, lacksItsDirectory, blockWithoutDirectory},
		{Broken, always, perform(Stop)}, // Nova neither shelves nor migrates a server in error
		{Active, migratesSwitchedOff, perform(Stop)},
		{anyState, methodIs(fsm.WayShelve), perform(Shelve)},
		{anyState, methodIs(fsm.WayMigrate), perform(Migrate)},
	}
}

// sourceIsLost and sourceIsDown hold for a migration that cannot be confirmed, because only its source can do that.
func (w *stepWorker) sourceIsLost(t *trackedServer) bool {
	return t.awaitsConfirmation() && w.hostLost(t.Host) && !w.hosts.alive[t.Host]
}

func (w *stepWorker) sourceIsDown(t *trackedServer) bool {
	return t.awaitsConfirmation() && w.hostDown(t.Host) && !w.hosts.inOutage()
}

// reconnectedTransitions restores the original power state of a server that has its new attachments.
func (w *stepWorker) reconnectedTransitions() []transition {
	return []transition{
		{Resized, w.sourceIsLost, perform(Reset)},
		{Resized, w.sourceIsDown, w.blockConfirmation},
		{Resized, migratedByRun, perform(Confirm)},
		{Broken, always, perform(Stop)}, // clears the error
		{Active, bootedByMove, perform(Stop)},
		{Active, activeWithoutGuest, perform(Stop)},
		{Active, w.differsFromLog, perform(Stop)},
		{Active, always, perform(verify)},
		{Stopped, w.differsFromLog, w.nextVolumeChange},
		{Stopped, (*trackedServer).runsAfterMove, perform(Start)},
		{Stopped, neverStartedOnItsHost, perform(Start)},
		{Stopped, always, perform(verify)},
		{Offloaded, always, blockAfterFailedUnshelve},
		{SoftDeleted, always, finishAs(fsm.ServerCurrent)},
	}
}

// applyTransition applies the first row that matches. If no row does, the server waits.
func applyTransition(table []transition, t *trackedServer) Action {
	for _, row := range table {
		stateMatches := row.vmState == anyState || row.vmState == t.server.State
		if stateMatches && row.when(t) {
			return row.then(t)
		}
	}
	return noAction
}

// The values of the "when" column follow.

func always(*trackedServer) bool { return true }

func touchedByRun(t *trackedServer) bool { return t.lastAction() != noAction }

// migratesSwitchedOff holds for a server that is to stay off. Only the migration of a stopped server boots no guest.
func migratesSwitchedOff(t *trackedServer) bool { return t.StaysOff && t.Way == fsm.WayMigrate }

func shelvedByOwner(t *trackedServer) bool { return !t.Running && !t.lastAction().isShelveStep() }

func migratedByRun(t *trackedServer) bool { return t.lastAction().isMigrateStep() }

func evacuatesAfterReset(t *trackedServer) bool {
	return t.Way == fsm.WayEvacuate && t.server.needsResetToEvacuate()
}

func methodIs(method fsm.ServerWay) func(*trackedServer) bool {
	return func(t *trackedServer) bool { return t.Way == method }
}

// bootedByMove holds for a server that is to be off, and that its move may have started. An unshelve boots
// every server, an evacuation boots one that is in error, and see [neverStartedOnItsHost].
func bootedByMove(t *trackedServer) bool {
	stopIntended := t.lastAction() == Stop && t.requestInFlight()
	boots := t.EvacuationIntended() || t.lastAction() == Start || t.tries[Start] > 0 || stopIntended
	return !t.runsAfterMove() && (boots || t.Way == fsm.WayShelve) //mutant:stopped-server-left-running
}

// neverStartedOnItsHost holds after a failed migration. Only a start creates the guest that the next move needs.
func neverStartedOnItsHost(t *trackedServer) bool { return t.server.NoGuest }

// activeWithoutGuest holds after a repeated migration. Nova forgets the power state in the failed
// attempt, and then calls the server active without starting it.
func activeWithoutGuest(t *trackedServer) bool { return !t.server.PoweredOn && t.Way == fsm.WayMigrate }

// The values of the "then" column follow.

func perform(action Action) nextAction {
	return func(*trackedServer) Action { return action }
}

func finishAs(state fsm.ServerState) nextAction {
	return func(t *trackedServer) Action {
		t.finish(state, "")
		return noAction
	}
}

func finishUnchanged(t *trackedServer) Action {
	t.done = true
	return noAction
}

// blockAfterFailedUnshelve needs an operator, because the host may have a guest that is paused or off.
func blockAfterFailedUnshelve(t *trackedServer) Action {
	t.finish(fsm.ServerBlocked, "an unshelve has failed after connecting the volumes: make sure that compute host "+
		t.server.Host+" has no guest of the instance, run `openstack server unshelve "+t.ID+"`, and retry")
	return noAction
}

func (w *stepWorker) blockConfirmation(t *trackedServer) Action {
	t.finish(fsm.ServerBlocked, "the instance's migration cannot be confirmed, because compute host "+t.Host+
		" is down: bring it back and retry, or "+w.declareLost(t.Host))
	return noAction
}

func failWith(problem string) nextAction {
	return func(t *trackedServer) Action {
		t.fail(problem)
		return noAction
	}
}
