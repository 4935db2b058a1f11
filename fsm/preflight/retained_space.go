package preflight

import (
	"strconv"

	"github.com/lockstep-storage/lockstep/fsm"
)

// lowCapacity is the share of a pool's capacity below which retained volumes are worth a warning.
const lowCapacity = 0.2

// RetainedInFullPools returns the GiB that deleted volumes take in those pools of a cluster that are nearly full.
func RetainedInFullPools(state *fsm.State, cluster string) (gib int64) {
	able, _ := state.Abilities(cluster)
	for _, measured := range state.Space(cluster).Pools {
		var settings fsm.Pool
		for _, pool := range able.Pools {
			if pool.Name == measured.Pool {
				settings = pool
			}
		}
		if held := state.Allocation(cluster, measured.Pool); isNearlyFull(measured.With(held.GiB), settings) {
			gib += held.Retained
		}
	}
	return gib
}

// isNearlyFull reports whether a pool is short of free space, or close to its limit of over-subscription.
func isNearlyFull(space fsm.PoolSpace, settings fsm.Pool) bool {
	if space.Total <= 0 || space.Free < 0 {
		return false
	}
	total := float64(space.Total)
	reserved := total * float64(settings.Reserved) / 100
	if float64(space.Free)-reserved < lowCapacity*total {
		return true
	}
	ratio, err := strconv.ParseFloat(settings.Ratio, 64) // it may also be empty, or auto
	return err == nil && space.Thin && float64(space.Provisioned) > (1-lowCapacity)*ratio*(total-reserved)
}
