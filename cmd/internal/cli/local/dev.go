package local

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/dev"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func devCommand(a *term.App) *cobra.Command {
	o := dev.Default()
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run several nodes on this machine",
		Long: `Run several agent processes on loopback addresses until the command is interrupted.
All files are in DIR, which --dir sets. The sites are directories under DIR/sites, and a
later run can use the same DIR.

A volume is the file DIR/sites/SITE/volumes/volume-ID at the active site. Write to it with
'dd conv=notrunc'. To lose a site, rename its directory. To bring it back, restore the name.

A node that dies stays down. DIR/dev.json, written when the cluster is ready, has the
command that restarts it.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.Validate(); err != nil {
				return term.Usage("%w", err)
			}

			binary, err := os.Executable()
			if err != nil {
				return err
			}
			if o.Auth != "" {
				if err := a.Credentials(cmd.Context()); err != nil {
					return err
				}
			}

			o.Binary, o.Out, o.Token = binary, a.Out.Raw(), a.Token
			return dev.Run(cmd.Context(), o)
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&o.Dir, "dir", "lockstep-dev", "directory for all data, logs and configuration")
	flags.IntVar(&o.Nodes, "nodes", o.Nodes, "number of nodes")
	flags.IntVar(&o.APIPort, "api-port", o.APIPort, "API port of the first node; the next two are for Raft and gossip, and each further node adds 10")
	flags.StringVar(&o.NodePrefix, "node-prefix", o.NodePrefix, "prefix of the node names, before a number")
	flags.StringVar(&o.Cluster, "cluster", o.Cluster, "name of the cluster, before the @")
	flags.StringVar(&o.Backend, "backend", o.Backend, "name of the backend, after the @")
	flags.StringSliceVar(&o.Targets, "targets", o.Targets, "comma-separated replication targets")
	flags.DurationVar(&o.PromoteDelay, "promote-delay", 0, "artificial delay before each promotion, to rehearse failures")
	flags.StringSliceVar(&o.Admins, "admins", nil, "comma-separated users who are administrators (default: every user)")
	flags.StringVar(&o.Auth, "auth", "", "file with the nodes' auth section; your token must be an administrator's (default: noauth)")
	flags.StringVar(&o.LogLevel, "log-level", o.LogLevel, "log level of the nodes, which log to DIR/NODE/log")
	flags.BoolVar(&o.TLS, "tls", false, "encrypt all ports, with certificates in DIR/tls")
	return cmd
}
