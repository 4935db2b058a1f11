package health

import (
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// DueSites returns the sites that have data of their own: old ones, and those with data set aside.
func DueSites(cl client.Cluster) (sites []string) {
	for _, old := range cl.OldSites {
		sites = append(sites, old.BackendID)
	}
	for _, s := range cl.Sites {
		if s.Aside.Copies > 0 && !slices.Contains(sites, s.BackendID) {
			sites = append(sites, s.BackendID)
		}
	}
	return sites
}

// PrintOldSites says what is due at each site that failovers have left. A site that is
// still writable is an alarm: somebody may write to it now.
func PrintOldSites(w *term.Screen, cl client.Cluster) {
	for _, old := range cl.OldSites {
		alarm := ""
		if old.State == client.OldSiteOpen {
			alarm = "ALARM: "
		}
		w.Say(fmt.Sprintf("%s%s: %s", alarm, cl.Name, old.Message))
	}
	for _, s := range cl.Sites {
		if s.Aside.Copies > 0 {
			w.Say(cl.Name + ": " + s.Aside.Message)
		}
	}
}
