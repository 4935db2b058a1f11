package sim

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// inTouch returns since when a node has been able to reach all others, if it is. Its
// process runs, its disk answers, all its links work, and no message is lost or delayed.
// The deployment may still have no leader.
func (c *Cluster) inTouch(id string) (since time.Duration, in bool) {
	m := c.member(id)
	if m == nil || c.isBehind(m) {
		return 0, false
	}
	p := c.process(m)
	net, linked := c.net.undisturbed(id)
	disk, writes := m.disk.healthy()
	if !p.awake() || !linked || !writes {
		return 0, false
	}
	return max(net, disk, p.since()), true
}

// undisturbed returns since when every message from and to a node has arrived at once, if
// that is so.
func (n *network) undisturbed(id string) (since time.Duration, is bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.weather != nil {
		return 0, false
	}
	for l := range n.cuts {
		if l.from == id || l.to == id {
			return 0, false
		}
	}
	return n.joined[id], true
}

// healthy returns since when the disk has answered, if it does.
func (d *disk) healthy() (since time.Duration, is bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mended, d.stalled == nil && d.failing == nil
}

// since returns when the process started or last resumed.
func (p *process) since() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.touched
}

// moments records when claims were committed, and how long the cluster had had a leader by
// then.
type moments struct {
	now func() time.Duration

	mu     sync.Mutex
	term   uint64
	led    time.Duration     // time at which the first entry of the term was committed
	claims map[uint64]moment // by index
}

// moment is the time at which a claim was committed, and the time of the first entry in
// its term.
type moment struct{ at, led time.Duration }

func newMoments(now func() time.Duration) *moments {
	return &moments{now: now, claims: map[uint64]moment{}}
}

// committed records an entry. Entries must arrive in the order of the log.
func (m *moments) committed(e *raft.Log) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e.Term > m.term {
		m.term, m.led = e.Term, m.now()
	}
}

// claimed records that the last entry is a claim.
func (m *moments) claimed(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.claims[index] = moment{m.now(), m.led}
}

// ofClaim returns the moment of a claim. A claim that no process has shown yet has only
// just been committed.
func (m *moments) ofClaim(index uint64) moment {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c, seen := m.claims[index]; seen {
		return c
	}
	return moment{m.now(), m.led}
}
