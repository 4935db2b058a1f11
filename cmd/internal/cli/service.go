package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

func (a *app) service() *cobra.Command {
	var reason string
	disable := &cobra.Command{
		Use: "disable HOST", Short: "Give a service no new volumes", Args: arguments("HOST"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.change(cmd, "disabled "+args[0], func(c *client.Client) error {
				return c.DisableService(cmd.Context(), args[0], reason)
			})
		},
	}
	disable.Flags().StringVar(&reason, "reason", "", "reason to record")
	return parent("service", "List, enable, disable and remove volume services",
		a.mayBeStale(&cobra.Command{
			Use: "list", Short: "List the volume services", Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return a.serviceList(cmd) },
		}),
		a.takesReason(&cobra.Command{
			Use: "enable HOST", Short: "Let a service take new volumes", Args: arguments("HOST"),
			RunE: func(cmd *cobra.Command, args []string) error {
				return a.change(cmd, "enabled "+args[0], func(c *client.Client) error {
					return c.EnableService(cmd.Context(), args[0])
				})
			},
		}),
		disable,
		a.serviceRemove(),
	)
}

func (a *app) serviceList(cmd *cobra.Command) error {
	c, ctx, cancel, err := a.reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	services, err := c.Services(ctx)
	if err != nil {
		return err
	}
	return a.show(notNil(services), func(w io.Writer) error {
		t := table{header: []string{"HOST", "CLUSTER", "SITE", "REPLICATION", "STATUS", "STATE", "FROZEN"}}
		for _, s := range services {
			if a.outdated != nil {
				s.State = client.StateUnknown // only a leader knows, and Cinder's API has no word for that
			}
			t.add(s.Host, s.Cluster, or(s.ActiveBackendID, "default"), s.ReplicationStatus,
				withReason(s.Status, s.DisabledReason), s.State, yesNo(s.Frozen))
		}
		return t.print(w)
	})
}

func (a *app) freeze() *cobra.Command {
	return a.takesReason(&cobra.Command{
		Use: "freeze CLUSTER|HOST", Short: "Reject changes to the volumes of a cluster", Args: arguments("CLUSTER|HOST"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.setFrozen(cmd, args[0], "frozen", true, (*client.Client).Freeze)
		},
	})
}

func (a *app) thaw() *cobra.Command {
	return a.takesReason(&cobra.Command{
		Use: "thaw CLUSTER|HOST", Short: "Accept changes to the volumes of a cluster again", Args: arguments("CLUSTER|HOST"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.setFrozen(cmd, args[0], "thawed", false, (*client.Client).Thaw)
		},
	})
}

// setFrozen freezes or thaws a cluster. As in Cinder, a node refuses to repeat either. For
// an operator who repeats the command, the cluster is as requested.
//
//nolint:revive // the flag is the wanted state
func (a *app) setFrozen(cmd *cobra.Command, name, done string, frozen bool, set func(*client.Client, context.Context, client.Subject) error) error {
	c, ctx, cancel, err := a.client(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	err = clusterOrHost(name, func(cluster, host string) error {
		return set(c, ctx, client.Subject{Cluster: cluster, Host: host})
	})
	refused, repeated := errors.AsType[*client.Error](err)
	repeated = repeated && refused.Code == client.CodeInvalid
	if err != nil && !repeated {
		return err
	}
	cl, known := clusterOf(ctx, c, name)
	if known && cl.Name != name {
		name = fmt.Sprintf("%s (the cluster of %s)", cl.Name, name)
	}
	if repeated && known && cl.Frozen == frozen {
		return a.end(outcome{Message: fmt.Sprintf("%s is %s already: nothing had to change", name, done)})
	}
	if err != nil {
		return err
	}
	return a.done("%s %s", done, name)
}

// clusterOf returns the cluster with a name, or with a member or a node of that name.
func clusterOf(ctx context.Context, c *client.Client, name string) (client.Cluster, bool) {
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	if err != nil {
		return client.Cluster{}, false
	}
	for _, cl := range clusters {
		if cl.Name == name || slices.ContainsFunc(cl.Members, func(m client.ClusterMember) bool { return m.Host == name || m.Node == name }) {
			return cl, true
		}
	}
	return client.Cluster{}, false
}

func (a *app) serviceRemove() *cobra.Command {
	return a.removal("remove HOST", "Remove a service that no node runs any more", "removing a service",
		"This forgets the service %s. A node that still runs it registers it again.", (*client.Client).RemoveService)
}

func (a *app) logLevel() *cobra.Command {
	var server string
	list := &cobra.Command{
		Use: "list", Short: "List the log levels of the nodes", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.logLevelList(cmd, server) },
	}
	set := &cobra.Command{
		Use: "set LEVEL", Short: "Set the log level of the nodes until they restart", Args: arguments("LEVEL"),
		Long: "Set the log level of the nodes to one of " + strings.Join(config.LogLevels(), ", ") + `.
All services and the API of a node share one level. The next start uses log_level of the
configuration again.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			level := config.LogLevel(args[0])
			if !slices.Contains(config.LogLevels(), level) {
				return usage("LEVEL %q: must be one of %s", args[0], strings.Join(config.LogLevels(), ", "))
			}
			return a.change(cmd, "set to "+level, func(c *client.Client) error {
				return c.SetLogLevel(cmd.Context(), strings.ToUpper(level), server)
			})
		},
	}
	for _, cmd := range []*cobra.Command{list, set} {
		cmd.Flags().StringVar(&server, "server", "", "limit to one service, cluster or node (default: all services)")
	}
	return parent("log-level", "List and set the log levels of the nodes", list, a.takesReason(set))
}

func (a *app) logLevelList(cmd *cobra.Command, server string) error {
	c, ctx, cancel, err := a.reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	levels, err := c.LogLevels(ctx, server)
	if err != nil {
		return err
	}
	if server != "" && len(levels) == 0 {
		return &exitError{code: ExitRefused, err: fmt.Errorf("no reachable node has the service, cluster or name %q: 'lockstep service list' shows them", server)}
	}
	return a.show(notNil(levels), func(w io.Writer) error {
		t := table{header: []string{"HOST", "BINARY", "LEVEL"}}
		for _, l := range levels {
			for _, level := range l.Levels {
				t.add(l.Host, l.Binary, strings.ToLower(level))
			}
		}
		return t.print(w)
	})
}
