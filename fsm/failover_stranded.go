package fsm

// An unreplicated volume at a secondary site was created or rescued during an outage, and has the only copy of
// what its owner has written since. A failback would put it out of reach until the next disaster.

// checkStranded rejects a planned failback that would leave such a volume behind, unless its type opts out of
// protection. A forced failover is never held back.
func (c RequestFailover) checkStranded(s *State, cl *Cluster) error {
	isFailback := c.Mode == Planned && c.Group == "" && c.Target == DefaultBackendID && cl.ActiveBackendID != DefaultBackendID
	if !isFailback || !s.has(protectsByDefault) {
		return nil
	}

	var refusal error
	here := childKey(cl.Name, cl.ActiveBackendID)
	eachChild(s.boundVolumes, here, func(key string, _ struct{}) bool {
		v, _ := s.stored(key[len(here)+1:])
		t, _ := s.VolumeType(v.VolumeType)
		if !v.unmade() && !t.OptsOut() { //mutant:failback-strands-a-volume
			refusal = refuseField(ErrConflict, FailbackStrands, "volume_id", v.ID, cl.ActiveBackendID, cl.Name)
		}
		return refusal == nil
	})
	return refusal
}

// WasSuperseded reports whether a rescue has replaced a volume before its cluster's last switch. Its backups
// are then older than its replacement, so no further rescue is due. The volume is as [State.Volume] returns it.
func (s *State) WasSuperseded(v *Volume) bool {
	d, _ := s.Divergence(v.ID, v.Site)
	if !d.Causes.Has(CauseSuperseded) {
		return false
	}
	cl, _ := s.Cluster(v.clusterName())
	last, isRecorded := s.switchOf(cl.Name, cl.SiteEpoch)
	return v.Blocked != 0 || (isRecorded && d.Index < last.ClaimIndex)
}
