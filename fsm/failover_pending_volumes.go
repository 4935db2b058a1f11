package fsm

import "slices"

// A volume is pending if a forced failover has missed it only because its replica could not be read. Like any
// volume that has missed a failover, it keeps its site, so a resync spares it and a failback brings it back. In
// addition, a forced failover to the same target may still promote the replica.
//
// While the target is active, that failover is a completion. It has the phases and the next epoch of any
// other, but concerns only the volumes that are not open. The cluster and its groups keep their sites, so the
// connections of all other servers stay valid.

// PendingVolumes returns the pending volumes of a cluster, by id. [Volume].PendingAt has their target.
func (s *State) PendingVolumes(cluster string) []Volume {
	var ids []string
	eachChild(s.missed, cluster, func(key, _ string) bool {
		ids = append(ids, key[len(cluster)+1:])
		return true
	})
	if st, ok := s.staged.Get(cluster); ok && st.Epoch != 0 && st.Failed > 0 { // not settled yet
		st.results.Scan(func(id string, r VolumeResult) bool {
			if r.PendingAt != "" {
				ids = append(ids, id)
			}
			return true
		})
	}
	slices.Sort(ids)

	var pending []Volume
	for _, id := range slices.Compact(ids) {
		if v, _ := s.Volume(id); v.PendingAt != "" && v.clusterName() == cluster {
			pending = append(pending, v)
		}
	}
	return pending
}

// Promotes reports whether a failover asks the driver to promote a replicated volume of its cluster or group.
func (s *State) Promotes(f *Failover, v *Volume) bool {
	newestAtTarget := v.BackendID == f.Target
	pending := f.Mode == Forced && s.pendingAt(v) == f.Target
	if f.Completes {
		return pending || (newestAtTarget && s.activeSiteOf(v) == f.Target)
	}
	return v.BackendID == "" || newestAtTarget || pending
}

// completes reports whether the request is for a completion. A held cluster needs a whole failover.
func (c RequestFailover) completes(s *State, cl *Cluster) bool {
	target := c.targetSite(s)
	if c.Mode != Forced || cl.Held || target != c.sourceSite(s, cl) {
		return false
	}
	return slices.ContainsFunc(s.PendingVolumes(cl.Name), func(v Volume) bool {
		return v.PendingAt == target && (c.Group == "" || c.Group == v.GroupID)
	})
}

// checkCompletes keeps a request that was meant as a completion from becoming a failover of all volumes.
func (c RequestFailover) checkCompletes(s *State, cl *Cluster) error {
	if c.OnlyCompletes && !c.completes(s, cl) { //mutant:late-completion-fails-over
		return overtaken()
	}
	return nil
}

// recordCompletedSites records the sites that the promoted volumes of a completion have left. Such a site may
// have newer writes, which no consent to a resync has covered (G17). The results must be staged.
func (s *State) recordCompletedSites(f *Failover, cl *Cluster, state OldSiteState, m Meta) {
	st := s.stageOf(f, m)
	var left []string
	for id, site := range s.missedVolumes(f) {
		if r, _ := st.results.Get(id); !r.Failed && site != f.Target && site != cl.ActiveBackendID && !slices.Contains(left, site) {
			left = append(left, site)
		}
	}
	for _, site := range left {
		// The driver has closed only these volumes, so a site that needed more still does.
		if old, ok := s.oldSite(cl.Name, site); !ok || old.State == OldSiteClosed || old.State == OldSiteResyncing {
			s.recordReportedOldSite(f, site, state, m) //mutant:resync-outlives-a-completion
		}
	}
}

// failCompletion ends a completion without a result. It holds no gates: whatever it may have promoted is
// still pending, so no member serves it. The storage may have its token, so the next epoch begins.
func (s *State) failCompletion(f *Failover, cl *Cluster, m Meta) {
	if f.Unknown {
		f.advanceEpoch(cl)
		cl.Claim = m.Index // above the claims of all attempts
	}
	cl.ReplicationStatus = f.PreviousStatus
	s.dropStaged(f.Cluster)
	s.putCluster(cl, m)
	s.putFailover(f, m)
}
