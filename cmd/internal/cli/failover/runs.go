package failover

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func runCommand(a *term.App) *cobra.Command {
	var cluster string
	list := &cobra.Command{
		Use: "list", Short: "List runs, newest first", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return runList(a, cmd, cluster) },
	}
	list.Flags().StringVar(&cluster, "cluster", "", "list only the runs of this cluster")
	all := term.Parent("run", "Show, retry, skip and cancel the steps around a failover", a.MayBeStale(list),
		a.MayBeStale(&cobra.Command{
			Use: "show RUN", Short: "Show each step and each server of a run", Args: term.Arguments("RUN"),
			RunE: func(cmd *cobra.Command, args []string) error { return runShow(a, cmd, args[0]) },
		}),
		&cobra.Command{
			Use: "watch RUN", Short: "Show the progress of a run until it ends or stops", Args: term.Arguments("RUN"),
			RunE: func(cmd *cobra.Command, args []string) error { return runWatch(a, cmd, args[0]) },
		},
	)
	all.AddCommand(steerCommands(a)...)
	all.Long = `A run is the steps around a failover: your own programs, and those that make servers
follow. It continues without this command, until it ends or a step fails.

RUN is an id. For show and watch, it may be "` + Latest + `".`
	return all
}

// namedRun returns the run whose id begins with id, of least characters or more.
func namedRun(ctx context.Context, c *client.Client, id string, least int) (client.Run, error) {
	if id == Latest && least == term.ToChange {
		return client.Run{}, term.Usage("RUN %q: a change needs the id, which 'lockstep run list' shows", id)
	}
	if id == Latest {
		for r, err := range c.Runs(ctx, "") {
			if err != nil {
				return r, err
			}
			return c.Run(ctx, r.ID)
		}
		return client.Run{}, errors.New("there has been no run yet")
	}
	id, err := term.FindID("run", id, least, c.Runs(ctx, ""), func(r client.Run) string { return r.ID })
	if err != nil {
		return client.Run{}, err
	}
	return c.Run(ctx, id)
}

func runList(a *term.App, cmd *cobra.Command, cluster string) error {
	c, ctx, cancel, err := a.Reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	list := []client.Run{}
	for r, err := range c.Runs(ctx, cluster) {
		if err != nil {
			return err
		}
		list = append(list, r)
	}
	if cluster != "" && len(list) == 0 { // the name may be misspelled
		if _, err := c.Cluster(ctx, cluster); err != nil {
			return err
		}
	}
	return a.Show(list, func(w *term.Screen) {
		t := term.Table{Header: []string{"ID", "CLUSTER", "KIND", "TO", "STATE", "REQUESTED", "TOOK", "SERVERS"}}
		for _, r := range list {
			t.Add(r.ID, r.Cluster, r.Kind, r.Target, r.State, term.Clock(r.RequestedAt), lasted(r.RequestedAt, r.FinishedAt), advice.Servers(r))
		}
		term.PrintWithErrors(w, t, list, func(r client.Run) (string, string) { return r.ID, r.Error })
	})
}

func runWatch(a *term.App, cmd *cobra.Command, id string) error {
	c, ctx, cancel, err := a.ClientFor(cmd, term.WaitTimeout)
	if err != nil {
		return err
	}
	defer cancel()
	r, err := namedRun(ctx, c, id, term.ToRead)
	if err != nil {
		return err
	}
	return watchRun(ctx, a, c, r.ID, asRun)
}

func runShow(a *term.App, cmd *cobra.Command, id string) error {
	c, ctx, cancel, err := a.Reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	r, err := namedRun(ctx, c, id, term.ToRead)
	if err != nil {
		return err
	}
	return a.Show(r, func(w *term.Screen) { printRun(w, r) })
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
		{"kind", kind + " to " + r.Target},
		{"state", r.State},
		{"failover", r.Failover},
		{"servers", advice.Servers(r)},
		{"lost hosts", strings.Join(r.Asked.LostHosts, ", ")},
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
		steps.Add(s.Name, s.Stage, said.Text, lasted(s.StartedAt, s.FinishedAt), said.More)
	}
	w.Table(steps)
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
	t := term.Table{Header: []string{"SERVER", "NAME", "FROM", "TO", "WAY", "STATE", "AFTER"}}
	for _, s := range all {
		t.Add(s.ID, s.Name, s.Host, s.NewHost, s.Way, s.State, lasted(r.RequestedAt, s.EndedAt))
	}
	w.Blank()
	w.Table(t)
	printProblems(w, all)
}

func printProblems(w *term.Screen, all []client.RunServer) {
	var found notes
	for _, s := range all {
		if s.Problem != "" {
			found.add(cmp.Or(s.Name, s.ID), s.State+": "+s.Problem)
		}
	}
	found.print(w)
}
