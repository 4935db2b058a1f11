package file_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestG17_OneMissingVolumeHidesNoOtherReplica(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	use(t, primary, epoch(1), d)
	create(t, d, epoch(1), replicated("gone"))
	create(t, d, epoch(1), replicated("good"))
	b.synced(d, secondary)

	hidden := b.path(primary, "hidden")
	must(t, os.Rename(b.volume(primary, "gone"), hidden))
	lostAt := time.Now()
	measure := func() driverhost.Stats {
		stats, err := d.Stats(t.Context())
		must(t, err)
		return stats
	}
	eventually(t, "a round without the volume", func() bool { return measure().Replicated("good", secondary, lostAt) })
	if gone := measure().Replicas[0]; gone.State != driverhost.ReplicaBroken || gone.RecoveryPoint.After(lostAt) {
		t.Errorf("the missing volume has the replica %+v", gone)
	}
	if link := measure().Targets[0]; !link.Healthy || link.Unhealthy != 1 || !link.LastSync.After(lostAt) {
		t.Errorf("the link is %+v", link)
	}

	must(t, os.Rename(hidden, b.volume(primary, "gone")))
	b.synced(d, secondary)
	if replicas := measure().Replicas; replicas != nil {
		t.Errorf("after a complete round, got %+v", replicas)
	}
}

func TestFailedSnapshotCountsAgainstItsVolume(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	create(t, d, epoch(1), replicated("v1"))
	create(t, d, epoch(1), replicated("v2"))
	snapshot := driverhost.Snapshot{ID: "s1", Volume: replicated("v1")}
	must(t, failure(d.CreateSnapshot(t.Context(), driverhost.SnapshotRequest{Token: epoch(1), Snapshot: snapshot})))
	b.synced(d, secondary)

	must(t, os.Remove(b.path(primary, "snapshots", "snapshot-s1")))
	var stats driverhost.Stats
	eventually(t, "a round without the snapshot", func() bool {
		stats, _ = d.Stats(t.Context())
		return len(stats.Replicas) == 2
	})
	if !strings.Contains(stats.Replicas[0].Error, "snapshot-s1") || stats.Replicas[1].State != driverhost.ReplicaReplicating {
		t.Errorf("got %+v", stats.Replicas)
	}
}
