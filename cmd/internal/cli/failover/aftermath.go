package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// showSites ends the output of a failover with the state of the sites, and the next steps.
func showSites(ctx context.Context, a *term.App, c *client.Client, f client.Failover) {
	failed := f.Phase == client.PhaseFailed
	done := f.Phase == client.PhaseDone
	if !failed && !done {
		return
	}
	if done && f.Group != "" && f.Results.Failed == 0 {
		return // a complete group failover leaves nothing to do
	}

	name := f.ClusterName()
	cl, err := c.Cluster(ctx, name)
	if err != nil {
		a.Err.Printf("the state of the sites is unknown (%s); to see it, type: lockstep cluster show %s\n", err, name)
		return
	}
	if failed {
		cl = awaitReopening(ctx, c, cl)
	}

	switch {
	case done && f.Group != "", failed && f.Completes:
		showStayed(ctx, a, c, f)
		showPending(a, cl, f)
	case done:
		showStayed(ctx, a, c, f)
		showPending(a, cl, f)
		showFallbacks(ctx, a, c, name)
		health.PrintOldSites(a.Err, cl)
		showNextSteps(ctx, a, c, cl, f)
	case cl.Shown != "", cl.Down():
		health.PrintSteps(a.Err, advice.Steps(cl, nil))
	default:
		printWhereLeft(a.Err, cl, f)
	}
}

// showNextSteps says what the operator still has to do after a cluster has failed over.
func showNextSteps(ctx context.Context, a *term.App, c *client.Client, cl client.Cluster, f client.Failover) {
	if cl.Run != nil && !cl.Run.Finished() {
		return // the run's remaining steps come first
	}

	showStaleAttachments(ctx, a, c)
	showFencedHosts(ctx, a, c)

	runReportedInstances := cl.Run != nil && cl.Run.ID == f.Run && cl.Run.Asked.Servers
	if !runReportedInstances {
		health.PrintSteps(a.Err, advice.Following(cl))
	}
	if cl.Disabled {
		a.Err.Printf("%[1]s takes no new volumes, snapshots or extensions (%[2]s)\n"+
			"to allow them, type: lockstep cluster enable %[1]s\n", cl.Name, cmp.Or(cl.DisabledReason, "disabled"))
	}
}

// awaitReopening gives the members a moment to serve at the unchanged active site again after a failed failover, so
// that the cluster is not reported as down. It returns the last state that it has read, even after a timeout.
func awaitReopening(ctx context.Context, c *client.Client, cl client.Cluster) client.Cluster {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()

	isBehind := func(m client.ClusterMember) bool { return m.State == client.StateBehind }
	_ = term.AwaitStatus(ctx, cl.Name, client.StateBehind, "lockstep status", func() (string, error) {
		if cl.Held || !slices.ContainsFunc(cl.Members, isBehind) {
			return "", nil // ends the wait
		}
		now, err := c.Cluster(ctx, cl.Name)
		if err == nil {
			cl = now
		}
		return client.StateBehind, err
	})
	return cl
}

// printWhereLeft says where a failed failover has left its cluster or group.
func printWhereLeft(w *term.Screen, cl client.Cluster, f client.Failover) {
	site := cl.ActiveBackendID
	groupFlag := ""
	if f.Group != "" && (!cl.Held || cl.HeldGroup.ID == f.Group) {
		site = f.From
		groupFlag = " --group " + f.Group
	}

	if !cl.Held {
		w.Printf("%s is still active at %s\n", f.Subject(), cl.SiteName(site))
		w.Printf("to check %s again, type: lockstep failover %s %s%s --dry-run\n",
			cl.SiteName(f.Target), cl.Name, cl.SiteLabel(f.Target), groupFlag)
		return
	}

	// The cluster is held to prevent split brain, until a failover to either site succeeds.
	w.Printf("%s is held: %s may have been promoted, so no member serves\n", cl.Name, cl.SitePhrase(f.Target))
	if f.Mode == client.Forced && f.Target != site {
		w.Printf("to finish the failover, type: lockstep failover %s %s%s\n", cl.Name, cl.SiteLabel(f.Target), groupFlag)

		siteIsLost := slices.ContainsFunc(advice.Sites(cl), func(s advice.Site) bool { return s.Name == site && s.Lost })
		if siteIsLost {
			return
		}
	}
	w.Printf("to use %s again, type: lockstep failover %s %s%s\n", cl.SiteName(site), cl.Name, cl.SiteLabel(site), groupFlag)
}

