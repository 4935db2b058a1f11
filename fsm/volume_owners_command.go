package fsm

import (
	"cmp"
	"slices"
)

// ownersCommand is a command that a project may give for its own data. Its field Owner is that project, and is empty
// for an operator. The API checks the owner too, but a transfer can be committed between that check and the command.
type ownersCommand interface {
	// refuseStranger answers for the data of another project as for missing ones.
	refuseStranger(s *State) error
}

func (c RequestRollback) refuseStranger(s *State) error {
	return cmp.Or(s.refuseForeignPoint(c.Owner, c.Cluster, c.Set, c.Point), s.refuseForeignSets(c.Owner, c.Cluster, c.Set, c.Volumes))
}

func (c DiscardKeptWrites) refuseStranger(s *State) error {
	return s.refuseForeignPoint(c.Owner, c.Cluster, c.Set, c.Point)
}

func (c SavePoint) refuseStranger(s *State) error {
	return s.refuseForeignSets(c.Owner, c.Cluster, c.Set, c.Volumes)
}

func (c DiscardHistory) refuseStranger(s *State) error {
	if c.Owner != "" && !s.OwnsHistory(c.Owner, c.Cluster, c.Set) {
		return refuseField(ErrNotFound, PointNotFound, "point", "", c.Set)
	}
	return nil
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

func (s *State) refuseForeignPoint(owner, cluster, set, id string) error {
	h := s.PointHistory(cluster, set)
	if p, _ := h.PointOrSave(id); owner != "" && !s.OwnsDisks(owner, p.Disks) { //mutant:log-trusts-the-owner-of-a-history
		return refuseField(ErrNotFound, PointNotFound, "point", id, set)
	}
	return nil
}

// refuseForeignSets refuses volumes that share a set with those of another project, because that is for operators.
func (s *State) refuseForeignSets(owner, cluster, set string, volumes []string) error {
	if owner == "" {
		return nil
	}
	all := slices.Clone(volumes)
	for _, present := range s.PointSetsAround(cluster, volumes) {
		all = append(all, present.Volumes...)
	}
	if s.hasForeignVolume(owner, all) { //mutant:owner-acts-on-a-shared-set
		return refuseField(ErrConflict, SetSpansProjects, "set", set)
	}
	return nil
}

// OwnsDisks reports whether one project had all disks of a point at that time, and has those that still exist.
func (s *State) OwnsDisks(project string, disks []PointDisk) bool {
	isForeign := func(d PointDisk) bool {
		return d.ProjectID != project || s.hasForeignVolume(project, []string{d.VolumeID})
	}
	return len(disks) > 0 && !slices.ContainsFunc(disks, isForeign)
}

func (s *State) hasForeignVolume(project string, ids []string) bool {
	return slices.ContainsFunc(ids, func(id string) bool {
		v, exists := s.Volume(id)
		return exists && v.OwningProject() != project
	})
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
	return !s.hasForeignVolume(project, volumes)
}
