//go:build ceph

package rbd

import (
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// trimBacklogEvery is how often Stats asks the monitors for the backlog.
const trimBacklogEvery = 10 * time.Second

// trimBacklog counts the removed snapshots of a site's pool that some placement group has yet to trim.
// A placement group that is not clean trims nothing, so the count covers that case too.
type trimBacklog struct {
	mu        sync.Mutex
	asked     time.Time
	snapshots uint64
}

// recent returns the last count that the monitors have given.
func (t *trimBacklog) recent(p *pool, space siteSpace) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.asked) < trimBacklogEvery {
		return t.snapshots
	}
	t.asked = time.Now()

	// Only the text of this command has the queue. As JSON, it comes with the whole OSD map, and
	// the statistics of the placement groups need rights that the profile rbd lacks.
	pools, _, err := p.conn.MonCommand([]byte(`{"prefix": "osd pool ls", "detail": "detail"}`))
	if err == nil {
		t.snapshots = replica.RemovedSnapshots(string(pools), space.data.Name)
	}
	return t.snapshots
}
