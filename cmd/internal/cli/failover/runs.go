package failover

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func runs() runKind {
	return runKind{
		noun:   "run",
		parent: "history runs",
		list:   (*client.Client).Runs,
		watch: func(ctx context.Context, a *term.App, c *client.Client, id string) error {
			return watchRun(ctx, a, c, id, asRun)
		},
	}
}

func runCommand(a *term.App) *cobra.Command {
	kind := runs()
	all := term.Parent("runs", "Show, retry, skip and cancel the steps around a failover", runListCommand(a),
		a.MayBeStale(kind.readCommand(a, "show", "Show each step and each instance of a run", func(r client.Run) error {
			return a.Show(r, func(w *term.Screen) { printRun(w, r) })
		})),
		kind.watchCommand(a, "Show the progress of a run until it ends or stops", term.WaitTimeout),
	)
	all.AddCommand(steerCommands(a, kind,
		&steering{verb: "retry", short: "Repeat the failed steps of a run", call: (*client.Client).RetryRun, resumes: true},
		&steering{verb: "skip", short: "Continue a run without its first failed step", call: (*client.Client).SkipStep, stakes: advice.Skipping, resumes: true},
		&steering{verb: "cancel", short: "Give up the remaining steps of a run", call: (*client.Client).CancelRun, stakes: advice.Cancelling, wanted: errCancelled},
	)...)
	all.Long = `A run is the sequence of steps around a failover: your hooks, and the built-in instance
recovery. A run continues in the background until it finishes or a step fails.

RUN is an id. For show and watch, it may be "` + Latest + `".`
	return all
}

func runListCommand(a *term.App) *cobra.Command {
	var cluster string
	cmd := &cobra.Command{
		Use: "list", Short: "List runs, newest first", Args: cobra.NoArgs,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
			list, _, err := collectFirst(ctx, c, cluster, c.Runs(ctx, cluster), math.MaxInt)
			if err != nil {
				return err
			}
			return a.Show(list, func(w *term.Screen) { printRuns(w, list) })
		}),
	}
	cmd.Flags().StringVar(&cluster, "cluster", "", "list only the runs of this cluster")
	return a.MayBeStale(cmd)
}

func printRuns(w *term.Screen, list []client.Run) {
	t := term.Table{Header: []string{"ID", "CLUSTER", "KIND", "TO", "STATE", "REQUESTED", "TOOK", "INSTANCES"}}
	for _, r := range list {
		t.Add(r.ID, r.Cluster, r.Kind, r.SiteLabel(r.Target), r.State, term.Clock(r.RequestedAt), advice.Lasted(r.RequestedAt, r.FinishedAt), advice.Servers(r))
	}
	term.PrintWithErrors(w, t, list, func(r client.Run) (string, string) { return r.ID, r.Error })
}

func printRun(w *term.Screen, r client.Run) {
	kind := r.Kind
	if kind == client.KindFailover {
		kind = r.Mode + " " + kind
	}

	var t term.Table
	for _, row := range [][]string{
		{"run", r.ID},
		{"cluster", r.Cluster},
		{"kind", kind + " to " + r.SiteName(r.Target)},
		{"state", r.State},
		{"failover", r.Failover},
		{"instances", advice.Servers(r)},
		{"progress", advice.RunProgress(r)},
		{"lost hosts", strings.Join(advice.LostHosts(r.Asked), ", ")},
		{"together with", strings.Join(r.Asked.With, ", ")},
		{"fenced hosts", strings.Join(r.FencedHosts, ", ")},
		{"reason", r.Reason},
		{"requested", strings.TrimSpace(term.Clock(r.RequestedAt) + " " + r.RequestedBy)},
		{"cancelled by", r.CancelledBy},
		{"finished", term.Clock(r.FinishedAt)},
		{"error", r.Error},
	} {
		if row[1] != "" {
			t.Add(row...)
		}
	}
	w.Table(t)

	w.Blank()
	steps := term.Table{Header: []string{"STEP", "STAGE", "STATE", "TOOK", "DETAILS"}}
	for _, s := range r.Steps {
		said := advice.RunStep(s)
		steps.Add(s.Name, s.Stage, said.Text, advice.Took(s), said.More)
	}
	w.Table(steps)

	printAutoChecks(w, "BEFORE THE FENCE", r.Evidence)
	printRunServers(w, r)

	if !r.Finished() {
		w.Blank()
		health.PrintSteps(w, advice.RunSteps(r))
	}
}

func printRunServers(w *term.Screen, r client.Run) {
	if len(r.Servers) == 0 {
		return
	}
	all := slices.SortedStableFunc(slices.Values(r.Servers), func(x, y client.RunServer) int {
		return cmp.Or(cmp.Compare(y.Priority, x.Priority), cmp.Compare(x.Name, y.Name))
	})
	t := term.Table{Header: []string{"INSTANCE", "NAME", "FROM", "TO", "METHOD", "STATE", "AFTER"}}
	for _, s := range all {
		t.Add(s.ID, s.Name, s.Host, s.NewHost, s.Way, s.State, advice.Lasted(r.RequestedAt, s.EndedAt))
	}
	w.Blank()
	w.Table(t)
	printProblems(w, all)
}

// printProblems prints a line for each cause. It is unbroken, because it may end with a command.
func printProblems(w *term.Screen, all []client.RunServer) {
	for _, c := range advice.RunCauses(all) {
		subject := advice.RunCause(c).Text
		if c.Count == 1 {
			subject = c.Examples[0] + ": " + c.State
		}
		w.Line("  " + subject + ": " + c.Problem)
	}
}
