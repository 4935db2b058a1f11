package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/snapshotfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/writable"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
)

// snapshots regularly saves this node's state as a state backup, from which a deployment can be restored.
type snapshots struct {
	config.Snapshots

	about  fsm.Backup
	state  func() *fsm.State
	logger hclog.Logger
	index  uint64 // of the last snapshot

	isCaughtUp func() bool // false while the state may be older than the last snapshot
	milestones string      // of the last snapshot, see milestonesOf

	saved, interval prometheus.Gauge

	last    atomic.Pointer[round]
	working sync.Mutex
}

// round is the outcome of one check of the directory.
type round struct {
	ended time.Time
	err   error
}

// longestRound is the time without the end of a round after which the snapshots count as stale.
const longestRound = 10 * time.Minute

// condition says whether the snapshots are as current as the configuration asks.
func (s *snapshots) condition(now time.Time) client.Backups {
	b := client.Backups{Directory: s.Directory}
	switch last := s.last.Load(); {
	case s.Directory == "":
	case now.Sub(last.ended) > longestRound:
		b.Error = fmt.Sprintf("%s has not answered since %s: check its disk or mount", s.Directory, last.ended.UTC().Format(time.DateTime+"Z"))
	case last.err != nil:
		b.Error = last.err.Error()
	}
	return b
}

func newSnapshots(cfg config.Config, release string, state func() *fsm.State, logger hclog.Logger) *snapshots {
	s := &snapshots{
		Snapshots: cfg.Snapshots, state: state, logger: logger.Named("snapshots"),
		isCaughtUp: func() bool { return true },
		about:      fsm.Backup{Deployment: cfg.Deployment, Node: cfg.Node, Release: release},
		saved: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "lockstep_snapshot_saved_timestamp_seconds", Help: "When this node last found that its state backups are current; 0: never.",
		}),
		interval: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "lockstep_snapshot_interval_seconds", Help: "How often this node saves a state backup; 0: it saves none.",
		}),
	}
	s.last.Store(&round{ended: time.Now()})
	if s.Directory != "" {
		s.interval.Set(s.Every.Seconds())
	}
	return s
}

// lastSave is how long a save that is under way may delay the end of the agent. The
// directory may be on a share that hangs.
const lastSave = 2 * time.Second

const (
	// milestoneTick is how often the node looks for a change that must be saved at once.
	milestoneTick = time.Second
	// milestonePause is the least pause after such a save, as a multiple of its duration.
	milestonePause = 10
)

// Run saves a snapshot when the newest one is too old or lacks a milestone, until ctx ends. In each round it also
// calls beside, which saves the other files that belong in the directory.
func (s *snapshots) Run(ctx context.Context, beside func()) error {
	if s.Directory == "" {
		<-ctx.Done()
		return nil
	}
	// The state is not read yet, but a wrong directory should show at once.
	_ = s.attempt(ctx, func() error { return errors.Join(s.removeFinalMark(), writable.Check(s.Directory)) }) // checkDirectories logs it
	save := func() error {
		beside()
		return errors.Join(s.removeFinalMark(), s.keep(time.Now()))
	}

	every := min(s.Every, time.Minute)
	var nextRound, nextEarlyRound time.Time
	for now := range ticks.Every(ctx, min(every, milestoneTick)) {
		isEarly := now.Before(nextRound)
		if isEarly && (now.Before(nextEarlyRound) || !s.lacksMilestone(s.state())) {
			continue
		}
		err := s.attempt(ctx, save)
		nextRound = now.Add(every - milestoneTick/2)
		nextEarlyRound = time.Now().Add(milestonePause * time.Since(now))
		if err != nil {
			nextEarlyRound = nextRound
			s.logger.Error("snapshot not saved", "error", err)
		}
	}
	s.saveFinal()
	return nil
}

// attempt does one round, and notes its outcome. Once ctx has ended, it starts none.
func (s *snapshots) attempt(ctx context.Context, work func() error) error {
	select {
	case <-ctx.Done():
		return nil
	default:
	}
	done := s.start(work)
	select {
	case err := <-done:
		s.last.Store(&round{time.Now(), err})
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(lastSave):
		return nil
	}
}

// start runs work in the background, after any earlier work that still hangs on the directory.
func (s *snapshots) start(work func() error) <-chan error {
	done := make(chan error, 1)
	go func() {
		s.working.Lock()
		defer s.working.Unlock()
		done <- work()
	}()
	return done
}

// keep saves a snapshot if one is due and something has changed, and removes old ones.
func (s *snapshots) keep(now time.Time) error {
	state := s.state()
	return s.keepState(state, now, s.lacksMilestone(state))
}

