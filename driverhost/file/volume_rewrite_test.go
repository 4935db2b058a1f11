package file_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// imageFor returns a request to write an image of one block.
func imageFor(t *testing.T, v driverhost.Volume, seed byte) driverhost.ImageRequest {
	t.Helper()
	path := filepath.Join(t.TempDir(), "image")
	must(t, os.WriteFile(path, pattern(seed), 0o600))
	return driverhost.ImageRequest{Token: epoch(1), Volume: v, Path: path}
}

func TestRewrittenVolumeReachesItsReplicaWithoutOldBytes(t *testing.T) {
	t.Parallel()
	b, v := newBackend(t, secondary), replicated("v1")
	d := b.open("a", primary)
	image := imageFor(t, v, 1)
	must(t, failure(d.WriteImage(t.Context(), image)))
	snapshot := driverhost.SnapshotRequest{Token: epoch(1), Snapshot: driverhost.Snapshot{ID: "s1", Volume: v}}
	must(t, failure(d.CreateSnapshot(t.Context(), snapshot)))
	image.Replace = true
	for _, rewrite := range []func() error{
		func() error { return failure(d.WriteImage(t.Context(), image)) },
		func() error { return failure(d.RevertVolume(t.Context(), snapshot)) },
	} {
		write(t, b.volume(primary, v.ID), 3*block, pattern(2))
		b.synced(d, secondary)
		must(t, rewrite())
		b.synced(d, secondary)
		checkVolume(t, b.volume(primary, v.ID), gib, 1)
		same(t, b.replica(secondary, v.ID), b.path(primary, "snapshots", "snapshot-s1"))
	}
}

type endedLease struct{}

func (endedLease) Deadline() (time.Duration, <-chan struct{}) { return 0, nil }

func TestRefusedRewriteKeepsTheVolume(t *testing.T) {
	t.Parallel()
	b, v := newBackend(t), replicated("v1")
	d := b.quiet()
	must(t, failure(d.WriteImage(t.Context(), imageFor(t, v, 1))))
	large := imageFor(t, v, 2)
	must(t, os.Truncate(large.Path, gib+1))
	late := driverhost.WithDeadline(t.Context(), endedLease{})
	absent := driverhost.SnapshotRequest{Token: epoch(1), Snapshot: driverhost.Snapshot{ID: "s1", Volume: v}}
	wantErr(t, failure(d.WriteImage(late, imageFor(t, v, 2))), driverhost.ErrLeaseEnded)
	wantErr(t, failure(d.RevertVolume(t.Context(), absent)), os.ErrNotExist)
	if _, err := d.WriteImage(t.Context(), large); err == nil || !strings.Contains(err.Error(), "more than") {
		t.Errorf("an image that is too large: %v", err)
	}
	checkVolume(t, b.volume(primary, v.ID), gib, 1)
	if left, err := os.ReadDir(b.path(primary, "copying")); err != nil || len(left) > 0 {
		t.Errorf("leftover files: %v, %v", left, err)
	}
}
