package fsm

import "slices"

// ownersCommand is a command that a project may give for its own data. Its field Owner is that project, and is empty
// for an operator. The API checks the owner too, but a transfer can be committed between that check and the command.
type ownersCommand interface {
	// refuseStranger answers for the data of another project as for missing ones.
	refuseStranger(s *State) error
}

func (c RequestRollback) refuseStranger(s *State) error {
	return s.refuseForeignHistory(c.Owner, c.Cluster, c.Set)
}

func (c DiscardKeptWrites) refuseStranger(s *State) error {
	return s.refuseForeignHistory(c.Owner, c.Cluster, c.Set)
}

func (c DiscardHistory) refuseStranger(s *State) error {
	return s.refuseForeignHistory(c.Owner, c.Cluster, c.Set)
}

func (c RescueVolume) refuseStranger(s *State) error {
	return s.refuseForeignVolume(c.Owner, c.Point.VolumeID)
}

func (c UndeleteVolume) refuseStranger(s *State) error { return s.refuseForeignVolume(c.Owner, c.ID) }

func (c PurgeVolume) refuseStranger(s *State) error { return s.refuseForeignVolume(c.Owner, c.ID) }

func (c AcceptVolume) refuseStranger(s *State) error { return s.refuseForeignVolume(c.Owner, c.ID) }

func (s *State) refuseForeignVolume(owner, id string) error {
	if v, _ := s.Volume(id); owner != "" && v.OwningProject() != owner { //mutant:log-trusts-the-owner-of-a-volume
		return noVolume(id)
	}
	return nil
}

func (s *State) refuseForeignHistory(owner, cluster, set string) error {
	if owner != "" && !s.OwnsHistory(owner, cluster, set) { //mutant:log-trusts-the-owner-of-a-history
		return refuseField(ErrNotFound, PointNotFound, "point", "", set)
	}
	return nil
}

// OwnsHistory reports whether a set has points, and one project has had all its disks at each of them, and has them now.
func (s *State) OwnsHistory(project, cluster, set string) bool {
	h := s.PointHistory(cluster, set)
	isForeign := func(d PointDisk) bool { return d.ProjectID != project }
	hadForeignDisk := func(p Point) bool { return slices.ContainsFunc(p.Disks, isForeign) }
	if len(h.Points) == 0 || slices.ContainsFunc(h.Points, hadForeignDisk) {
		return false
	}

	// The set may have gained disks since its last point.
	volumes := h.Volumes()
	for _, present := range s.PointSetsAround(cluster, volumes) {
		if present.ID == set {
			volumes = append(volumes, present.Volumes...)
		}
	}
	return !slices.ContainsFunc(volumes, func(id string) bool {
		v, exists := s.Volume(id)
		return exists && v.OwningProject() != project
	})
}
