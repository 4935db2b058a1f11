package agent

import (
	"context"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/driverhost/process"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// leases holds the lease of each backend, by its name. A backend's driver and steps share it.
type leases map[string]*raftnode.Lease

func newLeases(cfg config.Config, node *raftnode.Process) leases {
	all := leases{}
	for _, backend := range cfg.Backends {
		all[backend.Name] = node.NewLease(backend.Host(cfg.Node), backend.Cluster)
	}
	return all
}

// giveBack spares the leader its wait for services that have stopped. Call it after their
// drivers and steps have ended. It keeps the lease of a driver whose processes survive.
func (l leases) giveBack(ctx context.Context, cfg config.Config, logger hclog.Logger) {
	var giving sync.WaitGroup
	defer giving.Wait()
	for backend, lease := range l {
		if !process.Ended(lockOf(cfg, backend)) {
			continue
		}
		giving.Go(func() {
			if err := lease.GiveBack(ctx); err != nil {
				logger.Debug("lease not given back", "backend", backend, "error", err)
			}
		})
	}
}
