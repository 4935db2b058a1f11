package auto

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Minutes hold the newest testimony of each member that has reached a node, directly or through a voter. They
// are safe for concurrent use, and their zero value is empty.
type Minutes struct {
	mu    sync.Mutex
	said  map[string]dated     // by host
	heard map[string]time.Time // by node
}

type dated struct {
	preflight.Testimony

	at time.Time
}

// Add notes the answer of a node. It counts from the time of the question, so that no testimony gets younger on its way.
func (m *Minutes) Add(state *fsm.State, from string, asked time.Time, answer []preflight.Testimony) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.said == nil {
		m.said, m.heard = map[string]dated{}, map[string]time.Time{}
	}
	m.heard[from] = asked
	speaker, _ := state.Node(from)
	for _, t := range answer {
		svc, known := state.Service(t.Host)
		if t.Via = ""; svc.Node != from {
			t.Via = from
		}
		trusted := known && svc.ClusterName() == t.Cluster && (t.Via == "" || speaker.Vote != fsm.VoteNever) //mutant:testimony-not-passed-on
		if at := asked.Add(-max(t.Age, 0)); trusted && at.After(m.said[t.Host].at) {
			m.said[t.Host] = dated{t, at}
		}
	}
}

// Said returns all testimonies with their ages, by host.
func (m *Minutes) Said(now time.Time) (all []preflight.Testimony) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, d := range m.said {
		d.Age = max(now.Sub(d.at), 0)
		all = append(all, d.Testimony)
	}
	slices.SortFunc(all, func(a, b preflight.Testimony) int { return cmp.Compare(a.Host, b.Host) })
	return all
}

// Heard reports whether a node has answered lately.
func (m *Minutes) Heard(node string, now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return now.Sub(m.heard[node]) <= preflight.HeardWithin
}
