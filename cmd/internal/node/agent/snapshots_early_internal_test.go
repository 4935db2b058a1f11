package agent

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/snapshotfile"
	"github.com/lockstep-storage/lockstep/fsm"
)

// soleNode returns the snapshots of a deployment's only node, and a function that changes its state.
func soleNode(t *testing.T) (*snapshots, func(fsm.Command)) {
	t.Helper()
	state := fsm.NewState()
	apply := func(cmd fsm.Command) {
		t.Helper()
		if err := state.Apply(fsm.Meta{Index: state.Index() + 1}, cmd); err != nil {
			t.Fatal(err)
		}
	}
	apply(fsm.RegisterNode{Node: fsm.Node{ID: "node1"}})
	cfg := config.Config{Deployment: "east", Node: "node1", Snapshots: config.Snapshots{Directory: t.TempDir(), Every: time.Hour, Keep: 3}}
	return newSnapshots(cfg, "v1", func() *fsm.State { return state }, hclog.NewNullLogger()), apply
}

func TestMilestonesAreSavedAtOnceAndPushNoOlderSnapshotOut(t *testing.T) {
	t.Parallel()
	s, apply := soleNode(t)
	began := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for minute := range 6 {
		apply(fsm.RevokeNodeKeys{Node: "node2", Key: fmt.Sprint(minute)})
		if err := s.keep(began.Add(time.Duration(minute) * time.Minute)); err != nil {
			t.Fatal(err)
		}
	}
	files, _ := filepath.Glob(filepath.Join(s.Directory, "*"))
	if len(files) != 2 || !s.savedAt(files[0]).Equal(began) || s.index != s.state().Index() {
		t.Errorf("got %v up to entry %d, want the first snapshot and one of the present state", files, s.index)
	}
}

func TestOnlyTheLastStateOfAStoppedSoleNodeIsFinal(t *testing.T) {
	t.Parallel()
	s, apply := soleNode(t)
	isFinal := func() bool { return snapshotfile.IsFinal(s.Directory, s.about, s.state()) }
	s.saveFinal()
	if !isFinal() {
		t.Error("the state of the stopped node is not final")
	}
	if err := s.removeFinalMark(); err != nil || isFinal() {
		t.Errorf("the state is final after a start: %v", err)
	}
	apply(fsm.RegisterNode{Node: fsm.Node{ID: "node2"}})
	s.saveFinal()
	if isFinal() {
		t.Error("the state is final although another node may change it")
	}
}
