package cover

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// maxPlannedInRequest is the most volumes and disks for which a quick forecast plans the failover itself.
const maxPlannedInRequest = 1000

// Cloud is where a quick forecast learns about instances.
type Cloud struct {
	Nova instances.Compute // may be nil

	// LastPlan is as in [Census.Coverage].
	LastPlan func(cl *fsm.Cluster, target string) instances.Plan
}

// quickForecast is like [Census.forecast] for one server, or with "" for all. A plan covers all servers, which
// compete for capacity, so a large cloud gets the plans of the periodic check. Without Nova's answer, the forecast
// has the servers as the inventory remembers them.
func (c *Census) quickForecast(ctx context.Context, cloud Cloud, only string) forecast {
	isSmall := c.State.VolumeCount()+c.State.DiskCount() <= maxPlannedInRequest && instances.IsSmall(cloud.Nova)
	var f forecast
	if isSmall || cloud.Nova == nil {
		f = c.forecast(ctx, cloud.Nova)
	} else {
		f = c.periodicForecast(ctx, cloud, only)
	}
	if f.missing.Code == "" {
		return f
	}

	f.isHostDown = func(string) bool { return false }
	if only == "" {
		f.setServers(instances.RememberedServers(cloud.Nova))
	} else if s, known := instances.RememberedServer(cloud.Nova, only); known {
		f.setServers([]instances.Server{s})
	}
	return f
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

	f := forecast{verdicts: map[serverMove]*instances.Verdict{}, isPeriodic: true}
	f.setServers(listed)
	isDown := map[string]bool{}
	for _, host := range hosts {
		isDown[host.Name] = !host.Up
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
			for i := range plan.Servers {
				if v := &plan.Servers[i]; f.servers[v.ID] != nil {
					f.verdicts[serverMove{v.ID, name, target}] = v
				}
			}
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
	if f.missing.Code == "" {
		return nil
	}
	why := f.missing.Message
	if f.missing.Detail != "" {
		why += ": " + f.missing.Detail
	}
	return []client.UnreadPart{{Part: client.PartNova, Why: why}}
}
