package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

// primary is the site to which a failback leads.
const primary = fsm.DefaultBackendID

// guidedFailback brings the primary site of some clusters back into use. It keeps no progress of its own:
// each step reads the clusters, and skips what is done. So the user can interrupt and repeat the command.
type guidedFailback struct {
	*term.App

	cmd     *cobra.Command
	flags   failoverFlags
	site    siteFlags // selects the clusters if name is empty
	name    string    // of a cluster or member
	discard bool      // consent to discard unreplicated writes, which --yes does not give
}

// guidedStep is one step of a guided failback.
type guidedStep struct {
	title string
	run   func([]client.Cluster) error
}

func (g *guidedFailback) run() error {
	if !g.CanAsk() && g.flags.consent == (term.Consent{}) {
		return term.Usage("a guided failback needs --yes without a terminal")
	}
	if err := g.checkFlags(); err != nil {
		return err
	}
	g.GiveReason(g.flags.reason)

	steps := []guidedStep{
		{"Wait for the primary site", eachCluster(g.awaitPrimary)},
		{"Review unreplicated writes, and reprotect", eachCluster(g.reprotect)},
		{"Return the compute hosts to service", g.restoreHosts},
		{"Fail back", g.failBack},
		{"Test recovery with a drill", eachCluster(g.drill)},
		{"Arm automatic failover", g.armPolicies},
	}

	for i, step := range steps {
		g.Err.Printf("\n[%d/%d] %s\n", i+1, len(steps), step.title)
		clusters, err := g.clusters()
		if err == nil {
			err = step.run(clusters)
		}
		if err != nil {
			return errors.Join(err, fmt.Errorf("finished steps are kept; to continue with step %d, resolve that and repeat this command", i+1))
		}
	}

	g.Err.Blank()
	g.remindOfStoppedInstances()
	return g.Done("the failback is complete; to check your protection, type: lockstep status")
}

// checkFlags completes the flags, and refuses a mistake before the first step changes anything.
func (g *guidedFailback) checkFlags() error {
	clusters, err := g.clusters()
	if err != nil {
		return err
	}
	for _, name := range slices.Concat(g.site.except, g.site.priority) {
		if _, err := g.cluster(name); err != nil {
			return err
		}
	}
	g.flags.wait = true
	g.flags.alwaysAsk = true
	g.flags.defaultToWorkingCloud(g.cmd, clusters...)
	return g.flags.validate()
}

// clusters returns the clusters that the command covers, including those that have already failed back.
func (g *guidedFailback) clusters() ([]client.Cluster, error) {
	clusters, err := readClusters(g.App, g.cmd, func(cl client.Cluster) bool {
		if g.name != "" {
			return term.Names(g.name, cl)
		}
		mayHaveReturned := isAtPrimary(cl) && cl.LastFailover != "" && slices.Contains(cl.Targets, g.site.site)
		hasFailedOverThere := g.site.selects(cl) && !isAtPrimary(cl)
		return hasFailedOverThere || (mayHaveReturned && !slices.Contains(g.site.except, cl.Name))
	})
	switch {
	case err != nil:
		return nil, err
	case len(clusters) == 0 && g.name == "":
		return nil, term.Exit(term.ExitRefused, fmt.Errorf("no cluster has failed over to site %q: see 'lockstep cluster list'", g.site.site))
	case len(clusters) == 0:
		return nil, term.Exit(term.ExitRefused, fmt.Errorf("there is no cluster %q: see 'lockstep cluster list'", g.name))
	case len(clusters) > 1 && g.name != "":
		return nil, term.Usage("node %s has members of %d clusters: name one of %s", g.name, len(clusters), clusterNames(clusters))
	}
	return clusters, nil
}

func (g *guidedFailback) cluster(name string) (client.Cluster, error) {
	c, ctx, cancel, err := g.Client(g.cmd)
	if err != nil {
		return client.Cluster{}, err
	}
	defer cancel()
	return c.Cluster(ctx, name)
}

// await returns the cluster once nothing is pending for it.
func (g *guidedFailback) await(name string, pending func(client.Cluster) string) (last client.Cluster, _ error) {
	c, ctx, cancel, err := g.ClientFor(g.cmd, term.WaitTimeout)
	if err != nil {
		return last, err
	}
	defer cancel()
	err = awaitSite(ctx, g.App, c, name, func(cl client.Cluster) string {
		last = cl
		return pending(cl)
	})
	return last, err
}

// watchUnfinished follows a failover or run that is under way, such as the failback of an interrupted command.
func (g *guidedFailback) watchUnfinished(cl client.Cluster) error {
	return g.Within(g.cmd, term.WaitTimeout, func(ctx context.Context, c *client.Client) error {
		switch {
		case cl.Run != nil && cl.Run.State == client.RunRunning:
			g.Err.Printf("waiting: run %s of %s has not ended\n", cl.Run.ID, cl.Name)
			return watchRun(ctx, g.App, c, cl.Run.ID, asRun)
		case cl.Failover != "":
			g.Err.Printf("waiting: failover %s of %s has not ended\n", cl.Failover, cl.Name)
			return watch(ctx, g.App, c, client.Failover{ID: cl.Failover})
		}
		return nil
	})
}

// failBack returns the clusters and their instances to the primary site, and then discards the instances' old
// disks.
func (g *guidedFailback) failBack(clusters []client.Cluster) error {
	if err := g.switchBack(clusters); err != nil {
		return err
	}
	return eachCluster(g.discardOldDisks)(clusters)
}

// switchBack switches the clusters that are still at another site. It fails unless the cloud works afterwards.
func (g *guidedFailback) switchBack(clusters []client.Cluster) error {
	switch {
	case !slices.ContainsFunc(clusters, isFailedOver):
		return eachCluster(g.finishInstances)(clusters)
	case g.name == "":
		return failoverSite(g.App, g.cmd, g.site, g.flags)
	}
	return requestFailover(g.App, g.cmd, g.name, g.flags)
}

func eachCluster(do func(client.Cluster) error) func([]client.Cluster) error {
	return func(clusters []client.Cluster) error {
		for _, cl := range clusters {
			if err := do(cl); err != nil {
				return err
			}
		}
		return nil
	}
}

func isAtPrimary(cl client.Cluster) bool  { return cl.ActiveBackendID == primary }
func isFailedOver(cl client.Cluster) bool { return !isAtPrimary(cl) }

func clusterNames(clusters []client.Cluster) string {
	return strings.Join(term.NamesOf(clusters), ", ")
}
