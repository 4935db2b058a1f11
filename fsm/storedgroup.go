package fsm

// A stored group is one that the storage has a record of, because its driver keeps groups. Each
// change of it is an operation. Its status lets one run at a time.

// changing reports whether this status announces an operation.
func (st GroupStatus) changing() bool { return st == GroupCreating || st == GroupUpdating }

// busy reports whether a member owes the creation or a change of the group.
func (g *Group) busy() bool { return g.Status.changing() && !g.Nominal }

// storeGroup has the storage create a new group, if it keeps groups. The caller stores the group.
func (s *State) storeGroup(g *Group) {
	g.Stored = s.allReport(g.Cluster, func(r *Report) bool { return r.KeepsGroups }) && s.oweGroup(g, GroupCreating, &Operation{Kind: OpCreateGroup})
}

// oweGroup records an operation on a group. The caller stores the group. It reports false if the
// cluster has no member left.
func (s *State) oweGroup(g *Group, status GroupStatus, op *Operation) bool {
	op.GroupID, op.Cluster, op.Host = g.ID, g.Cluster, s.memberOr(g.Cluster, "")
	if op.Host == "" {
		return false
	}
	g.Status, g.Nominal = status, false
	s.owe(op, Meta{Index: s.index})
	return true
}

// changeStored has the storage change a group that it keeps.
func (s *State) changeStored(g *Group, op *Operation) error {
	if g.Stored && !s.oweGroup(g, GroupUpdating, op) {
		return refuseField(ErrConflict, NoServiceLeft, "group_id", g.ID, g.Cluster)
	}
	return nil
}

// deleteEmpty deletes a copy of a group without volumes, first on the storage if that keeps it.
func (s *State) deleteEmpty(g *Group) {
	if g.Stored && s.oweGroup(g, GroupDeleting, &Operation{Kind: OpDeleteGroup}) {
		s.groups.Set(g.ID, g)
		return
	}
	s.dropGroup(g)
}

func (c EndOperation) endGroup(s *State, op *Operation, cl *Cluster, m Meta) {
	g, err := s.editGroup(op.GroupID)
	switch {
	case err != nil:
		return
	case c.Error != "":
		g.Status = GroupError
		s.undoMoves(op, m)
		c.failCopies(s, op, cl, m)
	case op.Kind == OpDeleteGroup:
		s.dropGroup(g)
		return
	default:
		g.Status = GroupAvailable
		if op.Kind == OpCreateGroup {
			s.fillGroup(g, m)
		}
		c.Update.set(&g.ProviderData, c.Update.ProviderData, FieldProviderData)
		if g.Replicated && (op.Kind == OpReplicateGroup || c.Replicating) {
			g.ReplicationStatus, g.Switch.FailedEpoch = ReplicationEnabled, 0
		}
	}
	s.putGroup(g, m)
}

// undoMoves takes back the changes of membership that the storage has refused.
func (s *State) undoMoves(op *Operation, m Meta) {
	for _, id := range op.Added {
		if v, ok := s.stored(id); ok && v.GroupID == op.GroupID {
			s.moveVolume(id, "", m)
		}
	}
	for _, id := range op.Removed {
		if v, ok := s.stored(id); ok && v.GroupID == "" {
			s.moveVolume(id, op.GroupID, m)
		}
	}
}

// keepStored gives the backup's record of a stored or unfinished group what is true of the storage.
func (r *restoration) keepStored(g *Group) {
	is, exists := r.now.groups.Get(g.ID)
	switch {
	case exists:
		emptying := is.Status == GroupDeleting && len(r.now.GroupVolumes(g.ID)) > 0
		g.Stored, g.Status, g.ProviderData = is.Stored, is.Status, is.ProviderData //mutant:restore-believes-the-group
		g.Nominal = is.Nominal
		if emptying {
			g.Status = GroupErrorDeleting // the restore may call off the deletions of its volumes
		}
	case r.deleted(g.Index):
		g.Stored, g.Status = false, GroupError
	case g.Status.changing() || g.Status == GroupDeleting:
		g.Status = GroupError
	}
	r.putGroup(g, r.m)
}

// keepMember leaves a volume in or outside a stored group, as the storage has it. The
// backup has it in the group was, and the present state in the group is.
func (r *restoration) keepMember(id, was, is string) {
	if g, ok := r.groups.Get(is); ok && g.Stored {
		r.moveVolume(id, g.ID, r.m)
	} else if g, ok := r.groups.Get(was); ok && g.Stored {
		r.moveVolume(id, "", r.m)
	}
}
