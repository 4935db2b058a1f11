package disks

import (
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A tracker that has just started has visited no instance, and each visit costs two requests to Nova. To spread
// that load, it trusts the records of the instances that look fully replicated, and visits only a few of those in
// each round.

// postponedPerRound is how many of the postponed instances a round visits.
const postponedPerRound = 8

// postponeFinished postpones the first visit of each instance that looks fully replicated.
func (r *round) postponeFinished(ids []string) {
	for _, id := range ids {
		if _, isVisited := r.visits[id]; !isVisited && r.looksFinished(id) {
			r.visits[id] = visit{inputs: r.inputsOf(id, r.state), isPostponed: true}
		}
	}
}

// looksFinished reports whether an instance's records call it replicated, and the lists that the round has read
// from Nova and the storage agree with them.
func (r *round) looksFinished(id string) bool {
	s, isListed := r.instances[id]
	records := r.state.DisksOf(id)
	isIdleAtActiveSite := isListed && s.IsIdle() && r.siteOf[s.Host] == r.cluster.ActiveBackendID
	if !isIdleAtActiveSite || !r.cluster.Disks.Selects(s.Project, s.Metadata) {
		return false
	}
	if len(records) == 0 || len(records) != len(r.listed[id]) {
		return false
	}

	// This is the owner that a visit would record, if the disks' generation has not changed.
	in := instance{round: r, server: s}
	owner := in.owner(fsm.DisksReplicated, "")
	owner.Generation = records[0].Disk.Owner.Generation
	owner.LaunchedAt = s.LaunchedAt

	for _, v := range records {
		isReplicated := slices.ContainsFunc(r.listed[id], func(d driverhost.InstanceDisk) bool {
			return d.Name == v.Name && d.Replicated
		})
		isCurrent := r.isRecordedAtActiveSite(&v) && v.Disk.Owner == owner
		if !isReplicated || !isCurrent {
			return false
		}
		if v.PendingAt != "" || r.state.AwaitsCheck(&v) {
			return false
		}
	}
	return true
}
