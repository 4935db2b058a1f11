//go:build decide

// Command standin is the guard for tests on a machine that must not be reset. It differs from
// "lockstep guard run" only in its watchdog, which ends the process, and in using no TLS.
package main

import (
	"context"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/host"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

type timerWatchdog struct{ reset *time.Timer }

func (w timerWatchdog) Feed() error {
	w.reset.Reset(lease.WatchdogTimeout)
	return nil
}

func (w timerWatchdog) Disarm() error {
	w.reset.Stop()
	return nil
}

func main() {
	logger := hclog.Default()
	logger.Error("guard ended", "error", run(logger))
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
	machine.Watchdog = timerWatchdog{reset}
	return host.Run(context.Background(), cfg, machine, host.NewClient(cfg, nil))
}
