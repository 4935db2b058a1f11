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
	// trustFor is how long a successful read of a key counts, if a later check has no time to repeat it.
	trustFor = time.Hour
)

// Check reads the keys of some volumes with the nodes' credentials, as Nova does when the nodes move a server. It
// begins with the keys that it has read least recently, and stops when ctx ends.
func (k *Keeper) Check(ctx context.Context, volumes []fsm.Volume) preflight.KeyReport {
	byLastRead := func(a, b fsm.Volume) int { return k.read[a.KeyID].Compare(k.read[b.KeyID]) }
	k.mu.Lock()
	maps.DeleteFunc(k.read, func(_ string, at time.Time) bool { return time.Since(at) > trustFor })
	volumes = slices.SortedStableFunc(slices.Values(volumes), byLastRead)
	k.mu.Unlock()

	// Read the keys in parallel. A read that ends after ctx has no result.
	problems := make([]error, len(volumes))
	answered := make([]bool, len(volumes))
	var reads errgroup.Group
	reads.SetLimit(readsAtOnce)
	for i := 0; i < len(volumes) && ctx.Err() == nil; i++ {
		reads.Go(func() error {
			_, err := k.Key(ctx, volumes[i].KeyID)
			if ctx.Err() == nil {
				problems[i] = err
				answered[i] = true
			}
			return nil
		})
	}
	_ = reads.Wait() // the goroutines return no error

	// For a key without a result, an earlier read counts, but only if some other read has shown that Barbican answers.
	k.mu.Lock()
	defer k.mu.Unlock()
	report := preflight.KeyReport{Volumes: len(volumes)}
	barbicanAnswers := slices.Contains(answered, true)
	for i, v := range volumes {
		switch {
		case problems[i] != nil:
			delete(k.read, v.KeyID)
			report.Lacking = append(report.Lacking, fsm.Straggler{ID: v.ID, Name: v.Name, Why: problems[i].Error()})
		case answered[i]:
			k.read[v.KeyID] = time.Now()
		case !barbicanAnswers || k.read[v.KeyID].IsZero():
			report.Unchecked = append(report.Unchecked, v.ID)
		}
	}

	slices.SortFunc(report.Lacking, func(a, b fsm.Straggler) int { return cmp.Compare(a.ID, b.ID) })
	return report
}
