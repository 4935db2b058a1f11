package v1

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// namePrimary answers PUT /v1/clusters/{name}/primary-site.
func (h *Handlers) namePrimary(x *web.Exchange) error {
	var asked client.PrimarySite
	if err := x.Decode(h.schemas, "primary_site_set", &asked); err != nil {
		return err
	}
	cluster := x.Param("name")
	if err := knownCluster(x, cluster); err != nil {
		return err
	}
	if err := x.Commit(cluster, fsm.NamePrimary{Cluster: cluster, Name: asked.Name}); err != nil {
		return err
	}
	h.Log.Info("primary site named", "cluster", cluster, "name", asked.Name, "user", x.User)
	return x.Show(h.namedCluster)
}

// siteInPath returns the ID of the site in a path below /v1/clusters/{name}/sites/{site}.
func siteInPath(x *web.Exchange) string { return x.SiteID(x.Param("name"), x.Param("site")) }

// resolveAutoSites replaces the names in the terms of a policy by IDs. A policy stores one target for all
// its clusters, so a name must stand for the same ID in each of them.
func resolveAutoSites(x *web.Exchange, asked *client.AutoTerms) error {
	first := asked.Clusters[0]
	target := x.SiteID(first, asked.Target)
	for _, cluster := range asked.Clusters {
		if web.NamingOf(x.State, cluster).SiteID(asked.Target) != target {
			return web.FieldFault("target", asked.Target, fmt.Sprintf("%s is the primary site of only one of %s and %s: "+
				"give each cluster its own policy, or give their primary sites the same name", asked.Target, first, cluster))
		}
	}
	asked.Target = target
	asked.Site = nodeNaming(x.State).SiteID(asked.Site)
	return nil
}

// commonNaming returns the naming on which some clusters agree, or else none.
func commonNaming(state *fsm.State, clusters []string) (common client.Naming) {
	for i, cluster := range clusters {
		naming := web.NamingOf(state, cluster)
		if i > 0 && naming != common {
			return client.Naming{}
		}
		common = naming
	}
	return common
}

// sharedNaming returns the naming for what concerns every cluster, such as the site of a backup store.
func sharedNaming(state *fsm.State) client.Naming {
	var all []string
	for cl := range state.Clusters() {
		all = append(all, cl.Name)
	}
	return commonNaming(state, all)
}

// nodeNaming returns the naming for the physical sites of nodes and guards. Those that are configured with the
// site "default" share the name of the primary storage beside them, unless other nodes have that site already.
func nodeNaming(state *fsm.State) client.Naming {
	var named []string
	for cl := range state.Clusters() {
		if state.PrimaryName(cl.Name) != "" && state.PhysicalSite(cl.Name, fsm.DefaultBackendID) == fsm.DefaultBackendID {
			named = append(named, cl.Name)
		}
	}
	naming := commonNaming(state, named)
	for node := range state.Nodes() {
		if node.Site == naming.PrimaryName {
			return client.Naming{}
		}
	}
	return naming
}
