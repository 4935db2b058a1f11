package instances

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// maxTries is how often Nova may accept one action for a server before the server fails.
	maxTries = 3
	// actionBackoff times the number of tries is the wait before the next try. It outlasts a leader
	// election, which may have caused the failure.
	actionBackoff = 5 * time.Second
	// requestTimeout is how long an unanswered request may still take effect. A repetition after that is
	// safe, because Nova refuses it while the first one runs.
	requestTimeout = 30 * time.Second
	// unansweredEvacuationTimeout is longer, because Nova would accept a second evacuation during the first.
	unansweredEvacuationTimeout = 2 * time.Minute
	// maxIntentAge is how long a decision may wait for its round. It outlasts one list of hosts while a cell is down.
	maxIntentAge = 2 * time.Minute
	// offloadTimeout is how long Nova may take to clear the host of an offloaded server, which it does after the
	// task has ended. If Placement fails in between, it never does.
	offloadTimeout = 3 * time.Minute
)

// prepareAction decides on the next action for a server, and writes that intent into its record.
func (w *stepWorker) prepareAction(ctx context.Context, t *trackedServer, inProgress fsm.ServerState, next nextAction) {
	if t.progressAt.IsZero() {
		t.progressAt = time.Now()
		t.requestedAt = time.Now() // a predecessor may just have sent a request
	}

	// An error alone does not fail the server. Only a refusal or a lack of progress does.
	action, err := w.decideAction(ctx, t, next)
	if err != nil {
		t.lastErr = err // unless Nova has refused, a later round tries again
	}
	if err != nil && t.job.isOverdue {
		t.setbacks++
	}

	switch {
	case t.done:
	case errors.Is(err, ErrRefused):
		t.fail("Nova does not show the instance")
	case t.timedOut():
		t.failAfterTimeout()
		if w.unattended() {
			t.transientFault = t.Problem
		}
	case err != nil:
		w.postpone(t, err.Error())
	case action != noAction:
		// The round commits this record before it sends the action, so a successor knows what Nova may have got.
		t.intent = action
		w.noteRequests(t)
		t.State = inProgress
		t.Problem = ""
		if t.tries[action] > 0 { // Nova has accepted it before, and has then failed
			t.Problem = t.retryProblem(action)
		}
		t.Sent = string(action)
		t.SentAt = fsm.TimeOf(time.Now())
		w.recordDestination(t)
	}
}

// recordDestination records where the intended action takes a server.
func (w *stepWorker) recordDestination(t *trackedServer) {
	if t.intent == Reset {
		return
	}
	t.LostZone = ""
	if !t.intent.choosesHost() {
		return
	}

	t.NewHost = t.destination.Host
	if t.intent == Evacuate && t.changesZone {
		t.LostZone = w.hosts.byName[t.server.Host].Zone
	}
}

// decideAction returns the action to send now, or noAction. It consults the step's state table only
// for a server that is idle and safe to act on.
func (w *stepWorker) decideAction(ctx context.Context, t *trackedServer, next nextAction) (Action, error) {
	// Decide only from a recent reading. One from the inventory may be outdated.
	if t.server.isCached || time.Since(t.observedAt) > maxServerAge || t.server.State == unknown {
		if err := w.reloadServer(ctx, t); err != nil {
			return noAction, err
		}
		w.noteRequestEnd(ctx, t)
	}
	if t.server.State == Deleted {
		return noAction, w.finishDeleted(ctx, t)
	}

	// The operator may have named the wrong host, or the host may be on again. An evacuation would
	// then start a second guest on the same disks.
	if w.lossUnconfirmed(t.server.Host) { //mutant:evacuated-before-a-missed-heartbeat
		t.Problem = "compute host " + t.server.Host + " is named as lost, and must miss a heartbeat first"
		return noAction, nil
	}
	if err := w.checkHostWorks(t); err != nil {
		return noAction, err
	}

	// Send nothing while Nova still works on the server or its volumes. Only a task that Nova has abandoned is reset.
	w.judgeEndlessTask(t)
	if t.done {
		return noAction, nil
	}
	if w.novaIsBusy(t) {
		if !touchedByRun(t) && !w.hostLost(t.server.Host) { // the task is its owner's, and may take long
			w.skipRounds(t)
		}
		return w.decideReset(ctx, t)
	}
	if isChanging, err := w.awaitsVolumeChange(ctx, t); err != nil || isChanging {
		return noAction, err
	}

	// A repair outdates this round's state, so the server then waits for the next round.
	if wait, err := w.repairInPlace(ctx, t); err != nil || wait {
		return noAction, err
	}
	changed, err := w.repairAttachments(ctx, t)
	if err != nil || changed {
		return noAction, err
	}

	// The server is idle, so the step's table says what comes next.
	admittedFor := t.plannedHost
	action := next(t)
	switch {
	case action == verify:
		w.removeLeftovers(ctx, t)
		err := w.verifyAttachments(ctx, t)
		w.noteForeignVolume(t)
		return noAction, err
	case t.beginsBackoff(action), w.beginsTierWait(t, action):
		return noAction, nil
	}
	return w.checkAction(ctx, t, action, admittedFor)
}

