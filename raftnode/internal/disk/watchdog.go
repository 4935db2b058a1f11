package disk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"
)

const (
	// probeEvery is how often the node tests whether the disk still writes. Each test
	// costs one small fsync, which is negligible.
	probeEvery = 500 * time.Millisecond
	// slowSync is how long a sync must take to count as slow, and slowProbes how often in a
	// row. A probe that has taken overdueSync counts at once.
	slowSync    = 100 * time.Millisecond
	slowProbes  = 3
	overdueSync = 2 * time.Second
	// muteAfter is how long a probe may take before the node mutes itself. A busy disk
	// needs seconds. The others must still have time to elect a leader before the leases end.
	muteAfter = 10 * time.Second
	// exitAfter is how long a disk may hang before the process ends. That leaves the kernel
	// time to recover the device, or to find another path to it.
	exitAfter = 2 * time.Minute
	// watchEvery is how often the watchdog checks the current probe.
	watchEvery = 100 * time.Millisecond

	probeFile = "probe" // in the data directory
)

// Error is the reason why a process must end at once: its disk hangs or has failed to
// write. The data in memory may then differ from what the node has promised to store. So
// the process waits for nothing and writes nothing more.
type Error struct {
	Dir string // the data directory
	Err error
}

// Error implements error.
func (e *Error) Error() string {
	if errors.Is(e.Err, errEmptied) {
		return fmt.Sprintf("data directory %s: %v; "+
			"start the node with an empty directory, and it gets a new copy if a majority of the voters still has one",
			e.Dir, errEmptied)
	}
	return fmt.Sprintf("data directory %s: %v: cannot persist writes; "+
		"fix the disk and restart the node. No acknowledged write is lost", e.Dir, e.Err)
}

// Unwrap returns the error of the disk or the watchdog.
func (e *Error) Unwrap() error { return e.Err }

// Status describes the disk with the data directory.
type Status struct {
	Dir          string
	StalledSince time.Time     // when the current hang began; zero while the disk answers
	SlowSync     time.Duration // how long a sync takes; zero unless that is slow
	Free         uint64        // free bytes at the last answer
	Reserve      uint64        // free bytes below which the deployment rejects new data
}

// Watch regularly tests whether the disk still writes. Raft does not notice a hanging
// disk: the leader's main loop blocks in a write while its heartbeats continue. It would
// lead forever without committing anything.
//
// When a probe takes too long, the node mutes its Raft transport, and the others elect a
// new leader. Until the disk answers, this node also grants no leases, confirms no terms
// and accepts no commands. Afterwards it finds the newer term.
//
// A node that the last majority needs neither mutes itself nor ends, because the others could
// do nothing without it.
type Watch struct {
	// Probe writes to the disk. It returns the free space, and how much of it to keep.
	Probe func() (free, keep uint64, err error)
	// Mute cuts the connections to the other nodes until unmute is called.
	Mute, Unmute func()
	// QuorumWithoutSelf reports whether the other voters are a majority without this node.
	QuorumWithoutSelf func() bool
	// LogBytes is how many bytes of log there are since the last snapshot.
	LogBytes atomic.Uint64

	dir    string
	logger hclog.Logger
	failed chan struct{} // closed by fail
	tick   *time.Ticker  // runs only during a probe

	mu           sync.Mutex
	began        time.Time     // start of the current probe; zero between probes
	checkedAt    time.Time     // last call of checkProbe for the current probe
	waited       time.Duration // how long the current probe has taken, without times when this process was stopped
	stalledSince time.Time     // start of the overdue probe; zero without one
	muted        bool
	closing      bool                      // the probes have ended, and the process closes its files
	took         [slowProbes]time.Duration // by the last probes
	free         uint64
	keep         uint64 // bytes of it to keep free
	err          error  // why the process must end
}

// NewWatch returns a watch of the disk with dir. The disk counts as healthy until Run and
// RunProbes find otherwise.
func NewWatch(dir string, logger hclog.Logger) *Watch {
	return &Watch{
		Probe:             func() (free, keep uint64, err error) { return 0, 0, nil },
		Mute:              func() {},
		Unmute:            func() {},
		QuorumWithoutSelf: func() bool { return true },
		dir:               dir,
		logger:            logger.Named("disk").With("dir", dir),
		failed:            make(chan struct{}),
		tick:              time.NewTicker(watchEvery),
	}
}

