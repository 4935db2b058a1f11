package agent

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/program"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// Drivers creates the driver of one backend of a node.
type Drivers func(cfg config.Config, backend config.Backend) (driverhost.Backend, error)

// Processes returns a [Drivers] that runs each driver in its own process. The path of
// this program is lockstep, which also runs the built-in drivers.
func Processes(lockstep string) Drivers {
	return func(cfg config.Config, backend config.Backend) (driverhost.Backend, error) {
		return Process(cfg, backend, Command(lockstep, backend))
	}
}

// Command returns the command that runs the driver of a backend. The path of this program
// is lockstep.
func Command(lockstep string, backend config.Backend) []string {
	if backend.Driver == config.DriverFile {
		return []string{lockstep, "driver", config.DriverFile}
	}
	return []string{backend.Driver}
}

// Options returns what the driver of a backend gets: its options, and the secrets from their
// files.
func Options(backend config.Backend) ([]byte, error) {
	secrets := map[string]string{}
	for name, path := range backend.Secrets {
		value, err := secretfile.ReadText(path)
		if err != nil {
			return nil, fmt.Errorf("secrets.%s: %w", name, err)
		}
		if value == "" {
			return nil, fmt.Errorf("secrets.%s: %s must hold text in UTF-8, and not be empty", name, path)
		}
		secrets[name] = value
	}
	options, err := backend.Options.JSON(secrets)
	if err != nil {
		return nil, fmt.Errorf("options: %w", err)
	}
	return options, nil
}

// Process returns the driver of one backend, which runs as a process of command. Each process
// gets the secrets that the files hold when it starts. A file that cannot be read is an error
// of that backend's service alone, which tries again.
func Process(cfg config.Config, backend config.Backend, command []string) (driverhost.Backend, error) {
	targets, err := backend.ReplicationTargets()
	if err != nil {
		return driverhost.Backend{}, err
	}

	processes := process.Config{
		Command: command, Kill: cfg.Lease.Kill,
		ReadOptions: func() ([]byte, error) { return Options(backend) },
		Secret:      slices.Sorted(maps.Keys(backend.Secrets)),
		Lock:        lockOf(cfg, backend.Name),
	}

	open, err := process.New(processes)
	if err != nil {
		return driverhost.Backend{}, err
	}
	preview, err := process.NewPreviewer(processes)
	if err != nil {
		return driverhost.Backend{}, err
	}
	sites, err := process.NewReader(processes)

	return driverhost.Backend{
		Targets: targets, Preview: preview,
		Open: func(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
			driver, err := open(ctx, req)
			return driver, withCause(command[0], err)
		},
		Sites: func(ctx context.Context) ([]driverhost.SiteReport, error) {
			reports, err := sites(ctx)
			return reports, withCause(command[0], err)
		},
	}, err
}

// withCause adds to an error why the driver's program cannot start, if its file shows that.
func withCause(path string, err error) error {
	if err == nil {
		return nil
	}
	if cause := program.Startable(path); cause != nil {
		return fmt.Errorf("%w: %w", err, cause)
	}
	return err
}

// lockOf returns the file that the processes of a backend's driver hold.
func lockOf(cfg config.Config, backend string) string { return driverFile(cfg, backend, ".lock") }

// driverEnded returns the check that no process of a backend's driver is left.
func driverEnded(cfg config.Config, backend string) func() bool {
	return func() bool { return process.Ended(lockOf(cfg, backend)) }
}

// driverFile returns the path of a backend's file in the data directory.
func driverFile(cfg config.Config, backend, suffix string) string {
	return filepath.Join(cfg.DataDir, "drivers", url.PathEscape(backend)+suffix)
}