// checkAction returns an action if Nova and the storage are ready for it, and otherwise noAction. The server has
// its place in the rounds for the host admittedFor.
func (w *stepWorker) checkAction(ctx context.Context, t *trackedServer, action Action, admittedFor string) (Action, error) {
	if action.choosesHost() {
		if err := w.checkDestination(ctx, t); err != nil {
			return noAction, err
		}
	}
	if err := w.checkVolumeOperations(t, action); err != nil {
		return noAction, err
	}

	// An evacuation needs more than an idle server: an earlier one may still be under way.
	markBefore := t.Mark
	if action == Evacuate {
		decided, err := w.decideEvacuation(ctx, t)
		if decided != Evacuate {
			return decided, err
		}
	}

	// A server that goes to another host needs a place there. Among avoided hosts it would change forever.
	if action.choosesHost() {
		w.replaceFailingHost(ctx, t, action)
	}
	if t.done || (t.plannedHost != admittedFor && !w.avoidsHost(t.plannedHost)) {
		t.Mark = markBefore
		t.isUnderWay = false
		return noAction, nil
	}

	// The ports and the disks come last, because an earlier evacuation may still have been using them.
	isReady, err := w.preparePorts(ctx, t, action)
	if isReady {
		isReady, err = w.passDiskGate(ctx, t, action)
	}
	if !isReady { //mutant:disk-gate-ignored
		t.Mark = markBefore // no evacuation is intended after all
		return noAction, err
	}
	return action, nil
}

func (w *stepWorker) reloadServer(ctx context.Context, t *trackedServer) error {
	s, err := w.reads().Server(ctx, t.ID)
	if err != nil {
		return err
	}
	if t.server.isCached && s.precedes(&t.server) {
		InventoryOf(w.Compute).distrust()
	}

	// Since the survey, Nova may have changed to an older database.
	isFromEarlierSurvey := t.server.isCached || w.prepared != nil
	if isFromEarlierSurvey && s.State == Deleted && w.isMove() && !touchedByRun(t) {
		t.forgottenProblem = w.findForgottenServers(ctx, []*Server{&s})[s.ID].problem
	}
	t.observe(s)
	return nil
}

// novaIsBusy reports whether Nova works on a server, or may be about to.
func (w *stepWorker) novaIsBusy(t *trackedServer) bool {
	s := &t.server
	switch {
	case w.hostLost(s.Host) || w.hostDown(s.Host): // no task can end there, except an evacuation
		return s.rebuilding()
	case s.Task != "", s.State == Offloaded && s.Host != "" && time.Since(t.progressAt) < offloadTimeout:
		return true
	}
	return t.requestInFlight() && !showsEffect(s, t.lastAction()) && time.Since(t.requestedAt) < requestTimeout
}

// showsEffect reports whether a server on a live host shows the effect of an action.
func showsEffect(s *Server, action Action) bool {
	switch action {
	case Stop:
		return s.State == Stopped
	case Start, Unshelve:
		return s.State == Active
	case Shelve:
		return s.State == Offloaded || s.State == Shelved
	case Offload:
		return s.State == Offloaded
	case Migrate:
		return s.State == Resized
	case Reset:
		return s.State == Broken
	case Delete:
		return s.State == Deleted
	case Confirm, Evacuate, Attach, Detach, verify, noAction:
	}
	return s.State != Resized
}

