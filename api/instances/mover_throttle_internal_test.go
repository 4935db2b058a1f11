package instances

import (
	"io"
	"testing"
	"testing/synctest"
	"time"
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

func TestEarlierSuccessesDoNotHideAnOverloadByTheLastServers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		th := newThrottle(100)
		send := func(servers int, answer error) {
			th.working = servers
			for range servers {
				server := &trackedServer{request: &sentRequest{}}
				th.noteRequest(server, Evacuate)
				th.judgeAnswer(server.request, answer)
			}
			th.review(&serviceHealth{})
		}

		send(200, nil)
		th.raise()
		time.Sleep(time.Second)
		send(30, ErrNotNow)
		if th.limit < 200 {
			t.Errorf("the limit is %v after one burst of refusals, want 200", th.limit)
		}
		time.Sleep(slowWait)
		send(30, ErrNotNow)
		if th.limit != 15 {
			t.Errorf("the limit is %v after all of the last 30 servers were turned away, want 15", th.limit)
		}

		// Those servers may also be broken, which must not slow the next tier.
		th.isFull = true
		for range 50 {
			th.raise()
		}
		if th.limit < 100 {
			t.Errorf("the limit is %v after 50 successes, want at least 100", th.limit)
		}
	})
}

func TestTheLimitKeepsFallingWhileAllMovesTimeOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		th := newThrottle(100)
		servers := make([]trackedServer, 30)
		for i := range servers {
			servers[i].request = &sentRequest{}
			servers[i].evidence = maxEvidencePerServer - 1
			servers[i].server.State = Broken
		}

		for range 2 {
			th.working = min(len(servers), int(th.limit))
			active := servers[:th.working]
			for i := range active {
				th.noteRequest(&active[i], Evacuate)
				th.judgeAnswer(active[i].request, nil)
				active[i].request.waitsLong = true
			}
			time.Sleep(2 * slowWait)
			for i := range active {
				th.judgeEnd(&active[i])
			}
			th.review(&serviceHealth{})
		}
		if th.limit >= 15 {
			t.Errorf("the limit is %v after two rounds of timeouts, want less than 15", th.limit)
		}
	})
}
