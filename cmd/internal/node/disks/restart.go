package disks

import (
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A new tracker has visited no instance, and a visit costs Nova two requests. So it takes the records' word for
// the instances that look finished, and visits a few of those in each round.

// postponedPerRound is how many of them a round visits.
const postponedPerRound = 8

// postponeFinished records a postponed visit for each instance that looks finished, and has had none.
func (r *round) postponeFinished(ids []string) {
	for _, id := range ids {
		if _, isVisited := r.visits[id]; !isVisited && r.looksFinished(id) {
			r.visits[id] = visit{inputs: r.inputsOf(id, r.state), isPostponed: true}
		}
	}
}

// looksFinished reports whether the lists of a round agree with records that call an instance replicated.
func (r *round) looksFinished(id string) bool {
	s, isListed := r.instances[id]
	records := r.state.DisksOf(id)
	isInPlace := isListed && s.IsIdle() && r.siteOf[s.Host] == r.cluster.ActiveBackendID
	if !isInPlace || !r.cluster.Disks.Selects(s.Project, s.Metadata) || len(records) == 0 || len(records) != len(r.listed[id]) {
		return false
	}

	in := instance{round: r, server: s}
	owner := in.owner(fsm.DisksReplicated, "")
	owner.Generation = records[0].Disk.Owner.Generation
	owner.LaunchedAt = s.LaunchedAt
	return !slices.ContainsFunc(records, func(v fsm.Volume) bool {
		isReplicated := slices.ContainsFunc(r.listed[id], func(d driverhost.InstanceDisk) bool { return d.Name == v.Name && d.Replicated })
		isAtActiveSite := v.Status == fsm.StatusInUse && v.Disk.SiteEpoch == r.cluster.SiteEpoch && v.Disk.HostSite == r.cluster.ActiveBackendID
		return !isReplicated || !isAtActiveSite || v.Disk.Owner != owner || v.PendingAt != "" || r.state.AwaitsCheck(&v)
	})
}
