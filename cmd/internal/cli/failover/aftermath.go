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

// showSites ends the output of a failover with the state of each former primary. If the failover left the cluster
// held, it says so, because no member serves then.
func showSites(ctx context.Context, a *term.App, c *client.Client, f client.Failover) {
	failed := f.Phase == client.PhaseFailed
	if !failed && (f.Phase != client.PhaseDone || (f.Group != "" && f.Results.Failed == 0)) {
		return
	}

	name := cmp.Or(f.Cluster, f.Host)
	cl, err := c.Cluster(ctx, name)
	if failed && err == nil {
		cl = awaitReopening(ctx, c, cl)
	}

	switch {
	case err != nil:
		a.Err.Printf("the state of the sites is unknown (%s); to see it, type: lockstep cluster show %s\n", err, name)
	case f.Group != "" && !failed, f.Completes && failed:
		showStayed(ctx, a, c, f)
		showPending(a, cl, f)
	case !failed:
		showStayed(ctx, a, c, f)
		showPending(a, cl, f)
		showFallbacks(ctx, a, c, name)
		health.PrintOldSites(a.Err, cl)
		if cl.Run != nil && !cl.Run.Finished() { // the run's remaining steps come first
			return
		}

		showStaleAttachments(ctx, a, c)
		showFencedHosts(ctx, a, c)
		if cl.Run == nil || cl.Run.ID != f.Run || !cl.Run.Asked.Servers { // otherwise the run has reported it
			health.PrintSteps(a.Err, advice.Following(cl))
		}
		if cl.Disabled {
			a.Err.Printf("%[1]s takes no new volumes, snapshots or extensions (%[2]s)\nto allow them, type: lockstep cluster enable %[1]s\n", cl.Name, cmp.Or(cl.DisabledReason, "disabled"))
		}
	case cl.Shown != "", cl.Down():
		health.PrintSteps(a.Err, advice.Steps(cl, nil))
	default:
		printWhereLeft(a.Err, cl, f)
	}
}

// awaitReopening gives the members a moment to serve at the unchanged active site again after a failed failover, so
// that the cluster is not reported as down.
func awaitReopening(ctx context.Context, c *client.Client, cl client.Cluster) client.Cluster {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	_ = term.AwaitStatus(ctx, cl.Name, client.StateBehind, "lockstep status", func() (string, error) { // the last answer counts
		if cl.Held || !slices.ContainsFunc(cl.Members, func(m client.ClusterMember) bool { return m.State == client.StateBehind }) {
			return "", nil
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
	site, only := cl.ActiveBackendID, ""
	if f.Group != "" && (!cl.Held || cl.HeldGroup.ID == f.Group) {
		site, only = f.From, " --group "+f.Group
	}
	if cl.Held {
		w.Printf("%s is held: %s may have been promoted, so no member serves\n", cl.Name, cl.SitePhrase(f.Target))
		leaves := f.Mode == client.Forced && f.Target != site
		if leaves {
			w.Printf("to finish the failover, type: lockstep failover %s %s%s\n", cl.Name, cl.SiteLabel(f.Target), only)
		}
		if !leaves || !slices.ContainsFunc(advice.Sites(cl), func(s advice.Site) bool { return s.Name == site && s.Lost }) {
			w.Printf("to use %s again, type: lockstep failover %s %s%s\n", cl.SiteName(site), cl.Name, cl.SiteLabel(site), only)
		}
		return
	}
	w.Printf("%s is still active at %s\n", f.Subject(), cl.SiteName(site))
	w.Printf("to check %s again, type: lockstep failover %s %s%s --dry-run\n", cl.SiteName(f.Target), cl.Name, cl.SiteLabel(f.Target), only)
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
	c.NameDisks(ctx, cmp.Or(f.Cluster, f.Host), first)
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
	n, more := 0, ""
	for _, err := range c.StaleAttachments(ctx) {
		if err != nil {
			return
		}
		if n++; n == most {
			more = " or more"
			break
		}
	}
	if n > 0 {
		a.Err.Printf("still connected to a former primary: %s%s; to list them, type: lockstep volume attachment list --stale\n", explain.Count(n, "attachment"), more)
	}
}

// showFencedHosts matters most after a failback, whose instances cannot start on these hosts.
func showFencedHosts(ctx context.Context, a *term.App, c *client.Client) {
	if s, err := c.Status(ctx); err == nil { // only a hint
		health.PrintSteps(a.Err, advice.FencedHosts(s.Guards))
	}
}

// showFallbacks says which volumes need to be restored from backups, as far as the user may see them.
func showFallbacks(ctx context.Context, a *term.App, c *client.Client, cluster string) {
	all, _ := c.Fallbacks(ctx, cluster) // only a hint, which a node of an earlier release cannot give
	restorable := 0
	for _, f := range all {
		if f.Torn {
			a.Err.Printf("volume %s was restored just before the failover, and may have only a part of its backup\n", cmp.Or(f.VolumeName, f.VolumeID))
		}
		if f.BackupID != "" && f.RescuedID == "" {
			restorable++
		}
	}
	if restorable > 0 {
		a.Err.Printf("to restore %s from backups, type: lockstep volume backup rescue %s --wait\n", explain.Count(restorable, "volume"), cluster)
	}
}
