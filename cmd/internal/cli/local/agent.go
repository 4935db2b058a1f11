package local

import (
	"fmt"
	"os"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/agent"
)

func agentCommand(a *term.App) *cobra.Command {
	var path string
	cmd := &cobra.Command{
		Use: "agent --config FILE", Short: "Run a node until it is interrupted", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_ = unix.Umask(0o077) // the Raft library creates log and snapshots readable by everyone //mutant:files-of-the-agent-for-all
			cfg, err := config.Load(path)
			if err != nil {
				return err
			}

			logger := a.Err.Logger(hclog.LoggerOptions{
				Level: cfg.Level(), TimeFormat: "2006-01-02T15:04:05.000Z0700", JSONFormat: cfg.LogFormat == config.LogJSON,
			})
			for _, warning := range cfg.Warnings() {
				logger.Warn("ambiguous name in the configuration", "reason", warning)
			}

			program, err := os.Executable()
			if err != nil {
				return fmt.Errorf("path of this program: %w", err)
			}
			return agent.Run(cmd.Context(), cfg, a.Release, agent.Processes(program), logger)
		},
	}

	cmd.Flags().StringVar(&path, "config", "", "configuration file (required); see 'lockstep config example'")
	term.MustHave(cmd, "config")
	return cmd
}
