package raftshim

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A node is near for ten seconds after it has answered quickly. A busy machine delays many
// answers, but not all.
const (
	FarAfter = 5 * time.Millisecond // a round trip of this length is not quick
	nearFor  = 10 * time.Second
)

// Nearness tells from round trips whether other nodes are near. The zero value has seen no quick one.
type Nearness struct{ quick time.Time }

// Answered notes a round trip, and reports whether it was quick.
func (n *Nearness) Answered(after time.Duration) (quick bool) {
	if quick = after < FarAfter; quick {
		n.quick = time.Now()
	}
	return quick
}

// Near reports whether a recent round trip was quick.
func (n *Nearness) Near() bool { return time.Since(n.quick) < nearFor }

// slowInRow is how many slow heartbeats it takes before a follower counts as far.
const slowInRow = 4

// distances tells far followers from near ones by their heartbeats, which wait for no disk.
type distances struct {
	mu sync.Mutex
	to map[raft.ServerID]distance
}

type distance struct {
	Nearness

	slow int // answers since the last quick one
}

func (d *distances) answered(id raft.ServerID, after time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.to == nil {
		d.to = map[raft.ServerID]distance{}
	}
	to := d.to[id]
	to.slow++
	if to.Answered(after) {
		to.slow = 0
	}
	d.to[id] = to
}

func (d *distances) far(id raft.ServerID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	to := d.to[id]
	return to.slow >= slowInRow && !to.Near()
}

func isHeartbeat(m *raft.AppendEntriesRequest) bool {
	return m.PrevLogEntry == 0 && len(m.Entries) == 0
}
