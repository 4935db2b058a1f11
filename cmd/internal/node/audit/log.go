package audit

import (
	"cmp"
	"context"
	"os"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	queued    = 4096                   // decisions that wait for the disk
	atOnce    = 64                     // decisions that share a write
	patience  = 500 * time.Millisecond // how long a request waits for the write of its record
	syncEvery = time.Second            // a loss of power costs the records of this time, and of a sync
	stopLimit = 3 * time.Second        // how long the end of a node waits for the disk
)

// Config holds the parameters of a [Log]. All fields but Files, Room and State are
// required.
type Config struct {
	Node     string
	Dir      string
	FileSize int64 // in bytes; a file ends after the record that exceeds it
	Files    int   // number of files to keep; 0 writes none
	Logger   hclog.Logger

	// Room returns an error while the disk has no space for records. Nil means that only a
	// failed write tells.
	Room func() error

	// State returns the node's state, whose ended failovers and runs the log records. Nil records none.
	State func() *fsm.State
}

// Log writes decisions to files. A disk that hangs delays only the first requests, and only
// briefly. The log then queues decisions. If the queue or the disk is full, it drops and counts them.
type Log struct {
	cfg     Config
	queue   chan *waiting
	overdue atomic.Pointer[waiting] // the last one that a request has stopped waiting for
	dropped atomic.Uint64           // since the last record
	total   prometheus.Counter
	chained prometheus.Gauge
}

// waiting is a decision in the queue.
type waiting struct {
	api.Decision
	done chan struct{} // closed once it is written or dropped
}

// hangs reports whether w is still in the queue, or being written. It is false for nil.
func (w *waiting) hangs() bool {
	if w == nil {
		return false
	}
	select {
	case <-w.done:
		return false
	default:
		return true
	}
}

// New returns a log. It writes only while [Log.Run] runs.
func New(cfg Config) *Log {
	return &Log{cfg: cfg, queue: make(chan *waiting, queued), total: prometheus.NewCounter(prometheus.CounterOpts{
		Name: "lockstep_audit_dropped_total", Help: "Decisions that are missing in the audit files, because the disk did not take them.",
	}), chained: prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "lockstep_audit_chain_records", Help: "Number of the last record in the audit files. It falls only if files were removed or replaced.",
	})}
}

// Dropped returns the metric that counts the decisions that the files lack.
func (l *Log) Dropped() prometheus.Collector { return l.total }

// Chained returns the metric that shows how long the chain of records is.
func (l *Log) Chained() prometheus.Collector { return l.chained }

// Record returns once a decision is in a file, where it survives the process. It waits for half a
// second at most, and not at all while an earlier decision has taken longer.
func (l *Log) Record(d api.Decision) {
	if l.cfg.Files == 0 {
		return
	}

	w := &waiting{Decision: d, done: make(chan struct{})}
	select {
	case l.queue <- w:
	default:
		l.drop(1)
		return
	}

	// While an earlier write hangs, waiting would only delay this request too.
	if l.overdue.Load().hangs() {
		return
	}
	timer := time.NewTimer(patience)
	defer timer.Stop()
	select {
	case <-w.done:
	case <-timer.C:
		l.overdue.Store(w)
	}
}

func (l *Log) drop(n uint64) {
	l.dropped.Add(n)
	l.total.Add(float64(n))
}

// Run writes the queued decisions until ctx ends, and then those that are left. It does
// not wait for a disk that hangs.
func (l *Log) Run(ctx context.Context) error {
	if l.cfg.Files == 0 {
		<-ctx.Done()
		return nil
	}
	written := make(chan struct{})
	go func() {
		defer close(written)
		l.write(ctx)
	}()
	<-ctx.Done()
	timer := time.NewTimer(stopLimit)
	defer timer.Stop()
	select {
	case <-written:
	case <-timer.C:
		l.cfg.Logger.Warn("audit files incomplete, the disk does not answer", "dir", l.cfg.Dir, "missing", len(l.queue))
	}
	return nil
}

