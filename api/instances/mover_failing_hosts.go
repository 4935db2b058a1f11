package instances

import (
	"context"
)

// A host may send heartbeats and still fail every instance, as when it lacks the key to the storage. Such a host
// stays empty, so both the ledger and Nova's scheduler would prefer it.
//
// A host is suspected once several servers have failed there since its last success. Only the first failure of a
// server counts, and only until that server fails elsewhere too. A move fails sooner than it succeeds, so a suspected
// host first gets no further server until its moves have ended. If none of them succeeds, the ledger avoids the host.

// suspiciousFailures is how many servers must fail on a host.
const suspiciousFailures = 3

// hostFailures has the ids of the servers that count against each host.
type hostFailures map[string]map[string]bool

// blameHost notes that a move of a server to a host has failed.
func (w *stepWorker) blameHost(t *trackedServer, host string) {
	switch {
	case host == "" || host == t.failedOn:
	case t.failedOn == "":
		t.failedOn = host
		if w.hostFailures[host] == nil {
			w.hostFailures[host] = map[string]bool{}
		}
		w.hostFailures[host][t.ID] = true
	default:
		delete(w.hostFailures[t.failedOn], t.ID)
	}
}

// failedDestination returns the host to which the last move was to take a server, or "" if that is unknown.
func (w *stepWorker) failedDestination(ctx context.Context, t *trackedServer) string {
	if t.NewHost != "" || t.request.action != Evacuate {
		return t.NewHost
	}
	last, _ := w.reads().Evacuation(ctx, t.ID) // after an error, no host is blamed
	return last.Host
}

// clearHost notes that a move to a host has succeeded.
func (w *stepWorker) clearHost(host string) {
	if w.hostFailures[host] != nil {
		w.hostFailures[host] = nil
	}
}

// judgeHosts closes the suspected hosts that still have moves under way for this round, and avoids the others.
func (w *stepWorker) judgeHosts(load *workload) {
	if w.ledger == nil {
		return
	}
	for host, failed := range w.hostFailures {
		switch {
		case len(failed) < suspiciousFailures:
			w.ledger.SetAvoided(host, false)
		case load.byHost[host] == 0:
			w.avoidHost(host)
		case !w.ledger.Avoids(host):
			load.byHost[host] = load.perHost
		}
	}
}

// avoidHost also names the host in the records of the servers that wait for their retry.
func (w *stepWorker) avoidHost(host string) {
	if w.ledger.Avoids(host) {
		return
	}
	w.ledger.SetAvoided(host, true)
	for id := range w.hostFailures[host] {
		if t := w.byID[id]; t != nil && !t.done {
			t.Problem = w.failingHostNote(t)
		}
	}
}

// replaceFailingHost reserves another host for a server whose move has failed, or whose host is avoided.
func (w *stepWorker) replaceFailingHost(ctx context.Context, t *trackedServer, action Action) {
	// A request that was reset or not answered may still arrive at its host, where it cannot start a second guest.
	wasAccepted := t.request.action != noAction && t.responseErr == nil
	mayStillArrive := t.hasResetTask || (t.request.action == action && t.requestInFlight() && !wasAccepted)
	if w.ledger == nil || mayStillArrive {
		return
	}

	hasFailedThere := t.destination.Host != "" && t.triedHostWith == action
	if hasFailedThere || w.ledger.Avoids(t.plannedHost) {
		t.triedHostWith = noAction
		w.releaseFromGuestHost(ctx, t)
		w.ledger.Shun(t.ID)
		w.reassess(t)
	}
}

// releaseFromGuestHost lets a server leave the host that has connected its volumes, if Nova shows that no guest has
// run there. A host that cannot open the volumes fails just then. Nova gets that far only on a host without a guest
// of the server, so no earlier evacuation has left one either.
func (w *stepWorker) releaseFromGuestHost(ctx context.Context, t *trackedServer) {
	nova, canInspect := w.Compute.(EvacuationInspector)
	if !canInspect || w.guestHost(w.assessServer(&t.server, t.RunServer)) == "" {
		return
	}

	// After an error the server stays. The state is older than the answer, so it has no attachment of a later evacuation.
	id := t.ID // a repeated read may outlast the job
	hasNoGuest, _ := readPromptly(ctx, w, &w.novaAPI, func(ctx context.Context) (bool, error) { return nova.FailedBeforeGuest(ctx, id) })
	if hasNoGuest { //mutant:unrecorded-guest-counts-as-absent
		for _, attachment := range w.attachmentIDs(&t.server) {
			w.unusedAttachments[attachment] = true
		}
	}
}

func (w *stepWorker) avoidsHost(host string) bool { return w.ledger != nil && w.ledger.Avoids(host) }

// failingHostNote names the avoided host on which a server has failed. It stays in the record after the recovery.
func (w *stepWorker) failingHostNote(t *trackedServer) string {
	if !w.avoidsHost(t.failedOn) || !w.hostFailures[t.failedOn][t.ID] {
		return ""
	}
	return "compute host " + t.failedOn + " has failed one instance after another, so the run avoids it: " +
		"see the log of its nova-compute, and disable that service until it is repaired"
}
