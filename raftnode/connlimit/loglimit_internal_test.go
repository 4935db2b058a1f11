package connlimit

import (
	"testing"
	"time"
)

func TestLimiterLetsOnePassPerInterval(t *testing.T) {
	t.Parallel()
	l := LogLimit{Every: time.Second, Most: 1}
	start := time.Unix(0, 0)
	for i, want := range []struct {
		at         time.Duration
		suppressed int
		ok         bool
	}{{
		at:         0,
		suppressed: 0,
		ok:         true,
	}, {
		at:         1,
		suppressed: 0,
		ok:         false,
	}, {
		at:         2,
		suppressed: 0,
		ok:         false,
	}, {
		at:         time.Second,
		suppressed: 2,
		ok:         true,
	}, {
		at:         3 * time.Second,
		suppressed: 0,
		ok:         true,
	}} {
		suppressed, ok := l.Allow(start.Add(want.at))
		if suppressed != want.suppressed || ok != want.ok {
			t.Errorf("event %d: got %d, %v", i, suppressed, ok)
		}
	}
}
