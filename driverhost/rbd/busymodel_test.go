package rbd_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
)

// The layout of a tracked volume. All other bytes are zeros.
const (
	objectSize = 4 << 20

	ringDistance = 32 * objectSize // leaves room for bulk data
	bulkSize     = 1 << 20         // at the start of each object between the rings
	bulkByte     = 0xff

	// The clients write, discard and zero a window at the start of each of two objects.
	changedStart   = (sequenceObjects-1)*ringDistance + objectSize
	changedObjects = 2
	windowSize     = 512 << 10

	// discardGranularity is librbd's default. It skips what a discard covers of such a block only in part.
	discardGranularity = 64 << 10
)

func isBulkObject(start int64) bool {
	return start < (sequenceObjects-1)*ringDistance && start%ringDistance != 0
}

type changeKind int

const (
	changeWrite changeKind = iota
	changeDiscard
	changeWriteZeroes // librbd makes a hole, to the byte
)

// change is what a client does before one of its numbered writes.
type change struct {
	kind       changeKind
	start, end int64
	fill       byte // only for changeWrite; a buffer of zeros is an ordinary write
}

// changeBefore returns the change before write n of the volume with a seed.
func changeBefore(seed uint64, n int) change {
	random := rand.New(rand.NewPCG(seed, uint64(n)))
	window := changedStart + random.Int64N(changedObjects)*objectSize
	if n <= changedObjects { // so that the few changes of an idle volume also hit data
		window = changedStart + int64(n-1)*objectSize
		return change{kind: changeWrite, start: window, end: window + windowSize, fill: byte(n)}
	}

	alignment := []int64{1, 512, 4096, discardGranularity}[random.IntN(4)]
	c := change{start: window + random.Int64N(windowSize/alignment)*alignment}
	length := (1 + random.Int64N(windowSize/4/alignment)) * alignment
	c.end = min(c.start+length, window+windowSize)
	switch kind := random.IntN(10); {
	case kind < 5:
		c.fill = byte(1 + n%250)
		return c
	case kind < 6:
		return c
	case kind < 8:
		c.kind = changeDiscard
	default:
		c.kind = changeWriteZeroes
	}

	// librbd removes a whole object, truncates one whose end is zeroed, and otherwise punches a hole.
	switch random.IntN(12) {
	case 0:
		c.start = window
		c.end = window + objectSize
	case 1:
		c.end = window + objectSize
	case 2:
		c.start = changedStart + c.start - window
		c.end = changedStart + objectSize + c.end - window
	}
	return c
}

// within returns which bytes of an object the change sets to its fill, as offsets in that object.
func (c change) within(object int64) (from, to int64) {
	start := c.start
	end := c.end
	if c.kind == changeDiscard {
		start = (start + discardGranularity - 1) / discardGranularity * discardGranularity
		end = end / discardGranularity * discardGranularity
	}
	from = min(max(start-object, 0), windowSize)
	to = min(max(end-object, from), windowSize)
	return from, to
}

func fillBytes(data []byte, fill byte) {
	if len(data) > 0 {
		data[0] = fill
	}
	for done := 1; done < len(data); done *= 2 {
		copy(data[done:], data[:done])
	}
}

// volumeModel computes every byte that a volume has after one of its writes.
type volumeModel struct {
	name   string
	seed   uint64 // 0 if the clients make no changes
	newest int    // the number of that write

	// The bulk data came at some time after write bulkAfter, and before write bulkBefore. Each is 0 if unknown.
	bulkAfter, bulkBefore int

	// staleFrom is the first write whose change may have left old bytes instead of a hole, or 0 for none.
	staleFrom int
}

func (m volumeModel) isChanged(object int64) bool {
	return m.seed != 0 && object >= changedStart && object < changedStart+changedObjects*objectSize
}

// content puts the bytes of an object into a buffer of that size.
func (m volumeModel) content(object int64, buffer []byte) {
	clear(buffer)
	switch {
	case m.isChanged(object):
		for n := 1; n <= m.newest; n++ {
			c := changeBefore(m.seed, n)
			from, to := c.within(object)
			fillBytes(buffer[from:to], c.fill)
		}
	case isBulkObject(object):
		if m.bulkBefore != 0 && m.bulkBefore <= m.newest {
			fillBytes(buffer[:bulkSize], bulkByte)
		}
	case object < changedStart:
		copy(buffer, contentAfter(m.name, m.newest)[object/ringDistance][:])
	}
}

