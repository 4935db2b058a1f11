package v1

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/fsm"
)

// maxNamedRollbacks bounds [client.Returning].Rollbacks.
const maxNamedRollbacks = 50

// returningAfter returns the rollbacks that a failover has left open.
func returningAfter(state *fsm.State, f *fsm.Failover) (all client.Returning) {
	if f.SwitchedAt == 0 {
		return all
	}
	var stuck, others []client.Rollback
	for h := range state.RollbacksLeftBy(f) {
		all.Count++
		list := &others
		if h.Rollback.IsStuck() {
			all.Stuck++
			list = &stuck
		}
		if len(*list) < maxNamedRollbacks {
			*list = append(*list, cover.RollbackOf(&h))
		}
	}

	named := slices.Concat(stuck, others)
	all.Rollbacks = named[:min(len(named), maxNamedRollbacks)]
	all.Unattended = all.Count > 0 && !state.MakesRollbacks(f.Cluster)
	return all
}
