package cover

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// maxPlannedInRequest is the most volumes and disks for which a quick forecast plans the failover itself.
const maxPlannedInRequest = 1000

// Cloud is where a forecast learns about instances.
type Cloud struct {
	Nova instances.Compute // may be nil

	// LastPlan is as in [Census.Coverage]. It may be nil if Nova has no inventory.
	LastPlan func(cl *fsm.Cluster, target string) instances.Plan
}

// quickForecast is like [Census.forecast] for one server, or with "" for all. A plan covers all servers, which
// compete for capacity, so a large cloud gets the plans of the periodic check. Without Nova's answer, the forecast
// has the servers as the inventory remembers them.
func (c *Census) quickForecast(ctx context.Context, cloud Cloud, only string) forecast {
	if c.IsForOwner && c.KnowsServers(cloud) {
		return c.knownForecast(ctx, cloud, only)
	}
	isSmall := c.State.VolumeCount()+c.State.DiskCount() <= maxPlannedInRequest && instances.IsSmall(cloud.Nova)
	var f forecast
	if isSmall || cloud.Nova == nil {
		f = c.forecast(ctx, cloud.Nova)
	} else {
		f = c.periodicForecast(ctx, cloud, only)
	}
	if f = c.orKnown(ctx, cloud, only, f); f.missing.Code == "" {
		return f
	}

	f.isHostDown = func(string) bool { return false }
	f.setServers(rememberedServers(cloud.Nova, only))
	return f
}

// orKnown returns a forecast for which Nova has had enough time. Otherwise it returns what the node knows without
// Nova, if that is anything. A Nova that answers with an error is not slow, and could recover no server.
func (c *Census) orKnown(ctx context.Context, cloud Cloud, only string, asked forecast) forecast {
	if ctx.Err() == nil || !c.KnowsServers(cloud) {
		return asked
	}
	return c.knownForecast(ctx, cloud, only)
}

func (c *Census) knownForecast(ctx context.Context, cloud Cloud, only string) forecast {
	return c.joinPlans(ctx, cloud, instances.RememberedHosts(cloud.Nova), rememberedServers(cloud.Nova, only), only)
}

// KnowsServers reports whether a report could do without Nova.
func (c *Census) KnowsServers(cloud Cloud) bool {
	if inventoryView(cloud.Nova) == nil {
		return false
	}
	for name := range c.Covers {
		cl, _ := c.State.Cluster(name)
		if slices.ContainsFunc(c.targets(name), func(target string) bool { return !cloud.LastPlan(&cl, target).AsOf.IsZero() }) {
			return true
		}
	}
	return false
}

func rememberedServers(nova instances.Compute, only string) []instances.Server {
	if only == "" {
		return instances.RememberedServers(nova)
	}
	if s, known := instances.RememberedServer(nova, only); known {
		return []instances.Server{s}
	}
	return nil
}

// periodicForecast joins the servers and the hosts, as they are now, with the plans of the periodic check.
func (c *Census) periodicForecast(ctx context.Context, cloud Cloud, only string) forecast {
	hosts, err := cloud.Nova.Hosts(ctx)
	if err != nil {
		return forecast{missing: novaSilent(ctx, err)}
	}
	listed, err := readServers(ctx, cloud.Nova, only)
	if err != nil {
		return forecast{missing: novaSilent(ctx, err)}
	}

	f := c.joinPlans(ctx, cloud, hosts, listed, only)
	if only != "" && len(listed) == 0 {
		maps.DeleteFunc(f.verdicts, func(move serverMove, _ *instances.Verdict) bool { return move.server == only })
		f.isDenied[only] = true
	}
	return f
}

// joinPlans makes a forecast from servers, hosts and the plans of the periodic check, for one server or with "" for all.
func (c *Census) joinPlans(ctx context.Context, cloud Cloud, hosts []instances.Host, listed []instances.Server, only string) forecast {
	f := newForecast()
	f.isPeriodic = true
	f.incomplete = instances.CheckCells(hosts)
	f.setServers(listed)
	isDown := map[string]bool{}
	for _, host := range hosts {
		isDown[host.Name] = !host.Up && !host.CellDown
	}
	f.isHostDown = func(name string) bool { return isDown[name] }
	if locator, ok := cloud.Nova.(instances.DiskLocator); ok {
		f.novaDisks = locator.NovaDisks()
	}
	if slices.ContainsFunc(listed, func(s instances.Server) bool { return s.IsShelvedToImage() }) {
		f.images = listImages(ctx, cloud.Nova)
	}

	for name := range c.Covers {
		cl, _ := c.State.Cluster(name)
		for _, target := range c.targets(name) {
			plan := cloud.LastPlan(&cl, target)
			if only != "" {
				plan.Servers = verdictsOn(plan.Servers, only)
			}
			f.add(name, target, plan.Updated(c.State))
			if !plan.AsOf.IsZero() {
				f.age = max(f.age, time.Since(plan.AsOf).Round(time.Second), time.Second)
			}
		}
	}
	return f
}

// readServers returns one server, or with "" all. A deleted one is left out.
func readServers(ctx context.Context, nova instances.Compute, only string) ([]instances.Server, error) {
	if only == "" {
		return instances.RecentServers(ctx, nova)
	}
	s, err := nova.Server(ctx, only)
	switch {
	case err != nil, s.State == instances.Deleted:
		return nil, err
	case s.State == "":
		return nil, instances.ErrCellDown
	}
	return []instances.Server{s}, nil
}

func (f *forecast) setServers(listed []instances.Server) {
	f.servers = make(map[string]*instances.Server, len(listed))
	for i := range listed {
		f.servers[listed[i].ID] = &listed[i]
	}
}

// unread returns why Nova's part of a report is missing, or nil.
func (f *forecast) unread() []client.UnreadPart {
	if f.missing.Code == "" && f.incomplete != nil {
		return []client.UnreadPart{{Part: client.PartNova, Why: f.incomplete.Error()}}
	}
	if f.missing.Code == "" {
		return nil
	}
	why := f.missing.Message
	if f.missing.Detail != "" {
		why += ": " + f.missing.Detail
	}
	return []client.UnreadPart{{Part: client.PartNova, Why: why}}
}

// verdictsOn returns the part of a plan's verdicts that is about one server. It copies none, because a plan is large.
func verdictsOn(all []instances.Verdict, server string) []instances.Verdict {
	for i := range all {
		if all[i].ID == server {
			return all[i : i+1]
		}
	}
	return nil
}
