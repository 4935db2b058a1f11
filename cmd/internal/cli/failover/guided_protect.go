package failover

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

// firstMeasurement is how long after a switch the members may take to measure the replication.
const firstMeasurement = 30 * time.Second

// drill offers a drill of each target that has passed none since the failback.
func (g *guidedFailback) drill(cl client.Cluster) error {
	for _, site := range advice.InactiveSites(cl) {
		if err := g.drillSite(cl.Name, site); err != nil {
			return err
		}
	}
	return nil
}

func (g *guidedFailback) drillSite(cluster, site string) error {
	begin := time.Now()
	cl, err := g.await(cluster, func(cl client.Cluster) string {
		if advice.IsUnmeasured(cl, site) && time.Since(begin) < firstMeasurement {
			return "no member has measured the replication to site " + site + " yet"
		}
		return advice.AwaitedSync(cl, site)
	})
	if err != nil {
		return err
	}

	command := fmt.Sprintf("lockstep drill %s %s --wait", cluster, site)
	switch {
	case advice.HasPassedDrill(cl, site):
		g.Err.Printf("site %s of %s has passed a drill\n", site, cluster)
		return nil
	case isDrilling(cl, site):
		return g.watchDrill(cl.Drill.ID)
	case !advice.OutlookOf(cl, site).Drillable:
		g.Err.Printf("site %s of %s cannot be drilled now; for the reason, type: %s\n", site, cluster, command)
		return nil
	}

	asked := client.DrillRequest{Cluster: cluster, BackendID: site, Reason: g.flags.reason}
	g.Err.Line(advice.DrillStakes(asked)...)
	accepted, err := g.Offer(g.flags.consent, "Run the drill now?")
	if err != nil {
		return err
	}
	if !accepted {
		g.Err.Line("to drill later, type: " + command)
		return nil
	}
	// The drill schedule may have started one while the question was open.
	if cl, err = g.cluster(cluster); err == nil && isDrilling(cl, site) {
		return g.watchDrill(cl.Drill.ID)
	}
	return requestDrill(g.App, g.cmd, asked, failoverFlags{wait: true, consent: term.Consent{Yes: true}})
}

func isDrilling(cl client.Cluster, site string) bool {
	return cl.Drill != nil && !cl.Drill.Finished() && cl.Drill.Target == site
}

func (g *guidedFailback) watchDrill(id string) error {
	return g.Within(g.cmd, drillTimeout, func(ctx context.Context, c *client.Client) error {
		g.Err.Printf("waiting: drill %s has not ended\n", id)
		return watchDrill(ctx, g.App, c, id)
	})
}

// armPolicies offers to arm the disarmed policies that would fail the clusters over again.
func (g *guidedFailback) armPolicies(clusters []client.Cluster) error {
	c, ctx, cancel, err := g.Client(g.cmd)
	if err != nil {
		return err
	}
	defer cancel()

	policies, err := c.AutoPolicies(ctx)
	if err != nil {
		return err
	}
	policies = slices.DeleteFunc(policies, func(p client.AutoPolicy) bool {
		covers := slices.ContainsFunc(clusters, func(cl client.Cluster) bool { return slices.Contains(p.Clusters, cl.Name) })
		return !covers || fsm.AutoState(p.State) != fsm.AutoDisarmed
	})

	if len(policies) == 0 {
		g.Err.Line("there is no auto-failover policy to arm")
	}
	for _, p := range policies {
		if err := g.armPolicy(p); err != nil {
			return err
		}
	}
	return nil
}

func (g *guidedFailback) armPolicy(p client.AutoPolicy) error {
	atTarget, err := readClusters(g.App, g.cmd, func(cl client.Cluster) bool {
		return slices.Contains(p.Clusters, cl.Name) && cl.ActiveBackendID == p.Target
	})
	if err != nil {
		return err
	}
	if len(atTarget) > 0 {
		g.Err.Printf("policy %s stays disarmed, because its target %s is the active site of %s\n", p.Name, p.SiteLabel(p.Target), clusterNames(atTarget))
		return nil
	}

	accepted, err := g.Offer(g.flags.consent, fmt.Sprintf("Arm policy %s, so that it may fail over to %s again?", p.Name, p.SiteName(p.Target)))
	if err != nil {
		return err
	}
	if !accepted {
		g.Err.Line("to arm it later, type: lockstep auto arm " + p.Name)
		return nil
	}
	return g.Within(g.cmd, term.CallTimeout, func(ctx context.Context, c *client.Client) error {
		if err := c.ArmAuto(ctx, p.Name); err != nil {
			return err
		}
		return g.Done("policy %s is armed", p.Name)
	})
}
