package fsm

import "slices"

func (r *restoration) keepGroups() {
	for _, g := range slices.Collect(values(r.groups)) {
		if is, ok := r.now.groups.Get(g.ID); ok && is.Switch != g.Switch {
			g.Switch = is.Switch //mutant:restore-moves-a-group
			r.putGroup(&g, r.m)
		}
		if is, ok := r.now.groups.Get(g.ID); g.Stored || g.filling() || g.Status == GroupDeleting && r.has(endsGroupRemoval) || ok && is.Stored {
			r.keepStored(&g)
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

// keepGroupSnapshots gives the group snapshots of a backup their present status. A deletion
// continues, because the storage may have lost some of their snapshots already.
func (r *restoration) keepGroupSnapshots() {
	for _, gs := range slices.Collect(values(r.groupSnapshots)) {
		if is, ok := r.now.groupSnapshots.Get(gs.ID); ok {
			gs.Status, gs.Nominal = is.Status, is.Nominal
		} else if gs.busy() {
			gs.Status = StatusError
		}
		r.groupSnapshots.Set(gs.ID, &gs)
		if gs.busy() {
			for _, id := range gs.Snapshots {
				r.announce(id, gs.Status, r.m)
			}
		}
	}
}
