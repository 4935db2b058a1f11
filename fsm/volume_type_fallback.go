package fsm

import "slices"

// Some vendors' drivers create no replicated volume while they are failed over, and only the attempt shows that.
// A request without a type has not asked for a replica, and must not fail for lack of one during an outage. So
// its volume gets a second attempt, with the type of which the replicated default is a copy. It then counts as
// unprotected, and no failback leaves it behind.

// retryUnreplicated makes a member owe that second attempt after a failed creation. It reports whether it has.
func (c EndOperation) retryUnreplicated(s *State, op *Operation, cl *Cluster, m Meta) bool {
	// A driver with the capability Ancestry creates replicated volumes at any site, so its failure has another cause.
	can, _ := s.Abilities(cl.Name)
	mayLackReplication := cl.ActiveBackendID != DefaultBackendID && !can.Ancestry
	hasDriverFailed := c.Error != "" && (c.Cause == "" || c.Cause == DriverCannot)
	if !op.Untyped || !mayLackReplication || !hasDriverFailed {
		return false
	}

	v, _, err := s.editVolume(op.VolumeID)
	if err != nil {
		return false
	}
	original, isCopy := s.originalOfType(v.VolumeType)
	if !isCopy || !s.mayFallBack(v, &original) {
		return false
	}
	s.retype(v, original.Name)
	v.Replicated = false
	s.putVolume(v, m)

	retry := *op
	retry.Untyped = false
	retry.Moved = false
	retry.Job = Job{}
	s.owe(&retry, m)
	return true
}

// DefaultTypeIn returns the type for a project's volume that names only a zone. That is the default type, unless it is
// the replicated copy of another and no cluster in the zone has a target. The volume then counts as unprotected.
func (s *State) DefaultTypeIn(zone, project string, byDefault *VolumeType) VolumeType {
	original, isCopy := s.originalOfType(byDefault.Name)
	if zone == "" || !isCopy || original.Retained || !s.TypeOpenTo(&original, project) {
		return *byDefault
	}
	for cl := range s.Clusters() {
		isInZone := func(site string) bool { return s.Zone(cl.Name, site) == zone }
		if len(s.Targets(cl.Name)) > 0 && slices.ContainsFunc(s.BackendIDs(cl.Name), isInZone) {
			return *byDefault
		}
	}
	return original
}

// originalOfType returns the type of which another is the replicated copy, while both are otherwise still alike.
func (s *State) originalOfType(name string) (_ VolumeType, isCopy bool) {
	replicated, _ := s.TypeNamed(name)
	candidates := slices.Collect(s.VolumeTypes())
	builtIn, _ := s.TypeNamed(DefaultTypeName)
	for _, t := range append(candidates, builtIn) {
		want := replicatedCopy(t, replicated.ID)
		if want.Name == name && slices.Equal(want.ExtraSpecs, replicated.ExtraSpecs) && t.Encryption.Like(&replicated.Encryption) {
			return t, true
		}
	}
	return VolumeType{}, false
}

// mayFallBack reports whether a new volume can take an unreplicated type, and would still be reported as unprotected.
func (s *State) mayFallBack(v *Volume, t *VolumeType) bool {
	_, overQuota := s.checkTypeQuota(v, t.Name)
	isAllowed := s.TypeOpenTo(t, v.ProjectID) && overQuota == nil && s.refuseStranding(v.ClusterName(), t.Name) == nil
	return isAllowed && v.GroupID == "" && !t.Replicated() && !t.OptsOut() && !t.Retained
}
