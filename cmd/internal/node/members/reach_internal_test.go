package members

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// stalled is a member at which a site does not answer for a while.
func stalled(site string, lasts time.Duration) reacher {
	end := time.Now().Add(lasts)
	return reacher{"n", func(ctx context.Context) error {
		limit := 2 * time.Second
		if slices.Contains(driverhost.Awaited(ctx), site) {
			limit = driverhost.SlowSite
		}
		select {
		case <-time.After(time.Until(end)):
			return nil
		case <-time.After(limit):
			return &fsm.Refusal{Code: fsm.ErrConflict, Field: "backend_id", Value: site}
		case <-ctx.Done():
			return ctx.Err()
		}
	}}
}

func TestAStalledSiteDelaysAPlannedFailover(t *testing.T) {
	t.Parallel()
	const stall = 10 * time.Second
	for name, tc := range map[string]struct {
		from, site    string
		first, second time.Duration // how long the site stalls for each member
		refused       bool
		within        time.Duration
	}{
		"the target stalls":             {"a", "b", stall, stall, false, stall},
		"the site in use stalls":        {"a", "a", stall, stall, false, stall},
		"the target stalls for one":     {"a", "b", 0, stall, false, stall},
		"one would be stranded":         {"a", "b", 0, time.Hour, true, reachTimeout},
		"one cannot close the old site": {"a", "a", 0, time.Hour, false, othersTimeout},
		"a forced failover never waits": {"", "b", stall, stall, true, 2 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now()
			err := judgeReach(t.Context(), []reacher{stalled(tc.site, tc.first), stalled(tc.site, tc.second)}, tc.from, "b")
			if (err != nil) != tc.refused || time.Since(begin) > tc.within {
				t.Errorf("%s: got %v after %s", name, err, time.Since(begin))
			}
		})
	}
}
