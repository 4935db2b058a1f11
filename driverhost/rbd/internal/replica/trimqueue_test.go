package replica_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

func TestRemovedSnapshotsAreCountedForOnePool(t *testing.T) {
	const listing = "pool 1 'volumes' replicated size 3\n\tremoved_snaps_queue [2~1,a~1f]\n" +
		"pool 2 'images' replicated size 3\n" +
		"pool 3 'vms' replicated size 3\n\tremoved_snaps_queue [2~3]\n"
	for pool, want := range map[string]uint64{"volumes": 32, "images": 0, "vms": 3, "vm": 0} {
		if got := replica.RemovedSnapshots(listing, pool); got != want {
			t.Errorf("%s: got %d, want %d", pool, got, want)
		}
	}
}
