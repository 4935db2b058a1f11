package local

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/goccy/go-yaml"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/writable"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/agent"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func configCommand(a *term.App) *cobra.Command {
	return term.Parent("config", "Check and show configuration files",
		&cobra.Command{
			Use: "validate FILE", Short: "Check a configuration file and the files that it names", Args: term.Arguments("FILE"),
			Long: `Check a configuration file, and the certificates, keys, tokens, policies, passwords and
drivers that it names, as the agent does when it starts. Run this as the agent's user, because
the files must belong to that user or to root. The directories must be ones that the agent can
write to, also under its systemd unit.`,
			RunE: func(cmd *cobra.Command, args []string) error { return validate(cmd.Context(), a, args[0]) },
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

func validate(ctx context.Context, a *term.App, path string) error {
	cfg, err := config.Load(path)
	if err != nil {
		return err
	}

	err = agent.CheckFiles(cfg)
	warnings := append(cfg.Warnings(), agent.FileWarnings(cfg)...)
	for _, problem := range writable.Problems(ctx, cfg, writable.Installed(path)) {
		if errors.Is(problem, writable.ErrForbidden) {
			err = errors.Join(err, problem)
		} else { // the agent may have another user, or the directory may be mounted later
			warnings = append(warnings, problem.Error())
		}
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}

	for _, warning := range warnings {
		a.Err.Line("warning: " + warning)
	}

	v := validated{Valid: true, File: path, Node: cfg.Node, Deployment: cfg.Deployment, Backends: len(cfg.Backends)}
	if policies, err := auth.LoadPolicies(cfg.Auth.PolicyFiles(), secretfile.Read); err == nil { // CheckFiles has read them
		v.Policies = policies.Digest()
	}
	return a.Show(v, func(w *term.Screen) {
		w.Printf("%s is valid: node %s of deployment %s, %s\n", v.File, v.Node, v.Deployment, explain.Count(v.Backends, "backend"))
		if v.Policies != "" {
			w.Printf("its policies have the digest %s; list them with: lockstep security policy list --config %s\n", v.Policies, v.File)
		}
	})
}

// validated is the output of config validate for a file without a mistake.
type validated struct {
	Valid      bool   `json:"valid"`
	File       string `json:"file"`
	Node       string `json:"node"`
	Deployment string `json:"deployment"`
	Backends   int    `json:"backends"`
	Policies   string `json:"policies,omitempty"` // their digest; empty for the defaults
}
