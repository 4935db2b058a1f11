package host

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

const (
	checkInterval = time.Second
	// A guard that ends first waits for its guests, and then for libvirt. Both leave most of the lease to the next process.
	guestExitTimeout = 2 * time.Second
	stopTimeout      = 3 * time.Second
	// maxAddresses bounds the configured nodes, and again the voters that a node names.
	maxAddresses = 32
)

// Run guards a machine until ctx ends.
func Run(ctx context.Context, cfg Config, m Machine, client *Client) error {
	lock, err := cfg.lockState()
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }() // nothing was written to it
	g, err := New(m)
	if err != nil {
		return err
	}
	_ = g.TendWatchdog() // reads the override before any guest is paused; the loop logs an error
	m.Logger.Info("guard started", "host", cfg.Host, "enforcing", g.current().enforcing())
	if err := errors.Join(m.configErr, m.Volatile.Save(configFile, cfg)); err != nil {
		m.Logger.Error("configuration problem", "error", err)
	}

	var loops sync.WaitGroup
	loops.Go(func() { repeat(ctx, checkInterval, m.Logger.Named("watchdog"), g.TendWatchdog) })
	loops.Go(func() { repeat(ctx, checkInterval, m.Logger.Named("guests"), func() error { return g.Reconcile(ctx) }) })
	loops.Go(func() { repeat(ctx, checkInterval, m.Logger.Named("revocations"), client.revocations.save) })
	loops.Go(func() { g.followVoters(ctx, cfg.Nodes, client) })
	loops.Go(func() { _ = client.names.Run(ctx, func() []string { return g.addresses(cfg.Nodes) }) }) // it logs its errors
	loops.Wait()

	g.awaitGuestsExit(context.WithoutCancel(ctx))
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	return g.Stop(ending)
}

// awaitGuestsExit is for the end of a shutdown, when systemd signals the guard and the last guests together.
func (g *Guard) awaitGuestsExit(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, guestExitTimeout)
	defer cancel()
	for g.current().enforcing() && g.checkNoProcesses() != nil && ctx.Err() == nil {
		_ = ticks.Sleep(ctx, guestExitTimeout/20) // the loop checks ctx
	}
}

// addresses returns the configured nodes, and the voters that they have named.
func (g *Guard) addresses(configured []string) []string {
	learned := g.current().addresses
	return slices.Concat(configured, learned[:min(len(learned), maxAddresses)])
}

// followVoters runs one loop for each address, so that a slow node delays no other.
func (g *Guard) followVoters(ctx context.Context, configured []string, client *Client) {
	var loops sync.WaitGroup
	defer loops.Wait()

	running := map[string]context.CancelFunc{}
	start := func(address string) {
		asking, stop := context.WithCancel(ctx)
		running[address] = stop
		loops.Go(func() { g.renewAt(asking, address, client) })
	}

	for ctx.Err() == nil {
		wanted := g.addresses(configured)
		for _, address := range wanted {
			if running[address] == nil {
				start(address)
			}
		}
		for address, stop := range running {
			if !slices.Contains(wanted, address) {
				stop()
				delete(running, address)
			}
		}
		_ = ticks.Sleep(ctx, checkInterval) // the loop checks ctx
	}
}

// renewAt sends several requests in a row if the guard has more uses than one can carry.
func (g *Guard) renewAt(ctx context.Context, address string, client *Client) {
	repeat(ctx, lease.RenewInterval, g.machine.Logger.Named("lease").With("address", address), func() error {
		unasked := g.Uses()
		for {
			uses := unasked[:min(len(unasked), lease.MaxUses)]
			unasked = unasked[len(uses):]
			askedAt := g.machine.Clock()
			answer, err := client.Ask(ctx, address, lease.Request{Report: g.Report(), Uses: uses})
			if err != nil {
				return err
			}
			g.Receive(answer, askedAt, uses)
			if len(unasked) == 0 {
				return nil
			}
		}
	})
}

// repeat calls attempt at once and then at intervals, until ctx ends. It logs each change of the outcome.
func repeat(ctx context.Context, interval time.Duration, logger hclog.Logger, attempt func() error) {
	var last error
	attemptAndLog := func() {
		err := attempt()
		switch {
		case ctx.Err() != nil:
		case err == nil && last != nil:
			logger.Info("working again")
		case err != nil && (last == nil || err.Error() != last.Error()):
			logger.Warn("attempt failed", "error", err)
		}
		last = err
	}
	attemptAndLog()
	for range ticks.Every(ctx, interval) {
		attemptAndLog()
	}
}
