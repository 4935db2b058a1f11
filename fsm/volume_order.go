package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// firstOwnPlace is above the place of every imported record, which is a time: see [Arrange].
const firstOwnPlace = 1 << 52

// place returns the place in its list of a record that an entry creates.
func (s *State) place(m Meta) uint64 {
	if s.move.Imported {
		return firstOwnPlace + m.Index
	}
	return m.Index
}

// createdIn is the inverse of place: it returns the log index since which a record exists.
func (s *State) createdIn(place uint64) uint64 {
	switch {
	case !s.move.Imported:
		return place
	case place < firstOwnPlace:
		return s.move.Round
	}
	return place - firstOwnPlace
}

// nextIn returns the place of a new record in an order. That is the one of its entry, unless that has
// made several records: they take the following numbers, until the log has caught up.
func (s *State) nextIn(order tree.Map[uint64, string], m Meta) uint64 {
	if !s.has(ordersBatches) {
		return m.Index
	}
	newest, _, _ := order.Max()
	return max(s.place(m), newest+1)
}
