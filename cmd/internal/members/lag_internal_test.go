package members

import (
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
)

func TestADayOfLagsKeepsPeaksAndGapsAndNothingOlder(t *testing.T) {
	t.Parallel()
	const s = time.Second
	d := lagRing{time.Minute, make([]lagSlot, lagMinutes)}
	at := time.Date(2026, 1, 1, 23, 59, 30, 0, time.UTC)
	d.merge(at, time.Minute, []time.Duration{-1, 9 * s, 0})
	d.merge(at, time.Minute, []time.Duration{s, -1}) // another member has seen less
	d.merge(at.Add(3*time.Minute), time.Minute, []time.Duration{2 * s})
	if got, want := d.read(at.Add(4*time.Minute)), []time.Duration{9 * s, 0, -1, -1, 2 * s, -1}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	at = at.Add(24*time.Hour - time.Minute)
	d.merge(at, time.Minute, []time.Duration{s})
	if got := d.read(at); len(got) != lagMinutes || slices.Max(got) != 2*s || got[lagMinutes-1] != s {
		t.Errorf("a day later: %d minutes, up to %s", len(got), slices.Max(got))
	}
	if got := d.read(at.Add(24 * time.Hour)); got != nil {
		t.Errorf("two days later: %v", got)
	}
}

func TestBorrowedMinutesAreDatedByTheOwnClock(t *testing.T) {
	t.Parallel()
	theirs := time.Now().Add(-time.Hour)
	for _, until := range []time.Time{theirs, {}} { // 0.3.0 sends none
		m := measurements{Now: theirs, ByCluster: map[string][]api.Replication{"c": {{Host: "node1@files", At: theirs, PastUntil: until}}}}
		if got := m.of("c", "node1")[0].PastUntil; !got.Equal(theirs.Add(time.Hour)) {
			t.Errorf("got %s for %s on a clock that is an hour late", got, until)
		}
	}
}
