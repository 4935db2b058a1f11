package worker

import (
	"cmp"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// measurementStore keeps the last measurements of a member's storage. [storageMonitor] fills it, so that its
// readers never wait for the storage.
type measurementStore struct {
	*member

	contacts *contactKeeper
	prober   *replicationProber
	tracker  replicaTracker

	// From the driver's stats. Guarded by mu.
	stats    *driverhost.Stats // nil before the first measurement
	replicas replicaReports
	down     bool // the last measurement came with an error
	switched []Switched
	journals journalForecast

	// From the driver's sites. Guarded by mu.
	sites            []driverhost.SiteReport
	outdated         bool                 // the active site has failed since sites was read
	unreachableSince map[string]time.Time // by site: when a measurement first missed it
}

func newMeasurementStore(m *member, contacts *contactKeeper, prober *replicationProber) *measurementStore {
	return &measurementStore{member: m, contacts: contacts, prober: prober}
}

// noteStats keeps a measurement of a driver that was told an epoch, or 0. The problem is that of
// the active site.
func (ms *measurementStore) noteStats(stats *driverhost.Stats, told uint64, problem error) {
	applied := ms.cfg.State.Applied()
	if ms.svc.Probe != nil {
		stats.Targets = ms.prober.probedTargets(applied)
	}
	points := measurePoints(applied, ms.clusterName(applied))
	replicas := ms.tracker.reports(applied, ms.clusterName(applied), stats, points)

	var contact *keptContact
	var switched []Switched
	ms.state.View(func(s *fsm.State) {
		contact = ms.contacts.contactIn(s, stats, replicas)
		switched = ms.switchedOf(s, stats.Strays, told)
	})
	if problem == nil && told != contact.Token.Epoch {
		contact.Token = driverhost.Token{} // the driver may have measured a site that the cluster has left
	}

	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.contacts.noteContact(contact, problem)
	if len(switched) > 0 && len(ms.switched) == 0 {
		ms.logger.Error("volumes were switched at the storage", "volumes", len(switched), "first", switched[0].VolumeID)
	}
	ms.down = problem != nil
	ms.switched = switched

	// A failed measurement replaces the last one only if it has news of the targets.
	switch {
	case problem == nil || len(stats.Targets) > 0:
		ms.stats = stats
		ms.replicas = replicas
		ms.journals.note(time.Now(), stats)
	case ms.stats == nil && ms.contacts.last != nil: // the contact of an earlier agent is all that is known
		ms.stats = ms.contacts.last.stats()
	}
}

func (ms *measurementStore) lastStats() (driverhost.Stats, bool) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if ms.stats == nil {
		return driverhost.Stats{}, false
	}
	return *ms.stats, true
}

// lastStatsOfWorkingSite is like lastStats, but also returns false if the active site has failed its last measurement.
func (ms *measurementStore) lastStatsOfWorkingSite() (driverhost.Stats, bool) {
	stats, measured := ms.lastStats()
	ms.mu.Lock()
	defer ms.mu.Unlock()
	return stats, measured && !ms.down
}

// forgetStats drops measurements that no driver renews.
func (ms *measurementStore) forgetStats() {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.stats = nil
	ms.contacts.forget()
	ms.sites = nil
	ms.switched = nil
	ms.replicas = nil
	ms.journals = journalForecast{}
}

func (ms *measurementStore) noteSites(found []driverhost.SiteReport) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.sites = found
	ms.outdated = false
	away := map[string]time.Time{}
	for _, r := range found {
		if r.Identity == "" {
			away[r.BackendID] = cmp.Or(ms.unreachableSince[r.BackendID], time.Now())
		}
	}
	ms.unreachableSince = away
}

// markSitesOutdated records that the active site has failed since the sites were read.
func (ms *measurementStore) markSitesOutdated() {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.outdated = true
}

// isLongUnreachable reports whether a site has been unreachable for longer than a stall lasts.
func (ms *measurementStore) isLongUnreachable(backendID string) bool {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	since, unreachable := ms.unreachableSince[backendID]
	return unreachable && time.Since(since) > driverhost.SlowSite
}

// lastReplicaReport returns the last report on the replicas at a site, or nil.
func (ms *measurementStore) lastReplicaReport(backendID string) *preflight.ReplicaReport {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	return ms.replicas[link{backendID: backendID}]
}
