package fsm

// ExportedToReaders is [State.Exported] for a node that has no gate to pass. It also withholds the info while
// the volume is out of reach, and while the storage may have promoted it without a committed switch.
func (s *State) ExportedToReaders(a *Attachment) (info string, ok bool) {
	info, ok = s.Exported(a)
	v, _ := s.stored(a.VolumeID)
	if _, lost := s.LostAt(a.VolumeID); !ok || lost || s.mayBePromotedElsewhere(&v) {
		return "", false
	}
	return info, true
}

// mayBePromotedElsewhere reports whether the site that the state has for a volume may be a former primary.
func (s *State) mayBePromotedElsewhere(v *Volume) bool {
	cl, ok := s.clusters.Get(v.ClusterName())
	if !ok || !v.Replicated {
		return false
	}
	includesVolume := func(group string) bool { return group == "" || group == v.ReplicaGroup }
	f, isOpen := s.unfinished(cl.Name)
	isPromoting := isOpen && f.Phase == Promoting && !f.Completes && includesVolume(f.Group)
	_, isAhead := s.Ahead(cl.Name)
	isHeld := cl.Held && includesVolume(cl.HeldGroup)
	return isPromoting || isAhead || isHeld
}
