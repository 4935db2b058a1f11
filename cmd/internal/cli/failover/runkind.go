package failover

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// runKind is what the commands for drills have in common with those for other runs.
type runKind struct {
	noun, parent string // what users call one, and the command that has all others
	list         func(*client.Client, context.Context, string) iter.Seq2[client.Run, error]
	watch        func(ctx context.Context, a *term.App, c *client.Client, id string) error
}

// command returns a command whose only argument names a run.
func (k runKind) command(verb, short string, do func(cmd *cobra.Command, id string) error) *cobra.Command {
	place := strings.ToUpper(k.noun)
	return &cobra.Command{
		Use: verb + " " + place, Short: short, Args: term.Arguments(place),
		RunE: func(cmd *cobra.Command, args []string) error { return do(cmd, args[0]) },
	}
}

func (k runKind) readCommand(a *term.App, verb, short string, show func(client.Run) error) *cobra.Command {
	return k.command(verb, short, func(cmd *cobra.Command, id string) error {
		c, ctx, cancel, err := a.Reader(cmd)
		if err != nil {
			return err
		}
		defer cancel()
		r, err := k.named(ctx, c, id, term.ToRead)
		if err != nil {
			return err
		}
		return show(r)
	})
}

func (k runKind) watchCommand(a *term.App, short string, limit time.Duration) *cobra.Command {
	return k.command("watch", short, func(cmd *cobra.Command, id string) error {
		return a.Within(cmd, limit, func(ctx context.Context, c *client.Client) error {
			r, err := k.named(ctx, c, id, term.ToRead)
			if err != nil {
				return err
			}
			return k.watch(ctx, a, c, r.ID)
		})
	})
}

// named returns the run whose ID begins with id. The argument least is the minimum length of id.
func (k runKind) named(ctx context.Context, c *client.Client, id string, least int) (client.Run, error) {
	if id == Latest && least == term.ToChange {
		return client.Run{}, term.Usage("%s %q: a change needs the id, which 'lockstep %s list' shows", strings.ToUpper(k.noun), id, k.parent)
	}
	if id == Latest {
		for r, err := range k.list(c, ctx, "") {
			if err != nil {
				return r, err
			}
			return c.Run(ctx, r.ID)
		}
		return client.Run{}, fmt.Errorf("there has been no %s yet", k.noun)
	}

	id, err := term.FindID(k.noun, id, least, k.list(c, ctx, ""), func(r client.Run) string { return r.ID })
	if err != nil {
		return client.Run{}, err
	}
	r, err := c.Run(ctx, id)
	if k.noun == client.KindDrill && (term.Missing(err) || err == nil && r.Drill == nil) {
		return r, term.Exit(term.ExitRefused, fmt.Errorf("there is no drill %q: see lockstep history drills list", id))
	}
	return r, err
}

// collectFirst returns the first records of a list. If the list is empty, it checks that the cluster exists, so that a
// misspelled name is reported.
func collectFirst[T any](ctx context.Context, c *client.Client, cluster string, all iter.Seq2[T, error], most int) (list []T, more bool, err error) {
	for r, err := range all {
		if err != nil || len(list) == most {
			return list, err == nil, err
		}
		list = append(list, r)
	}
	if cluster != "" && len(list) == 0 {
		_, err = c.Cluster(ctx, cluster)
	}
	return term.NotNil(list), false, err
}
