package cls_test

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"syscall"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

func entry(tag, number uint64, event []byte) []byte {
	encoded := append(binary.LittleEndian.AppendUint64(nil, 0x3141592653589793), 1)
	encoded = binary.LittleEndian.AppendUint64(encoded, number)
	encoded = binary.LittleEndian.AppendUint64(encoded, tag)
	encoded = append(encoded, sized(event)...)
	return binary.LittleEndian.AppendUint32(encoded, ^crc32.Update(^uint32(0), crc32.MakeTable(crc32.Castagnoli), encoded))
}

// event encodes the start or the end of the operation 7.
func event(kind uint32, result syscall.Errno) []byte {
	fields := binary.LittleEndian.AppendUint32(nil, kind)
	fields = binary.LittleEndian.AppendUint64(fields, 7)
	fields = binary.LittleEndian.AppendUint64(fields, 7)
	fields = binary.LittleEndian.AppendUint32(fields, -uint32(result))
	return append([]byte{5, 1}, sized(fields)...)
}

const (
	operationEnd   = 3
	snapshotCreate = 4
	resize         = 11
)

func TestEndOfAJournalIsKnownOnlyAfterAnIntactEntry(t *testing.T) {
	last := entry(2, 4, []byte("write"))
	write := entry(2, 8, last) // a guest has written the bytes of an entry
	for name, test := range map[string]struct {
		data    []byte
		entries uint64 // of the last position; 0 if the end is unknown
	}{
		"padded":         {slices.Concat(last[9:], last, make([]byte, 100)), 5},
		"nested":         {write, 9},
		"cut and nested": {write[1:], 0},
		"torn":           {slices.Concat(last, write[:30]), 0},
		"only padding":   {make([]byte, 100), 0},
	} {
		var got uint64
		if entries, reachEnd := cls.JournalEntries(test.data); reachEnd {
			got = entries[len(entries)-1].Position.Entries
		}
		if got != test.entries {
			t.Errorf("%s: the journal ends after %d entries, want %d", name, got, test.entries)
		}
	}
}

func TestOnlyTimedOutSnapshotsAreRepaired(t *testing.T) {
	timedOut := event(operationEnd, syscall.ETIMEDOUT)
	untouched := slices.Concat(
		entry(1, 1, timedOut), // of a resize
		entry(2, 1, event(operationEnd, syscall.EIO)),
		entry(3, 1, slices.Concat([]byte("a guest's data"), entry(3, 1, timedOut))),
	)
	var found cls.TimedOutOperations
	found.Add("ends", slices.Concat(untouched, entry(3, 5, timedOut)))
	found.Add("starts", slices.Concat(entry(1, 0, event(resize, 0)), entry(2, 0, event(snapshotCreate, 0)), entry(3, 4, event(snapshotCreate, 0))))

	got := found.Patches()
	want := entry(3, 5, event(operationEnd, syscall.EEXIST))
	if len(got) != 1 || got[0].Object != "ends" || got[0].Offset != len(untouched) || !slices.Equal(got[0].Data, want) {
		t.Errorf("got %+v", got)
	}
}