// sendAction sends a committed intent to Nova.
func (w *stepWorker) sendAction(ctx context.Context, t *trackedServer, next nextAction) {
	action := t.intent
	defer func() { t.intent = noAction }()
	if ctx.Err() != nil {
		return
	}

	// The intent is committed, but nothing was sent yet. If it is dropped here, no request is in flight.
	if w.isIntentOutdated(t) || !w.isStillNeeded(ctx, t, action, next) {
		t.clearRequestInFlight()
		return
	}
	if t.tries[action] >= maxTries+t.spareTries {
		t.clearRequestInFlight()
		t.fail(fmt.Sprintf("%s has failed %d times or more", action, maxTries))
		t.transientFault = t.retryProblem(action)
		return
	}

	if action == Reset && !t.server.needsResetToEvacuate() {
		t.hasResetTask = true
	}
	w.throttle.noteRequest(t, action)
	err := w.callNova(ctx, t, action)
	w.throttle.judgeAnswer(t.request, err)
	if errors.Is(err, ErrWouldBoot) {
		t.cancelEarlyEvacuation()
		return
	}
	t.recordResponse(action, err)

	hasShares := false
	if errors.Is(err, ErrNotNow) {
		w.unlocked(func() { hasShares = w.hasShares(ctx, t.ID) })
	}
	switch {
	case err == nil, t.done:
	case hasShares:
		t.finish(fsm.ServerBlocked, shareBlocker().Message)
	default:
		w.postpone(t, fmt.Sprintf("%s: %v", action, err))
	}
}

// isIntentOutdated reports whether an intent has waited too long, or the peer runs have changed since the decision.
func (w *stepWorker) isIntentOutdated(t *trackedServer) bool {
	isOld := time.Since(t.SentAt.Time()) > maxIntentAge
	return t.done || isOld || w.delayOf(t) != nil || !slices.Equal(t.sharedWith, w.sharingRuns(t))
}

// isStillNeeded decides again after the commit of an intent. Before it, this node may not have known the
// attachments that Nova had completed. A commit can also take long enough for a stuck task to end.
func (w *stepWorker) isStillNeeded(ctx context.Context, t *trackedServer, action Action, next nextAction) bool {
	if action == Reset {
		unchanged, _ := w.isUnchanged(ctx, t) // after an error, a later round decides again
		return unchanged
	}
	return next(t) == action
}

// recordResponse records Nova's response to an action. After an error that is not listed here, the
// outcome is unknown and the request stays in flight.
func (t *trackedServer) recordResponse(action Action, err error) {
	t.lastErr = err
	t.responseErr = err
	t.requestedAt = time.Now()
	t.observedAt = time.Time{}
	switch {
	case errors.Is(err, ErrNotNow): // a later round repeats the action, without using a try
		t.clearRequestInFlight()
	case action == Confirm: // no task shows it, and a refusal may only mean that an earlier one is running
	case errors.Is(err, ErrRefused):
		t.clearRequestInFlight()
		t.fail(string(action) + " did not begin")
	case err == nil:
		t.tries[action]++
		t.progressAt = t.requestedAt
		if action != Evacuate { // see decideEvacuation
			t.clearRequestInFlight()
		}
		if action.choosesHost() {
			t.triedHostWith = action
		}
	default: // a single lost request says nothing about the server, and may have had its effect
		t.unanswered++
		t.setbacks = max(t.setbacks, t.unanswered-1)
		if t.unanswered <= maxTries {
			t.progressAt = t.requestedAt
		}
	}
}

func (w *stepWorker) callNova(ctx context.Context, t *trackedServer, action Action) error {
	if err := w.callOffDetachments(ctx, t, action); err != nil {
		return fmt.Errorf("%w: %w", ErrNotNow, err)
	}
	if nova, ok := w.Compute.(DeletionFinisher); ok && action == Delete && t.server.isBeingDeleted() {
		return w.await(func() error { return nova.FinishDeletion(ctx, t.ID) })
	}
	if deleter, ok := w.Compute.(Deleter); ok && action == Delete {
		return w.await(func() error { return deleter.DeleteKeepingVolumes(ctx, t.ID) })
	}

	if action.changesVolume() {
		return w.changeVolume(ctx, t, action)
	}

	// Only a chosen host, or an evacuation that leaves the guest off, needs more than a plain action.
	placer, ok := w.Compute.(Placer)
	to := t.destination
	to.OnlyStopped = action == Evacuate && t.evacuatesEarly
	to.Stopped = to.OnlyStopped || (action == Evacuate && t.evacuatesToStayOff())
	if !ok || !action.choosesHost() || (to.Host == "" && !to.Stopped) {
		return w.await(func() error { return w.Compute.Act(ctx, t.ID, action) })
	}
	if to.Stopped {
		if err := w.clearErrorState(ctx, t); err != nil {
			return err
		}
	}
	return w.await(func() error { return placer.Place(ctx, t.ID, action, to) })
}
