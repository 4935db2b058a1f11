package sim

import (
	"slices"
	"testing"
	"testing/synctest"
)

// TestASeedNamesItsEvents runs histories twice. The random choices for an event must
// depend only on the seed, not on the outcome of earlier events. Running a failed seed
// again then tries the same events.
func TestASeedNamesItsEvents(t *testing.T) {
	t.Parallel()
	count := int64(4)
	length := *events
	if testing.Short() {
		count = 1
		length = shortHistory
	}
	for seed := range count {
		once := eventsOf(t, seed, length)
		again := eventsOf(t, seed, length)
		if len(once) == 0 || !slices.Equal(once, again) {
			i := 0
			for i < min(len(once), len(again)) && once[i] == again[i] {
				i++
			}
			t.Errorf("seed %d: %d events, then %d, the first %d of them the same", seed, len(once), len(again), i)
		}
	}
}

// eventsOf returns the events of a history.
func eventsOf(t *testing.T, seed int64, length int) (drawn []string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := newStory(t, seed, nil, func(*Options) {})
		s.events = length
		s.run()
		drawn = s.drawn
	})
	return drawn
}
