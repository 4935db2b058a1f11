package driverhost

import (
	"slices"
	"testing"
	"time"
)

func TestPastLag(t *testing.T) {
	t.Parallel()
	begin := time.Date(2026, 11, 22, 3, 12, 50, 0, time.UTC)
	var p pastLag
	for _, m := range []struct{ after, lag time.Duration }{
		{0, 2 * time.Second}, {4 * time.Second, time.Second}, // the longest one of a minute counts
		{20 * time.Second, -1}, {3 * time.Minute, 5 * time.Second}, // two minutes are unknown
		{3*time.Minute - time.Second, 7 * time.Second}, // the clock has gone back
	} {
		p.note(begin.Add(m.after), m.lag)
	}
	if want := []time.Duration{2 * time.Second, -1, -1, 7 * time.Second}; !slices.Equal(p.most, want) {
		t.Errorf("got %v, want %v", p.most, want)
	}
	p.note(begin.Add(24*time.Hour), time.Minute)
	if len(p.most) != lagMinutes || p.most[0] != -1 || p.most[lagMinutes-1] != time.Minute {
		t.Errorf("a day later: %v", p.most)
	}
}
