package instances

import (
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A bystander is a server on a lost host of which no volume and no disk fails over with the run's clusters. It has
// died like the others, so a forced run lists it. It is blocked, unless its metadata let the run rebuild or delete it.

// addBystanders adds the bystanders to the servers of the question's own cluster. Of the clusters that leave a site
// together, only the first lists them.
func (p *planner) addBystanders(own map[string]bool) {
	if !p.Forced || p.Cluster != slices.Min(slices.Collect(maps.Keys(p.routes))) {
		return
	}
	for id, s := range p.servers {
		_, isListed := own[id]
		if !isListed && s.State != Deleted && p.isOnDeclaredLostHost(s) && !p.state.IsTwin(id) && !p.awaitsOtherRun(s) {
			own[id] = true
		}
	}
}

// awaitsOtherRun reports whether the run of another cluster answers for a server.
func (p *planner) awaitsOtherRun(s *Server) bool {
	return slices.ContainsFunc(p.storageOf(s), func(v fsm.Volume) bool {
		run, _ := p.state.OpenRun(v.ClusterName())
		return v.ClusterName() != p.Cluster && run.Options.Servers
	})
}

// storageOf returns the volumes and the replicated disks of a server.
func (p *planner) storageOf(s *Server) []fsm.Volume {
	all := p.replicatedDisks(s.ID)
	for _, id := range s.Volumes {
		if v, ok := p.state.Volume(id); ok {
			all = append(all, v)
		}
	}
	return all
}

// isBystander reports whether a server on a lost host has no storage in the clusters of the question.
func (p *planner) isBystander(s *Server) bool {
	isAffected := func(v fsm.Volume) bool { return p.routes[v.ClusterName()] != nil }
	return p.isOnDeclaredLostHost(s) && !slices.ContainsFunc(p.storageOf(s), isAffected)
}

// bystanderBlockers leaves a server to the cluster that has its data. This run cannot tell where they are usable.
func (p *planner) bystanderBlockers(c *candidate) []Note {
	if !c.isBystander || len(c.diskBlockers) > 0 {
		return nil
	}
	storage := p.storageOf(c.server)
	if len(storage) == 0 {
		return nil
	}
	cluster := storage[0].ClusterName()
	return []Note{{"other_cluster", "the instance's host is lost, but it uses cluster " + cluster + ": fail that cluster over " +
		"if its site is lost, run `lockstep instances recover " + cluster + " --lost-host " + c.Host + "`, and retry"}}
}
