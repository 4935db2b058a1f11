package auto

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// novaInterval is how often a node asks Nova for its compute hosts, and how long it waits for them.
const novaInterval = 15 * time.Second

// probeLoop probes the sites of a local member while its cluster has an enabled policy, until ctx ends.
// Each member has its own loop, because a probe of a lost site may hang.
func (m *Monitor) probeLoop(ctx context.Context, svc fsm.Service) {
	var tracker Tracker
	cluster := svc.ClusterName()
	for range ticks.Every(ctx, probeInterval) {
		state := m.Raft.Applied()
		policy, exists := state.AutoPolicyOf(cluster)
		if !exists || policy.Terms.Mode == fsm.AutoOff {
			tracker = Tracker{}
			continue
		}
		probe, err := m.probeOnce(ctx, state, cluster, policy.Terms.Target)
		if err != nil {
			continue // a failure of the driver says nothing about the site
		}
		now := time.Now()
		report := tracker.Record(now, state, svc.Host, policy.Terms.Target, probe)
		m.reports.Add(state, svc.Node, now, []preflight.ProbeReport{report})
	}
}

func (m *Monitor) probeOnce(ctx context.Context, state *fsm.State, cluster, target string) (Probe, error) {
	sites, err := m.Hosts.Sites(ctx, cluster)
	if err != nil {
		return Probe{}, err
	}
	probe := Probe{Sites: sites}

	// A measurement overrides the contact that the member has read from its disk.
	for _, measured := range slices.Concat(m.Hosts.Recalled(cluster), m.Hosts.Replication(cluster)) {
		if measured.BackendID == target {
			probe.Contact = measured.Contact
			probe.Replicas = measured.Replicas
		}
		// Only one measurement has the faults of all sites.
		faults := preflight.Evidence{Now: time.Now(), Measured: []preflight.Measurement{{At: measured.At, SetupFaults: measured.SetupFaults}}}
		probe.TargetFull = probe.TargetFull || faults.IsFull(target)

		for _, storageID := range measured.Unreadable {
			if v, _ := state.VolumeStoredAs(storageID); v.PendingAt != "" && len(probe.Unreadable) < preflight.MaxUnreadable {
				probe.Unreadable = append(probe.Unreadable, v.ID)
			}
		}
	}
	if poll := m.lastPoll.Load(); poll != nil {
		hadHost := poll.hosts == nil || poll.hosts.HasHostAt(state, cluster, target)
		probe.HasComputeHost = hadHost && !poll.failed
		probe.NovaSilent = hadHost && poll.failed
	}
	return probe, nil
}

// novaPoll is the result of asking Nova for its compute hosts.
type novaPoll struct {
	failed bool
	hosts  *instances.Survey // of the last poll that has succeeded; nil if none has
}

// pollNova keeps the list of compute hosts current while a policy recovers instances, until ctx ends.
func (m *Monitor) pollNova(ctx context.Context) {
	recoversInstances := func(p fsm.AutoPolicy) bool { return p.Terms.Servers }
	var polledAt time.Time
	var lastHosts *instances.Survey
	for range ticks.Every(ctx, probeInterval) {
		needed := slices.ContainsFunc(enabledPolicies(m.Raft.Applied()), recoversInstances)
		if !needed || time.Since(polledAt) < novaInterval {
			continue
		}
		polledAt = time.Now()
		pollCtx, cancel := context.WithTimeout(ctx, novaInterval)
		hosts, err := instances.AskHosts(pollCtx, m.Compute)
		cancel()
		if err == nil {
			lastHosts = hosts
		}

		// Log only the first failure of a series.
		previous := m.lastPoll.Swap(&novaPoll{failed: err != nil, hosts: lastHosts})
		if err != nil && (previous == nil || !previous.failed) {
			m.Logger.Warn("compute hosts not listed", "error", err)
		}
	}
}
