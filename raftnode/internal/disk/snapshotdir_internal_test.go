package disk

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// littering fails like hashicorp's store on a full disk: it leaves a directory behind.
type littering struct {
	raft.SnapshotStore
	path string
}

var errFull = errors.New("no space left on device")

func (s *littering) Create(raft.SnapshotVersion, uint64, uint64, raft.Configuration, uint64, raft.Transport) (raft.SnapshotSink, error) {
	return nil, errors.Join(errFull, os.MkdirAll(s.path, 0o700))
}

func TestFailedSnapshotLeavesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	running, other := filepath.Join(dir, "2-9-1.tmp"), filepath.Join(dir, "2-8-5.tmp")
	for _, path := range []string{running, other} {
		if err := os.Mkdir(path, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	left := filepath.Join(dir, "2-9-7.tmp")
	store := snapshotDir{&littering{path: left}, dir, newSnapshotReservation(dir), func() {}}
	if _, err := store.Create(1, 9, 2, raft.Configuration{}, 1, nil); !errors.Is(err, errFull) {
		t.Errorf("got %v", err)
	}
	if exists(left) || !exists(running) || !exists(other) {
		t.Errorf("left: %v; still there: %v, %v", exists(left), exists(running), exists(other))
	}
}

// The disk may be probed, and a segment deleted, at any time.
// Neither may take back the space and the inodes that a snapshot is about to use.
func TestReserveStaysFreeWhileASnapshotIsWritten(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, err := OpenStores(storeConfig(dir, LogStoreBoltDB))
	if err != nil {
		t.Fatal(err)
	}
	defer closeStores(t, s)
	expect := func(when string, want bool) {
		t.Helper()
		s.preallocateFreed()
		if _, _, err := s.probe(); err != nil {
			t.Fatal(err)
		}
		space, files := exists(filepath.Join(dir, spareSnapshot)), exists(filepath.Join(dir, spareFiles))
		if space != want || files != want {
			t.Errorf("%s: space held: %v, inodes held: %v", when, space, files)
		}
	}
	_, transport := raft.NewInmemTransport("")
	var sinks [2]raft.SnapshotSink
	for i := range sinks {
		if sinks[i], err = s.Snapshots.Create(1, uint64(9+i), 2, raft.Configuration{}, 1, transport); err != nil {
			t.Fatal(err)
		}
	}
	expect("two snapshots", false)
	if err := errors.Join(sinks[0].Close(), sinks[0].Close()); err != nil { // as Raft does
		t.Fatal(err)
	}
	expect("one snapshot", false)
	if err := sinks[1].Cancel(); err != nil {
		t.Fatal(err)
	}
	expect("no snapshot", true)
}

func TestSnapshotUnderWayIsNoWarning(t *testing.T) {
	t.Parallel()
	var warnings bytes.Buffer
	cfg := storeConfig(t.TempDir(), LogStoreBoltDB)
	cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: &warnings, Level: hclog.Warn})
	s, err := OpenStores(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer closeStores(t, s)
	_, transport := raft.NewInmemTransport("")
	sink, err := s.Snapshots.Create(1, 9, 2, raft.Configuration{}, 1, transport)
	if err != nil {
		t.Fatal(err)
	}
	_, _, err = s.probe()
	if err := errors.Join(err, sink.Cancel()); err != nil || warnings.Len() > 0 {
		t.Errorf("got %v, and the warnings %q", err, &warnings)
	}
}
