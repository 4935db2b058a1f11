package failover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/postmortem"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/backup"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func failoversCommand(a *term.App) *cobra.Command {
	var cluster string
	var limit int
	list := &cobra.Command{
		Use: "list", Short: "List failovers, newest first", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return failoverList(a, cmd, cluster, limit) },
	}
	list.Flags().StringVar(&cluster, "cluster", "", "list only the failovers of this cluster")
	list.Flags().IntVar(&limit, "limit", 50, "maximum number of failovers to list")

	all := term.Parent("failovers", "List, show, export, abort and watch failovers", a.MayBeStale(list),
		a.MayBeStale(&cobra.Command{
			Use: "show ID", Short: "Show a failover and the state of each member", Args: term.Arguments("ID"),
			RunE: a.Reading(func(ctx context.Context, c *client.Client, args []string) error {
				return failoverShow(ctx, a, c, args[0])
			}),
		}),
		failoverExportCommand(a),
		unverifiedCommand(a),
		a.TakesReason(&cobra.Command{
			Use: "abort ID", Short: "Abort a failover that has not promoted anything yet", Args: term.Arguments("ID"),
			RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
				return failoverAbort(ctx, a, c, args[0])
			}),
		}),
		&cobra.Command{
			Use: "watch ID", Short: "Show the progress of a failover until it finishes", Args: term.Arguments("ID"),
			RunE: func(cmd *cobra.Command, args []string) error {
				return a.Within(cmd, term.WaitTimeout, func(ctx context.Context, c *client.Client) error {
					id, err := idOf(ctx, c, args[0])
					if err != nil {
						return err
					}
					return watch(ctx, a, c, client.Failover{ID: id})
				})
			},
		},
	)

	all.Long = all.Short + ". ID may be \"" + Latest + "\", except for abort."
	return all
}

// Latest stands for the ID of the failover that was requested last.
const Latest = "latest"

func idOf(ctx context.Context, c *client.Client, id string) (string, error) {
	if id != Latest {
		return fullID(ctx, c, id, term.ToRead)
	}
	for f, err := range c.Failovers(ctx, "") {
		return f.ID, err
	}
	return "", errors.New("there has been no failover yet")
}

func fullID(ctx context.Context, c *client.Client, id string, least int) (string, error) {
	return term.FindID("failover", id, least, c.Failovers(ctx, ""), func(f client.Failover) string { return f.ID })
}

func named(ctx context.Context, c *client.Client, id string) (client.Failover, error) {
	id, err := idOf(ctx, c, id)
	if err != nil {
		return client.Failover{}, err
	}
	return c.Failover(ctx, id)
}

func failoverList(a *term.App, cmd *cobra.Command, cluster string, limit int) error {
	if limit < 1 {
		return term.Usage("--limit %d: must be at least 1", limit)
	}

	c, ctx, cancel, err := a.Reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()

	list, _, err := collectFirst(ctx, c, cluster, c.Failovers(ctx, cluster), limit)
	if err != nil {
		return err
	}

	unbegun := countUnbegun(ctx, c, cluster)
	return a.Show(list, func(w *term.Screen) {
		t := term.Table{Header: []string{"ID", "CLUSTER", "FROM", "TO", "MODE", "PHASE", "REQUESTED", "TOOK", "LOST"}}
		for _, f := range list {
			t.Add(f.ID, f.Subject(), f.SiteLabel(f.From), f.SiteLabel(f.Target), f.Mode, f.Phase,
				term.Clock(f.RequestedAt), advice.Lasted(f.RequestedAt, f.FinishedAt), advice.BriefLoss(f))
		}
		term.PrintWithErrors(w, t, list, func(f client.Failover) (string, string) { return f.ID, f.Error })
		if unbegun > 0 {
			w.Say(fmt.Sprintf("requests that have not reached their failover: %d; to see them, type: lockstep history runs list", unbegun))
		}
	})
}

// countUnbegun counts the runs that have no failover to list. It is 0 for a user who may not read runs.
func countUnbegun(ctx context.Context, c *client.Client, cluster string) (count int) {
	for r, err := range c.Runs(ctx, cluster) {
		if err == nil && advice.NeverBegan(r) {
			count++
		}
	}
	return count
}

func failoverShow(ctx context.Context, a *term.App, c *client.Client, id string) error {
	f, err := named(ctx, c, id)
	if err != nil {
		return err
	}
	c.NameVolumes(ctx, f.Results.Volumes)
	c.NameDisks(ctx, f.ClusterName(), f.Results.Volumes)
	return a.Show(f, func(w *term.Screen) { printFailover(w, f) })
}

