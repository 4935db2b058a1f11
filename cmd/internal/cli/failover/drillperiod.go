package failover

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/postmortem"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// fewDrills is how many rows the table of drills has by default.
const fewDrills = 50

// periodFlags select drills.
type periodFlags struct{ cluster, since, until string }

func (f *periodFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.cluster, "cluster", "", "only the drills of this cluster")
	cmd.Flags().StringVar(&f.since, "since", "", "the first day, in UTC, such as 2026-01-01")
	cmd.Flags().StringVar(&f.until, "until", "", "the last day, in UTC")
}

func (f *periodFlags) query() (q client.DrillQuery, err error) {
	q.Cluster = f.cluster
	if q.Since, err = dayOf("--since", f.since); err != nil || f.until == "" {
		return q, err
	}
	last, err := dayOf("--until", f.until)
	if err == nil && last.Before(q.Since) {
		err = term.Usage("--until %s: must not be before --since %s", f.until, f.since)
	}
	q.Before = last.AddDate(0, 0, 1)
	return q, err
}

func dayOf(flag, text string) (time.Time, error) {
	day, err := time.Parse(time.DateOnly, text)
	if err != nil && text != "" {
		return day, term.Usage("%s %q: must be a day such as 2026-01-31", flag, text)
	}
	return day, nil
}

func drillListCommand(a *term.App) *cobra.Command {
	var f periodFlags
	var limit int
	cmd := &cobra.Command{
		Use: "list", Short: "List drills, newest first", Args: cobra.NoArgs,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
			q, err := f.query()
			if err != nil {
				return err
			}

			switch {
			case limit < 0:
				return term.Usage("--limit %d: must be at least 1", limit)
			case limit == 0 && a.Output == term.FormatTable: // a program would not notice that some are missing
				limit = fewDrills
			}

			list, more, err := collectFirst(ctx, c, q.Cluster, c.FindDrills(ctx, q), cmp.Or(limit, math.MaxInt))
			if err != nil {
				return err
			}
			if more {
				defer a.Err.Say("there are older drills: raise --limit, or add --until DAY")
			}

			return a.Show(list, func(w *term.Screen) { printDrills(w, list) })
		}),
	}

	f.register(cmd)
	cmd.Flags().IntVar(&limit, "limit", 0, fmt.Sprintf("maximum number of drills to list (default: %d in a table, else all)", fewDrills))
	return a.MayBeStale(cmd)
}

func printDrills(w *term.Screen, list []client.Run) {
	t := term.Table{Header: []string{"ID", "CLUSTER", "AT", "RESULT", "VOLUMES", "REQUESTED", "TOOK"}}
	for _, r := range list {
		t.Add(r.ID, r.Cluster, r.SiteLabel(r.Target), advice.DrillVerdict(r).Text, advice.DrillCoverageCell(r.Drill), term.Clock(r.RequestedAt), advice.Lasted(r.RequestedAt, r.FinishedAt))
	}
	term.PrintWithErrors(w, t, list, func(r client.Run) (string, string) { return r.ID, advice.DrillVerdict(r).More })
}

func drillExportCommand(a *term.App) *cobra.Command {
	var f periodFlags
	cmd := &cobra.Command{
		Use: "export [DRILL]", Short: "Export drill reports as Markdown, for an audit", Args: term.Arguments("[DRILL]"),
		Example: "  lockstep history drills export latest > drill.md\n  lockstep history drills export --since 2026-01-01 --until 2026-12-31 > 2026.md",
		RunE: a.Reading(func(ctx context.Context, c *client.Client, args []string) error {
			switch period := f != (periodFlags{}); {
			case period == (len(args) > 0):
				return term.Usage("name either a DRILL, such as %s, or a period with --since, --until or --cluster", Latest)
			case period:
				return exportPeriod(ctx, a, c, f)
			}

			r, err := drills().named(ctx, c, args[0], term.ToRead)
			if err != nil {
				return err
			}
			report := postmortem.NewDrill(r)
			return showPage(a, report, report.WriteMarkdown)
		}),
	}

	f.register(cmd)
	return a.MayBeStale(cmd)
}

func exportPeriod(ctx context.Context, a *term.App, c *client.Client, f periodFlags) error {
	q, err := f.query()
	if err != nil {
		return err
	}
	q.Reports = true
	list, _, err := collectFirst(ctx, c, q.Cluster, c.FindDrills(ctx, q), math.MaxInt)
	if err != nil {
		return err
	}
	report := postmortem.NewPeriod(q, list)
	return showPage(a, report, report.WriteMarkdown)
}
