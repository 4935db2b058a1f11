package preflight

import "github.com/lockstep-storage/lockstep/fsm"

// lowCapacityPercent is the share of a pool's capacity below which retained volumes are worth a warning.
const lowCapacityPercent = 20

// RetainedInFullPools returns the GiB that deleted volumes take in those pools of a cluster that are nearly full.
func RetainedInFullPools(state *fsm.State, cluster string) (gib int64) {
	for _, measured := range state.Space(cluster).Pools {
		held := state.Allocation(cluster, measured.Pool)
		if measured.With(held.GiB).Shortage(state.PoolSettings(cluster, measured.Pool), lowCapacityPercent) > 0 {
			gib += held.Retained
		}
	}
	return gib
}
