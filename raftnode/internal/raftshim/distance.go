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

// Proximity tells from round trips whether other nodes are near. The zero value has seen no quick one.
type Proximity struct{ lastQuick time.Time }

// RecordRoundTrip records the duration of a round trip, and reports whether it was quick.
func (n *Proximity) RecordRoundTrip(took time.Duration) (quick bool) {
	if took >= FarAfter {
		return false
	}
	n.lastQuick = time.Now()
	return true
}

// Near reports whether a recent round trip was quick.
func (n *Proximity) Near() bool { return time.Since(n.lastQuick) < nearFor }

// slowHeartbeatsUntilFar is how many slow heartbeats it takes before a follower counts as far.
const slowHeartbeatsUntilFar = 4

// distances tells far followers from near ones by their heartbeats, which wait for no disk.
type distances struct {
	mu sync.Mutex
	to map[raft.ServerID]distance
}

type distance struct {
	Proximity

	slow int // answers since the last quick one
}

func (d *distances) recordRoundTrip(id raft.ServerID, after time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.to == nil {
		d.to = map[raft.ServerID]distance{}
	}
	to := d.to[id]
	to.slow++
	if to.RecordRoundTrip(after) {
		to.slow = 0
	}
	d.to[id] = to
}

func (d *distances) isFar(id raft.ServerID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	to := d.to[id]
	return to.slow >= slowHeartbeatsUntilFar && !to.Near()
}

func isHeartbeat(m *raft.AppendEntriesRequest) bool {
	return m.PrevLogEntry == 0 && len(m.Entries) == 0
}
