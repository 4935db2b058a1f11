package cli

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/cmd/internal/agent"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/dev"
)

func (a *app) agent() *cobra.Command {
	var path string
	cmd := &cobra.Command{
		Use: "agent --config FILE", Short: "Run a node until it is interrupted", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_ = unix.Umask(0o077) // the Raft library creates log and snapshots readable by everyone //mutant:files-of-the-agent-for-all
			cfg, err := config.Load(path)
			if err != nil {
				return err
			}
			logger := hclog.New(&hclog.LoggerOptions{
				Name: "lockstep", Level: cfg.Level(), Output: a.Err, TimeFormat: "2006-01-02T15:04:05.000Z0700", JSONFormat: cfg.LogFormat == config.LogJSON,
			})
			for _, warning := range cfg.Warnings() {
				logger.Warn("ambiguous name in the configuration", "reason", warning)
			}
			program, err := os.Executable()
			if err != nil {
				return fmt.Errorf("path of this program: %w", err)
			}
			return agent.Run(cmd.Context(), cfg, a.release(), agent.Processes(program), logger)
		},
	}
	cmd.Flags().StringVar(&path, "config", "", "configuration file (required); see 'lockstep config example'")
	mustHave(cmd, "config")
	return cmd
}

// build is the output of the version command.
type build struct {
	Version  string `json:"version"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

func (a *app) version() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			b := build{Version: a.release(), Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
			return a.show(b, func(w io.Writer) error {
				_, err := fmt.Fprintf(w, "lockstep %s (%s, %s)\n", b.Version, b.Go, b.Platform)
				return err
			})
		},
	}
}

// release returns the version set by the linker, or else the version of the Go module.
func (a *app) release() string {
	info, ok := debug.ReadBuildInfo()
	if a.Release == "dev" && ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return a.Release
}

func (a *app) dev() *cobra.Command {
	o := dev.Default()
	cmd := &cobra.Command{
		Use:   "dev --dir DIR",
		Short: "Run several nodes on this machine",
		Long: `Run several agent processes on loopback addresses until the command is interrupted.
The sites are directories under DIR/sites, and a later run can use the same DIR.

A node that dies stays down. DIR/dev.json, written when the cluster is ready, has the
command that restarts it.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.Validate(); err != nil {
				return usage("%w", err)
			}
			binary, err := os.Executable()
			if err != nil {
				return err
			}
			if o.Auth != "" {
				if err := a.credentials(cmd.Context()); err != nil {
					return err
				}
			}
			o.Binary, o.Out, o.Token = binary, a.Out, a.apiToken
			return dev.Run(cmd.Context(), o)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&o.Dir, "dir", "", "directory for all data, logs and configuration (required)")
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
	mustHave(cmd, "dir")
	return cmd
}