// check compares an object with its [volumeModel.content], and returns an error for a byte that
// nothing explains. It also counts the old bytes that it has excused.
func (m volumeModel) check(object int64, got, want []byte) (stale int, err error) {
	if bytes.Equal(got, want) {
		return 0, nil
	}
	inFlight := m.inFlight(object)
	inFlightFrom, inFlightTo := inFlight.within(object)
	if isBulkObject(object) && inFlight.fill == bulkByte {
		inFlightFrom = 0
		inFlightTo = bulkSize
	}
	isStale := m.staleBytes(object, got)
	for i := range int64(len(got)) {
		switch {
		case got[i] == want[i]:
		case i >= inFlightFrom && i < inFlightTo && got[i] == inFlight.fill:
		case i < int64(len(isStale)) && isStale[i]:
			stale++
		default:
			return 0, fmt.Errorf("byte %d is %#x after write %d, want %#x", object+i, got[i], m.newest, want[i])
		}
	}
	return stale, nil
}

// inFlight returns what may have been written to an object after the newest write, wholly or in part.
func (m volumeModel) inFlight(object int64) change {
	switch {
	case m.isChanged(object):
		return changeBefore(m.seed, m.newest+1)
	case isBulkObject(object) && m.bulkAfter != 0 && m.bulkAfter <= m.newest:
		return change{fill: bulkByte}
	}
	return change{}
}

// staleBytes returns for each byte of a window whether it is an earlier byte of a recent hole.
func (m volumeModel) staleBytes(object int64, got []byte) []bool {
	if m.staleFrom == 0 || !m.isChanged(object) {
		return nil
	}
	wasWritten := make([]bool, windowSize)
	isStale := make([]bool, windowSize)
	for n := 1; n <= m.newest; n++ {
		c := changeBefore(m.seed, n)
		from, to := c.within(object)
		for i := from; i < to; i++ {
			if c.kind == changeWrite {
				wasWritten[i] = wasWritten[i] || got[i] == c.fill
			}
			isStale[i] = wasWritten[i] && c.kind != changeWrite && n >= m.staleFrom
		}
	}
	return isStale
}

func TestVolumeModelDetectsDamage(t *testing.T) {
	const object = changedStart
	contentOf := func(m volumeModel, newest int) []byte {
		m.newest = newest
		content := make([]byte, objectSize)
		m.content(object, content)
		return content
	}
	// The newest change makes a hole in data, and the one in flight writes elsewhere in the object.
	exact := volumeModel{name: "one", seed: 1, newest: changedObjects}
	var hole, next int64
	for found := false; !found; {
		exact.newest++
		last := changeBefore(exact.seed, exact.newest)
		inFlight := changeBefore(exact.seed, exact.newest+1)
		var holeEnd, nextEnd int64
		hole, holeEnd = last.within(object)
		next, nextEnd = inFlight.within(object)
		found = last.kind != changeWrite && hole < holeEnd && inFlight.fill != 0 && next < nextEnd && nextEnd <= hole &&
			contentOf(exact, exact.newest-1)[hole] != 0 && contentOf(exact, exact.newest)[next] != 0
	}
	unverified := exact
	verified := exact
	unverified.staleFrom = exact.newest
	verified.staleFrom = exact.newest + 1
	withByte := func(at int64, value byte) []byte {
		content := contentOf(exact, exact.newest)
		content[at] = value
		return content
	}

	for name, c := range map[string]struct {
		model volumeModel
		got   []byte
		valid bool
	}{
		"all changes":                     {exact, contentOf(exact, exact.newest), true},
		"the change in flight":            {exact, contentOf(exact, exact.newest+1), true},
		"old bytes in a hole":             {exact, contentOf(exact, exact.newest-1), false},
		"old bytes in an unverified hole": {unverified, contentOf(exact, exact.newest-1), true},
		"old bytes in a verified hole":    {verified, contentOf(exact, exact.newest-1), false},
		"a byte never written in a hole":  {unverified, withByte(hole, 0xfe), false},
		"a zero in live data":             {unverified, withByte(next, 0), false},
		"a byte behind the window":        {unverified, withByte(objectSize-1, 1), false},
	} {
		_, err := c.model.check(object, c.got, contentOf(exact, exact.newest))
		if (err == nil) != c.valid {
			t.Errorf("%s: got %v, want valid: %v", name, err, c.valid)
		}
	}
}
