package storage

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// discardNewsEvery is after how many points a discard of all shows its progress.
const discardNewsEvery = 500

func pointsDiscardCommand(a *term.App) *cobra.Command {
	var cluster string
	var consent term.Consent
	cmd := &cobra.Command{
		Use: "discard INSTANCE POINT", Short: "Destroy the writes that a rollback has kept",
		Example: "  lockstep points discard db kept-5c1f02ab\n  lockstep points discard --all-in prod@ceph",
		Args: func(cmd *cobra.Command, args []string) error {
			if cluster != "" {
				return term.Arguments()(cmd, args)
			}
			return term.Arguments("INSTANCE", "POINT")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if cluster != "" {
				return discardAllKept(a, cmd, cluster, consent)
			}
			return discardKept(a, cmd, args, consent)
		},
	}

	cmd.Flags().StringVar(&cluster, "all-in", "", "discard the kept writes of every instance in this `CLUSTER`")
	consent.Register(cmd)
	return a.TakesReason(cmd)
}

func discardKept(a *term.App, cmd *cobra.Command, args []string, consent term.Consent) error {
	p, err := findPoint(a, cmd, args, func(client.PointHistories, string) ([]chosenPoint, error) { return nil, nil })
	if err != nil {
		return err
	}

	// The node refuses any other point, and says why.
	if p.Kept {
		warning := fmt.Sprintf("This destroys what %s had written until its rollback at %s. Copies of it stay.", args[0], term.Clock(p.At))
		if err := a.Confirm(consent, args[1], "discarding kept writes", warning); err != nil {
			return err
		}
	}
	return a.Asking(func(ctx context.Context, c *client.Client, _ []string) error {
		if err := c.DiscardKeptWrites(ctx, p.history, p.ID); err != nil {
			return err
		}
		return a.Done("discarded the kept writes %s", shortPointID(p.ID))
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
