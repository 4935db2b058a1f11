package cli

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/agent"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
	"github.com/lockstep-storage/lockstep/driverhost/process"
	"github.com/lockstep-storage/lockstep/driverhost/verify"
	"github.com/lockstep-storage/lockstep/raftnode"
)

func (a *app) driver() *cobra.Command {
	return parent("driver", "Check a storage driver against the driver contract",
		a.driverVerify(),
		&cobra.Command{
			Use: agentOfVerify, Short: "Play an agent that 'driver verify' kills", Args: cobra.NoArgs, Hidden: true,
			RunE: func(cmd *cobra.Command, _ []string) error { return verify.Agent(cmd.Context(), a.In, a.Out) },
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
			return process.Serve(cmd.Context(), openFile, func(ctx context.Context, options []byte) ([]driverhost.SiteReport, error) {
				cfg, err := fileConfig(options)
				if err != nil {
					return nil, err
				}
				return read(ctx, cfg)
			})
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

func fileConfig(options []byte) (file.Config, error) {
	cfg := file.DefaultConfig()
	return cfg, config.DecodeOptions(options, &cfg)
}

// agentOfVerify is the name of the hidden command that plays an agent.
const agentOfVerify = "verify-agent"

// verification are the flags of driver verify.
type verification struct {
	backend, target, lab, junit string
	consent                     consent
}

func (a *app) driverVerify() *cobra.Command {
	var v verification
	cmd := &cobra.Command{
		Use: "verify CONFIG", Short: "Check a driver program against the driver contract", Args: arguments("CONFIG"),
		Long: `Check the driver program of a backend against the driver contract. No node is needed.

The checks create and delete volumes, kill and stop the driver, and with --target fail
the backend over and back. Use storage that holds nothing else. The command asks first
only if the storage has volumes, or an agent uses it.

--lab names a program that reads and writes volumes that are no local files or devices,
and that interrupts a site. docs/drivers.md describes it.`,
		RunE: func(cmd *cobra.Command, args []string) error { return a.verifyDriver(cmd, args[0], v) },
	}
	flags := cmd.Flags()
	flags.StringVar(&v.backend, "backend", "", "name of the backend, if the configuration has several")
	flags.StringVar(&v.target, "target", "", "replication target to fail over to")
	flags.StringVar(&v.lab, "lab", "", "program that uses volumes and interrupts sites")
	flags.StringVar(&v.junit, "junit", "", "file to write the results to, in the format of JUnit")
	v.consent.register(cmd)
	return cmd
}

func (a *app) verifyDriver(cmd *cobra.Command, path string, v verification) error {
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
	if !v.consent.yes {
		if err := a.confirmVerify(cmd.Context(), v.consent, cfg, backend.Name, checks); err != nil {
			return err
		}
	}
	if a.output == formatTable {
		checks.Report = func(r verify.Result) { a.printCheck(r) }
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
	return a.verified(results)
}

// confirmVerify asks before the checks change storage that somebody uses.
func (a *app) confirmVerify(ctx context.Context, c consent, cfg config.Config, backend string, checks verify.Config) error {
	if raftnode.InUse(cfg.DataDir) {
		warning := fmt.Sprintf("The agent of node %s uses backend %s. The checks take its storage over, and its cluster then stops until 'lockstep cluster adopt'.", cfg.Node, backend)
		return a.confirm(c, backend, "checking a driver that a running agent uses", warning)
	}
	volumes, err := verify.Volumes(ctx, checks)
	if err != nil || volumes == 0 {
		return nil //nolint:nilerr // the checks show what is wrong
	}
	warning := fmt.Sprintf("The storage of backend %s holds %s. The checks may fail them over and lose them.", backend, count(volumes, "volume"))
	return a.confirm(c, backend, "checking a driver on storage with volumes", warning)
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
	return config.Backend{}, usage("--backend %q: must be one of %q", v.backend, names)
}

func (v verification) checkTarget(b config.Backend) error {
	targets, err := b.ReplicationTargets()
	if err == nil && v.target != "" && !slices.Contains(targets, v.target) {
		err = usage("--target %q: must be one of %q", v.target, targets)
	}
	return err
}

func (v verification) checks(cfg config.Config, backend config.Backend, dir string) (verify.Config, error) {
	lockstep, err := os.Executable()
	if err != nil {
		return verify.Config{}, err
	}
	if _, err := exec.LookPath(v.lab); v.lab != "" && err != nil {
		return verify.Config{}, usage("--lab %q: must be a program: %v", v.lab, errors.Unwrap(err))
	}
	options, err := agent.Options(backend)
	if err != nil {
		return verify.Config{}, err
	}
	return verify.Config{
		Driver: process.Config{
			Command: agent.Command(lockstep, backend), Options: options, Kill: cfg.Lease.Kill, Lock: filepath.Join(dir, "driver.lock"),
			Secret: slices.Sorted(maps.Keys(backend.Secrets)),
		},
		Cluster: backend.Cluster, Target: v.target, Lab: verify.Lab(v.lab), Agent: []string{lockstep, "driver", agentOfVerify},
	}, nil
}

func (a *app) printCheck(r verify.Result) {
	word := map[verify.Outcome]string{verify.Passed: "ok", verify.Failed: "FAILED", verify.Skipped: "skipped"}[r.Outcome]
	fmt.Fprintf(a.Out, "%-8s %-9s %s (%.1f s)\n", word, r.Group, r.Rule, r.Seconds)
	if r.Reason != "" {
		for _, line := range slices.Compact(strings.Split(r.Reason, "\n")) { // many calls often fail alike
			fmt.Fprintf(a.Out, "         %s\n", line)
		}
	}
}

// verified shows the results and returns an error if a check has failed.
func (a *app) verified(results []verify.Result) error {
	counts := map[verify.Outcome]int{}
	for _, r := range results {
		counts[r.Outcome]++
	}
	summary := fmt.Sprintf("%s: %d passed, %d failed, %d skipped", count(len(results), "check"), counts[verify.Passed], counts[verify.Failed], counts[verify.Skipped])
	err := a.show(results, func(w io.Writer) error {
		_, err := fmt.Fprintln(w, "\n"+summary)
		return err
	})
	if err == nil && counts[verify.Failed] > 0 {
		err = errors.New("the driver breaks the contract: see docs/drivers.md")
	}
	return err
}

// junitSuite is the part of JUnit's format that build servers read.
type junitSuite struct {
	XMLName  xml.Name    `xml:"testsuite"`
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Class   string       `xml:"classname,attr"`
	Name    string       `xml:"name,attr"`
	Seconds float64      `xml:"time,attr"`
	Failure *junitReason `xml:"failure"`
	Skipped *junitReason `xml:"skipped"`
}

type junitReason struct {
	Message string `xml:"message,attr"`
}

func writeJUnit(path, backend string, results []verify.Result) error {
	suite := junitSuite{Name: "driver of " + backend, Tests: len(results)}
	for _, r := range results {
		c := junitCase{Class: r.Group, Name: r.Rule, Seconds: r.Seconds}
		switch r.Outcome {
		case verify.Failed:
			suite.Failures++
			c.Failure = &junitReason{r.Reason}
		case verify.Skipped:
			suite.Skipped++
			c.Skipped = &junitReason{r.Reason}
		case verify.Passed:
		}
		suite.Cases = append(suite.Cases, c)
	}
	content, err := xml.MarshalIndent(suite, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(content, '\n'), 0o644)
}
