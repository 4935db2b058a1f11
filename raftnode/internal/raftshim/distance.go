package raftshim

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A follower is far if several heartbeats in a row took farAfter, and none has been quicker for
// nearFor. A busy machine delays many of them, but not all.
const (
	farAfter  = 5 * time.Millisecond
	slowInRow = 4
	nearFor   = 10 * time.Second
)

// distances tells far followers from near ones by their heartbeats, which wait for no disk.
type distances struct {
	mu sync.Mutex
	to map[raft.ServerID]distance
}

type distance struct {
	quick time.Time // of the last quick answer
	slow  int       // answers since
}

func (d *distances) answered(id raft.ServerID, after time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.to == nil {
		d.to = map[raft.ServerID]distance{}
	}
	if after < farAfter {
		d.to[id] = distance{quick: time.Now()}
		return
	}
	d.to[id] = distance{quick: d.to[id].quick, slow: d.to[id].slow + 1}
}

func (d *distances) far(id raft.ServerID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.to[id].slow >= slowInRow && time.Since(d.to[id].quick) >= nearFor
}

func isHeartbeat(m *raft.AppendEntriesRequest) bool {
	return m.PrevLogEntry == 0 && len(m.Entries) == 0
}
