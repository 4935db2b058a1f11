package replica_test

import (
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

func TestOnlyAnInterruptedCopyNeedsTheMapsOfSnapshots(t *testing.T) {
	t.Parallel()
	copyOf := func(id uint64) cls.Snapshot {
		source := id + 100
		return cls.Snapshot{
			ID: id, Namespace: cls.NamespaceMirror, NonPrimary: true, Complete: true,
			SourceID: source, Destinations: map[uint64]uint64{source: cls.Head},
		}
	}
	snapshots := []cls.Snapshot{copyOf(4), copyOf(7)}
	if got := replica.RollbackSnapshots(snapshots); len(got) > 0 {
		t.Errorf("after a complete copy: got %v, want none", got)
	}
	snapshots[1].Complete = false
	if got, want := replica.RollbackSnapshots(snapshots), []uint64{7}; !slices.Equal(got, want) {
		t.Errorf("during a copy: got %v, want %v", got, want)
	}
}
