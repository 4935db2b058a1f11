package local

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/goccy/go-yaml"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/agent"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func configCommand(a *term.App) *cobra.Command {
	return term.Parent("config", "Check and show configuration files",
		&cobra.Command{
			Use: "validate FILE", Short: "Check a configuration file and the files that it names", Args: term.Arguments("FILE"),
			Long: `Check a configuration file, and the certificates, keys, tokens, policies, passwords and
drivers that it names, as the agent does when it starts. Run this as the agent's user, because
the files must belong to that user or to root.`,
			RunE: func(_ *cobra.Command, args []string) error {
				cfg, err := config.Load(args[0])
				if err != nil {
					return err
				}
				if err := agent.CheckFiles(cfg); err != nil {
					return fmt.Errorf("%s: %w", args[0], err)
				}
				for _, warning := range append(cfg.Warnings(), agent.FileWarnings(cfg)...) {
					a.Err.Line("warning: " + warning)
				}
				v := validated{Valid: true, File: args[0], Node: cfg.Node, Deployment: cfg.Deployment, Backends: len(cfg.Backends)}
				return a.Show(v, func(w *term.Screen) {
					w.Printf("%s is valid: node %s of deployment %s, %s\n", v.File, v.Node, v.Deployment, explain.Count(v.Backends, "backend"))
				})
			},
		},
		&cobra.Command{
			Use: "example", Short: "Print a complete, commented configuration", Args: cobra.NoArgs,
			RunE: func(*cobra.Command, []string) error {
				if a.Output == term.FormatJSON {
					example, err := yaml.YAMLToJSON([]byte(config.Example()))
					if err != nil {
						return fmt.Errorf("print: %w", err)
					}
					return a.Show(json.RawMessage(example), nil)
				}
				_, err := io.WriteString(a.Out.Raw(), config.Example())
				return err
			},
		},
		configImportCommand(a),
		&cobra.Command{
			Use: "schema", Short: "Print the JSON Schema of configuration files", Args: cobra.NoArgs,
			Long: `Print the JSON Schema of configuration files, with which editors complete and check
keys. 'lockstep config validate' also checks ranges and the files that are named.`,
			RunE: func(*cobra.Command, []string) error {
				schema, err := config.Schema()
				if err != nil {
					return err
				}
				if a.Output == term.FormatTable {
					a.Output = term.FormatJSON // a schema has no table
				}
				return a.Show(schema, nil)
			},
		},
	)
}

// validated is the output of config validate for a file without a mistake.
type validated struct {
	Valid      bool   `json:"valid"`
	File       string `json:"file"`
	Node       string `json:"node"`
	Deployment string `json:"deployment"`
	Backends   int    `json:"backends"`
}
