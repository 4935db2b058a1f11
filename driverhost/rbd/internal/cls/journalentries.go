package cls

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"syscall"
)

// An entry in an object of a journal has a preamble, a version, its number, its tag, an event with its length,
// and a checksum. Zeros may follow it.
const (
	entryPreamble = "\x93\x97\x58\x53\x26\x59\x41\x31"
	eventAt       = len(entryPreamble) + 1 + 8 + 8 + 4
	checksumSize  = 4
)

// The types of events.
const (
	eventOperationEnd   = 3
	eventSnapshotCreate = 4
	eventSnapshotRemove = 5
)

// JournalEntry is one entry of an image's journal.
type JournalEntry struct {
	Position Position // of a client that has committed the entry
	Offset   int      // in the parsed data
	Encoded  []byte
}

// JournalEntries returns the intact entries in a part of a journal's object. It also reports whether only
// padding follows the last one.
func JournalEntries(data []byte) (entries []JournalEntry, reachEnd bool) {
	end := 0
	for at := 0; ; {
		skipped := bytes.Index(data[at:], []byte(entryPreamble))
		if skipped < 0 {
			break
		}
		at += skipped
		entry, isIntact := parseEntry(data[at:])
		if !isIntact {
			at++
			continue
		}
		entry.Offset = at
		entries = append(entries, entry)
		at += len(entry.Encoded)
		end = at
	}
	isPadding := len(bytes.TrimLeft(data[end:], "\x00")) == 0
	return entries, len(entries) > 0 && isPadding
}

func parseEntry(data []byte) (entry JournalEntry, isIntact bool) {
	d := &decoder{data: data}
	d.take(len(entryPreamble))
	version := d.uint8()
	entry.Position.Entries = d.uint64() + 1
	entry.Position.Tag = d.uint64()
	event := d.take(d.length())
	checksum := d.uint32()
	if d.err != nil || version != 1 {
		return entry, false
	}
	entry.Encoded = data[:eventAt+len(event)+checksumSize]
	return entry, checksum == entryChecksum(entry.Encoded)
}

// entryChecksum returns the CRC-32C of all but the checksum, as Ceph computes it: without the usual inversions.
func entryChecksum(encoded []byte) uint32 {
	return ^crc32.Update(^uint32(0), crc32.MakeTable(crc32.Castagnoli), encoded[:len(encoded)-checksumSize])
}

// operationID identifies an operation, such as the creation of a snapshot, in a journal.
type operationID struct{ tag, number uint64 }

// operationEvent is the start or the end of an operation.
type operationEvent struct {
	id     operationID
	kind   uint32
	result int32 // only of an end
}

// resultAt is where the entry for the end of an operation has its result: after the event's versions, length
// and type, and twice the operation's number.
const resultAt = eventAt + 2 + 4 + 4 + 8 + 8

func (e JournalEntry) operationEvent() (event operationEvent) {
	d := &decoder{data: e.Encoded[eventAt:]}
	d.structure(1, func(d *decoder) {
		event.kind = d.uint32()
		event.id = operationID{tag: e.Position.Tag, number: d.uint64()}
		if event.kind == eventOperationEnd {
			d.uint64() // the number again
			event.result = int32(d.uint32())
		}
	})
	return event
}

// JournalPatch replaces a part of an object of a journal.
type JournalPatch struct {
	Object string
	Offset int
	Data   []byte
}

// TimedOutOperations finds the creations and removals of snapshots that a journal records as timed out.
// rbd-mirror stops at such an entry for ever. The zero value is ready to use.
type TimedOutOperations struct {
	kinds map[operationID]uint32
	ends  map[operationID]JournalPatch
}

// Add searches a whole object of the journal. The start and the end of an operation are in different objects.
func (t *TimedOutOperations) Add(object string, data []byte) {
	if t.kinds == nil {
		t.kinds = map[operationID]uint32{}
		t.ends = map[operationID]JournalPatch{}
	}
	entries, _ := JournalEntries(data)
	for _, entry := range entries {
		event := entry.operationEvent()
		switch {
		case event.kind == eventSnapshotCreate, event.kind == eventSnapshotRemove:
			t.kinds[event.id] = event.kind
		case event.kind == eventOperationEnd && event.result == -int32(syscall.ETIMEDOUT):
			t.ends[event.id] = JournalPatch{Object: object, Offset: entry.Offset, Data: slices.Clone(entry.Encoded)}
		}
	}
}

// Patches returns the changes that give those operations a result which rbd-mirror accepts. It then skips a
// creation, and completes a removal. Either way the replica lacks the snapshot, as the source does.
func (t *TimedOutOperations) Patches() (patches []JournalPatch) {
	accepted := map[uint32]int32{eventSnapshotCreate: -int32(syscall.EEXIST), eventSnapshotRemove: 0}
	for id, patch := range t.ends {
		result, isOfSnapshot := accepted[t.kinds[id]]
		if !isOfSnapshot {
			continue
		}
		binary.LittleEndian.PutUint32(patch.Data[resultAt:], uint32(result))
		binary.LittleEndian.PutUint32(patch.Data[len(patch.Data)-checksumSize:], entryChecksum(patch.Data))
		patches = append(patches, patch)
	}
	return patches
}
