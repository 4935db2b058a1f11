package rbd_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"
)

// The writes of a volume are numbered from 1. Consecutive writes go to different RADOS objects,
// each of which holds a ring of records. Ceph copies and rolls back an image object by object, so
// a mixture of two moments leaves a gap in the numbers.
const (
	sequenceObjects  = 4
	recordsPerObject = 128
	recordSize       = 512
)

// sequenceContent is the ring of each object.
type sequenceContent [sequenceObjects][recordsPerObject * recordSize]byte

// recordPosition returns where write n goes.
func recordPosition(n int) (ring, offset int) {
	return n % sequenceObjects, n / sequenceObjects % recordsPerObject * recordSize
}

// sequenceRecord returns the bytes of write n. They name the volume, to expose swapped images.
func sequenceRecord(volume string, n int) []byte {
	unit := binary.BigEndian.AppendUint32(nil, uint32(n))
	unit = append(unit, volume...)
	return bytes.Repeat(unit, recordSize/len(unit)+1)[:recordSize]
}

// contentAfter returns what the writes 1 to last leave in a volume.
func contentAfter(volume string, last int) *sequenceContent {
	content := new(sequenceContent)
	for n := max(1, last-sequenceObjects*recordsPerObject); n <= last; n++ {
		ring, offset := recordPosition(n)
		copy(content[ring][offset:], sequenceRecord(volume, n))
	}
	return content
}

// sequenceState says which writes an image holds.
type sequenceState struct {
	newest int  // the highest number; 0 if the image is empty
	exact  bool // the content is exactly what the writes 1 to newest leave
}

func (c *sequenceContent) state(volume string) sequenceState {
	newest := 0
	for ring := range c {
		for record := range slices.Chunk(c[ring][:], recordSize) {
			newest = max(newest, int(binary.BigEndian.Uint32(record)))
		}
	}
	return sequenceState{newest: newest, exact: *c == *contentAfter(volume, newest)}
}

// writeTimes brackets the moment at which a write became durable.
type writeTimes struct{ began, acknowledged time.Time }

// writeHistory lists the acknowledged writes of a volume. Write n has the index n-1.
type writeHistory []writeTimes

// countBefore returns how many writes were acknowledged before t.
func (h writeHistory) countBefore(t time.Time) int {
	n, _ := slices.BinarySearchFunc(h, t, func(w writeTimes, t time.Time) int { return w.acknowledged.Compare(t) })
	return n
}

// checkRecovery returns an error unless an image holds an exact prefix of the history, with every
// write that was acknowledged before the reported recovery point.
func (h writeHistory) checkRecovery(got sequenceState, reported time.Time) error {
	switch want := h.countBefore(reported); {
	case !got.exact:
		return fmt.Errorf("torn: has write %d, but not exactly the writes before it", got.newest)
	case got.newest > len(h)+1: // one write may have been in flight
		return fmt.Errorf("has write %d, but only %d were acknowledged", got.newest, len(h))
	case got.newest < want:
		excess := reported.Sub(h[got.newest].acknowledged)
		return fmt.Errorf("lost %v more than reported: ends at write %d, want at least %d", excess, got.newest, want)
	}
	return nil
}

func TestSequenceCheckerDetectsDamage(t *testing.T) {
	const volume = "one"
	// Write n is acknowledged at second n. The rings have wrapped, and 10 writes are reported as lost.
	var history writeHistory
	for n := range int64(1000) {
		history = append(history, writeTimes{began: time.Unix(n, 0), acknowledged: time.Unix(n+1, 0)})
	}
	reported := time.Unix(990, 1)
	damaged := func(damage func(*sequenceContent)) *sequenceContent {
		content := contentAfter(volume, 1000)
		damage(content)
		return content
	}
	ring, offset := recordPosition(900)

	for name, c := range map[string]struct {
		content *sequenceContent
		valid   bool
	}{
		"all writes":          {contentAfter(volume, 1000), true},
		"the write in flight": {contentAfter(volume, 1001), true},
		"the reported loss":   {contentAfter(volume, 990), true},
		"one more write lost": {contentAfter(volume, 989), false},
		"all zeros":           {new(sequenceContent), false},
		"a write never made":  {contentAfter(volume, 1002), false},
		"another volume":      {contentAfter("two", 1000), false},
		"one older object":    {damaged(func(c *sequenceContent) { c[1] = contentAfter(volume, 995)[1] }), false},
		"one missing write":   {damaged(func(c *sequenceContent) { clear(c[ring][offset:][:recordSize]) }), false},
		"one flipped bit":     {damaged(func(c *sequenceContent) { c[ring][offset+100] ^= 1 }), false},
	} {
		err := history.checkRecovery(c.content.state(volume), reported)
		if (err == nil) != c.valid {
			t.Errorf("%s: got %v, want valid: %v", name, err, c.valid)
		}
	}
}
