package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Up to format 2, the state derives the sites of volumes and groups from epochs and from the history of
// failovers, and a restore trusts what its backup says about the storage. This file has those rules, by which old
// logs replay, and the conversion to format 3.

// recordSites writes into the records what the earlier formats derive. The state must still have
// such a format.
func (s *State) recordSites(m Meta) {
	s.settleAllResults(m)

	// Record the site of each volume that has missed a failover.
	tree.Copy(s.volumes).Scan(func(_ string, r *record) bool {
		if r.replicated && r.optional != nil && r.optional.failedEpoch != 0 {
			s.recordMissed(new(r.unpack()))
		}
		return true
	})

	// Mark the groups that have failed over separately since their cluster's last switch.
	for _, g := range slices.Collect(tree.Values(s.groups)) {
		if cl, ok := s.clusters.Get(g.Cluster); ok && g.Switch.Epoch > cl.SiteEpoch {
			g.Switch.Own = true
			s.groups.Set(g.ID, &g)
		}
	}

	// Record the sites that failed failovers may have promoted.
	for _, cl := range slices.Collect(tree.Values(s.clusters)) {
		if cl.Held {
			for _, site := range s.uncertainInHistory(cl.Name) {
				cl.addUncertainSite(site)
				cl.Index = m.Index
			}
			s.clusters.Set(cl.Name, &cl)
		}
	}
}

// recordMissed writes its site into the record of a volume for which a failover has failed.
func (s *State) recordMissed(v *Volume) {
	if site, lost := s.lostAt(v); lost {
		v.BackendID = intern(site) //mutant:upgrade-forgets-missed-volumes
	} else {
		v.FailedEpoch = 0
	}
	s.store(pack(v))
}

// placeStaged gives their sites to the results of promotions that are under way.
func (s *State) placeStaged() {
	s.staged.Scan(func(cluster string, st *stage) bool {
		if f, ok := s.unfinished(cluster); ok {
			tree.Copy(st.results).Scan(func(_ string, r VolumeResult) bool {
				st.add(s.locateResult(f, r))
				return true
			})
		}
		return true
	})
}

// uncertainInHistory returns the sites that failed failovers may have promoted since the last
// switch of a cluster, as far as the history still has them.
func (s *State) uncertainInHistory(cluster string) (sites []string) {
	for f := range s.Failovers(0) {
		switch {
		case f.Cluster != cluster || f.Group != "" || f.Phase == Aborted || !f.Phase.Terminal():
		case f.Phase != Failed:
			return sites // its switch was certain
		case f.Unknown:
			sites = append(sites, f.Target)
		}
	}
	return sites
}

// leftInHistory returns the site at which a replicated volume has missed a switch.
func (s *State) leftInHistory(seen *Volume) string {
	f, ok := s.switchOf(seen.ClusterName(), seen.FailedEpoch)
	if !ok {
		return DefaultBackendID
	}
	for s.format > 1 { // it may have missed the switches before that one, too //mutant:left-at-the-last-site
		before, ok := s.switchOf(f.Cluster, f.Epoch-1)
		if !ok || before.From == seen.Site || !slices.ContainsFunc(before.NamedFailed, func(v FailedVolume) bool { return v.ID == seen.ID }) {
			break
		}
		f = before
	}
	return f.From
}

// missedInHistory returns for how many volumes the last switch of a cluster has failed.
func (s *State) missedInHistory(cl *Cluster) uint64 {
	f, ok := s.switchOf(cl.Name, cl.SiteEpoch)
	if !ok {
		return 0
	}
	volumes := f.FailedCount
	for _, named := range f.NamedFailed[:min(f.FailedCount, uint64(len(f.NamedFailed)))] {
		if v, _ := s.stored(named.ID); s.merged(&v).FailedEpoch != f.Epoch { // since deleted or forgotten
			volumes--
		}
	}
	return volumes
}

// restoreAsSaved takes over the records of a backup with all that they say about the storage.
func (s *State) restoreAsSaved(from *State, m Meta) {
	connected, owed, volumes, snapshots := s.attachments, s.operations, s.volumes, s.snapshots
	s.restoreRecords(from)
	s.keepAttachments(connected, m)
	s.restoreOperations(owed, m)
	if from.origin == s.origin { // else a missing record says nothing about the data
		s.keepStorage(volumes, snapshots, m)
	}
}

// keepStorage corrects what the backup says about the storage, which is not restored. Volumes
// that were deleted since have no data any more, and those that missed the last switch are out
// of reach.
func (s *State) keepStorage(volumes tree.Map[string, *record], snapshots tree.Map[string, *Snapshot], m Meta) {
	var changed []Volume
	s.volumes.Scan(func(id string, r *record) bool {
		v := r.unpack()
		was := v.FailedEpoch
		is, exists := volumes.Get(id)
		if !exists {
			v.Status, v.Uncreated, v.Nominal = StatusError, true, false //mutant:restored-volume-looks-whole
			s.forgetFailure(id, "")
		} else {
			v.FailedEpoch = 0
			if is.optional != nil {
				v.FailedEpoch = is.optional.failedEpoch
			}
		}
		if !exists || v.FailedEpoch != was {
			changed = append(changed, v)
		}
		return true
	})
	for i := range changed {
		s.putVolume(&changed[i], m)
	}

	for _, snap := range slices.Collect(tree.Values(s.snapshots)) {
		if _, exists := snapshots.Get(snap.ID); !exists {
			snap.Status, snap.Nominal = StatusError, false
			s.forgetFailure(snap.VolumeID, snap.ID)
			s.putSnapshot(&snap, m)
		}
	}
}

// restoreOperations continues the operations of the backup that are still owed. The others
// have ended since: if a driver made such a call again, it could delete what a user has
// written in between.
func (s *State) restoreOperations(owed tree.Map[uint64, *Operation], m Meta) {
	for _, op := range slices.Collect(tree.Values(s.operations)) {
		s.dropOperation(&op)
		if is, ok := owed.Get(op.ID); ok {
			s.putOperation(is)
		} else if cl, ok := s.clusters.Get(op.Cluster); ok {
			EndOperation{Error: "abandoned"}.end(s, &op, cl, m)
		}
	}
}
