package fsm

// uncomparedAtTarget returns the snapshots that a failover would promote without a comparison. It precedes
// the switch. A planned failover has compared all snapshots.
func (s *State) uncomparedAtTarget(f *Failover) (ids []string) {
	if f.Mode != Forced || !s.has(closesSnapshots) || !s.ClusterVerification(f.Cluster).AtRisk {
		return nil
	}
	for v := range s.PromotedVolumes(f.Cluster, f.Group) {
		// The switch that left a volume pending has judged its snapshots.
		if v.Site != f.Target && s.Promotes(f, &v) && s.pendingAt(&v) != f.Target {
			ids = append(ids, s.UncomparedSnapshots(&v, f.Target)...)
		}
	}
	return ids
}

// closeUncomparedSnapshots follows the switch. It spares the snapshots of a volume that has stayed behind.
// f must be a copy.
func (s *State) closeUncomparedSnapshots(f *Failover, ids []string, m Meta) {
	if f.Mode != Forced || !s.has(closesSnapshots) || !s.ClusterVerification(f.Cluster).AtRisk {
		return
	}
	for _, id := range ids {
		sn, _ := deref(s.snapshots.Get(id))
		if v, _ := s.Volume(sn.VolumeID); v.Site == f.Target || v.PendingAt == f.Target {
			s.closeSnapshot(id, refuseField(ErrConflict, SnapshotUncompared, "site", f.Target), m) //mutant:uncompared-snapshot-stays-available
			s.nameClosedSnapshot(f, id)
		}
	}
	s.editClusterVerification(f.Cluster, func(v *ClusterVerification) {
		v.ForcedIn = m.Index
		v.ForcedTo = f.Target
	})
}

func (s *State) nameClosedSnapshot(f *Failover, id string) {
	if !s.has(notesOutcomes) {
		return
	}
	f.ClosedSnapshotCount++
	if len(f.ClosedSnapshots) < maxNamed {
		f.ClosedSnapshots = append(f.ClosedSnapshots, id)
	}
}
