package sim

import (
	"slices"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"
)

// leases computes the latest possible end of each service's lease. It uses only the
// messages between nodes, and not the product's own state. A lease counts from before its
// request. A node sends its request to the leader as a message. A leader that asks itself
// still needs the other nodes to confirm its term, and asks them later.
type leases struct {
	now      func() time.Duration
	duration time.Duration

	mu     sync.Mutex
	asked  map[string]time.Duration // by host: time of the request for the latest granted lease
	proven map[string]time.Duration // by node: time of the request for the latest confirmation of its term
	alone  map[string]time.Duration // by node: since when it is the only voter, and so confirms its term without a message
}

func newLeases(now func() time.Duration, duration time.Duration) *leases {
	return &leases{now: now, duration: duration, asked: map[string]time.Duration{}, proven: map[string]time.Duration{}, alone: map[string]time.Duration{}}
}

// heard records that a node received the answer to a request that it sent at asked.
func (l *leases) heard(node, method string, body []byte, asked time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch method {
	case "lease", "lease-all":
		all := make([]struct {
			Host string `cbor:"1,keyasint"`
		}, 1)
		if cbor.Unmarshal(body, &all[0]) == nil || cbor.Unmarshal(body, &all) == nil {
			for _, q := range all {
				l.asked[q.Host] = max(l.asked[q.Host], asked)
			}
		}
	case "term":
		l.proven[node] = max(l.proven[node], asked)
		if asked > l.alone[node] {
			delete(l.alone, node)
		}
	}
}

// leadsAlone records that a node is the only voter, until it asks another one.
func (l *leases) leadsAlone(node string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.alone[node] = l.now()
}

// configured records that a node has appended a Raft configuration to its log.
func (l *leases) configured(node string, cfg raft.Configuration) {
	voters := slices.DeleteFunc(cfg.Servers, func(s raft.Server) bool { return s.Suffrage != raft.Voter })
	if len(voters) == 1 && string(voters[0].ID) == node {
		l.leadsAlone(node)
	}
}

// isAlone reports whether a node is the only voter.
func (l *leases) isAlone(node string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, alone := l.alone[node]
	return alone
}

// left returns how long a service's lease can still last, by the slowest clock that a node
// may have.
func (l *leases) left(node, host string) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	from := max(l.asked[host], l.proven[node])
	if _, alone := l.alone[node]; alone {
		from = l.now()
	}
	longest := time.Duration(float64(l.duration) / (1 - lease().ClockError))
	return from + longest + time.Millisecond - l.now()
}

// overdue returns how long ago the last possible lease of a service ended.
func (l *leases) overdue(node, host string) time.Duration { return -l.left(node, host) }
