//go:build decide

// Command standin is the guard for tests on a machine that must not be reset. It differs from
// "lockstep guard run" only in its watchdog.
package main

import (
	"context"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/host"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// timerWatchdog ends the process instead of resetting the host. Its file outlives the process: the file
// exists while the watchdog is armed, and was last written at the last feed.
type timerWatchdog struct {
	reset *time.Timer
	file  string
}

func (w timerWatchdog) Feed() error {
	w.reset.Reset(lease.WatchdogTimeout)
	return os.WriteFile(w.file, []byte("armed\n"), 0o600)
}

func (w timerWatchdog) Disarm() error {
	w.reset.Stop()
	return os.RemoveAll(w.file)
}

func main() {
	logger := hclog.Default()
	if err := run(logger); err != nil {
		logger.Error("guard ended", "error", err)
		os.Exit(1)
	}
}

func run(logger hclog.Logger) error {
	cfg, err := host.LoadConfigOrLast(os.Args[1])
	if err != nil {
		return err
	}
	machine, err := cfg.Machine(logger)
	if err != nil {
		return err
	}
	reset := time.AfterFunc(lease.WatchdogTimeout, func() {
		logger.Error("the watchdog would reset the host")
		os.Exit(1)
	})
	reset.Stop()
	machine.Watchdog = timerWatchdog{reset: reset, file: filepath.Join(cfg.StateDir, "standin-watchdog")}

	var trust host.Trust
	if !cfg.Insecure {
		trust = tlsfiles.Trust{CA: cfg.CA, Deployment: cfg.Deployment}
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	return host.Run(ctx, cfg, machine, host.NewClient(cfg, trust, logger))
}
