package web

import (
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// NamingOf returns the names of a cluster's sites.
func NamingOf(state *fsm.State, cluster string) client.Naming {
	return client.Naming{PrimaryName: state.PrimaryName(cluster)}
}

// SiteID returns the ID of a site that the request gives by its name or by its ID. From then on, the
// request's errors use the names of that cluster's sites. Call [Exchange.EnsureFresh] first.
func (x *Exchange) SiteID(cluster, site string) string {
	x.naming = new(NamingOf(x.State, cluster))
	return x.naming.SiteID(site)
}

// Naming returns how the request's errors refer to sites: by their IDs, until [Exchange.SiteID] has been called.
func (x *Exchange) Naming() explain.Naming {
	if x.naming == nil {
		return explain.IDs{}
	}
	return *x.naming
}
