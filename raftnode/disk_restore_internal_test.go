package raftnode

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
)

// saveGarbage adds a snapshot whose checksum is right, and whose content is no state.
func saveGarbage(dir string, after *raft.SnapshotMeta) error {
	store, err := raft.NewFileSnapshotStoreWithLogger(dir, 2, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	_, transport := raft.NewInmemTransport("")
	sink, err := store.Create(after.Version, after.Index+1, after.Term, after.Configuration, after.ConfigurationIndex, transport)
	if err != nil {
		return err
	}
	_, err = sink.Write([]byte("\x65hello"))
	return errors.Join(err, sink.Close())
}

func TestUnreadableSnapshotsAreADataErrorWithCauseAndCure(t *testing.T) {
	t.Parallel()
	for cause, damage := range map[string]func(string, *raft.SnapshotMeta) error{
		"read snapshot: cbor":   saveGarbage,
		"a snapshot is missing": func(dir string, _ *raft.SnapshotMeta) error { return os.RemoveAll(filepath.Join(dir, "snapshots")) },
	} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			s, dir := &site{tb: t, api: map[string]*Process{}}, t.TempDir()
			p, stop := s.run(dir, "a", disk.LogStoreWAL, 1)
			commit(t, p, "first")
			commit(t, p, "second")
			if err := p.snapshotKeeping(t.Context(), 1); err != nil {
				t.Fatal(err)
			}
			saved, err := p.stores.Snapshots.List()
			commit(t, p, "third")
			stop()
			if err := errors.Join(err, damage(dir, saved[0])); err != nil {
				t.Fatal(err)
			}
			_, starting := s.open(dir, "a", disk.LogStoreWAL, "east", 1)
			_, offline := OpenCopy(Place{Dir: dir, LogStore: disk.LogStoreWAL}, Config{ID: "a", Deployment: "east", Logger: hclog.NewNullLogger()})
			for _, err := range []error{starting, offline} {
				if _, ok := errors.AsType[*DataError](err); !ok || !strings.Contains(err.Error(), cause) || !strings.Contains(err.Error(), "let it join again") {
					t.Errorf("got %v", err)
				}
			}
		})
	}
}