// keepState saves the given state if a snapshot is due and the state has changed, and removes old snapshots.
// An urgent state is saved without waiting for the interval.
func (s *snapshots) keepState(state *fsm.State, now time.Time, isUrgent bool) error {
	if err := writable.Check(s.Directory); err != nil {
		return err
	}
	if err := os.MkdirAll(s.Directory, 0o700); err != nil {
		return err
	}

	// A deployment that has formed anew on used storage saves nothing: its empty snapshot would pass for the latest.
	isStorageAhead := storageAhead(state)
	if isStorageAhead && state.VolumeCount() == 0 { //mutant:empty-deployment-saves-the-last-snapshot
		return errors.New("the deployment has no volumes, and its storage is ahead of its log: restore a backup, or adopt the storage")
	}

	suffix := fmt.Sprintf("@%08x.snapshot", state.Origin()) //mutant:earlier-deployment-pruned
	all, err := s.files(suffix)
	if err != nil {
		return err
	}

	// Within the interval, only an urgent state is saved. The time of the last save comes from
	// the file's name, because the agent may have restarted since then.
	isEarly := false
	if len(all) > 0 {
		newest := all[len(all)-1]
		newestAt := s.savedAt(newest)
		isEarly = now.Sub(newestAt) < s.Every
		maySaveEarly := isUrgent && !newestAt.After(now)
		if isEarly && !maySaveEarly {
			return s.relyOn(newest, now)
		}
	} else {
		s.index = 0 // somebody has removed what was saved
	}

	// An agent that ends while it saves a snapshot leaves a part of it, under a new name each
	// time.
	if err := atomicfile.RemoveLeft(s.Directory, s.prefix()); err != nil {
		return fmt.Errorf("remove an unfinished snapshot: %w", err)
	}

	// Write a snapshot only if the state has changed since the last one.
	if state.Index() != s.index {
		about := s.about
		about.At = fsm.TimeOf(now)
		path := filepath.Join(s.Directory, s.prefix()+now.UTC().Format(snapshotTime)+suffix)
		write := func(w io.Writer) error { return fsm.WriteBackup(w, about, state) }
		if _, _, err := snapshotfile.Replace(path, write); err != nil {
			return err
		}
		s.index = state.Index()
		all = slices.Compact(append(all, path)) // two saves in one second have one name
	}

	s.milestones = milestonesOf(state)
	s.saved.Set(float64(now.Unix()))

	// Keep all older snapshots while the storage is ahead, because a restore may need one of them.
	if isStorageAhead {
		return nil
	}
	if isEarly {
		all, err = s.removeSuperseded(all)
		if err != nil {
			return err
		}
	}
	return s.remove(all, now)
}

// relyOn accepts an existing snapshot as recent enough. It refuses one that is dated in the future, which would
// always seem recent.
func (s *snapshots) relyOn(path string, now time.Time) error {
	at := s.savedAt(path)
	if at.Sub(now) > s.Every {
		return fmt.Errorf("%s is dated in the future: correct the clock, or move that file away", path)
	}
	s.saved.Set(float64(at.Unix()))
	return nil
}

// storageAhead reports whether any storage has seen newer failovers than the state. The data directories were then
// lost or restored, and an earlier snapshot may be needed to recover.
func storageAhead(state *fsm.State) bool {
	for cl := range state.Clusters() {
		if _, ahead := state.Ahead(cl.Name); ahead {
			return true
		}
	}
	return false
}

// files returns the snapshots that this node has saved, the oldest first. The suffix holds the
// origin of the log, so that the snapshots of an earlier deployment are never removed.
func (s *snapshots) files(suffix string) (all []string, err error) {
	entries, err := os.ReadDir(s.Directory) // sorted, and the names hold the time
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), s.prefix()) && strings.HasSuffix(entry.Name(), suffix) && !s.savedAt(entry.Name()).IsZero() {
			all = append(all, filepath.Join(s.Directory, entry.Name()))
		}
	}
	return all, err
}

// remove deletes the snapshots that are too many or too old. It always keeps the newest.
func (s *snapshots) remove(all []string, now time.Time) error {
	for i, path := range all {
		newer := len(all) - 1 - i
		if newer == 0 || newer < s.Keep && (s.MaxAge == 0 || now.Sub(s.savedAt(path)) < s.MaxAge) {
			continue
		}
		if err := os.Remove(path); err != nil {
			return fmt.Errorf("remove an old snapshot: %w", err)
		}
	}
	return nil
}

const snapshotTime = "20060102T150405Z"

// prefix is the start of the names of this node's snapshots. Nodes may share a directory.
func (s *snapshots) prefix() string { return s.about.Deployment + "@" + s.about.Node + "@" }

// savedAt returns the time in the name of a snapshot, or zero for another file.
func (s *snapshots) savedAt(path string) time.Time {
	name, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(path), s.prefix()), "@")
	at, err := time.Parse(snapshotTime, name)
	if err != nil {
		return time.Time{}
	}
	return at
}
