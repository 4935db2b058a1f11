package replica_test

import (
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

func TestNearExtentsAreMerged(t *testing.T) {
	t.Parallel()
	got := replica.MergeExtents([]replica.Extent{{30, 40}, {0, 10}, {2, 4}, {20, 20}, {12, 15}, {43, 44}}, 2)
	if want := []replica.Extent{{0, 15}, {30, 40}, {43, 44}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestEveryExtentOfAnImageIsFoundInItsObjects(t *testing.T) {
	t.Parallel()
	const objects, size = 6, 6 * 8
	for _, s := range []replica.Striping{{ObjectSize: 8, Unit: 8, Count: 1}, {ObjectSize: 8, Unit: 2, Count: 3}} {
		for start := range uint64(size) {
			for end := start; end <= size; end++ {
				var got, want []uint64
				for at := start; at < end; at++ {
					want = append(want, at)
				}
				for object := range uint64(objects) {
					for _, piece := range s.Pieces(s.InObject(object, replica.Extent{Start: start, End: end}), 3) {
						for n := range piece.Len() {
							got = append(got, s.InImage(object, piece.Start)+n)
						}
					}
				}
				slices.Sort(got)
				if !slices.Equal(got, want) {
					t.Fatalf("%+v: got the bytes %v, want %v", s, got, want)
				}
			}
		}
	}
}
