package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// An unreplicated volume at a secondary site was created or rescued during an outage, and has the only copy of
// what its owner has written since. A planned move to any other site would put it out of reach until the next
// disaster. An unreplicated volume at the primary site is different: the failback returns to it.

// strandsVolumes reports whether a move of a whole cluster must leave no volume behind. A forced failover is never
// held back.
func (s *State) strandsVolumes(cl *Cluster, mode Mode, target string) bool {
	leavesSecondary := cl.ActiveBackendID != DefaultBackendID && target != cl.ActiveBackendID
	return mode == Planned && leavesSecondary && s.has(protectsByDefault)
}

// checkStranded rejects a planned move that would leave such a volume behind, unless its type opts out of protection.
func (c RequestFailover) checkStranded(s *State, cl *Cluster) error {
	if c.Group != "" || !s.strandsVolumes(cl, c.Mode, c.targetSite(s)) {
		return nil
	}
	id := s.boundToActiveSite(cl)
	if id == "" {
		id = s.becomingUnreplicated(cl)
	}
	if id == "" {
		return nil
	}
	return refuseField(ErrConflict, MoveStrands, "volume_id", id, cl.ActiveBackendID, cl.Name)
}

// boundToActiveSite returns the id of a volume that only the active site has and that does not opt out, or "".
func (s *State) boundToActiveSite(cl *Cluster) (id string) {
	here := tree.ChildKey(cl.Name, cl.ActiveBackendID)
	tree.EachChild(s.boundVolumes, here, func(key string, _ struct{}) bool {
		v, _ := s.stored(key[len(here)+1:])
		if !v.unmade() && !s.optsOut(v.VolumeType) { //mutant:failback-strands-a-volume
			id = v.ID
		}
		return id == ""
	})
	return id
}

// becomingUnreplicated returns the id of a volume that an owed operation will bind to the active site, or "".
func (s *State) becomingUnreplicated(cl *Cluster) string {
	for op := range tree.Values(s.operations) {
		v, exists := s.stored(op.VolumeID)
		if !exists || op.Cluster != cl.Name || v.Role != "" {
			continue
		}
		isNew := op.Kind == OpCreateVolume || op.Kind == OpManageVolume
		if isNew && !v.Replicated && !s.optsOut(v.VolumeType) {
			return v.ID
		}
		if op.Kind == OpRetypeVolume && !op.Replicated && !s.optsOut(op.VolumeType) {
			return v.ID
		}
	}
	return ""
}

// WasSuperseded reports whether a rescue has replaced a volume before its cluster's last switch. Its backups
// are then older than its replacement, so no further rescue is due. The volume is as [State.Volume] returns it.
func (s *State) WasSuperseded(v *Volume) bool {
	d, _ := s.Divergence(v.ID, v.Site)
	if !d.Causes.Has(CauseSuperseded) {
		return false
	}
	cl, _ := s.Cluster(v.ClusterName())
	last, isRecorded := s.switchOf(cl.Name, cl.SiteEpoch)
	return v.Blocked != 0 || (isRecorded && d.Index < last.ClaimIndex)
}
