package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

// drillTimeout is the usual time limit of a command that waits for a drill.
const drillTimeout = fsm.DrillLasts + term.WaitTimeout

var errNotPassed = errors.New("has not passed")

func drillCommand(a *term.App) *cobra.Command {
	var f failoverFlags
	var o client.DrillOptions
	var boot client.DrillBoot
	var backups int
	var point string
	cmd := &cobra.Command{
		Use: "drill [CLUSTER] [SITE]", Short: "Test disaster recovery on copies, without a failover", Args: term.Arguments("[CLUSTER]", "[SITE]"),
		Long: `Create writable copies of the replicas at SITE, compare each copy with its volume, run your
drill hooks, and delete the copies. Production instances keep running, and their data is
not modified. A failover cancels the drill.

With --boot, Nova also boots test instances from the copies at SITE, without a network.
Use --boot-expect or a drill hook to check that the guests work.

With --point, the copies have earlier data. Such a drill does not count for the schedule.

SITE is required only if the cluster has several standby sites. For a group that has failed
over on its own, pass --group, or name the cluster's active site. With --wait, the exit code
is 0 only if the drill passes.`,
		Example: "  lockstep drill prod@ceph --wait\n  lockstep drill prod@ceph site-b --sample 20 --keep 2h --wait\n" +
			"  lockstep drill prod@ceph --boot db,web --boot-expect login: --wait",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if o.Point, err = term.PointTime(point); err != nil {
				return err
			}
			if slices.Contains([]string{"list", "show", "export", "watch", "cancel", "abandon"}, args[0]) {
				return term.Usage("%q is no cluster: type lockstep history drills %s", args[0], strings.Join(args, " "))
			}
			if cmd.Flags().Changed("sample") && o.Sample < 1 {
				return term.Usage("--sample %d: must be at least 1; leave it out for all volumes", o.Sample)
			}

			if err := f.findGroup(a, cmd); err != nil {
				return err
			}
			o.Group = f.group
			asked := client.DrillRequest{DrillOptions: o, Cluster: args[0], BackendID: strings.Join(args[1:], ""), Reason: f.reason, Backups: backups}
			if len(boot.Servers) > 0 {
				asked.Boot = &boot
			} else if slices.ContainsFunc([]string{"boot", "boot-network", "boot-expect", "boot-timeout"}, cmd.Flags().Changed) {
				return term.Usage("no instance to boot: name one with --boot INSTANCE")
			}

			return requestDrill(a, cmd, asked, f)
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&o.Project, "project", "", "copy only the volumes of the project with this id")
	flags.StringVar(&f.group, "group", "", "copy only the volumes of the group with this id")
	flags.IntVar(&o.Sample, "sample", 0, "copy at most so many volumes, others each time")
	flags.StringVar(&o.Keep, "keep", "", "leave the copies and test instances for a manual test, for a time such as 2h")
	flags.StringVar(&point, "point", "", "copy the last recovery points up to a time in UTC, or a duration ago")
	flags.IntVar(&backups, "backups", 0, "also read and check the newest backups of so many volumes")
	flags.StringSliceVar(&boot.Servers, "boot", nil, "instances to boot from the copies as test instances, by id or unique name")
	flags.StringVar(&boot.Network, "boot-network", "", "give the test instances a port in the isolated network with this id")
	flags.StringVar(&boot.Expect, "boot-expect", "", "regular expression that the console of each test instance must match")
	flags.StringVar(&boot.Timeout, "boot-timeout", "", "how long the test instances may take (default 10m)")
	flags.StringVar(&f.reason, "reason", "", "reason to record")
	flags.StringVar(&f.key, "idempotency-key", "", "key that makes a repeated command safe: the same key requests only one drill")
	flags.BoolVar(&f.wait, "wait", false, "wait until the drill has ended or keeps its copies, and show its report")
	f.consent.Register(cmd)
	return a.DefaultToOnlyCluster(cmd)
}

func requestDrill(a *term.App, cmd *cobra.Command, asked client.DrillRequest, f failoverFlags) error {
	if f.asks(a) && asked.Group == "" {
		if err := checkTargetSite(a, cmd, asked.Cluster, asked.BackendID); err != nil {
			return err
		}
	}

	shown := asked
	shown.BackendID = cmp.Or(asked.BackendID, "the site that is not in use")
	if err := a.Confirm(f.consent, asked.Cluster, "a drill", advice.DrillStakes(shown)...); err != nil {
		return err
	}

	limit := term.CallTimeout
	if asked.Boot != nil {
		limit += client.DrillBootTime
	}
	if f.wait {
		limit = drillTimeout
	}
	c, ctx, cancel, err := a.ClientFor(cmd, limit)
	if err != nil {
		return err
	}
	defer cancel()

	r, err := c.RequestDrill(ctx, asked, f.key)
	if err != nil {
		f.target = asked.BackendID
		return f.explainRefusal(a, cmd, err, asked.Cluster)
	}

	if !f.wait {
		return showAccepted(a, r)
	}
	a.Err.Printf("drill %s of %s at %s is accepted\n", r.ID, r.Cluster, r.SiteName(r.Target))
	return watchDrill(ctx, a, c, r.ID)
}

// watchDrill shows a drill until it ends, keeps its copies or cannot clean up. Then it prints the
// report, and returns the result as an error with an exit code.
func watchDrill(ctx context.Context, a *term.App, c *client.Client, id string) error {
	j := newJournal(a.Err, time.Now())
	var err error
	watchingLeader(ctx, c, j.warn, func() { err = j.awaitDrill(ctx, c, id) })
	if err != nil {
		return stillRunningError(ctx, "drill", "history drills watch", id, err)
	}

	r := j.run
	printReport := func(w *term.Screen) {
		w.Blank()
		printDrill(w, r, fewVolumes)
	}
	if err := a.Show(r, printReport); err != nil {
		return err
	}
	switch {
	case advice.DrillFailed(r):
		return fmt.Errorf("drill %s %w: fix the cause, then drill again", r.ID, errNotPassed)
	case !r.Drill.Passed:
		return fmt.Errorf("drill %s %w, because it was cancelled: drill again", r.ID, errNotPassed)
	case r.Drill.CleanUpError != "":
		return term.Exit(term.ExitRunning, fmt.Errorf("drill %[1]s has passed, but not cleaned up yet: see lockstep history drills show %[1]s", r.ID))
	}
	return nil
}

func (j *journal) awaitDrill(ctx context.Context, c *client.Client, id string) error {
	for r, err := range c.FollowRun(ctx, id) {
		if err != nil {
			return err
		}
		if progress := advice.DrillProgress(r.Drill); progress != "" {
			j.say(r, "volumes", "volumes", advice.Sentence{Text: progress})
		}
		for _, t := range r.Drill.Twins {
			if t.State != client.TwinUnstarted {
				j.say(r, "test instance "+t.Server, "test instance of "+t.Name, advice.Twin(t))
			}
		}
		j.note(r)

		keepsCopies := !r.Drill.KeptUntil.IsZero()
		if keepsCopies || r.Drill.CleanUpError != "" {
			break
		}
	}
	return nil
}
