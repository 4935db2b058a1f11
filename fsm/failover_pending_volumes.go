package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A forced failover leaves a volume pending if the driver could not read the volume's replica at the target.
// The volume keeps its former site, like any volume that has missed a failover: a resync does not overwrite
// it, and a failback makes it available again. Unlike the others, a pending volume can still be promoted, by
// another forced failover to the same target.
//
// If that target is the active site, this second failover is called a completion. A completion has the
// usual phases and begins a new epoch, but promotes only the volumes that are not open at the target. The
// cluster and its groups keep their sites, so the connections of all other servers stay valid.

// PendingVolumes returns the pending volumes of a cluster, by id. [Volume].PendingAt has their target.
func (s *State) PendingVolumes(cluster string) []Volume {
	// The candidates are the volumes that have missed a failover. The index has the keys "cluster/id".
	var candidates []string
	tree.EachChild(s.missed, cluster, func(key, _ string) bool {
		id := key[len(cluster)+1:]
		candidates = append(candidates, id)
		return true
	})

	// The index lacks the results of the last switch until they are settled, so add those.
	stage, ok := s.staged.Get(cluster)
	isCommitted := ok && stage.Epoch != 0
	if isCommitted && stage.Failed > 0 {
		for id, result := range stage.results.Scan {
			if result.PendingAt != "" {
				candidates = append(candidates, id)
			}
		}
	}
	slices.Sort(candidates)
	candidates = slices.Compact(candidates)

	// Volume applies the unsettled results, so it tells which candidates are pending now.
	var pending []Volume
	for _, id := range candidates {
		v, ok := s.Volume(id)
		if ok && v.PendingAt != "" && v.ClusterName() == cluster {
			pending = append(pending, v)
		}
	}
	return pending
}

// Promotes reports whether a failover asks the driver to promote a replicated volume of its cluster or group.
func (s *State) Promotes(f *Failover, v *Volume) bool {
	// Only a forced failover takes the replica of a pending volume, which may lack the newest writes.
	if f.Mode == Forced && s.pendingAt(v) == f.Target {
		return true
	}

	// A volume has a BackendID only if it has missed a failover. That site then has its newest data.
	newestAtTarget := v.BackendID == f.Target
	if f.Completes {
		// Besides pending volumes, a completion retries those that could not be opened at their active site.
		return newestAtTarget && s.activeSiteOf(v) == f.Target
	}
	return v.BackendID == "" || newestAtTarget
}

// isCompletion reports whether the request is a forced failover to the active site, with a volume
// that is pending there.
func (c RequestFailover) isCompletion(s *State, cl *Cluster) bool {
	target := c.targetSite(s)
	if c.Mode != Forced || target != c.sourceSite(s, cl) {
		return false
	}
	if cl.Held {
		return false // the active site is uncertain, so all volumes must be promoted
	}

	for _, v := range s.PendingVolumes(cl.Name) {
		isRequested := c.Group == "" || c.Group == v.GroupID
		if isRequested && v.PendingAt == target {
			return true
		}
	}
	return false
}

// checkCompletes keeps a request that was meant as a completion from becoming a failover of all volumes.
// That would happen if a failback was committed first.
func (c RequestFailover) checkCompletes(s *State, cl *Cluster) error {
	if c.OnlyCompletes && !c.isCompletion(s, cl) { //mutant:late-completion-fails-over
		return overtaken()
	}
	return nil
}

// recordCompletedSites records the sites that the promoted volumes of a completion have left, as former
// primaries. Such a site may have unreplicated writes, which an earlier consent to a resync does not
// cover (G17). The results must be staged.
func (s *State) recordCompletedSites(f *Failover, cl *Cluster, state OldSiteState, m Meta) {
	// Find the sites that at least one volume has left.
	stage := s.stageOf(f, m)
	var formerSites []string
	for id, site := range s.missedVolumes(f) {
		if result, ok := stage.results.Get(id); ok && result.Failed {
			continue // the volume was not promoted, and stays at its site
		}
		if site == f.Target || site == cl.ActiveBackendID {
			continue // the site is still active
		}
		if !slices.Contains(formerSites, site) {
			formerSites = append(formerSites, site)
		}
	}

	// The driver has demoted only these volumes. A site that is not yet demoted as a whole keeps its record.
	for _, site := range formerSites {
		old, recorded := s.oldSite(cl.Name, site)
		if !recorded || old.State == OldSiteClosed || old.State == OldSiteResyncing {
			s.recordReportedOldSite(f, site, state, m) //mutant:resync-outlives-a-completion
		}
	}
}

// failCompletion ends a completion that did not switch. It edits f and cl, which must be copies, and stores
// them. The gates open again without a risk of split brain: any volume that the driver may have promoted
// is still pending, so no member serves it.
func (s *State) failCompletion(f *Failover, cl *Cluster, m Meta) {
	// After an unknown outcome, the storage may have an attempt's fencing token and reject the old epoch.
	// So begin the next epoch, with a claim that is greater than those of all attempts.
	if f.Unknown {
		f.advanceEpoch(cl)
		cl.Claim = m.Index
	}

	cl.ReplicationStatus = f.PreviousStatus
	s.dropStaged(f.Cluster)
	s.putCluster(cl, m)
	s.putFailover(f, m)
}
