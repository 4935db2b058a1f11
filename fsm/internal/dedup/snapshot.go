package dedup

import (
	"encoding/binary"

	"github.com/fxamacker/cbor/v2"
)

// Remembered ids are written as bytes, thousands of them in a record, because there may
// be millions.
const (
	idBytes      = 16 // an id and its answer
	idsInARecord = 4096
)

// Record is a part of a generation of request ids, in order of the ids.
type Record struct {
	Clock int64  `cbor:"1,keyasint,omitempty"`
	Age   int64  `cbor:"2,keyasint,omitempty"`
	Began int64  `cbor:"3,keyasint,omitempty"`
	Ended int64  `cbor:"4,keyasint,omitempty"`
	First bool   `cbor:"5,keyasint,omitempty"` // the first record of its generation
	IDs   []byte `cbor:"6,keyasint"`
}

// Records returns how many records [Set.Encode] writes.
func (s *Set) Records() int {
	count := 0
	for _, g := range s.generations {
		count += (g.ids.Len() + idsInARecord - 1) / idsInARecord
	}
	return count
}

// Encode writes the set as a sequence of records, with the oldest generation first.
func (s *Set) Encode(enc *cbor.Encoder) error {
	for _, g := range s.generations {
		if err := s.encodeGeneration(enc, g); err != nil {
			return err
		}
	}
	return nil
}

func (s *Set) encodeGeneration(enc *cbor.Encoder, g *generation) (err error) {
	rec := Record{Clock: s.clock, Age: s.age, Began: g.began, Ended: g.ended, First: true}
	left := g.ids.Len()
	g.ids.Scan(func(id uint64, a answer) bool {
		rec.IDs = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(rec.IDs, id), uint64(a))
		if left--; left > 0 && len(rec.IDs) < idsInARecord*idBytes {
			return true
		}
		err = enc.Encode(rec)
		rec.First = false
		rec.IDs = rec.IDs[:0]
		return err == nil
	})
	return err
}

// Restore adds the next record that [Set.Encode] has written. It returns false if the record is malformed.
func (s *Set) Restore(rec *Record) bool {
	lacksGeneration := !rec.First && len(s.generations) == 0
	if len(rec.IDs)%idBytes != 0 || lacksGeneration {
		return false
	}

	s.clock = rec.Clock
	s.age = rec.Age
	if rec.First {
		s.addGeneration(rec.Began, rec.Ended)
	}
	g := s.newest()
	for ids := rec.IDs; len(ids) > 0; ids = ids[idBytes:] {
		g.ids.Set(binary.BigEndian.Uint64(ids), answer(binary.BigEndian.Uint64(ids[8:])))
	}
	return true
}
