package members

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Prepare lets one member of a cluster prepare a planned failover from a site. The failover does not
// depend on it, so a failure is only logged.
func (m *Members) Prepare(ctx context.Context, cmd fsm.RequestFailover, from string) {
	p := worker.Preparation{ID: cmd.ID, Cluster: cmd.Cluster, Group: cmd.Group, From: from, Target: cmd.Target}
	if _, err := m.prepare.askAny(ctx, p.Cluster, p); err != nil {
		m.logger.Debug("no member has prepared the failover", "cluster", p.Cluster, "error", err)
	}
}

func (m *Members) prepareHere(ctx context.Context, p worker.Preparation) (struct{}, error) {
	return struct{}{}, m.hosts.Prepare(ctx, p)
}
