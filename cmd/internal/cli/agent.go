package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"

	"github.com/goccy/go-yaml"
	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/cmd/internal/agent"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

// spareHeap is the size in bytes of an array that a node never touches, so it takes no
// memory. But the garbage collector waits until there is as much garbage as other data.
// Without the array a node has little data, and the collector took a quarter of the
// processor's time under load.
const spareHeap = 32 << 20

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
			program, err := os.Executable()
			if err != nil {
				return fmt.Errorf("path of this program: %w", err)
			}
			unused := make([]byte, spareHeap)
			defer runtime.KeepAlive(unused)
			return agent.Run(cmd.Context(), cfg, a.release(), agent.Processes(program), logger)
		},
	}
	cmd.Flags().StringVar(&path, "config", "", "configuration file (required); see 'lockstep config example'")
	mustHave(cmd, "config")
	return cmd
}

// mustHave makes flags required. It sets cobra's annotation itself, because
// MarkFlagRequired returns an error that cannot occur here.
func mustHave(cmd *cobra.Command, flags ...string) {
	for _, name := range flags {
		cmd.Flag(name).Annotations = map[string][]string{cobra.BashCompOneRequiredFlag: {"true"}}
	}
}

func (a *app) config() *cobra.Command {
	return parent("config", "Check and show configuration files",
		&cobra.Command{
			Use: "validate FILE", Short: "Check a configuration file and the files that it names", Args: arguments("FILE"),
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
				v := validated{Valid: true, File: args[0], Node: cfg.Node, Deployment: cfg.Deployment, Backends: len(cfg.Backends)}
				return a.show(v, func(w io.Writer) error {
					_, err := fmt.Fprintf(w, "%s is valid: node %s of deployment %s, %s\n", v.File, v.Node, v.Deployment, count(v.Backends, "backend"))
					return err
				})
			},
		},
		&cobra.Command{
			Use: "example", Short: "Print a complete, commented configuration", Args: cobra.NoArgs,
			RunE: func(*cobra.Command, []string) error {
				if a.output == formatJSON {
					example, err := yaml.YAMLToJSON([]byte(config.Example()))
					if err != nil {
						return fmt.Errorf("print: %w", err)
					}
					return a.show(json.RawMessage(example), nil)
				}
				_, err := io.WriteString(a.Out, config.Example())
				return err
			},
		},
		a.configImport(),
		&cobra.Command{
			Use: "schema", Short: "Print the JSON Schema of configuration files", Args: cobra.NoArgs,
			Long: `Print the JSON Schema of configuration files, with which editors complete and check
keys. 'lockstep config validate' also checks ranges and the files that are named.`,
			RunE: func(*cobra.Command, []string) error {
				schema, err := config.Schema()
				if err != nil {
					return err
				}
				if a.output == formatTable {
					a.output = formatJSON // a schema has no table
				}
				return a.show(schema, nil)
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
