package storage

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func retentionCommand(a *term.App) *cobra.Command {
	show := a.MayBeStale(&cobra.Command{
		Use: "show", Short: "Show which deleted volumes are retained, and for how long", Args: cobra.NoArgs,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
			policy, err := c.Retention(ctx)
			if err != nil {
				return err
			}
			return showRetention(a, policy)
		}),
	})
	return term.Parent("retention", "Show and set how long deleted volumes stay recoverable", show, retentionSetCommand(a))
}

func retentionSetCommand(a *term.App) *cobra.Command {
	var change client.Retention
	cmd := &cobra.Command{
		Use: "set", Short: "Change the retention policy for later deletions", Args: cobra.NoArgs,
		Example: "  lockstep volume retention set --scope all --period 72h",
		RunE: a.Asking(func(ctx context.Context, c *client.Client, _ []string) error {
			if change == (client.Retention{}) {
				return term.Usage("nothing to change: pass --scope or --period")
			}
			policy, err := c.SetRetention(ctx, change)
			if err != nil {
				return err
			}
			return showRetention(a, policy)
		}),
	}
	cmd.Flags().StringVar(&change.Scope, "scope", "", "which deleted volumes to retain: zone-changed, all or none")
	cmd.Flags().StringVar(&change.Period, "period", "", "how long to retain them, such as 7d or 36h")
	return a.TakesReason(cmd)
}

func showRetention(a *term.App, policy client.Retention) error {
	period := policy.Period
	if d, err := time.ParseDuration(period); err == nil {
		period = explain.RetentionPeriod(d)
	}
	meanings := map[fsm.RetentionScope]string{
		fsm.RetainNone:        "deleting a volume destroys its data at once",
		fsm.RetainZoneChanged: "volumes deleted in another zone than they were created in",
		fsm.RetainAll:         "every deleted volume",
	}
	return a.Show(policy, func(w *term.Screen) {
		var t term.Table
		t.Add("scope", policy.Scope+": "+meanings[fsm.RetentionScope(policy.Scope)])
		t.Add("period", period)
		w.Table(t)
	})
}