func printFailover(w *term.Screen, f client.Failover) {
	var t term.Table
	t.Add("failover", f.ID)
	t.Add("cluster", f.Subject())
	t.Add("sites", f.SiteLabel(f.From)+" -> "+f.SiteLabel(f.Target))
	t.Add("mode", f.Mode)
	t.Add("phase", f.Phase)
	t.Add("attempt", fmt.Sprint(f.Attempt))
	t.Add("executor", f.Executor)
	t.Add("epoch", fmt.Sprint(f.Epoch))

	stayed := advice.VolumesAndDisks(f.Results.NotFollowed(), f.Results.Disks, "")
	if n := f.Results.Unreplicated; n > 0 {
		stayed += fmt.Sprintf(", %d of them without replication", n)
	}
	t.Add("not followed", stayed)
	t.Add("reason", f.Reason)
	t.Add("requested", strings.TrimSpace(term.Clock(f.RequestedAt)+" "+f.RequestedBy))
	t.Add("finished", term.Clock(f.FinishedAt))
	t.Add("error", f.Error)
	for _, r := range f.Runs {
		t.Add("run", term.WithReason(r.ID+" "+r.State, advice.Servers(r)))
	}
	for _, note := range advice.RecoveryNotes(f) {
		t.Add("data loss", note)
	}
	w.Table(t)

	printFailed(w, f.Results)

	if len(f.Members) == 0 {
		return
	}
	w.Blank()
	members := term.Table{Header: []string{"MEMBER", "UP", "STATE", "REPORTED", "AT"}}
	for _, m := range f.Members {
		members.Add(m.Host, term.Known(m.Up), m.State, term.EpochAt(m.Epoch, f.SiteLabel(m.ActiveBackendID)), term.Clock(m.At))
	}
	term.PrintWithErrors(w, members, f.Members, func(m client.FailoverMember) (string, string) { return m.Host, m.Error })
}

// printFailed lists the volumes that did not fail over.
func printFailed(w *term.Screen, r client.FailoverResults) {
	if len(r.Volumes) == 0 {
		return
	}
	w.Blank()
	volumes := term.Table{Header: []string{"VOLUME THAT DID NOT FOLLOW", "REASON"}}
	for _, v := range r.Volumes {
		volumes.Add(term.WithReason(v.ID, v.Name), v.Reason)
	}
	if more := r.NotFollowed() - min(r.NotFollowed(), uint64(len(r.Volumes))); more > 0 {
		volumes.Add(fmt.Sprintf("and %d more", more), "")
	}
	w.Table(volumes)
}

func failoverAbort(ctx context.Context, a *term.App, c *client.Client, id string) error {
	id, err := fullID(ctx, c, id, term.ToChange)
	if err != nil {
		return err
	}
	f, err := c.AbortFailover(ctx, id)
	if err != nil {
		return err
	}
	return a.Show(f, func(w *term.Screen) {
		w.Printf("aborted %s of %s: it stays at %s\n", f.ID, f.Subject(), f.SiteName(f.From))
	})
}

func failoverExportCommand(a *term.App) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "export ID", Short: "Export a failover's post-mortem as Markdown", Args: term.Arguments("ID"),
		Long: `Export a failover's post-mortem as Markdown: a summary, the timeline, the members, the
volumes that did not fail over, and the data loss. The failover may still be in progress.
If the last request only repeated a failover, "latest" is the failover that switched the site.`,
		Example: `  lockstep history failovers export latest > postmortem.md
  lockstep history failovers export 5b242380 --backup east.backup`,
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := recorded(a, cmd, args[0], file)
			if err != nil {
				return err
			}
			report := postmortem.New(f)
			return showPage(a, report, report.WriteMarkdown)
		},
	}
	cmd.Flags().StringVar(&file, "backup", "", "read the failover from this file of 'lockstep state save', without a node")
	return cmd
}

// showPage prints a report as Markdown, unless --output selects another format.
func showPage(a *term.App, report any, write func(io.Writer) error) error {
	var page strings.Builder
	if err := write(&page); err != nil {
		return err
	}
	return a.Show(report, func(w *term.Screen) { w.Line(strings.Split(strings.TrimSuffix(page.String(), "\n"), "\n")...) })
}

// recorded reads a failover from the state backup in file, or from a node if file is empty.
func recorded(a *term.App, cmd *cobra.Command, id, file string) (f client.Failover, err error) {
	if file == "" {
		c, ctx, cancel, err := a.Reader(cmd)
		if err != nil {
			return f, err
		}
		defer cancel()
		if id == Latest {
			return latestToExport(ctx, a, c)
		}
		return named(ctx, c, id)
	}

	_, state, err := backup.Read(a, file)
	if err != nil {
		return f, err
	}
	var ids []string
	for saved := range state.Failovers(0) {
		ids = append(ids, saved.ID)
	}
	if id, err = term.FullID("failover", id, term.ToRead, ids); err != nil {
		return f, err
	}

	text, err := api.Failover(state, id)
	if err != nil {
		return f, fmt.Errorf("%s: %w", file, err)
	}
	return f, json.Unmarshal(text, &f)
}

// latestToExport returns the latest failover. If that was only a repeat, it returns the earlier failover that
// switched the site, whose record has the data loss.
func latestToExport(ctx context.Context, a *term.App, c *client.Client) (client.Failover, error) {
	latest, err := named(ctx, c, Latest)
	if err != nil || !isRepeat(latest) {
		return latest, err
	}
	for f, err := range c.Failovers(ctx, "") {
		if err != nil {
			return f, err
		}
		if f.Subject() == latest.Subject() && f.Target == latest.Target && !f.SwitchedAt.IsZero() && !isRepeat(f) {
			a.Err.Say("this is the failover that switched the site; for its last repeat, type: lockstep history failovers export " + latest.ID)
			return c.Failover(ctx, f.ID)
		}
	}
	return latest, nil
}

// isRepeat reports whether a failover was only for the instances or volumes that an earlier one had left.
func isRepeat(f client.Failover) bool { return advice.Unneeded(f) || f.Completes }
