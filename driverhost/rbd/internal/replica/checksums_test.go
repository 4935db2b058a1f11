package replica_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// object returns an object with one chunk for each letter. A dot is a chunk of zeros.
func object(letters string) replica.Object {
	o := replica.Object{Exists: true}
	for _, letter := range bytes.ReplaceAll([]byte(letters), []byte("."), []byte{0}) {
		o.Checksums = append(o.Checksums, replica.Checksum(0, bytes.Repeat([]byte{letter}, replica.ChunkSize)))
	}
	return o
}

func TestHolesAndZerosCompareAsEqual(t *testing.T) {
	for name, c := range map[string]struct {
		source, replica replica.Object
		clone           bool
		wantEqual       bool
	}{
		"trailing zeros":                {source: object("a.."), replica: object("a"), wantEqual: true},
		"zeros and an absent object":    {source: object(".."), wantEqual: true},
		"zeros that hide a parent":      {source: object(".."), clone: true},
		"a discard that did not arrive": {replica: object("a")},
		"a truncated replica":           {source: object("ab"), replica: object("a")},
	} {
		if got := replica.Compare(c.source, c.replica, c.clone).Empty(); got != c.wantEqual {
			t.Errorf("%s: equal is %v, want %v", name, got, c.wantEqual)
		}
	}
}

func TestG17_AWriteHidesNoDamageBesideIt(t *testing.T) {
	// Chunk 0 was on its way, 1 is written again and again, 2 is damaged, and 3 has just been written.
	first := replica.Compare(object("abcd"), object("xxxd"), false)
	later := replica.Compare(object("aBcD"), object("abxd"), false)
	if got := first.Confirm(later).Chunks; !slices.Equal(got, []int{2}) {
		t.Errorf("got damage in chunks %v, want only in 2", got)
	}
}

func TestG17_RepairOverwritesNoNewerChunk(t *testing.T) {
	damage := replica.Compare(object("ab"), object("ax"), false)
	if !damage.Remains(object("Ax")) {
		t.Error("a write beside the damage prevents the repair")
	}
	if damage.Remains(object("aB")) {
		t.Error("a write over the damage does not prevent the repair")
	}
}

func TestRepairKeepsHoles(t *testing.T) {
	got := replica.Compare(object("ab..cd"), object("xxxxcxx"), false).Runs()
	want := []replica.Run{
		{First: 0, Count: 2},
		{First: 2, Count: 2, Zero: true},
		{First: 5, Count: 1},
		{First: 6, Count: 1, Zero: true},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestG17_DiscardedObjectsCountAsChanged(t *testing.T) {
	const absent, changed, clean = cls.ObjectAbsent, cls.ObjectChanged, cls.ObjectClean
	// Objects 0 and 1 stay as they are. 2 is written, 3 discarded, and 4 written and then discarded.
	got := replica.ChangedObjects([]cls.ObjectMap{
		cls.NewObjectMap(absent, changed, clean, changed, absent),
		cls.NewObjectMap(absent, clean, changed, clean, changed),
		cls.NewObjectMap(absent, clean, clean, absent, absent),
	})
	if want := []uint64{2, 3, 4}; !slices.Equal(got, want) {
		t.Errorf("got objects %v, want %v", got, want)
	}
}
