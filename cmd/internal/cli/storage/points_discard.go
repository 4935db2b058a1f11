package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/copies"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// discardNewsEvery is after how many points a discard of all shows its progress.
const discardNewsEvery = 500

func pointsDiscardCommand(a *term.App) *cobra.Command {
	var cluster string
	var history bool
	var consent term.Consent
	cmd := &cobra.Command{
		Use: "discard INSTANCE POINT", Short: "Destroy kept writes, a saved point, or the history of an instance",
		Example: "  lockstep points discard db kept-5c1f02ab\n  lockstep points discard --all-in prod@ceph\n  lockstep points discard db --history",
		Args: func(cmd *cobra.Command, args []string) error {
			if cluster != "" {
				return term.Arguments()(cmd, args)
			}
			if history {
				return term.Arguments("INSTANCE")(cmd, args)
			}
			return term.Arguments("INSTANCE", "POINT")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if cluster != "" {
				return discardAllKept(a, cmd, cluster, consent)
			}
			if history {
				return discardHistory(a, cmd, args[0], consent)
			}
			return discardKept(a, cmd, args, consent)
		},
	}

	cmd.Flags().StringVar(&cluster, "all-in", "", "discard the kept writes of failovers and operators in this `CLUSTER`")
	cmd.Flags().BoolVar(&history, "history", false, "instead of POINT: discard the instance's history, and keep none for an hour")
	cmd.MarkFlagsMutuallyExclusive("all-in", "history")
	consent.Register(cmd)
	return a.TakesReason(cmd)
}

func discardKept(a *term.App, cmd *cobra.Command, args []string, consent term.Consent) error {
	p, err := findPoint(a, cmd, args, func(_ context.Context, _ *client.Client, found client.PointHistories, typed string) ([]copies.Choice, error) {
		return copies.Discardable(found, typed), nil
	})
	if err != nil {
		return err
	}

	// The node refuses any other point, and says why.
	if p.WhatStays() != "" {
		if err := a.Confirm(consent, args[1], "discarding "+p.WhatStays(), p.DiscardStakes(args[0])); err != nil {
			return err
		}
	}
	return a.Asking(func(ctx context.Context, c *client.Client, _ []string) error {
		if err := c.DiscardKeptWrites(ctx, p.History, p.ID); err != nil {
			return err
		}
		return a.Done("discarded %s", p.WhatStays())
	})(cmd, args)
}

// discardAllKept discards the points that the prompt has counted, and none that a later rollback keeps.
func discardAllKept(a *term.App, cmd *cobra.Command, cluster string, consent term.Consent) error {
	status, err := readPointStatus(a, cmd, cluster)
	if err != nil {
		return err
	}

	kept := status.Kept.Points
	if len(kept) == 0 {
		return a.Done("%s keeps no writes", cluster)
	}

	rollbacks := explain.Count(len(kept), "rollback")
	warning := fmt.Sprintf("This destroys the writes from before %s in %s. Copies of them stay.", rollbacks, cluster)
	if err := a.Confirm(consent, cluster, "discarding kept writes", warning); err != nil {
		return err
	}

	c, ctx, cancel, err := a.ClientFor(cmd, term.WaitTimeout)
	if err != nil {
		return err
	}
	defer cancel()

	var refusals []error
	for i, p := range kept {
		err := c.DiscardKeptWrites(ctx, client.PointHistory{Cluster: cluster, Set: p.Set}, p.ID)
		if client.Passing(err) || ctx.Err() != nil {
			return errors.Join(err, errors.New("repeat the command for the rest"))
		}
		if err != nil {
			refusals = append(refusals, err)
		}
		if done := i + 1; done%discardNewsEvery == 0 {
			a.Err.Printf("%d of %d\n", done, len(kept))
		}
	}

	if len(refusals) > 0 {
		return fmt.Errorf("the writes from before %d of %s are still kept: %w", len(refusals), rollbacks, refusals[0])
	}
	return a.Done("discarded the writes from before %s", rollbacks)
}

// discardHistory gives up every history in which an instance, a group or a volume has points.
func discardHistory(a *term.App, cmd *cobra.Command, subject string, consent term.Consent) error {
	var found client.PointHistories
	err := a.Asking(func(ctx context.Context, c *client.Client, _ []string) (err error) {
		found, err = findHistories(ctx, c, subject)
		return err
	})(cmd, nil)
	if err != nil {
		return err
	}

	histories := slices.DeleteFunc(found.Histories, func(h client.PointHistory) bool { return len(h.Points) == 0 })
	var warning, sets []string
	for _, h := range histories {
		sets = append(sets, h.Set)
		warning = append(warning, fmt.Sprintf("This destroys the history of all disks of %s, back to %s. Kept writes and saved points stay.", h.Set, term.Clock(h.Points[0].Since())))
	}
	if err := a.Confirm(consent, subject, "discarding a history", warning...); err != nil {
		return err
	}

	return a.Asking(func(ctx context.Context, c *client.Client, _ []string) error {
		for _, h := range histories {
			if err := c.DiscardHistory(ctx, h); err != nil {
				return err
			}
		}
		return a.Done("discarded the history of %s; for an hour, the volumes of %s can migrate or stop replicating",
			cmp.Or(strings.Join(sets, " and of "), subject), subject)
	})(cmd, nil)
}
