package disks

import (
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// recordUnselected records, for each guard, the instances on its host whose disks do not fail over. A late or
// wrong record is safe: a guard does not count for a fence while it spares an instance with recorded disks.
func (r *round) recordUnselected(ctx context.Context) error {
	state := r.Log.Applied()
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	byHost := unselectedByHost(state, r.instances)
	for guard := range state.Guards() {
		ids := byHost[guard.Host]
		slices.Sort(ids)
		ids = ids[:min(len(ids), fsm.MaxUnselectedOfHost)]
		if slices.Equal(ids, guard.Unselected) {
			continue
		}
		cmd := fsm.RecordUnselected{Host: r.Service, ComputeHost: guard.Host, Instances: ids}
		if _, err := r.Log.Propose(ctx, uuid.NewString(), cmd); err != nil {
			return fmt.Errorf("record the unselected instances of %s: %w", guard.Host, err)
		}
	}
	return nil
}

// unselectedByHost asks the selections of all clusters, so that their trackers agree.
func unselectedByHost(state *fsm.State, listed map[string]instances.Server) map[string][]string {
	clusters := slices.Collect(state.Clusters())
	byHost := map[string][]string{}
	for id, s := range listed {
		hasDisks := s.LocalDisk || s.Flavor.SwapMB > 0 || s.ConfigDrive
		isSelected := slices.ContainsFunc(clusters, func(cl fsm.Cluster) bool { return cl.Disks.Selects(s.Project, s.Metadata) })
		if hasDisks && !isSelected && !s.MayLeaveItsDisks() && s.State != instances.Deleted {
			byHost[s.Host] = append(byHost[s.Host], id)
		}
	}
	return byHost
}
