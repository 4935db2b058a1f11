package local

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/agent"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/program"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
	"github.com/lockstep-storage/lockstep/driverhost/process"
	"github.com/lockstep-storage/lockstep/driverhost/verify"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/raftnode"
)

func driverCommand(a *term.App) *cobra.Command {
	return term.Parent("driver", "Check a storage driver against the driver contract",
		driverVerifyCommand(a),
		&cobra.Command{
			Use: agentOfVerify, Short: "Play an agent that 'driver verify' kills", Args: cobra.NoArgs, Hidden: true,
			RunE: func(cmd *cobra.Command, _ []string) error { return verify.Agent(cmd.Context(), a.In, a.Out.Raw()) },
		},
		fileDriver(),
	)
}

// fileDriver returns the command that an agent runs to start the built-in driver. It is
// hidden because users never run it.
func fileDriver() *cobra.Command {
	return &cobra.Command{
		Use: config.DriverFile, Short: "Serve the file driver", Args: cobra.NoArgs, Hidden: true,
		Long: `Serve the file driver to an agent.

An agent runs each driver in its own process, and starts this command for a backend
with 'driver: file'. You cannot run it by hand: the agent passes it the options, the
deadline of the lease and a lock.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			read := file.NewReader()
			sites := func(ctx context.Context, options []byte) ([]driverhost.SiteReport, error) {
				cfg, err := fileConfig(options)
				if err != nil {
					return nil, err
				}
				return read(ctx, cfg)
			}
			return process.Program{Open: openFile, Sites: sites, Preview: previewFiles}.Serve(cmd.Context())
		},
	}
}

func openFile(ctx context.Context, req driverhost.OpenRequest, options []byte) (driverhost.Driver, error) {
	cfg, err := fileConfig(options)
	if err != nil {
		return nil, err
	}
	return file.Open(ctx, cfg, req)
}

func previewFiles(ctx context.Context, req driverhost.PreviewRequest, options []byte) ([]driverhost.Flaw, error) {
	cfg, err := fileConfig(options)
	if err != nil {
		return nil, err
	}
	return file.Preview(ctx, cfg, req)
}

func fileConfig(options []byte) (file.Config, error) {
	cfg := file.DefaultConfig()
	return cfg, config.DecodeOptions(options, &cfg)
}

// agentOfVerify is the name of the hidden command that plays an agent.
const agentOfVerify = "verify-agent"

// verification are the flags of driver verify.
type verification struct {
	backend, target, lab, junit string
	consent                     term.Consent
}

func driverVerifyCommand(a *term.App) *cobra.Command {
	var v verification
	cmd := &cobra.Command{
		Use: "verify CONFIG", Short: "Check a driver program against the driver contract", Args: term.Arguments("CONFIG"),
		Long: `Check the driver program of a backend against the driver contract. No node is needed.

The checks create and delete volumes, kill and stop the driver, and with --target fail
the backend over and back. Use storage that holds nothing else. The command asks first
only if the storage has volumes, or an agent uses it.

--lab names a program that reads and writes volumes that are no local files or devices,
and that interrupts a site. docs/drivers.md describes it.`,
		RunE: func(cmd *cobra.Command, args []string) error { return verifyDriver(a, cmd, args[0], v) },
	}
	flags := cmd.Flags()
	flags.StringVar(&v.backend, "backend", "", "name of the backend, if the configuration has several")
	flags.StringVar(&v.target, "target", "", "replication target to fail over to")
	flags.StringVar(&v.lab, "lab", "", "program that uses volumes and interrupts sites")
	flags.StringVar(&v.junit, "junit", "", "file to write the results to, in the format of JUnit")
	v.consent.Register(cmd)
	return cmd
}

func verifyDriver(a *term.App, cmd *cobra.Command, path string, v verification) error {
	cfg, err := config.Load(path)
	if err != nil {
		return err
	}
	backend, err := v.backendIn(cfg)
	if err != nil {
		return err
	}

	dir, err := os.MkdirTemp("", "lockstep-verify-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // it holds only locks
	checks, err := v.checks(cfg, backend, dir)
	if err != nil {
		return err
	}

	if !v.consent.Yes {
		if err := confirmVerify(cmd.Context(), a, v.consent, cfg, backend.Name, checks); err != nil {
			return err
		}
	}

	if a.Output == term.FormatTable {
		checks.Report = func(r verify.Result) { printCheck(a, r) }
	}
	results, err := verify.Run(cmd.Context(), checks)
	if err != nil {
		return err
	}

	if v.junit != "" {
		if err := writeJUnit(v.junit, backend.Name, results); err != nil {
			return err
		}
	}
	return showVerified(a, results)
}

// confirmVerify asks before the checks change storage that somebody uses.
func confirmVerify(ctx context.Context, a *term.App, c term.Consent, cfg config.Config, backend string, checks verify.Config) error {
	if raftnode.InUse(cfg.DataDir) {
		warning := fmt.Sprintf("The agent of node %s uses backend %s. The checks take its storage over, and its cluster then stops until 'lockstep cluster adopt'.", cfg.Node, backend)
		return a.Confirm(c, backend, "checking a driver that a running agent uses", warning)
	}
	volumes, err := verify.Volumes(ctx, checks)
	if err != nil || volumes == 0 {
		return nil //nolint:nilerr // the checks show what is wrong
	}
	warning := fmt.Sprintf("The storage of backend %s holds %s. The checks may fail them over and lose them.", backend, explain.Count(volumes, "volume"))
	return a.Confirm(c, backend, "checking a driver on storage with volumes", warning)
}

// backendIn returns the backend to check.
func (v verification) backendIn(cfg config.Config) (config.Backend, error) {
	names := make([]string, len(cfg.Backends))
	for i, b := range cfg.Backends {
		names[i] = b.Name
		if b.Name == v.backend || v.backend == "" && len(cfg.Backends) == 1 {
			return b, v.checkTarget(b)
		}
	}
	return config.Backend{}, term.Usage("--backend %q: must be one of %q", v.backend, names)
}

func (v verification) checkTarget(b config.Backend) error {
	targets, err := b.ReplicationTargets()
	if err == nil && v.target != "" && !slices.Contains(targets, v.target) {
		err = term.Usage("--target %q: must be one of %q", v.target, targets)
	}
	return err
}

func (v verification) checks(cfg config.Config, backend config.Backend, dir string) (verify.Config, error) {
	lockstep, err := os.Executable()
	if err != nil {
		return verify.Config{}, err
	}
	if err := program.Startable(v.lab); v.lab != "" && err != nil {
		return verify.Config{}, term.Usage("--lab %q: must be a program: %v", v.lab, errors.Unwrap(err))
	}

	command := agent.Command(lockstep, backend)
	if err := program.Startable(command[0]); err != nil {
		return verify.Config{}, fmt.Errorf("backend %s: driver: %w", backend.Name, err)
	}
	options, err := agent.Options(backend)
	if err != nil {
		return verify.Config{}, err
	}

	return verify.Config{
		Driver: process.Config{
			Command: command, Options: options, Kill: cfg.Lease.Kill, Lock: filepath.Join(dir, "driver.lock"),
			Secret: slices.Sorted(maps.Keys(backend.Secrets)),
		},
		Cluster: backend.Cluster, Target: v.target, Lab: verify.Lab(v.lab), Agent: []string{lockstep, "driver", agentOfVerify},
	}, nil
}

func printCheck(a *term.App, r verify.Result) {
	word := map[verify.Outcome]string{verify.Passed: "ok", verify.Failed: "FAILED", verify.Skipped: "skipped"}[r.Outcome]
	a.Out.Printf("%-8s %-9s %s (%.1f s)\n", word, r.Group, r.Rule, r.Seconds)
	if r.Reason != "" {
		for _, line := range slices.Compact(strings.Split(r.Reason, "\n")) { // many calls often fail alike
			a.Out.Printf("         %s\n", line)
		}
	}
}

// showVerified shows the results and returns an error if a check has failed.
func showVerified(a *term.App, results []verify.Result) error {
	counts := map[verify.Outcome]int{}
	for _, r := range results {
		counts[r.Outcome]++
	}
	summary := fmt.Sprintf("%s: %d passed, %d failed, %d skipped", explain.Count(len(results), "check"), counts[verify.Passed], counts[verify.Failed], counts[verify.Skipped])
	err := a.Show(results, func(w *term.Screen) {
		w.Printf("\n%s\n", summary)
	})
	if err == nil && counts[verify.Failed] > 0 {
		err = errors.New("the driver breaks the contract: see docs/drivers.md")
	}
	return err
}
