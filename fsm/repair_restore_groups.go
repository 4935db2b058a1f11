package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// keepGroups gives the backup's groups their present site, and their present state on the storage.
func (r *restoration) keepGroups() {
	for _, g := range slices.Collect(tree.Values(r.groups)) {
		present, exists := r.now.groups.Get(g.ID)
		if exists && present.Switch != g.Switch {
			g.Switch = present.Switch //mutant:restore-moves-a-group
			r.putGroup(&g, r.m)
		}
		isStored := g.Stored || (exists && present.Stored)
		isUnfinished := g.filling() || (g.Status == GroupDeleting && r.has(endsGroupRemoval))
		if isStored || isUnfinished {
			r.keepStoredGroup(&g)
		}
	}
}

// keepStoredGroup gives the backup's record of a stored or unfinished group what is true of the storage.
func (r *restoration) keepStoredGroup(g *Group) {
	present, exists := r.now.groups.Get(g.ID)
	switch {
	case exists:
		emptying := present.Status == GroupDeleting && len(r.now.GroupVolumes(g.ID)) > 0
		g.copyStorageFacts(present) //mutant:restore-believes-the-group
		g.Nominal = present.Nominal
		if emptying {
			g.Status = GroupErrorDeleting // the restore may call off the deletions of its volumes
		}
	case r.deleted(g.Index):
		g.Stored = false
		g.Status = GroupError
	case g.Status.changing() || g.Status == GroupDeleting:
		g.Status = GroupError
	}
	r.putGroup(g, r.m)
}

func (g *Group) copyStorageFacts(from *Group) {
	g.Stored = from.Stored
	g.Status = from.Status
	g.ProviderData = from.ProviderData
}

// keepGroupMembership leaves a volume in or outside a stored group, as the storage has it. A volume
// that has joined any other group stays in it, or the group's snapshots would omit it.
func (r *restoration) keepGroupMembership(volume, savedGroup, presentGroup string) {
	if g, ok := r.groups.Get(presentGroup); ok && (g.Stored || r.has(keepsNewer)) {
		r.moveVolume(volume, g.ID, r.m)
	} else if g, ok := r.groups.Get(savedGroup); ok && g.Stored {
		r.moveVolume(volume, "", r.m)
	}
}

// keepGroupSnapshots gives the group snapshots of a backup their present status. A deletion
// continues, because the storage may have lost some of their snapshots already.
func (r *restoration) keepGroupSnapshots() {
	for _, gs := range slices.Collect(tree.Values(r.groupSnapshots)) {
		if present, ok := r.now.groupSnapshots.Get(gs.ID); ok {
			gs.Status = present.Status
			gs.Nominal = present.Nominal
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
