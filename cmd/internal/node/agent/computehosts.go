package agent

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

const (
	computeHostInterval = 15 * time.Second // between two requests to Nova, and for an answer
	maxDownHosts        = 1000             // bounds the report that nodes exchange
)

// computeHostMonitor polls Nova for dead compute hosts, so that no status request waits for Nova.
type computeHostMonitor struct {
	nova   instances.Compute // nil without Nova
	logger hclog.Logger

	mu   sync.Mutex
	down []string
}

// Run polls until ctx ends.
func (m *computeHostMonitor) Run(ctx context.Context) error {
	for range ticks.Every(ctx, computeHostInterval) {
		if m.nova != nil {
			m.pollNova(ctx)
		}
	}
	return nil
}

// pollNova keeps no earlier result after an error, because those hosts may be back.
func (m *computeHostMonitor) pollNova(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, computeHostInterval)
	defer cancel()
	hosts, err := m.nova.Hosts(ctx)
	if err != nil {
		m.logger.Debug("compute hosts not listed", "error", err)
	}
	down := instances.DownHosts(hosts)

	m.mu.Lock()
	defer m.mu.Unlock()
	m.down = down[:min(len(down), maxDownHosts)]
}

func (m *computeHostMonitor) downHosts() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.down
}

// ComputeHosts asks Nova for its compute hosts, with the account that the agent would use.
func ComputeHosts(ctx context.Context, cfg config.Config) ([]instances.Host, error) {
	u, err := openUsers(cfg, hclog.NewNullLogger())
	if err != nil {
		return nil, err
	}
	if u.cloud.nova == nil {
		return nil, errors.New("the node has no Nova")
	}
	return u.cloud.nova.Hosts(ctx)
}
