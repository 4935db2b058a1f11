package instances

import (
	"testing"
	"time"
)

func TestOnlyFailuresOfSeveralProjectsSlowAllDown(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		failing         []string
		hasManyProjects bool
		wantLowered     bool
	}{
		"one of several": {[]string{"a"}, true, false},
		"several":        {[]string{"a", "b"}, true, true},
		"the only one":   {[]string{"a"}, false, true},
	} {
		th := newThrottle(100)
		first := th.limit
		th.working = int(first)
		th.hasManyProjects = c.hasManyProjects
		for i := range 20 {
			th.noteFailure(&sentRequest{sentAt: time.Now()}, c.failing[i%len(c.failing)])
		}
		if isLowered := th.limit < first; isLowered != c.wantLowered {
			t.Errorf("%s: the limit went from %v to %v", name, first, th.limit)
		}
	}
}

func TestTheLimitGrowsAgainAfterManyOverloads(t *testing.T) {
	t.Parallel()
	th := newThrottle(100)
	th.isFull = true
	for range 100 {
		th.working = int(th.limit)
		th.lower(minLimit)
		th.raise()
	}
	for range 1000 {
		th.raise()
	}
	if th.limit < minFirstLimit {
		t.Errorf("the limit is %v after 1,000 successes, want at least %d", th.limit, minFirstLimit)
	}
}
