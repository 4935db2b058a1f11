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

// merge returns the newer of a member's two testimonies, with the site's last answer in either. A member that has
// restarted knows only the contact on its disk, which may be older.
func (d dated) merge(other dated) dated {
	if other.at.After(d.at) {
		d, other = other, d
	}
	if d.Cluster == other.Cluster && d.SiteEpoch == other.SiteEpoch { //mutant:restart-forgets-an-answer
		d.Answered = min(d.Answered, d.at.Sub(other.at.Add(-other.Answered)))
	}
	return d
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
		if trusted {
			m.said[t.Host] = m.said[t.Host].merge(dated{t, asked.Add(-max(t.Age, 0))})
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