func (l *Log) write(ctx context.Context) {
	w := &writer{Log: l, dir: l.cfg.Dir, limit: l.cfg.FileSize, keep: l.cfg.Files}
	w.check(cmp.Or(w.open(), w.mark()))
	tick := time.NewTicker(syncEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		select {
		case d := <-l.queue:
			w.decided(l.with(d))
		case <-tick.C:
			w.check(w.tend())
		case <-ctx.Done():
		}
	}
	for len(l.queue) > 0 { // the API has ended, so nothing is added
		w.decided(l.with(<-l.queue))
	}
	w.check(cmp.Or(w.recovered(), w.freeze()))
	w.check(w.unmark(w.close()))
	w.anchor("closed audit files")
}

// with returns a decision and the next ones in the queue.
func (l *Log) with(first *waiting) []*waiting {
	all := []*waiting{first}
	for len(all) < atOnce && len(l.queue) > 0 {
		all = append(all, <-l.queue)
	}
	return all
}

// writer is the part of a [Log] that accesses the disk, and so may hang.
type writer struct {
	*Log
	chain

	looked  time.Time // when room last asked
	full    error     // what it was told
	failing bool
	named   string // file that anchor has logged
	frozen  map[ended]bool
	marked  *os.File // see markName

	incarnation uint64 // of the last recovery that the files are known to hold
}

func (w *writer) decided(all []*waiting) {
	records := make([]Record, len(all))
	for i, one := range all {
		records[i].Decision = one.Decision
	}
	for len(records) > 0 {
		done, err := w.putSome(records)
		if err != nil {
			done = len(records)
			w.drop(uint64(done))
		}
		w.check(err)
		records = records[done:]
	}
	for _, one := range all {
		close(one.done)
	}
}

// put appends one record.
func (w *writer) put(r Record) error {
	_, err := w.putSome([]Record{r})
	return err
}

// putSome appends the records that go into one file, and returns how many. The first counts the
// decisions that were dropped before it.
func (w *writer) putSome(records []Record) (int, error) {
	if err := w.room(); err != nil {
		return 0, err
	}
	w.letGo()
	for i := range records {
		records[i].Node = w.cfg.Node
	}
	records[0].Dropped = w.dropped.Swap(0)
	added, err := w.add(records)
	if err != nil {
		w.dropped.Add(records[0].Dropped)
	}
	return added, err
}

// letGo closes the file if it is no longer in its place, as after logrotate. The next
// record or the next tick opens the directory again.
func (w *writer) letGo() {
	if !w.displaced() { //mutant:audit-follows-a-removed-file
		return
	}
	w.cfg.Logger.Warn("audit file was moved, removed or shortened", "path", w.file.Name(), "records", w.last.Number, "hash", w.last.Hash)
	if err := w.close(); err != nil {
		w.check(err)
	}
}

// room returns why the disk has no space for records, or nil. The answer may be a second old, because the check
// takes longer than writing a record.
func (w *writer) room() error {
	if w.cfg.Room != nil && time.Since(w.looked) >= syncEvery {
		w.looked, w.full = time.Now(), w.cfg.Room()
	}
	return w.full
}

// tend starts a sync of the last records, or checks whether the disk works again.
func (w *writer) tend() error {
	w.letGo()
	if w.file == nil {
		return cmp.Or(w.room(), w.open())
	}
	return cmp.Or(w.mark(), w.recovered(), w.freeze(), w.beginSync(), w.room())
}

// check logs when the files begin to fail, and when they work again.
func (w *writer) check(err error) {
	switch {
	case err != nil && !w.failing:
		w.cfg.Logger.Error("audit files failing, decisions are only in this log", "dir", w.dir, "error", err)
	case err == nil && w.failing:
		w.cfg.Logger.Info("audit files work again", "dir", w.dir, "missing", w.last.Dropped)
	}
	w.failing = err != nil
	w.chained.Set(float64(w.last.Number))
	if w.file != nil && w.named != w.file.Name() {
		w.named = w.file.Name()
		w.anchor("opened audit file")
	}
}

// anchor logs the hash of the last record. With it, a reader of this log notices if all
// records after some point were replaced or removed.
func (w *writer) anchor(event string) {
	w.cfg.Logger.Info(event, "path", w.named, "records", w.last.Number, "hash", w.last.Hash)
}
