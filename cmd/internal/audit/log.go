package audit

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	queued    = 4096                  // decisions that wait for the disk
	atOnce    = 64                    // decisions that share a write
	rest      = 10 * time.Millisecond // between two writes, so that a stream of decisions shares them
	syncEvery = time.Second           // a loss of power costs the records of this time
	stopLimit = 3 * time.Second       // how long the end of a node waits for the disk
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

// Log writes decisions to files. A disk that hangs or is full delays no request: the log
// then drops decisions, and counts them.
type Log struct {
	cfg     Config
	queue   chan api.Decision
	dropped atomic.Uint64 // since the last record
	total   prometheus.Counter
	chained prometheus.Gauge
}

// New returns a log. It writes only while [Log.Run] runs.
func New(cfg Config) *Log {
	return &Log{cfg: cfg, queue: make(chan api.Decision, queued), total: prometheus.NewCounter(prometheus.CounterOpts{
		Name: "lockstep_audit_dropped_total", Help: "Decisions that are missing in the audit files, because the disk did not take them.",
	}), chained: prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "lockstep_audit_chain_records", Help: "Number of the last record in the audit files. It falls only if files were removed or replaced.",
	})}
}

// Dropped returns the metric that counts the decisions that the files lack.
func (l *Log) Dropped() prometheus.Collector { return l.total }

// Chained returns the metric that shows how long the chain of records is.
func (l *Log) Chained() prometheus.Collector { return l.chained }

// Record queues a decision. It never blocks.
func (l *Log) Record(d api.Decision) {
	if l.cfg.Files == 0 {
		return
	}
	select {
	case l.queue <- d:
	default:
		l.drop(1)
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
	w := &writer{Log: l, chain: chain{dir: l.cfg.Dir, limit: l.cfg.FileSize, keep: l.cfg.Files}}
	w.check(w.open())
	tick := time.NewTicker(syncEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		select {
		case d := <-l.queue:
			w.decided(l.with(d))
			if len(l.queue) < atOnce {
				<-time.After(rest)
			}
		case <-tick.C:
			w.check(w.tend())
		case <-ctx.Done():
		}
	}
	for len(l.queue) > 0 { // the API has ended, so nothing is added
		w.decided(l.with(<-l.queue))
	}
	w.check(cmp.Or(w.recovered(), w.freeze()))
	w.check(w.close())
	w.anchor("closed audit files")
}

// with returns the record of a decision, and those of the next ones in the queue.
func (l *Log) with(first api.Decision) []Record {
	records := make([]Record, min(1+len(l.queue), atOnce))
	records[0].Decision = first
	for i := 1; i < len(records); i++ {
		records[i].Decision = <-l.queue
	}
	return records
}

// writer is the side of a log that may hang.
type writer struct {
	*Log
	chain

	looked  time.Time // when room last asked
	full    error     // what it was told
	failing bool
	named   string // file that anchor has logged
	frozen  map[ended]bool

	incarnation uint64 // of the last recovery that the files are known to hold
}

func (w *writer) decided(records []Record) {
	for len(records) > 0 {
		done, err := w.putSome(records)
		if err != nil {
			done = len(records)
			w.drop(uint64(done))
		}
		w.check(err)
		records = records[done:]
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

// room returns why the disk has no space for records, or nil. What it says may be a second
// old, because to look takes longer than to write a record.
func (w *writer) room() error {
	if w.cfg.Room != nil && time.Since(w.looked) >= syncEvery {
		w.looked, w.full = time.Now(), w.cfg.Room()
	}
	return w.full
}

// tend puts the last records on disk, or looks whether the disk works again.
func (w *writer) tend() error {
	w.letGo()
	if w.file == nil {
		return cmp.Or(w.room(), w.open())
	}
	return cmp.Or(w.recovered(), w.freeze(), w.sync(), w.room())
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
