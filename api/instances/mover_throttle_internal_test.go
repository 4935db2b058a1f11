package instances

import (
	"io"
	"testing"
)

func TestOnlyAnOverloadOfMostRequestsLowersTheLimit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		answers     []error // in turns
		servers     int
		wantLowered bool
	}{
		"all are turned away":        {[]error{ErrNotNow}, 200, true},
		"a third is turned away":     {[]error{ErrNotNow, nil, nil}, 200, false},
		"most get no answer":         {[]error{io.EOF, ErrUnavailable, nil}, 200, false},
		"two servers are never sent": {[]error{ErrNotNow}, 2, false},
	} {
		th := newThrottle(100)
		first := th.limit
		th.working = int(first)
		servers := make([]trackedServer, c.servers)
		for i := range servers {
			servers[i].request = &sentRequest{}
		}

		for i := range 200 {
			server := &servers[i%len(servers)]
			th.noteRequest(server, Evacuate)
			th.judgeAnswer(server.request, c.answers[i%len(c.answers)])
			th.review(&serviceHealth{})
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
	for range 100 {
		th.raise()
	}
	if th.limit < minFirstLimit {
		t.Errorf("the limit is %v after 100 successes, want at least %d", th.limit, minFirstLimit)
	}
}
