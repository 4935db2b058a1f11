package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

// WorkOffQueues has nova-compute execute its queued requests while some hosts are still fenced, as the guided
// failback does. It returns the hosts that can be readmitted, and why the others cannot.
func WorkOffQueues(ctx context.Context, a *term.App, c *client.Client, names []string) (ready []string, _ error) {
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(clusters, func(cl client.Cluster) bool { return cl.Nova }) {
		return names, nil
	}
	g := &guidedFailback{App: a}
	r, err := g.newHostReturn(ctx, c, clusters)
	if err != nil {
		return nil, err
	}

	for {
		waits, err := r.startComputeOn(ctx, names)
		if err != nil {
			return nil, err
		}
		isStarting := slices.ContainsFunc(waits, func(w hostWait) bool { return w.endsSoon })
		if !isStarting || time.Since(r.began) >= startTimeout {
			return withoutWaiting(names, waits)
		}
		r.announce(waits)
		if err := ticks.Sleep(ctx, hostPollInterval); err != nil {
			return nil, err
		}
	}
}

// startComputeOn takes each of the named hosts that is fenced one step further.
func (r *hostReturn) startComputeOn(ctx context.Context, names []string) (waits []hostWait, _ error) {
	hosts, err := readAbsentHosts(ctx, r.client, r.covered)
	if err != nil {
		return nil, err
	}
	for _, h := range hosts {
		if !h.isFenced() || !slices.Contains(names, h.name) {
			continue
		}
		wait, err := r.startCompute(ctx, h)
		if err != nil {
			return nil, err
		}
		if wait.reason != "" {
			waits = append(waits, wait)
		}
	}
	return waits, nil
}

func withoutWaiting(names []string, waits []hostWait) (ready []string, _ error) {
	ready = slices.Clone(names)
	var errs []error
	for _, w := range waits {
		ready = slices.DeleteFunc(ready, func(name string) bool { return name == w.host })
		errs = append(errs, fmt.Errorf("compute host %s stays fenced, because %s", w.host, w.reason))
	}
	if len(errs) == 0 {
		return ready, nil
	}
	return ready, term.Exit(term.ExitRefused, errors.Join(errs...))
}
