package worker

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	storeProbeInterval = 15 * time.Second
	storeRetryInterval = 5 * time.Second // between the probes of a store that is down
	storeProbeTimeout  = 20 * time.Second
)

// storeMonitor checks one backup store for one member. It keeps its findings only in the Raft log, where
// they decide the store of a new backup and the member of a queued job.
type storeMonitor struct {
	env     *jobEnv
	name    string
	catalog StoreCatalog // if nil, nothing is checked
}

func (e *jobEnv) monitorOfStore(name string) storeMonitor {
	return storeMonitor{env: e, name: name, catalog: e.backups.Catalogs[name]}
}

func (e *jobEnv) monitorOfBackup(id string) storeMonitor {
	b, _ := e.state.Applied().VolumeBackup(id)
	store, _ := b.StoreAmong(e.backups.Offered)
	return e.monitorOfStore(store.Name)
}

// isTracked reports whether the log takes this member's findings. During a migration from or to Cinder,
// the store is Cinder's.
func (m storeMonitor) isTracked(s *fsm.State) bool {
	svc, _ := s.Service(m.env.host)
	return m.catalog != nil && svc.HasStore(m.name) && s.Moving() == nil
}

func (m storeMonitor) isDown(s *fsm.State) bool {
	_, isDown := s.StoreOutage(m.name, m.env.host)
	return isDown
}

// runProbes checks the store until ctx ends. A failover triggers a check, because the store may have been
// lost with the site.
func (m storeMonitor) runProbes(ctx context.Context) {
	lastFailover := func(s *fsm.State) string {
		svc, _ := s.Service(m.env.host)
		cl, _ := s.Cluster(svc.ClusterName())
		return cl.Failover
	}
	for ctx.Err() == nil && m.env.state.waitUntil(ctx, m.isTracked) {
		seen := lastFailover(m.env.state.Applied())
		interval := storeProbeInterval
		if err := m.checkStore(ctx); err != nil {
			interval = storeRetryInterval
		}
		pause, cancel := context.WithTimeout(ctx, interval)
		m.env.state.waitUntil(pause, func(s *fsm.State) bool { return lastFailover(s) != seen })
		cancel()
	}
}

// guardCall makes a call between two checks of the store. If the store was unmounted meanwhile, neither
// the success nor the failure of the call counts.
func (m storeMonitor) guardCall(ctx context.Context, call func(context.Context) error) error {
	if err := m.checkStore(ctx); err != nil {
		return err
	}
	err := call(ctx)
	if isRetryable(err) || ctx.Err() != nil {
		return err
	}
	return cmp.Or(m.checkStore(ctx), err)
}

// checkStore returns a retryable error unless the right store is available, and reports any change.
func (m storeMonitor) checkStore(ctx context.Context) error {
	// Take the state first. A later one could have a marker that was written after this call has looked.
	s := m.env.state.Applied()
	if !m.isTracked(s) && !m.hasCatalog(s) {
		return nil
	}
	marker, problem := m.identifyStore(ctx, s)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if !m.isTracked(s) {
		return problem // a standby reports no stores, but checks backups for drills and rescues
	}
	cmd := fsm.ReportBackupStore{Host: m.env.host, Store: m.name}
	if problem != nil {
		cmd.Error = sanitizeText(problem.Error())
	} else if s.StoreStatus(m.name).Marker.IsZero() {
		cmd.Marker = marker
	}
	return cmp.Or(problem, m.reportIfChanged(ctx, cmd))
}

func (m storeMonitor) reportIfChanged(ctx context.Context, cmd fsm.ReportBackupStore) error {
	outage, wasDown := m.env.state.Applied().StoreOutage(m.name, m.env.host)
	if cmd.Error == outage.Error && cmd.Marker.IsZero() {
		return nil
	}
	if err := m.env.member.report(ctx, cmd); err != nil {
		return driverhost.RetryAfter(storeRetryInterval, fmt.Errorf("record the status of the store: %w", err))
	}
	if cmd.Error != "" {
		m.env.logger.Warn("backup store unavailable", "store", m.name, "error", cmd.Error)
	} else if wasDown {
		m.env.logger.Info("backup store available again", "store", m.name)
	}
	return nil
}
