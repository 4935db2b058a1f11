package nodes

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

func logLevelCommand(a *term.App) *cobra.Command {
	var server string
	list := &cobra.Command{
		Use: "list", Short: "List the log levels of the nodes", Args: cobra.NoArgs,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error { return logLevelList(ctx, a, c, server) }),
	}

	set := &cobra.Command{
		Use: "set LEVEL", Short: "Set the log level of the nodes until they restart", Args: term.Arguments("LEVEL"),
		Long: "Set the log level of the nodes to one of " + strings.Join(config.LogLevels(), ", ") + `.
All members and the API of a node share one level. The next start uses log_level of the
configuration again.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			level := config.LogLevel(args[0])
			if !slices.Contains(config.LogLevels(), level) {
				return term.Usage("LEVEL %q: must be one of %s", args[0], strings.Join(config.LogLevels(), ", "))
			}
			return a.Changing("set to "+level, func(c *client.Client, ctx context.Context, _ string) error {
				return c.SetLogLevel(ctx, strings.ToUpper(level), server)
			})(cmd, args)
		},
	}

	for _, cmd := range []*cobra.Command{list, set} {
		cmd.Flags().StringVar(&server, "node", "", "limit to one node, or to the nodes of a member or cluster (default: all)")
	}
	return term.Parent("log-level", "List and set the log levels of the nodes", list, a.TakesReason(set))
}

func logLevelList(ctx context.Context, a *term.App, c *client.Client, server string) error {
	levels, err := c.LogLevels(ctx, server)
	if err != nil {
		return err
	}
	if server != "" && len(levels) == 0 {
		return term.Exit(term.ExitRefused, fmt.Errorf("no reachable node has the member, cluster or name %q: 'lockstep node member list' shows them", server))
	}
	return a.Show(term.NotNil(levels), func(w *term.Screen) {
		t := term.Table{Header: []string{"NAME", "BINARY", "LEVEL"}}
		for _, l := range levels {
			for _, level := range l.Levels {
				t.Add(l.Host, l.Binary, strings.ToLower(level))
			}
		}
		w.Table(t)
	})
}
