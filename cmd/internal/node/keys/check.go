package keys

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	readsAtOnce = 8
	// trustFor is how long a read counts for a check that has no time to repeat it.
	trustFor = time.Hour
)

// Check reads the keys of some volumes as the nodes, and so as Nova does when they move a server. It begins
// with those that it has read least recently, and stops when ctx ends.
func (k *Keeper) Check(ctx context.Context, volumes []fsm.Volume) preflight.KeyReport {
	k.mu.Lock()
	maps.DeleteFunc(k.read, func(_ string, at time.Time) bool { return time.Since(at) > trustFor })
	volumes = slices.SortedStableFunc(slices.Values(volumes), func(a, b fsm.Volume) int { return k.read[a.KeyID].Compare(k.read[b.KeyID]) })
	k.mu.Unlock()

	problems, answered := make([]error, len(volumes)), make([]bool, len(volumes))
	var reads errgroup.Group
	reads.SetLimit(readsAtOnce)
	for i := 0; i < len(volumes) && ctx.Err() == nil; i++ {
		reads.Go(func() error {
			if _, err := k.Key(ctx, volumes[i].KeyID); ctx.Err() == nil {
				problems[i], answered[i] = err, true
			}
			return nil
		})
	}
	_ = reads.Wait() // no read fails

	k.mu.Lock()
	defer k.mu.Unlock()
	report, alive := preflight.KeyReport{Volumes: len(volumes)}, slices.Contains(answered, true)
	for i, v := range volumes {
		switch {
		case problems[i] != nil:
			delete(k.read, v.KeyID)
			report.Lacking = append(report.Lacking, fsm.Straggler{ID: v.ID, Name: v.Name, Why: problems[i].Error()})
		case answered[i]:
			k.read[v.KeyID] = time.Now()
		case !alive || k.read[v.KeyID].IsZero():
			report.Unchecked = append(report.Unchecked, v.ID)
		}
	}
	slices.SortFunc(report.Lacking, func(a, b fsm.Straggler) int { return cmp.Compare(a.ID, b.ID) })
	return report
}
