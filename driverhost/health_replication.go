package driverhost

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Replication is a service's last measurement of one replication target.
type Replication struct {
	TargetStats

	Host      string    // of the service
	At        time.Time // of the measurement
	Reachable bool      // the driver reaches the target's storage
	Probed    bool      // a [ReplicationProbe] has measured; with Unknown, Error is the fault of the probe and not of the target

	Contact fsm.Contact // the last measurement in which the active site worked

	Replicas *preflight.ReplicaReport // see [preflight.Measurement]

	// SourceAnswers says that the driver reaches the active site, even if it cannot use it.
	SourceAnswers bool

	// Past is the longest lag in each of the last minutes, up to an hour, the newest last. It
	// is negative for a minute in which the lag was unknown.
	Past      []time.Duration
	PastUntil time.Time // start of the newest of them

	// These are about the whole backend, so only its first target has them.
	Groups        []TargetStats
	GroupReplicas []*preflight.ReplicaReport // one for each of Groups; nil without a report
	Switched      []Switched
	SetupFaults   []preflight.SetupFault
	Journals      []preflight.Journals
	Unreadable    []string // see [Stats].Unreadable
}

// Replication returns the last measurements by this node's service in a cluster. It is
// empty if the node has no such service, or has not measured yet.
func (h *Host) Replication(cluster string) []Replication {
	w, err := h.workerIn(cluster)
	if err != nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stats == nil {
		return nil
	}
	all := make([]Replication, len(w.stats.Targets))
	for i, target := range w.stats.Targets {
		lost := slices.ContainsFunc(w.sites, func(r SiteReport) bool { return r.BackendID == target.BackendID && r.Identity == "" })
		lost = lost || w.probedUnreachable(target.BackendID)
		if len(w.switched) > 0 {
			target.Healthy, target.Unknown, target.Error = false, false, cmp.Or(target.Error, "volumes were switched at the storage")
		}
		all[i] = Replication{TargetStats: target, Host: w.svc.Host, At: w.stats.At, Reachable: !lost, Contact: w.contactOf(target), SourceAnswers: w.sourceAnswers()}
		all[i].Probed = w.svc.Probe != nil
		all[i].Replicas = w.replicasAt(target.BackendID)
		if past := w.past[target.BackendID]; past != nil {
			all[i].Past, all[i].PastUntil = slices.Clone(past.most), past.minute
		}
	}
	if len(all) > 0 {
		all[0].Groups, all[0].Switched = w.stats.Groups, w.switched
		all[0].SetupFaults = append(setupFaultsOf(w.stats.SetupFaults), w.journals.faults()...)
		all[0].Journals = w.journals.latest
		all[0].Unreadable = w.stats.Unreadable
		for _, group := range w.stats.Groups {
			all[0].GroupReplicas = append(all[0].GroupReplicas, w.replicas[link{group.BackendID, group.Group}])
		}
	}
	return all
}

// replicasAt returns the report on a target's replicas. Without the active site, a driver cannot tell
// which replicas were broken before, so the report of the last contact counts. The caller holds w.mu.
func (w *worker) replicasAt(backendID string) *preflight.ReplicaReport {
	current := w.replicas[link{backendID: backendID}]
	if !w.down || w.contact == nil || (current != nil && w.sourceAnswers()) {
		return current
	}
	return cmp.Or(w.contact.Replicas[backendID], current)
}

// maxSetupFaults bounds how many of a driver's setup faults are shown.
const maxSetupFaults = 16

func setupFaultsOf(faults []SetupFault) []preflight.SetupFault {
	var shown []preflight.SetupFault
	for _, f := range faults[:min(len(faults), maxSetupFaults)] {
		shown = append(shown, preflight.SetupFault{Code: sanitizeLabel(string(f.Code)), BackendID: sanitizeLabel(f.BackendID), Message: sanitizeText(f.Message), Remedy: sanitizeText(f.Remedy)})
	}
	return shown
}

// sourceAnswers reports whether the driver has found the one site that is not a target. The
// caller holds w.mu.
func (w *worker) sourceAnswers() bool {
	return !w.outdated && slices.ContainsFunc(w.sites, func(r SiteReport) bool {
		reachable := r.Identity != "" && !w.probedUnreachable(r.BackendID)
		return reachable && !slices.ContainsFunc(w.stats.Targets, func(t TargetStats) bool { return t.BackendID == r.BackendID })
	})
}

// contactOf returns how far a target was behind when the active site last worked. The caller
// holds w.mu.
func (w *worker) contactOf(target TargetStats) fsm.Contact {
	if w.contact == nil {
		return fsm.Contact{}
	}
	lag, measured := w.contact.Lags[target.BackendID]
	if !measured { // it was the active site then
		return fsm.Contact{}
	}
	if lag < 0 && w.contact.coveredByTargetLag(target.BackendID) { // the target was away then, and the lag has only grown since
		lag = w.replicas.worstLag(target)
	}
	c := contactAt(w.contact.At, lag)
	c.Down = w.down
	return c
}
