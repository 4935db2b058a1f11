package schedules

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// checkTimeout bounds the checks of one round. It is long enough for one long chain in a distant store.
const checkTimeout = 10 * time.Minute

// runChecks has the backups checked that the state waits for, until ctx ends. It is a loop of its own, so
// that a slow store delays no backup.
func (r *Runner) runChecks(ctx context.Context) {
	for ids := range rounds(ctx, r, awaitedChecks) {
		r.checkAll(ctx, ids)
	}
}

func (r *Runner) checkAll(ctx context.Context, ids []string) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	state := r.Log.Applied()

	// A check without a result ends the round. In a fixed order, it would keep all later ones waiting.
	rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	for _, id := range ids {
		cluster, isReachable := state.ClusterReaching(id)
		if !isReachable {
			continue
		}
		_, err := r.CheckBackup(ctx, cluster, id)
		if ctx.Err() != nil || !r.Log.Leads() {
			return
		}
		if err != nil {
			r.Logger.Warn("backup not checked, retrying", "backup", id, "error", explain.Error(err))
			return
		}
	}
}

// awaitedChecks returns the backups that their store may have lost, and those that must pass before older ones expire.
func awaitedChecks(state *fsm.State, now fsm.Time) []string {
	if state.Moving() != nil {
		return nil
	}
	ids := state.UncheckedBackups()
	for series := range state.ScheduledSeries() {
		ids = append(ids, series.AwaitedChecks(now)...)
	}
	return ids
}
