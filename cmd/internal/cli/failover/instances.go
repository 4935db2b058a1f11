package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// novaTimeout is the usual time limit of a command that makes a node ask Nova.
const novaTimeout = 45 * time.Second

// listTimeout takes its place if the command cannot do without the list of all servers.
const listTimeout = client.ServerListTime + novaTimeout

func instancesCommand(a *term.App) *cobra.Command {
	return term.Parent("instances", "Protect Nova instances, and recover them at the site of their volumes",
		a.DefaultToOnlyCluster(instancesListCommand(a)), instancesProtectCommand(a), a.DefaultToOnlyCluster(instancesRecoverCommand(a)))
}

func instancesListCommand(a *term.App) *cobra.Command {
	var f failoverFlags
	cmd := &cobra.Command{
		Use: "list [CLUSTER] [SITE]", Short: "Show which instances can be recovered, how, and with what loss",
		Long: `Query Nova for the instances that use a cluster, and show a dry run of "lockstep instances
recover". With SITE or --mode, show a dry run for a failover of the whole site instead. A forced
failover assumes that all compute hosts of the site are lost, unless --lost-host names some.`,
		Example: "  lockstep instances list prod@ceph\n  lockstep instances list prod@ceph site-b --mode planned",
		Args:    term.Arguments("[CLUSTER]", "[SITE]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return listInstances(a, cmd, args[0], strings.Join(args[1:], ""), f)
		},
	}
	cmd.Flags().StringVar(&f.mode, "mode", "", "mode of that failover: forced (the default) or planned")
	f.registerServers(cmd)
	return cmd
}

// listInstances shows a dry run of the instance recovery, after a failover to target unless that is empty.
func listInstances(a *term.App, cmd *cobra.Command, cluster, target string, f failoverFlags) error {
	a.Timeout = a.TimeoutOr(listTimeout)
	c, ctx, cancel, err := a.Reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	if target != "" { // the API would plan a failback as a planned failover
		f.mode = cmp.Or(f.mode, client.Forced)
	}
	p, err := planServers(ctx, a, c, f.following(cluster), target, f.mode)
	if err != nil {
		return err
	}
	return a.Show(p, func(w *term.Screen) { printServerPlan(w, p) })
}

// planServers requests a dry run of the instance recovery, and prints a notice if Nova is slow.
func planServers(ctx context.Context, a *term.App, c *client.Client, r client.FollowRequest, target, mode string) (client.ServerPlan, error) {
	defer a.IfSlow("waiting for Nova's list of all instances; a large cloud needs minutes")()
	return c.PlanServers(ctx, r, target, mode)
}

func instancesRecoverCommand(a *term.App) *cobra.Command {
	var f failoverFlags
	cmd := &cobra.Command{
		Use: "recover [CLUSTER]", Short: "Recover the instances still connected to the former primary",
		Long: `Reconnect instances to their volumes after a failover, by evacuating, shelving or migrating
the instances. Running instances reboot. Repeating the command is safe: instances that are
already recovered are skipped. If a run is still recovering instances, --lost-host and
--hosts-off add hosts to that run.`,
		Example: "  lockstep instances recover prod@ceph --lost-host compute1 --wait",
		Args:    term.Arguments("[CLUSTER]"),
		RunE:    func(cmd *cobra.Command, args []string) error { return recoverInstances(a, cmd, args[0], f) },
	}
	f.registerServers(cmd)
	f.consent.Register(cmd)
	cmd.Flags().BoolVar(&f.plan, "dry-run", false, "show what would be recovered, and change nothing")
	cmd.Flags().StringVar(&f.reason, "reason", "", "reason to record")
	cmd.Flags().BoolVar(&f.wait, "wait", false, waitsForRun)
	return cmd
}

func (f *failoverFlags) registerServers(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&f.run.LostHosts, "lost-host", nil, "compute hosts that you know to be powered off, so that their instances are evacuated")
	cmd.Flags().BoolVar(&f.run.HostsOff, "hosts-off", false, "like --lost-host, for all compute hosts of the former primary")
	cmd.Flags().BoolVar(&f.run.OldDisksRemoved, "old-disks-removed", false, "confirm that you have removed the disks that Nova left behind in earlier recoveries")
	cmd.Flags().StringSliceVar(&f.run.Leave, "leave", nil, "instances not to touch, by id or name; they may lose writes")
}

