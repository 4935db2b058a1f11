package raftshim

import (
	"bytes"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// An unreadable snapshot must not be kept.
func TestSnapshotsAreReadBeforeTheyAreKept(t *testing.T) {
	t.Parallel()
	var good bytes.Buffer
	state := fsm.NewState()
	_ = state.Apply(fsm.Meta{Index: 9}, fsm.RegisterNode{Node: fsm.Node{ID: "x"}})
	if _, err := state.WriteTo(&good); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		content []byte
		index   uint64
		kept    bool
	}{
		"a snapshot": {content: good.Bytes(), index: 9, kept: true},
		"one whose last entries are not commands": {content: good.Bytes(), index: 12, kept: true},
		"one of a later state":                    {content: good.Bytes(), index: 8, kept: false},
		"garbage":                                 {content: bytes.Repeat([]byte("x"), 1<<20), index: 9, kept: false},
		"nothing":                                 {content: nil, index: 9, kept: false},
		"one that is torn":                        {content: good.Bytes()[:good.Len()-1], index: 9, kept: false},
	} {
		var installing atomic.Uint64
		store, err := raft.NewFileSnapshotStoreWithLogger(t.TempDir(), 2, hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		verified := &verifiedSnapshots{store, &installing}
		installing.Store(test.index)
		_, trans := raft.NewInmemTransport("x")
		sink, err := verified.Create(1, test.index, 1, raft.Configuration{}, 0, trans)
		if err != nil {
			t.Fatal(err)
		}
		_, err = sink.Write(test.content)
		if err != nil {
			_ = sink.Cancel()
		} else {
			err = sink.Close()
		}
		// Raft closes a snapshot again after its state machine has closed it.
		if again := sink.Close(); err == nil && again != nil {
			t.Errorf("%s: closed again: %v", name, again)
		}
		_ = sink.Cancel()
		kept, _ := store.List()
		if (err == nil) != test.kept || (len(kept) == 1) != test.kept {
			t.Errorf("%s: %v, %d kept", name, err, len(kept))
		}
		// The node does not verify its own snapshots.
		installing.Store(0)
		own, err := verified.Create(1, 20, 1, raft.Configuration{}, 0, trans)
		if _, wrapped := own.(*verifiedSink); err != nil || wrapped {
			t.Errorf("%s: its own: %v", name, err)
		}
		_ = own.Cancel()
	}
}
