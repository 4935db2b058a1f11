package storage

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/copies"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// pointFinder returns the points that a text means.
type pointFinder func(ctx context.Context, c *client.Client, found client.PointHistories, typed string) ([]copies.Choice, error)

// findHistories resolves the argument INSTANCE of a command that changes something.
func findHistories(ctx context.Context, c *client.Client, typed string) (client.PointHistories, error) {
	found, err := c.Points(ctx, typed)
	if err != nil {
		return found, err
	}
	_, err = term.FullID("instance", typed, term.ToChange, []string{found.Subject})
	return found, err
}

// findPoint resolves the arguments INSTANCE and POINT. If POINT is not the ID of a point, it calls the function otherwise.
func findPoint(a *term.App, cmd *cobra.Command, args []string, otherwise pointFinder) (copies.Choice, error) {
	c, ctx, cancel, err := a.ClientFor(cmd, term.WaitTimeout)
	if err != nil {
		return copies.Choice{}, err
	}
	defer cancel()
	found, err := findHistories(ctx, c, args[0])
	if err != nil {
		return copies.Choice{}, err
	}

	matches := copies.WithID(found, args[1])
	if len(matches) == 0 {
		if matches, err = otherwise(ctx, c, found, args[1]); err != nil {
			return copies.Choice{}, err
		}
	}

	switch len(matches) {
	case 0:
		return copies.Choice{}, term.Exit(term.ExitRefused,
			fmt.Errorf("%[1]s has no recovery point for %[2]q; type: lockstep points list %[1]s", args[0], args[1]))
	case 1:
		return matches[0], nil
	}
	return copies.Choice{}, term.Usage("%[2]q matches several recovery points: name one from 'lockstep points list %[1]s'", args[0], args[1])
}

// pointsUpTo is a [pointFinder] for the point that stands for a time in each cluster.
func pointsUpTo(ctx context.Context, c *client.Client, found client.PointHistories, typed string) ([]copies.Choice, error) {
	until, err := client.ParseMoment(typed, time.Now())
	switch {
	case err != nil:
		return nil, term.Usage("%q is no point from 'lockstep points list %s', so it %v", typed, found.Subject, err)
	case time.Until(until) > client.PointClockSkew:
		return nil, term.Usage("%s is in the future: give an earlier time, in UTC", term.Clock(until))
	}
	return copies.UpTo(ctx, c, found.Subject, until)
}

// refuseGap returns an error if a point needs the consent --allow-gap.
func refuseGap(p copies.Choice) error {
	if p.GapAt.IsZero() {
		return nil
	}
	return term.Exit(term.ExitRefused, fmt.Errorf("%s; to use that point, pass --allow-gap, or choose another from 'lockstep points list %s'",
		p.GapWarning(), p.History.Set))
}