func (f *failoverFlags) following(cluster string) client.FollowRequest {
	return client.FollowRequest{
		Cluster: cluster, LostHosts: f.run.LostHosts, HostsOff: f.run.HostsOff, Leave: f.run.Leave, Reason: f.reason,
		OldDisksRemoved: f.run.OldDisksRemoved, Situation: f.situation,
	}
}

func recoverInstances(a *term.App, cmd *cobra.Command, cluster string, f failoverFlags) error {
	if f.plan {
		return listInstances(a, cmd, cluster, "", f)
	}
	f.run.Servers = true
	return untilCurrent(a, f.consent, func() error { return confirmAndRecover(a, cmd, cluster, f) })
}

// confirmAndRecover is one attempt of [recoverInstances].
func confirmAndRecover(a *term.App, cmd *cobra.Command, cluster string, f failoverFlags) error {
	if f.asks(a) {
		f.situation = knownCluster(a, cmd, cluster).Situation
		c, ctx, cancel, err := a.ClientFor(cmd, listTimeout)
		if err != nil {
			return err
		}
		defer cancel()
		p, err := planServers(ctx, a, c, f.following(cluster), "", "")
		if err != nil {
			return err
		}
		printServerPlan(a.Err, p)
		a.Err.Blank()
	}
	if err := a.Confirm(f.consent, cluster, "recovering instances", advice.ServerStakes(f.run, "")...); err != nil {
		return err
	}

	c, ctx, cancel, err := a.ClientFor(cmd, f.limit())
	if err != nil {
		return err
	}
	defer cancel()
	var r client.Run
	err = submit(ctx, a, c, f.wait, func() (err error) {
		r, err = c.FollowServers(ctx, f.following(cluster), "")
		return err
	})
	if err != nil {
		return err
	}

	if !f.wait {
		return showAccepted(a, r)
	}
	a.Err.Printf("run %s of %s is accepted\n", r.ID, r.Cluster)
	return watchRun(ctx, a, c, r.ID, asRun)
}

// printServerPlan prints a dry run of the instance recovery. The blockers and their fixes follow the table, because
// a long table scrolls away.
func printServerPlan(w *term.Screen, p client.ServerPlan) {
	t := term.Table{Header: []string{"INSTANCE", "NAME", "HOST", "STATUS", "PRIORITY", "RESULT"}}
	var losses, doubts, obstacles notes
	for _, s := range p.Servers {
		if s.NewHost != "" {
			s.Way += " to " + s.NewHost
		}
		t.Add(s.ID, s.Name, s.Host, s.Status, fmt.Sprint(s.Priority), term.WithReason(s.Outlook, s.Way))
		for _, n := range s.Losses {
			losses.add(cmp.Or(s.Name, s.ID), n.Message)
		}
		for _, n := range s.Doubts {
			doubts.add(cmp.Or(s.Name, s.ID), "unknown: "+n.Message)
		}
		for _, n := range s.Obstacles {
			obstacles.add(cmp.Or(s.Name, s.ID), "cannot be recovered: "+n.Message)
		}
	}

	if len(p.Servers) > 0 {
		w.Table(t)
		w.Blank()
	}
	losses.print(w)
	doubts.print(w)
	obstacles.print(w)

	sum := advice.ServerPlan(p)
	w.Say(sum.Text)
	if sum.More != "" {
		w.Line(sum.More)
	}
	if estimate := advice.RecoveryTime(p); estimate != "" {
		w.Say(estimate)
	}
	health.PrintSteps(w, advice.ServerPlanSteps(p))
}

// notes groups instances by message, so that each message is printed once. For example, all instances of a lost
// host have the same problem.
type notes []note

type note struct {
	text    string
	servers []string
}

func (all *notes) add(server, text string) {
	i := slices.IndexFunc(*all, func(n note) bool { return n.text == text })
	if i < 0 {
		i = len(*all)
		*all = append(*all, note{text: text})
	}
	(*all)[i].servers = append((*all)[i].servers, server)
}

func (all *notes) print(w *term.Screen) {
	const most = 5
	for _, n := range *all {
		names := explain.Names(n.servers[:min(len(n.servers), most)], len(n.servers))
		w.Line("  " + names + ": " + n.text) // unbroken, because it may end with a command
	}
}
