package term

import (
	"cmp"
	"context"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Namings holds the names of each cluster's sites, for the tables that come from Cinder's API.
type Namings map[string]client.Naming

// ReadNamings returns nothing if the caller may not read the clusters. A table then shows the IDs.
func ReadNamings(ctx context.Context, c *client.Client) Namings {
	clusters, _ := c.AllClusters(ctx, client.Stale)
	all := Namings{}
	for _, cl := range clusters {
		all[cl.Name] = cl.Naming
	}
	return all
}

// ActiveSite returns the label for the active_backend_id of Cinder's API, which is empty at the primary site.
func (all Namings) ActiveSite(cluster, backendID string) string {
	return all[cluster].SiteLabel(cmp.Or(backendID, fsm.DefaultBackendID))
}
