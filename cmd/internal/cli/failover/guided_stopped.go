package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
)

// remindOfStoppedInstances names the instances that went down with the primary site, and that nothing has
// started since. It is only a hint, so it says nothing after an error.
func (g *guidedFailback) remindOfStoppedInstances() {
	clusters, _ := g.clusters()
	c, ctx, cancel, err := g.ClientFor(g.cmd, novaTimeout)
	if err != nil {
		return
	}
	defer cancel()

	reminded := map[string]bool{}
	for _, cl := range clusters {
		stayed := unrecoveredInstances(ctx, c, cl.Name)
		if len(stayed) == 0 {
			continue
		}

		now, _ := c.PlanServers(ctx, client.FollowRequest{Cluster: cl.Name}, "", "")
		for _, s := range now.Servers {
			if stayed[s.ID] && s.Status == "SHUTOFF" && !reminded[s.ID] {
				reminded[s.ID] = true
				g.Err.Say(fmt.Sprintf("instance %s had stayed at %s, and is stopped; to start it, type: openstack server start %s",
					cmp.Or(s.Name, s.ID), cl.SitePhrase(primary), s.ID))
			}
		}
	}
}

// unrecoveredInstances returns the IDs of the running instances that the last failover from the primary site has left there.
func unrecoveredInstances(ctx context.Context, c *client.Client, cluster string) map[string]bool {
	stayed := map[string]bool{}
	departure, _ := lastDeparture(ctx, c, cluster)
	for _, run := range departure.Runs {
		for _, s := range run.Servers {
			if slices.Contains([]string{client.ServerFollowed, client.ServerCurrent}, s.State) {
				delete(stayed, s.ID)
			} else if s.Running {
				stayed[s.ID] = true
			}
		}
	}
	return stayed
}

// lastDeparture returns the last failover that has taken a cluster from its primary site, or a zero one.
func lastDeparture(ctx context.Context, c *client.Client, cluster string) (client.Failover, error) {
	for f, err := range c.Failovers(ctx, cluster) {
		if err != nil {
			return client.Failover{}, err
		}
		if f.Group == "" && f.From == primary && f.Target != primary && !f.SwitchedAt.IsZero() {
			return c.Failover(ctx, f.ID) // a list omits the runs
		}
	}
	return client.Failover{}, nil
}
