package agent

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// methodReplication asks a node what its services last measured of their targets. The node
// does not forward the question.
const methodReplication = "replication"

// measurements answers that question.
type measurements struct {
	Now       time.Time                    `json:"now"` // on the clock that dates them
	ByCluster map[string][]api.Replication `json:"by_cluster"`
}

// borrowed holds the measurements of other nodes, for the clusters that this one has not
// measured. A witness would otherwise confirm a forced failover without knowing the lag.
type borrowed struct {
	mu        sync.Mutex
	byCluster map[string][]api.Replication
}

// replication returns the last measurements of a cluster's targets: those of this node's
// service, or else those of another member.
func (a *adoption) replication(cluster string) []api.Replication {
	if own := a.measured(cluster); own != nil {
		return own
	}
	a.borrowed.mu.Lock()
	defer a.borrowed.mu.Unlock()
	return a.borrowed.byCluster[cluster]
}

// measured returns what this node's service in a cluster last measured of its targets.
func (a *adoption) measured(cluster string) []api.Replication {
	var all []api.Replication
	for _, r := range a.hosts.Replication(cluster) {
		observed := r.ObservedAt
		if observed.IsZero() {
			observed = r.At
		}
		all = append(all, api.Replication{
			BackendID: r.BackendID, Host: r.Host, At: r.At, Reachable: r.Reachable, Healthy: r.Healthy, Lag: r.Lag, Error: r.Error, ObservedAt: observed, Past: r.Past,
			Contact: r.Contact, Untold: r.Unknown && r.Reachable && r.Error == "",
		})
	}
	return all
}

func (a *adoption) answerReplication() ([]byte, error) {
	answer := measurements{Now: time.Now(), ByCluster: map[string][]api.Replication{}}
	for cl := range a.process.Applied().Clusters() {
		if own := a.measured(cl.Name); own != nil {
			answer.ByCluster[cl.Name] = own
		}
	}
	return json.Marshal(answer)
}

// borrow asks other members for the measurements that this node lacks, each node at most
// once. If no member of a cluster answers, its last measurements stay, and grow old.
func (a *adoption) borrow(ctx context.Context) {
	state, answers := a.process.Applied(), map[string]measurements{}
	next := map[string][]api.Replication{}
	for cl := range state.Clusters() {
		if a.measured(cl.Name) != nil || len(state.Targets(cl.Name)) == 0 {
			continue
		}
		next[cl.Name] = a.replication(cl.Name)
		others, _ := a.others(cl.Name) // without them, there is no node to ask
		for _, p := range others {
			if _, asked := answers[p.ID]; !asked {
				answers[p.ID] = a.measurementsOf(ctx, p)
			}
			if found := answers[p.ID].of(cl.Name, p.ID); found != nil {
				next[cl.Name] = found
				break
			}
		}
	}
	a.borrowed.mu.Lock()
	defer a.borrowed.mu.Unlock()
	a.borrowed.byCluster = next
}

// measurementsOf returns the measurements of a node, or none if it does not answer.
func (a *adoption) measurementsOf(ctx context.Context, p raftnode.PeerStatus) (answer measurements) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if text, err := a.peers.Ask(ctx, p.ID, p.API, methodReplication, nil); err != nil || json.Unmarshal(text, &answer) != nil {
		return measurements{}
	}
	return answer
}

// of returns a node's measurements of a cluster, dated by this node's clock.
func (m measurements) of(cluster, node string) []api.Replication {
	found := slices.DeleteFunc(m.ByCluster[cluster], func(r api.Replication) bool { return !r.By(node) })
	for i, skew := 0, time.Since(m.Now); i < len(found); i++ {
		found[i].At, found[i].ObservedAt = found[i].At.Add(skew), found[i].ObservedAt.Add(skew)
	}
	return found
}
