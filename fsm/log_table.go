package fsm

import (
	"cmp"
	"unique"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A snapshot is a CBOR sequence (RFC 8742): a preamble, the sections, and an end marker.
// A section is a head and its records in key order. Derived data, such as orders and
// indexes, is not written.

// section is the part of a snapshot with one kind of record.
type section struct {
	number   uint8 // never changes and is never reused
	count    int   // of the records that write writes
	optional bool  // left out if it is empty, as in snapshots that are older than the section
	write    writeRecords
	read     readRecords
}

type (
	writeRecords func(*cbor.Encoder) error
	readRecords  func(dec *cbor.Decoder, count uint64) error
)

// sectionOf returns the section with the records of a tree. Put adds a record that was read to
// the tree and to its indexes.
func sectionOf[K cmp.Ordered, V any](number uint8, m tree.Map[K, *V], put func(*V)) section {
	return section{
		number: number, count: m.Len(), optional: number > sectionEnd,
		write: writeEach(m, func(v *V) any { return v }), read: readEach(put),
	}
}

// writeEach writes the values of a tree in the form that stored gives them.
func writeEach[K cmp.Ordered, V any](m tree.Map[K, V], stored func(V) any) writeRecords {
	return func(enc *cbor.Encoder) (err error) {
		m.Scan(func(_ K, v V) bool {
			err = enc.Encode(stored(v))
			return err == nil
		})
		return err
	}
}

func readEach[V any](put func(*V)) readRecords {
	return readChecked(func(v *V) error { put(v); return nil })
}

// readChecked reads records until put rejects one.
func readChecked[V any](put func(*V) error) readRecords {
	return func(dec *cbor.Decoder, count uint64) error {
		for range count {
			v := new(V)
			if err := dec.Decode(v); err != nil {
				return err
			}
			if err := put(v); err != nil {
				return err
			}
		}
		return nil
	}
}

// table declares one kind of record. It is a struct with the tree of these records and the
// indexes that follow from them.
type table interface {
	// copyFrom makes the table a copy of the one in s, with which it shares no mutable memory.
	copyFrom(s *State)
	// sections says how a snapshot holds the records. The table is a part of s.
	sections(s *State) []section
}

// sectionEnd is the number of the end marker. The sections with greater numbers came later.
const sectionEnd = 12

// KeyValue is one entry of a record's metadata.
type KeyValue struct {
	Key   string `cbor:"1,keyasint"`
	Value string `cbor:"2,keyasint"`
	Null  bool   `cbor:"3,keyasint,omitempty"` // the value is null, which Cinder accepts for extra specs
}

// deref returns a copy of a record that a tree lookup returned, which the caller may
// keep.
func deref[V any](v *V, _ bool) (V, bool) {
	if v == nil {
		var zero V
		return zero, false
	}
	return *v, true
}

// intern returns the shared copy of a string that many records hold, such as a host.
// Without it, a million volumes would keep a million copies.
func intern(v string) string {
	if v == "" {
		return ""
	}
	return unique.Make(v).Value()
}