// Run checks the progress of the probes until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	for {
		select {
		case <-w.tick.C:
			w.checkProbe(time.Now())
		case <-ctx.Done():
			return
		}
	}
}

// RunProbes runs one probe after the other until ctx ends or the process must end. It may
// hang in the kernel forever. After the last probe the caller closes its files, which may
// hang as well, so that counts as one more probe.
func (w *Watch) RunProbes(ctx context.Context) {
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	for {
		w.beginProbe(false)
		w.endProbe(w.Probe())
		select {
		case <-tick.C:
		case <-w.failed:
			return // a probe also takes space, which the next process may need
		case <-ctx.Done():
			w.beginProbe(true)
			return
		}
	}
}

// beginProbe records the start of a disk operation.
func (w *Watch) beginProbe(closing bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.began = time.Now()
	w.checkedAt = time.Now()
	w.waited = 0
	w.closing = closing
	w.tick.Reset(watchEvery)
}

// checkProbe adds the time since its last call to the duration of the current probe. If the probe
// takes too long, it mutes the node, and later ends the process.
func (w *Watch) checkProbe(now time.Time) {
	spare := w.QuorumWithoutSelf()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.began.IsZero() {
		return
	}

	// While this process was stopped, it did not wait for the disk.
	w.waited += min(now.Sub(w.checkedAt), 2*watchEvery) //mutant:stopped-process-blames-its-disk
	w.checkedAt = now
	if w.waited < muteAfter {
		return
	}

	if w.stalledSince.IsZero() {
		w.stalledSince = w.began
		w.logger.Error("disk not responding", "for", now.Sub(w.began).Round(time.Millisecond))
	}
	w.setMuted(spare) //mutant:slow-node-leaves-the-last-majority
	if w.waited >= exitAfter && (spare || w.closing) {
		w.failLocked(fmt.Errorf("the disk has not answered for %v", now.Sub(w.began).Round(time.Second)))
	}
}

// setMuted takes the node out of the deployment, or lets it take part again. The caller holds w.mu.
func (w *Watch) setMuted(muted bool) { //nolint:revive // the flag is the state to reach
	if w.muted == muted || w.err != nil {
		return
	}
	w.muted = muted
	if muted {
		w.logger.Error("node silenced until its disk responds")
		w.Mute()
	} else {
		w.Unmute()
	}
}

// endProbe records the result of a probe.
func (w *Watch) endProbe(free, keep uint64, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	took := time.Since(w.began)
	w.began = time.Time{}
	w.tick.Stop()

	switch {
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		free = 0
	case err != nil:
		w.failLocked(fmt.Errorf("probe: %w", err))
		return
	}

	w.free = free
	w.keep = keep
	copy(w.took[1:], w.took[:])
	w.took[0] = took
	if !w.stalledSince.IsZero() {
		w.stalledSince = time.Time{}
		w.logger.Warn("disk responding again", "after", took.Round(time.Millisecond))
		w.setMuted(false)
	}
}

// fail makes the process end, because it could not save data that it must keep.
func (w *Watch) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failLocked(err)
}

func (w *Watch) failLocked(err error) {
	if w.err != nil {
		return
	}
	w.err = &Error{Dir: w.dir, Err: err}
	w.Mute()
	close(w.failed)
}

// Unusable reports whether this node must acknowledge nothing: its disk has failed, or it hangs
// while the other voters are a majority.
func (w *Watch) Unusable() bool {
	if w == nil {
		return false // a node without files
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err != nil || w.muted
}

// Failed returns a channel that is closed when the process must end.
func (w *Watch) Failed() <-chan struct{} { return w.failed }

// Failure returns the reason why the process must end, once Failed is closed.
func (w *Watch) Failure() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// Status describes the disk as the last probe found it.
func (w *Watch) Status() Status {
	if w == nil {
		return Status{}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	is := Status{Dir: w.dir, StalledSince: w.stalledSince, Free: w.free, Reserve: w.keep}
	if usual := slices.Min(w.took[:]); usual >= slowSync {
		is.SlowSync = usual
	}
	if !w.began.IsZero() && w.waited >= overdueSync {
		is.SlowSync = max(is.SlowSync, w.waited)
	}
	return is
}

// freeSpace returns how many bytes an unprivileged process can still write in dir.
func freeSpace(dir string) (uint64, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return 0, fmt.Errorf("free space: %w", err)
	}
	return s.Bavail * uint64(s.Bsize), nil //nolint:gosec // a block size is positive
}
