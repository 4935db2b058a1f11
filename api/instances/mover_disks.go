package instances

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// transitReportDelay is how long [ErrChangesInTransit] may last before it counts as a fault.
const transitReportDelay = 2 * time.Minute

// errNoDiskGate means that the mover cannot check replicated disks.
var errNoDiskGate = errors.New("this node cannot check the disks of the instance")

// passDiskGate reports whether an action may be sent, as far as Nova's own disks are concerned. It blocks a
// server that would start without its disks.
func (w *stepWorker) passDiskGate(ctx context.Context, t *trackedServer, action Action) (bool, error) {
	move, isNeeded := w.diskMoveOf(t, action)
	if !isNeeded {
		return true, nil
	}
	if w.Disks == nil {
		return false, errNoDiskGate
	}
	err := w.await(func() error { return w.Disks.PrepareDisks(ctx, move) })
	if problem, isBlocked := errors.AsType[*DiskError](err); isBlocked {
		t.finish(fsm.ServerBlocked, problem.Cause+": "+diskRemedy(&t.server, problem))
		return false, nil
	}
	if errors.Is(err, ErrChangesInTransit) && t.isUsualTransit() {
		w.skipRounds(t)
		return false, nil
	}
	return err == nil, err
}

// isUsualTransit notes that the server waits for [ErrChangesInTransit], and reports whether that has begun recently.
func (t *trackedServer) isUsualTransit() bool {
	if t.transitSince.IsZero() {
		t.transitSince = time.Now()
	}
	return time.Since(t.transitSince) < transitReportDelay
}

// diskMoveOf returns what an action means for Nova's disks of a server. That is nothing within a site.
func (w *stepWorker) diskMoveOf(t *trackedServer, action Action) (move DiskMove, isNeeded bool) {
	if action != Confirm && !action.choosesHost() {
		return move, false
	}
	move = DiskMove{Cluster: cmp.Or(t.poolCluster, w.Cluster), Server: t.ID, Action: action, Consent: t.diskConsent}
	records := w.state.DisksOf(t.ID)
	if len(records) > 0 {
		move.Cluster = records[0].ClusterName()
	}
	cl, _ := w.state.Cluster(move.Cluster)
	activeHosts := w.hostsAt[site{cl.Name, cl.ActiveBackendID}]
	isReplicated := len(w.replicatedDisks(t.ID)) > 0

	// A confirmation runs on the host that the server has left.
	if action == Confirm {
		return move, isReplicated && !activeHosts[t.Host]
	}

	// Even without a record, the pool may have disks: those that an evacuation has left, or a replica after the
	// restore of an older state backup.
	mayHaveDisks := len(records) > 0 || t.poolCluster != "" || (cl.Disks != nil && t.changesPool)
	arrives := activeHosts[t.destination.Host] && !activeHosts[t.server.Host]
	return move, mayHaveDisks && (arrives || t.disksSwitched)
}
