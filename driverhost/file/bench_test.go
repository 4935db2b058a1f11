package file_test

import (
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// The cost of a call must not depend on the number of snapshots at the site.
func BenchmarkCreateVolumeBesideSnapshots(b *testing.B) {
	for _, snapshots := range []int{0, 100_000} {
		b.Run(fmt.Sprint(snapshots), func(b *testing.B) {
			backend := newBackend(b, secondary)
			d := backend.quiet()
			create(b, d, epoch(1), replicated("v1"))
			for i := range snapshots {
				must(b, os.WriteFile(backend.path(primary, "snapshots", fmt.Sprintf("snapshot-%d", i)), nil, 0o400))
			}
			for i := 0; b.Loop(); i++ {
				sn := driverhost.Snapshot{ID: fmt.Sprintf("new-%d", i), Volume: replicated("v1")}
				must(b, failure(d.CreateSnapshot(b.Context(), driverhost.SnapshotRequest{Token: epoch(1), Snapshot: sn})))
				create(b, d, epoch(1), replicated(fmt.Sprintf("new-%d", i)))
			}
		})
	}
}

// In a last round, every volume that was read since its site was closed costs the same,
// however large it is.
func BenchmarkLastRoundOfWhatIsRead(b *testing.B) {
	for _, mib := range []int{1, 256} {
		b.Run(fmt.Sprintf("%d MiB", mib), func(b *testing.B) {
			backend := newBackend(b, secondary)
			d := backend.quiet()
			v := replicated("v1")
			create(b, d, epoch(1), v)
			for i := range mib << 20 / block {
				write(b, backend.volume(primary, v.ID), int64(i*block), pattern(1))
			}
			old := time.Now().Add(-time.Hour)
			must(b, os.Chtimes(backend.volume(primary, v.ID), old, old))
			demote := driverhost.DemoteRequest{Token: epoch(2), ID: "p", From: primary, Target: secondary, Volumes: []driverhost.Volume{v}}
			must(b, d.Demote(b.Context(), demote))
			for b.Loop() {
				must(b, d.Demote(b.Context(), demote))
			}
		})
	}
}

var manyVolumes = flag.Int("volumes", 10_000, "number of volumes in BenchmarkFailoverOfMany")

// Each failover finds the volumes of the one before still in place at its target.
func BenchmarkFailoverOfMany(b *testing.B) {
	for name, planned := range map[string]bool{"planned": true, "forced": false} {
		b.Run(name, func(b *testing.B) {
			d := newBackend(b, secondary).quiet()
			req := manyReplicated(b, d, *manyVolumes)
			req.Planned = planned
			d.OnSync((*os.File).Sync)
			for b.Loop() {
				changeSides(b, d, req)
			}
		})
	}
}
