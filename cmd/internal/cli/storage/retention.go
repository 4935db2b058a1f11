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
	return term.Parent("retention", "Show and set how long deleted volumes stay recoverable",
		show, retentionSetCommand(a), retentionChangesCommand(a), retentionCancelCommand(a))
}

func retentionSetCommand(a *term.App) *cobra.Command {
	var change client.Retention
	var consent term.Consent
	cmd := &cobra.Command{
		Use: "set", Short: "Change the retention policy for later deletions, or lock it", Args: cobra.NoArgs,
		Long: `Change the retention policy for later deletions.

With a lock, each request that would purge a deleted volume or a scheduled backup, shorten their
retention or lift the lock takes effect only after the delay. Until then it can be cancelled.`,
		Example: "  lockstep volume retention set --scope all --period 72h\n  lockstep volume retention set --lock 3d",
	}

	set := a.Asking(func(ctx context.Context, c *client.Client, _ []string) error {
		var policy client.Retention
		err := changeSettings(ctx, a, c, fsm.ChangeSetRetention, "", func() (err error) {
			policy, err = c.SetRetention(ctx, change)
			return err
		})
		if err != nil {
			return err
		}
		return showRetention(a, policy)
	})

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if change == (client.Retention{}) {
			return term.Usage("nothing to change: pass --scope, --period, --limit or --lock")
		}

		warnings := map[string]string{
			client.RetainWithinPool:  "Retained volumes will be purged early while less than 10% of their pool is free.",
			client.RetainWithinQuota: "A project's next deletion will purge its retained volumes that exceed its quota.",
		}
		if warning, purges := warnings[change.Limit]; purges {
			if err := a.Confirm(consent, change.Limit, "limiting the retained volumes", warning); err != nil {
				return err
			}
		}
		return set(cmd, args)
	}

	flags := cmd.Flags()
	flags.StringVar(&change.Scope, "scope", "", "which deleted volumes to retain: zone-changed, all or none")
	flags.StringVar(&change.Period, "period", "", "how long to retain them, such as 7d or 36h")
	flags.StringVar(&change.Limit, "limit", "", "what bounds the retained volumes: pool, quota or none")
	flags.StringVar(&change.Lock, "lock", "", "delay of purges and of shorter retention, from 1h to 30d, or off")
	consent.Register(cmd)
	return a.TakesReason(cmd)
}

func showRetention(a *term.App, policy client.Retention) error {
	meanings := map[fsm.RetentionScope]string{
		fsm.RetainNone:        "deleting a volume destroys its data at once",
		fsm.RetainZoneChanged: "volumes deleted in another zone than they were created in",
		fsm.RetainAll:         "every deleted volume",
	}

	period := readablePeriod(policy.Period)
	if policy.ZoneChangedPeriod != "" {
		period += ", or " + readablePeriod(policy.ZoneChangedPeriod) + " if the volume's zone has changed"
	}

	limit := "none: one project can fill a pool with deleted volumes"
	if policy.Limit == client.RetainWithinQuota {
		limit = "quota: as many gigabytes of each project as its quota allows, besides volumes with a history"
	}
	if policy.Limit == client.RetainWithinPool {
		limit = "pool: purged early while less than 10% of their pool is free"
	}

	lock := "off: a purge or a shorter retention takes effect at once"
	if policy.Lock != "" && policy.Lock != client.RetentionUnlocked {
		lock = readablePeriod(policy.Lock) + ": the delay of a purge or a shorter retention"
	}

	return a.Show(policy, func(w *term.Screen) {
		var t term.Table
		t.Add("scope", policy.Scope+": "+meanings[fsm.RetentionScope(policy.Scope)])
		t.Add("period", period)
		t.Add("limit", limit)
		t.Add("lock", lock)
		w.Table(t)
	})
}

func readablePeriod(period string) string {
	if d, err := time.ParseDuration(period); err == nil {
		return explain.RetentionPeriod(d)
	}
	return period
}
