package agent

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/snapshotfile"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A node saves a snapshot when one is due and something has changed, and keeps the newest.
func TestSnapshotsAreSavedAndRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	state := fsm.NewState()
	s := newSnapshots(config.Config{
		Deployment: "east", Node: "node1", Snapshots: config.Snapshots{Directory: dir, Every: time.Hour, Keep: 3, MaxAge: 10 * time.Hour},
	}, "v1", func() *fsm.State { return state }, hclog.NewNullLogger())
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for i, step := range []struct {
		after   time.Duration
		changes bool
		files   int
	}{
		{0, false, 0}, // a new node knows nothing yet
		{time.Minute, true, 1},
		{time.Minute, true, 1}, // too early
		{time.Hour, true, 2},
		{time.Hour, false, 2},
		{time.Hour, true, 3},
		{time.Hour, true, 3},
		{20 * time.Hour, true, 1}, // the others are too old
		{20 * time.Hour, false, 1},
	} {
		now = now.Add(step.after)
		if step.changes {
			if err := state.Apply(fsm.Meta{Index: uint64(i + 1)}, fsm.RegisterNode{Node: fsm.Node{ID: "node1"}}); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.keep(now); err != nil {
			t.Fatal(err)
		}
		files, err := filepath.Glob(filepath.Join(dir, "*"))
		if err != nil || len(files) != step.files {
			t.Fatalf("step %d: %v, want %d files", i, files, step.files)
		}
		if len(files) == 0 {
			continue
		}
		if about, _, err := snapshotfile.Read(files[len(files)-1]); err != nil || about.Index != s.index {
			t.Errorf("step %d: the newest is of index %d, %v", i, about.Index, err)
		}
	}
}

// A node that starts again knows when it last saved a snapshot. Otherwise a monitor would
// raise an alarm until the next one is due.
func TestAgeOfTheSnapshotsSurvivesARestart(t *testing.T) {
	t.Parallel()
	cfg := config.Config{Deployment: "east", Node: "node1", Snapshots: config.Snapshots{Directory: t.TempDir(), Every: time.Hour, Keep: 3}}
	state := fsm.NewState()
	if err := state.Apply(fsm.Meta{Index: 1}, fsm.RegisterNode{Node: fsm.Node{ID: "node1"}}); err != nil {
		t.Fatal(err)
	}
	saved := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, now := range []time.Time{saved, saved.Add(time.Minute)} {
		s := newSnapshots(cfg, "v1", func() *fsm.State { return state }, hclog.NewNullLogger())
		if err := s.keep(now); err != nil {
			t.Fatal(err)
		}
		registry := prometheus.NewRegistry()
		registry.MustRegister(s.saved)
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		if got := families[0].GetMetric()[0].GetGauge().GetValue(); got != float64(saved.Unix()) {
			t.Errorf("at %v: got %v, want %v", now, got, saved.Unix())
		}
	}
}

// A node that was killed while it saved a snapshot removes the part later. Nodes may share
// the directory, so it leaves the parts of others alone.
func TestUnfinishedSnapshotsAreRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, node := range []string{"node1", "node2"} {
		if err := os.WriteFile(filepath.Join(dir, ".east@"+node+"@20260101T000000Z.snapshot.123"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := newSnapshots(config.Config{Deployment: "east", Node: "node1", Snapshots: config.Snapshots{Directory: dir, Every: time.Hour, Keep: 3}},
		"v1", fsm.NewState, hclog.NewNullLogger())
	if err := s.keep(time.Now()); err != nil {
		t.Fatal(err)
	}
	left, err := filepath.Glob(filepath.Join(dir, ".*"))
	if err != nil || len(left) != 1 || !strings.Contains(left[0], "node2") {
		t.Errorf("left are %v, %v", left, err)
	}
}

// After the loss of all data directories, the agents form a new deployment with the same name.
func TestSnapshotsOfAnEarlierDeploymentStay(t *testing.T) {
	t.Parallel()
	cfg := config.Config{Deployment: "east", Node: "node1", Snapshots: config.Snapshots{Directory: t.TempDir(), Every: time.Hour, Keep: 1}}
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for i, step := range []struct {
		origin uint32
		epoch  uint64 // that the storage has seen
		volume bool
		files  int
	}{{1, 0, true, 1}, {2, 9, false, 1}, {2, 0, false, 2}, {2, 0, true, 2}, {2, 9, true, 3}} {
		state := fsm.NewState()
		log := []fsm.Command{
			fsm.RegisterNode{Node: fsm.Node{ID: "node1"}},
			fsm.RegisterService{Host: "node1@aa", Node: "node1", Cluster: "c@aa", Origin: step.origin},
		}
		if step.volume {
			log = append(log, fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Host: "node1@aa", Size: 1, Status: fsm.StatusCreating}})
		}
		log = append(log, fsm.ReportSites{Host: "node1@aa", Sites: []fsm.SiteReport{{BackendID: fsm.DefaultBackendID, Identity: "a", Epoch: step.epoch}}})
		for index, cmd := range log {
			if err := state.Apply(fsm.Meta{Index: uint64(index + 1)}, cmd); err != nil {
				t.Fatal(err)
			}
		}
		now = now.Add(2 * time.Hour)
		err := newSnapshots(cfg, "v1", func() *fsm.State { return state }, hclog.NewNullLogger()).keep(now)
		files, _ := filepath.Glob(filepath.Join(cfg.Snapshots.Directory, "*"))
		if (err != nil) != (step.epoch > 0 && !step.volume) || len(files) != step.files {
			t.Errorf("step %d: %v, %v; want %d files", i, files, err, step.files)
		}
	}
}

func TestSnapshotsThatAreNotCurrentAreReplacedOrReported(t *testing.T) {
	t.Parallel()
	dir, state, now := t.TempDir(), fsm.NewState(), time.Now()
	if err := state.Apply(fsm.Meta{Index: 1}, fsm.RegisterNode{Node: fsm.Node{ID: "node1"}}); err != nil {
		t.Fatal(err)
	}
	s := newSnapshots(config.Config{Snapshots: config.Snapshots{Directory: dir, Every: time.Hour, Keep: 3}}, "v1", func() *fsm.State { return state }, hclog.NewNullLogger())
	if err := errors.Join(s.keep(now), os.RemoveAll(dir), s.keep(now)); err != nil {
		t.Fatal(err)
	}
	if files, _ := os.ReadDir(dir); len(files) != 1 || s.condition(now).Error != "" {
		t.Errorf("after their removal: %v, %+v", files, s.condition(now))
	}
	if got := s.condition(now.Add(time.Hour)).Error; !strings.Contains(got, "has not answered") {
		t.Errorf("while a save hangs: %q", got)
	}
	_ = s.attempt(t.Context(), func() error { return s.keep(now.AddDate(-1, 0, 0)) })
	if got := s.condition(now).Error; !strings.Contains(got, "dated in the future") {
		t.Errorf("after the clock was set back: %q", got)
	}
}
