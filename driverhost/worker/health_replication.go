package worker

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Replication is a service's last measurement of one replication target.
type Replication struct {
	driverhost.TargetStats

	Host      string    // of the service
	At        time.Time // of the measurement
	Reachable bool      // the driver reaches the target's storage

	// Probed says that a [ReplicationProbe] has measured. With Unknown, Error is then the fault of the probe,
	// and not of the target.
	Probed bool

	Contact fsm.Contact // the last measurement in which the active site worked

	Replicas *preflight.ReplicaReport // see [preflight.Measurement]

	// SourceAnswers says that the driver reaches the active site, even if it cannot use it.
	SourceAnswers bool

	// These are about the whole backend, so only its first target has them.
	Groups        []driverhost.TargetStats
	GroupReplicas []*preflight.ReplicaReport // one for each of Groups; nil without a report
	Switched      []Switched
	SetupFaults   []preflight.SetupFault
	Journals      []preflight.Journals
	Unreadable    []string // see [driverhost.Stats].Unreadable
}

// Replication returns the last measurements by this node's service in a cluster. It is
// empty if the node has no such service, or has not measured yet.
func (h *Host) Replication(cluster string) []Replication {
	w, err := h.workerIn(cluster)
	if err != nil {
		return nil
	}
	return w.measurements.replication()
}

// replication returns the last measurement of each target.
func (ms *measurementStore) replication() []Replication {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if ms.stats == nil {
		return nil
	}
	all := make([]Replication, len(ms.stats.Targets))
	for i, target := range ms.stats.Targets {
		all[i] = ms.replicationTo(target)
	}
	if len(all) == 0 {
		return all
	}

	// The first target also carries what is known about the whole backend.
	first := &all[0]
	first.Groups = ms.stats.Groups
	first.Switched = ms.switched
	first.SetupFaults = append(setupFaultsOf(ms.stats.SetupFaults), ms.journals.faults()...)
	first.Journals = ms.journals.latest
	first.Unreadable = ms.stats.Unreadable
	for _, group := range ms.stats.Groups {
		first.GroupReplicas = append(first.GroupReplicas, ms.replicas[link{group.BackendID, group.Group}])
	}
	return all
}

// replicationTo returns the last measurement of one target. The caller holds mu.
func (ms *measurementStore) replicationTo(target driverhost.TargetStats) Replication {
	unreachable := slices.ContainsFunc(ms.sites, func(r driverhost.SiteReport) bool {
		return r.BackendID == target.BackendID && r.Identity == ""
	})
	unreachable = unreachable || ms.prober.probedUnreachable(target.BackendID)
	if len(ms.switched) > 0 {
		target.Healthy = false
		target.Unknown = false
		target.Error = cmp.Or(target.Error, "volumes were switched at the storage")
	}
	return Replication{
		TargetStats:   target,
		Host:          ms.svc.Host,
		At:            ms.stats.At,
		Reachable:     !unreachable,
		Contact:       ms.contactOf(target),
		SourceAnswers: ms.sourceAnswers(),
		Probed:        ms.svc.Probe != nil,
		Replicas:      ms.replicasAt(target.BackendID),
	}
}

// replicasAt returns the report on a target's replicas. Without the active site, a driver cannot tell
// which replicas were broken before, so the report of the last contact counts. The caller holds mu.
func (ms *measurementStore) replicasAt(backendID string) *preflight.ReplicaReport {
	current := ms.replicas[link{backendID: backendID}]
	if !ms.down || ms.contacts.last == nil || (current != nil && ms.sourceAnswers()) {
		return current
	}
	return cmp.Or(ms.contacts.last.Replicas[backendID], current)
}

// maxSetupFaults bounds how many of a driver's setup faults are shown.
const maxSetupFaults = 16

func setupFaultsOf(faults []driverhost.SetupFault) []preflight.SetupFault {
	var shown []preflight.SetupFault
	for _, f := range faults[:min(len(faults), maxSetupFaults)] {
		shown = append(shown, preflight.SetupFault{
			Code:      sanitizeLabel(string(f.Code)),
			BackendID: sanitizeLabel(f.BackendID),
			Message:   sanitizeText(f.Message),
			Remedy:    sanitizeText(f.Remedy),
		})
	}
	return shown
}

// sourceAnswers reports whether the driver has found the one site that is not a target. The
// caller holds mu.
func (ms *measurementStore) sourceAnswers() bool {
	return !ms.outdated && slices.ContainsFunc(ms.sites, func(r driverhost.SiteReport) bool {
		reachable := r.Identity != "" && !ms.prober.probedUnreachable(r.BackendID)
		isTarget := slices.ContainsFunc(ms.stats.Targets, func(t driverhost.TargetStats) bool {
			return t.BackendID == r.BackendID
		})
		return reachable && !isTarget
	})
}

// contactOf returns how far a target was behind when the active site last worked. The caller
// holds mu.
func (ms *measurementStore) contactOf(target driverhost.TargetStats) fsm.Contact {
	if ms.contacts.last == nil {
		return fsm.Contact{}
	}
	lag, measured := ms.contacts.last.Lags[target.BackendID]
	if !measured { // it was the active site then
		return fsm.Contact{}
	}
	// If the target was unreachable then, its current lag is an upper bound: the lag has only grown since.
	if lag < 0 && ms.contacts.last.coveredByTargetLag(target.BackendID) {
		lag = ms.replicas.worstLag(target)
	}
	c := contactAt(ms.contacts.last.At, lag)
	c.Down = ms.down
	return c
}
