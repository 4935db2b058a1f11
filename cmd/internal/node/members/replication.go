package members

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// measurements is what the services of a node last measured of their targets.
type measurements struct {
	Now       time.Time                    `json:"now"` // on the clock that dates them
	ByCluster map[string][]api.Replication `json:"by_cluster"`
	Recalled  map[string][]api.Replication `json:"recalled,omitempty"` // see [Members.Recalled]
}

// borrowed holds the measurements of other nodes, for the clusters that this one has not
// measured. A witness would otherwise confirm a forced failover without knowing the lag.
type borrowed struct {
	mu        sync.Mutex
	byCluster map[string][]api.Replication
	recalled  map[string][]api.Replication
}

// Replication returns the last measurements of a cluster's targets: those of this node's
// service, or else those of another member.
func (m *Members) Replication(cluster string) []api.Replication {
	if own := m.Measured(cluster); own != nil {
		return own
	}
	m.borrowed.mu.Lock()
	defer m.borrowed.mu.Unlock()
	return m.borrowed.byCluster[cluster]
}

// Measured returns what this node's service in a cluster last measured of its targets.
func (m *Members) Measured(cluster string) []api.Replication {
	var all []api.Replication
	for _, r := range m.hosts.Replication(cluster) {
		observed := r.ObservedAt
		if observed.IsZero() {
			observed = r.At
		}

		// The driver has reached the target, and cannot tell how far its replicas are.
		lagIsUnknown := r.Unknown && r.Reachable && (r.Error == "" || r.Probed)
		all = append(all, api.Replication{
			BackendID:     r.BackendID,
			Host:          r.Host,
			At:            r.At,
			Reachable:     r.Reachable,
			Healthy:       r.Healthy,
			Lag:           r.Lag,
			Error:         r.Error,
			ObservedAt:    observed,
			Counted:       r.Volumes,
			Unhealthy:     r.Unhealthy,
			Contact:       r.Contact,
			SourceAnswers: r.SourceAnswers,
			Untold:        lagIsUnknown,
			Replicas:      r.Replicas,
			SetupFaults:   r.SetupFaults,
			Journals:      r.Journals,
			Unreadable:    r.Unreadable[:min(len(r.Unreadable), preflight.MaxUnreadable)],
			Groups:        groupsOf(r),
			Strays:        straysOf(r.Switched),
			MoreStrays:    max(len(r.Switched)-fsm.MaxSettled, 0),
		})
	}
	return all
}

func groupsOf(r worker.Replication) (all []preflight.GroupMeasurement) {
	for i, t := range r.Groups {
		all = append(all, preflight.GroupMeasurement{
			Group: t.Group, BackendID: t.BackendID, Healthy: t.Healthy, Untold: t.Unknown && t.Error == "", Lag: t.Lag, Error: t.Error,
			Replicas: r.GroupReplicas[i],
		})
	}
	return all
}

func straysOf(switched []worker.Switched) (first []preflight.Stray) {
	for _, s := range switched[:min(len(switched), fsm.MaxSettled)] {
		first = append(first, preflight.Stray{VolumeID: s.VolumeID, Site: s.Site, OpenAt: s.OpenAt, Twice: s.Twice})
	}
	return first
}

// Recalled returns the last contact that a restarted member of a cluster has on its disk: that of
// this node's service, or else that of another member.
func (m *Members) Recalled(cluster string) []api.Replication {
	if own := m.recalledHere(cluster); own != nil {
		return own
	}
	m.borrowed.mu.Lock()
	defer m.borrowed.mu.Unlock()
	return m.borrowed.recalled[cluster]
}

func (m *Members) recalledHere(cluster string) (all []api.Replication) {
	for _, r := range m.hosts.Recalled(cluster) {
		all = append(all, api.Replication{BackendID: r.BackendID, Host: r.Host, Lag: -1, Contact: r.Contact, Replicas: r.Replicas, Recalled: true})
	}
	return all
}

