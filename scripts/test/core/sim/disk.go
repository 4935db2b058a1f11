package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// disk holds what survives the death of a node's process: Raft's log, its vote and its
// snapshots. A write is acknowledged after the sync. After a crash, an unacknowledged
// write may exist in part: of several entries, any prefix.
type disk struct {
	name  string
	rnd   *rand.Rand
	stats *Coverage
	judge *leases // is told each configuration that Raft appends

	mu      sync.Mutex
	made    int           // number of times that it was emptied
	is      fsm.Directory // identity at the last start
	repeat  bool          // that start is not registered, so the next one repeats it
	content *content
	pending map[*write]struct{}  // unacknowledged writes
	latency time.Duration        // duration of each write
	wall    func() time.Duration // offset of the node's wall clock
	stalled chan struct{}        // closed when the disk answers again; nil unless it hangs
	failing error                // error that writes return
	fatal   func(*process)       // ends the process after a failed write
	now     func() time.Duration
	mended  time.Duration // time at which the disk last recovered

	// archive holds every entry that was ever in the log, except entries that were removed
	// after a conflict. The checker reads it.
	archive map[uint64]*raft.Log

	// liar makes the disk acknowledge entries before it syncs them, so that a crash loses
	// recent ones. Real disks must not do that, and the checker must detect it.
	liar bool

	bolt bool // a term or a vote takes two syncs, as in bbolt
}

// content is the data on a disk.
type content struct {
	logs        map[uint64]*raft.Log
	first, last uint64
	keys        map[string]string
	snapshots   []*snapshot // newest first
}

type snapshot struct {
	meta raft.SnapshotMeta
	data []byte
}

// write is an unfinished write. keep makes its first n units durable.
type write struct {
	units int
	keep  func(n int)
}

const lieFor = time.Second // time that a liar takes to sync

func newDisk(name string, rnd *rand.Rand) *disk {
	d := &disk{name: name, rnd: rnd, pending: map[*write]struct{}{}, archive: map[uint64]*raft.Log{}}
	d.wipe()
	return d
}

// wipe empties the disk.
func (d *disk) wipe() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.made++
	d.is, d.repeat = fsm.Directory{ID: fmt.Sprintf("%s.%d", d.name, d.made)}, false
	d.content = &content{logs: map[uint64]*raft.Log{}, keys: map[string]string{}}
	clear(d.archive)
}

// directory returns the identity of the disk, which other nodes see. It includes the
// number of starts.
func (d *disk) directory() fsm.Directory {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.is
}

// open opens the disk for a process. The process then owns the content until it crashes.
func (d *disk) open(p *process) files {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.repeat {
		d.is.Start++
		d.is.Nonce, d.repeat = fmt.Sprint("start", d.is.Start), true
	}
	if c := d.content; len(c.snapshots) > 0 && c.last < c.snapshots[0].meta.Index {
		c.drop(c.first, c.last) // as the product does, because the next entry would leave a gap
	}
	return files{disk: d, process: p, content: d.content}
}

// registered notes that the deployment knows a start.
func (d *disk) registered(start fsm.Directory) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.repeat = d.repeat && d.is != start
	return nil
}

// used reports whether the disk holds any data.
func (d *disk) used() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.content.last > 0 || len(d.content.snapshots) > 0
}

// crash decides the fate of unfinished writes when their process dies. The process cannot
// change the disk afterwards.
func (d *disk) crash() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for w := range d.pending {
		w.keep(d.rnd.IntN(w.units + 1))
	}
	clear(d.pending)
	d.stalled, d.failing = nil, nil
	// Goroutines of the dead process may still read the old content.
	d.content = d.content.clone()
	for c := d.content; d.liar && c.last > 0; {
		e := c.logs[c.last]
		if e == nil || time.Since(e.AppendedAt) > lieFor {
			return
		}
		c.drop(c.last, c.last)
	}
}

func (c *content) clone() *content {
	return &content{
		logs: maps.Clone(c.logs), first: c.first, last: c.last, keys: maps.Clone(c.keys), snapshots: slices.Clone(c.snapshots),
	}
}

// stall makes the disk hang, or answer again.
func (d *disk) stall(hang bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case hang && d.stalled == nil:
		d.stalled = make(chan struct{})
	case !hang && d.stalled != nil:
		close(d.stalled)
		d.stalled, d.mended = nil, d.now()
	}
}

// fail makes every write return err. A nil error ends that.
func (d *disk) fail(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failing = err
	if err == nil {
		d.mended = d.now()
	}
}

func (d *disk) setLatency(latency time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.latency = latency
}

// archived returns an entry that was in the log.
func (d *disk) archived(index uint64) (*raft.Log, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	e, ok := d.archive[index]
	return e, ok
}

// describe summarises the content of the disk.
func (d *disk) describe() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	var text strings.Builder
	fmt.Fprintf(&text, "entries %d to %d, term %s", d.content.first, d.content.last, d.content.keys["CurrentTerm"])
	for _, s := range d.content.snapshots {
		fmt.Fprintf(&text, ", snapshot up to %d of term %d", s.meta.Index, s.meta.Term)
	}
	return text.String()
}

func (c *content) add(e *raft.Log) {
	if c.first == 0 {
		c.first = e.Index
	}
	c.last = max(c.last, e.Index)
	c.logs[e.Index] = e
}

func (c *content) drop(from, to uint64) {
	from, to = max(from, c.first), min(to, c.last)
	if c.last == 0 || from > to {
		return
	}
	for i := from; i <= to; i++ {
		delete(c.logs, i)
	}
	switch {
	case from == c.first && to == c.last:
		c.first, c.last = 0, 0
	case from == c.first:
		c.first = to + 1
	default: // a conflict at the end of the log: Raft never removes entries from the middle
		c.last = from - 1
	}
}

// dropUncertain removes from the archive the entries that a snapshot from a leader
// replaces. They may come from an earlier leader and may never have been committed. The
// caller holds d.mu.
func (d *disk) dropUncertain(meta raft.SnapshotMeta) {
	if e, ok := d.archive[meta.Index]; ok && e.Term == meta.Term {
		return // this log leads to the snapshot
	}
	d.stats.Add("disk: snapshot installed", 1)
	maps.DeleteFunc(d.archive, func(i uint64, _ *raft.Log) bool { return i <= meta.Index })
}
