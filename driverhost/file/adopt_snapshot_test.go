package file_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestReleasedSnapshotIsAdoptedAfterAFailover(t *testing.T) {
	t.Parallel()
	b, v, other := newBackend(t, secondary), replicated("v1"), replicated("v2")
	d := b.open("a", primary)
	must(t, failure(d.WriteImage(t.Context(), imageFor(t, v, 1))))
	create(t, d, epoch(1), other)
	old := driverhost.SnapshotRequest{Token: epoch(1), Snapshot: driverhost.Snapshot{ID: "s1", Volume: v}}
	must(t, failure(d.CreateSnapshot(t.Context(), old)))
	must(t, d.UnmanageSnapshot(t.Context(), old))
	res, err := planned(t.Context(), d, epoch(2), primary, secondary, v, other)
	noneFailed(t, res, err)
	use(t, secondary, epoch(2), d)
	b.synced(d, primary)
	adopt := func(reference string, of driverhost.Volume) error {
		return failure(d.ManageSnapshot(t.Context(), driverhost.ManageSnapshotRequest{
			Token: epoch(2), Snapshot: driverhost.Snapshot{ID: "s2", Volume: of}, Reference: reference,
		}))
	}
	for want, err := range map[string]error{
		"not of v2": adopt("snapshot-s1", other), "only a name": adopt("volume-v1", v), "no such snapshot": adopt("snapshot-s9", v),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	for range 2 {
		must(t, adopt("snapshot-s1", v))
	}
	b.synced(d, primary)
	checkVolume(t, b.path(primary, "replicas", "snapshot-s2"), gib, 1)
	missing(t, b.path(primary, "replicas", "snapshot-s1"))
}
