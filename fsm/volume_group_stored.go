package fsm

// A stored group is one that the storage has a record of, because its driver keeps groups. Each change to such a
// group is an operation, and the group's status allows only one at a time.

// changing reports whether this status announces an operation.
func (st GroupStatus) changing() bool { return st == GroupCreating || st == GroupUpdating }

// busy reports whether a member owes the creation or a change of the group.
func (g *Group) busy() bool { return g.Status.changing() && !g.Nominal }

// storeGroup has the storage create a new group, if it keeps groups. The caller stores the group.
func (s *State) storeGroup(g *Group) {
	g.Stored = false
	if s.allReport(g.Cluster, func(r *Report) bool { return r.KeepsGroups }) {
		g.Stored = s.oweGroup(g, GroupCreating, &Operation{Kind: OpCreateGroup})
	}
}

// oweGroup records an operation on a group. The caller stores the group. It reports false if the
// cluster has no member left.
func (s *State) oweGroup(g *Group, status GroupStatus, op *Operation) bool {
	op.GroupID = g.ID
	op.Cluster = g.Cluster
	op.Host = s.memberOr(g.Cluster, "")
	if op.Host == "" {
		return false
	}

	g.Status = status
	g.Nominal = false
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

// deleteEmpty deletes a group without volumes, first on the storage if the group is stored there. The group must
// be a copy of the record.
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
		s.undeleteGroup(g) // if its purge has failed, so that somebody can repeat the deletion
		s.undoMoves(op, m)
		c.failCopies(s, op, cl, m)
	case op.hasFlag(removesRecord):
		s.dropGroup(g)
		return
	default:
		g.Status = GroupAvailable
		if op.Kind == OpCreateGroup {
			s.fillGroup(g, m)
		}
		c.Update.set(&g.ProviderData, c.Update.ProviderData, FieldProviderData)
		if g.Replicated && (op.Kind == OpReplicateGroup || c.Replicating) {
			g.ReplicationStatus = ReplicationEnabled
			g.Switch.FailedEpoch = 0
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
