package drills

import (
	"context"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// diskHasChanged reports whether v is a disk that Nova may have deleted or replaced since an earlier state. It asks
// Nova, because the records are some seconds behind. Without an answer, the disk counts as unchanged.
func (a *attempt) diskHasChanged(ctx context.Context, before *fsm.State, v *fsm.Volume) bool {
	if v.Disk == nil {
		return false
	}
	earlier, _ := before.Volume(v.ID)
	if earlier.Disk == nil || earlier.Disk.Owner.Stage != fsm.DisksReplicated || earlier.Index != v.Index {
		return true
	}
	if a.Compute == nil {
		return false
	}

	// Nova sets the task before it records an action, so this order misses none that has changed a disk.
	owner := &earlier.Disk.Owner
	s, err := a.Compute.Server(ctx, owner.ID)
	if err != nil {
		return false
	}
	if s.Task != "" || s.State == instances.Deleted || s.State == instances.Offloaded {
		return true
	}
	generation, err := instances.ReadDiskGeneration(ctx, a.Compute, owner.ID)
	return err == nil && generation.ID != owner.Generation
}

// diskOwners returns the instances in the scope of the drill whose disks have records, in any stage.
func (a *attempt) diskOwners(state *fsm.State) map[string]fsm.DiskOwner {
	asked := a.run.Drill.Asked
	owners := map[string]fsm.DiskOwner{}
	for v := range state.Disks() {
		owner := v.Disk.Owner
		isInScope := v.ClusterName() == a.run.Cluster && asked.Group == "" && (asked.Project == "" || asked.Project == owner.Project)
		if isInScope && owner.Host != "" {
			owners[owner.ID] = owner
		}
	}
	return owners
}

// addUnreplicated adds the instances that a plan ignores, because the replication of their only disks has not begun.
func (o *outlook) addUnreplicated(plan instances.Plan, owners map[string]fsm.DiskOwner) {
	for id, owner := range owners {
		if owner.Stage != fsm.DisksWaiting && owner.Stage != fsm.DisksFlattening {
			continue
		}
		if !slices.ContainsFunc(plan.Servers, func(v instances.Verdict) bool { return v.ID == id }) {
			o.servers[id] = fsm.Straggler{ID: id, Name: short(owner.Name), Why: "its disks have no replicas yet: see lockstep instances protect"}
		}
	}
}
