package file_test

import (
	"os"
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

	must(t, os.Rename(hidden, b.volume(primary, "gone")))
	b.synced(d, secondary)
	if replicas := measure().Replicas; replicas != nil {
		t.Errorf("after a complete round, got %+v", replicas)
	}
}