// describeLeftBehind counts the volumes that did not fail over, as the heading of their list.
func describeLeftBehind(r client.FailoverResults) string {
	const stayed = "without replication stayed on another site, and cannot be used until a failover back to it"
	total := advice.VolumesAndDisks(r.NotFollowed(), r.Disks, "")
	switch {
	case r.Failed == 0:
		return total + " " + stayed
	case r.Unreplicated == 0:
		return total + " could not be promoted"
	}
	return fmt.Sprintf("%s did not fail over: %d could not be promoted; %d %s", total, r.Failed, r.Unreplicated, stayed)
}

// showStayed names the first volumes that did not fail over.
func showStayed(ctx context.Context, a *term.App, c *client.Client, f client.Failover) {
	const most = 5
	if f.Results.NotFollowed() > 0 {
		a.Err.Say(describeLeftBehind(f.Results))
	}
	first := slices.Clone(f.Results.Volumes[:min(len(f.Results.Volumes), most)])
	c.NameVolumes(ctx, first)
	c.NameDisks(ctx, f.ClusterName(), first)
	for _, v := range first {
		a.Err.Say(fmt.Sprintf("  volume %s: %s", cmp.Or(v.Name, v.ID), cmp.Or(v.Reason, "no reason was given")))
	}
	if f.Results.NotFollowed() > most {
		a.Err.Printf("to see more of them, type: lockstep history failovers show %s\n", f.ID)
	}
}

// showPending follows [showStayed], and does not repeat the reasons that it has given.
func showPending(a *term.App, cl client.Cluster, f client.Failover) {
	if f.Results.Failed > 0 {
		health.PrintSteps(a.Err, advice.PendingBriefly(cl))
		return
	}
	health.PrintSteps(a.Err, advice.Pending(cl))
}

// showStaleAttachments reports the attachments that still point to a former primary. It prints nothing for users
// who may not list them.
func showStaleAttachments(ctx context.Context, a *term.App, c *client.Client) {
	const most = 100 // a longer list takes time, and changes nothing
	count := 0
	orMore := ""
	for _, err := range c.StaleAttachments(ctx) {
		if err != nil {
			return
		}
		count++
		if count == most {
			orMore = " or more"
			break
		}
	}

	if count > 0 {
		a.Err.Printf("still connected to a former primary: %s%s; to list them, type: lockstep volume attachment list --stale\n",
			explain.Count(count, "attachment"), orMore)
	}
}

// showFencedHosts names the fenced compute hosts. After a failback, instances cannot start on them.
func showFencedHosts(ctx context.Context, a *term.App, c *client.Client) {
	if s, err := c.Status(ctx); err == nil { // only a hint
		health.PrintSteps(a.Err, advice.FencedHosts(s.Guards))
	}
}

// showFallbacks says which volumes need to be restored from backups, as far as the user may see them.
func showFallbacks(ctx context.Context, a *term.App, c *client.Client, cluster string) {
	all, _ := c.Fallbacks(ctx, cluster) // only a hint
	restorable := 0
	for _, f := range all {
		if f.Torn {
			a.Err.Printf("volume %s was restored just before the failover, and may have only a part of its backup\n", cmp.Or(f.VolumeName, f.VolumeID))
		}
		if advice.AwaitsRestore(f) {
			restorable++
		}
	}
	if restorable > 0 {
		a.Err.Printf("to restore %s from backups, type: lockstep volume backup rescue %s --wait\n", explain.Count(restorable, "volume"), cluster)
	}
}
