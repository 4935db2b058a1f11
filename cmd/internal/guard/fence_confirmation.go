package guard

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

// An operator's word that a host is off lets a run evacuate that host (G18), so the fence need not wait for its lease.
// It still waits for its hooks: the word may be wrong, and a hook that powers the host off makes that harmless.

const (
	// confirmationInterval is the pause between two looks at the run's options.
	confirmationInterval = 250 * time.Millisecond
	// siteHostsBackoff is the pause after Nova has failed to name the hosts of the site.
	siteHostsBackoff = 2 * time.Second
)

// awaitConfirmation returns true once an operator has declared all these hosts off, or false when ctx ends.
func (f Fence) awaitConfirmation(ctx context.Context, runID string, hosts []string) bool {
	var siteHosts []string
	asksNova := f.SiteHosts != nil
	for {
		run, _ := f.Log.Applied().Run(runID)
		pause := confirmationInterval
		isUnconfirmed := func(host string) bool {
			return !slices.Contains(run.Options.LostHosts, host) && !slices.Contains(siteHosts, host)
		}
		if !slices.ContainsFunc(hosts, isUnconfirmed) { //mutant:word-for-one-host-ends-the-wait
			return true
		}

		// Only Nova knows which hosts the word for a whole site covers.
		if run.Options.HostsOff && asksNova {
			found, err := f.SiteHosts(ctx, &run)
			if err == nil {
				siteHosts = found
				asksNova = false
				continue
			}
			f.Logger.Debug("hosts of the site not listed, the wait for their leases continues", "run", runID, "error", err)
			pause = siteHostsBackoff
		}
		if ticks.Sleep(ctx, pause) != nil {
			return false
		}
	}
}