func (m *Members) replicationHere(context.Context, struct{}) (measurements, error) {
	answer := measurements{Now: time.Now(), ByCluster: map[string][]api.Replication{}, Recalled: map[string][]api.Replication{}}
	for cl := range m.process.Applied().Clusters() {
		if own := m.Measured(cl.Name); own != nil {
			answer.ByCluster[cl.Name] = own
		} else if kept := m.recalledHere(cl.Name); kept != nil {
			answer.Recalled[cl.Name] = kept
		}
	}
	answer.shortenReports()
	return answer, nil
}

// maxSentReplicas bounds the replicas that one answer lists, so that it fits into a message between nodes.
const maxSentReplicas = 2000

// shortenReports gives each report an equal share of [maxSentReplicas].
func (m measurements) shortenReports() {
	allTargets := slices.Collect(maps.Values(m.ByCluster))
	allTargets = slices.AppendSeq(allTargets, maps.Values(m.Recalled))

	// Collect the fields that hold a report, so that each can be replaced once their number is known.
	var reports []**preflight.ReplicaReport
	for _, targets := range allTargets {
		for i := range targets {
			reports = append(reports, &targets[i].Replicas)
			for j := range targets[i].Groups {
				reports = append(reports, &targets[i].Groups[j].Replicas)
			}
		}
	}
	for _, report := range reports {
		*report = (*report).Shortened(maxSentReplicas / len(reports))
	}
}

// Borrow fetches the measurements and the history of lags that this node lacks. Only one goroutine may call it.
func (m *Members) Borrow(ctx context.Context) {
	state := m.process.Applied()
	m.borrow(ctx, state)
	m.inheritLags(ctx, state)
}

// borrow asks each other member at most once. If no member of a cluster answers, its last
// measurements stay, and show their age.
func (m *Members) borrow(ctx context.Context, state *fsm.State) {
	answers := map[string]measurements{} // by node
	next := map[string][]api.Replication{}
	recalled := map[string][]api.Replication{}
	for cl := range state.Clusters() {
		if m.Measured(cl.Name) != nil || len(state.Targets(cl.Name)) == 0 {
			continue
		}

		// Keep the previous measurements unless a member has some.
		next[cl.Name] = m.Replication(cl.Name)
		others, _ := m.others(cl.Name) // without them, there is no node to ask
		for _, p := range others {
			if _, asked := answers[p.ID]; !asked {
				answers[p.ID] = m.measurementsOf(ctx, p)
			}
			if found := answers[p.ID].of(cl.Name, p.ID); found != nil {
				next[cl.Name] = found
				break
			}
			if kept := madeBy(p.ID, answers[p.ID].Recalled[cl.Name]); len(kept) > 0 {
				recalled[cl.Name] = kept
			}
		}
	}

	m.borrowed.mu.Lock()
	defer m.borrowed.mu.Unlock()
	m.borrowed.byCluster = next
	m.borrowed.recalled = recalled
}

// borrowWithin bounds one question. A new connection takes three round trips.
const borrowWithin = 2 * time.Second

// measurementsOf returns the measurements of a node, or none if it does not answer.
func (m *Members) measurementsOf(ctx context.Context, p raftnode.PeerStatus) measurements {
	ctx, cancel := context.WithTimeout(ctx, borrowWithin)
	defer cancel()
	answer, _ := m.replication.ask(ctx, p, struct{}{})
	return answer
}

// of returns a node's measurements of a cluster, dated by this node's clock.
func (m measurements) of(cluster, node string) []api.Replication {
	found := madeBy(node, m.ByCluster[cluster])
	skew := time.Since(m.Now)
	for i := range found {
		found[i].At = found[i].At.Add(skew)
		found[i].ObservedAt = found[i].ObservedAt.Add(skew)
	}
	return found
}

// madeBy drops the measurements that a node reports in the name of another.
func madeBy(node string, all []api.Replication) []api.Replication {
	return slices.DeleteFunc(all, func(r api.Replication) bool { return !r.By(node) })
}
