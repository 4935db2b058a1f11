package v1

import (
	"cmp"
	"maps"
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

// returnedIn returns the first sets that a failover takes back to a recovery point, of the projects that a caller sees.
func returnedIn(state *fsm.State, f *fsm.Failover, sees func(project string) bool) []client.ReturnedInstance {
	bySet := map[string]client.ReturnedInstance{}
	for n := range state.NotesOfFailover(f.ID) {
		if n.AsOf == 0 || !sees(n.ProjectID) {
			continue
		}
		returned := client.ReturnedInstance{Set: n.Set, Name: bySet[n.Set].Name, ProjectID: n.ProjectID, AsOf: n.AsOf.Time(), KeptAs: n.KeptAs}
		if n.Instance != "" {
			returned.Name = n.Name
		}
		bySet[n.Set] = returned
	}

	all := slices.SortedFunc(maps.Values(bySet), func(a, b client.ReturnedInstance) int {
		return cmp.Or(a.AsOf.Compare(b.AsOf), cmp.Compare(a.Set, b.Set))
	})
	return all[:min(len(all), maxNamedRollbacks)]
}
