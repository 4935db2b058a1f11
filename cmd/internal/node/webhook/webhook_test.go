package webhook_test

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/fsm"
)

// after lets time pass, until all webhooks wait again.
func after(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func one(hook config.Webhook) map[string]config.Webhook {
	return map[string]config.Webhook{"pager": hook}
}

// upTo returns the numbers from 1 to n.
func upTo(n uint64) (all []uint64) {
	for i := range n {
		all = append(all, i+1)
	}
	return all
}

// Whatever goes wrong, the receiver gets every event in its order. The pauses between the
// attempts grow, and are as long as the receiver asks for.
func TestEventsAreSentInOrderUntilTheyAreAccepted(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		problem func() (*http.Response, error)
		times   int
		least   time.Duration // from the first attempt to the last
		most    time.Duration
	}{
		"accepted at once":           {nil, 0, 0, time.Second},
		"connection refused":         {func() (*http.Response, error) { return nil, errors.New("connection refused") }, 3, 3 * time.Second, 12 * time.Second},
		"server error":               {func() (*http.Response, error) { return answer(500, ""), nil }, 3, 3 * time.Second, 12 * time.Second},
		"asks for a pause":           {func() (*http.Response, error) { return answer(503, "90"), nil }, 1, 90 * time.Second, 91 * time.Second},
		"asks for a pause of a year": {func() (*http.Response, error) { return answer(429, "31536000"), nil }, 1, time.Hour, time.Hour + time.Second},
		"redirects":                  {func() (*http.Response, error) { return answer(302, ""), nil }, 1, 500 * time.Millisecond, 2 * time.Second},
		"down for an hour":           {func() (*http.Response, error) { return answer(502, ""), nil }, 64, 30 * time.Minute, 90 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				d := newDeployment(t, one(config.Webhook{}))
				in := &inbox{answer: func(try int, event uint64) (*http.Response, error) {
					if event == 2 && try < 2+tc.times {
						return tc.problem()
					}
					return nil, nil
				}}
				d.happens(40)
				l := d.elect(in.RoundTrip)
				after(3 * time.Hour)
				if got := in.has(); !slices.Equal(got, upTo(40)) {
					t.Errorf("got %v", got)
				}
				if took := in.tries[len(in.tries)-1]; took < tc.least || took > tc.most {
					t.Errorf("it took %v, want %v to %v", took, tc.least, tc.most)
				}
				if d.entries > 6 {
					t.Errorf("%d entries in the log", d.entries)
				}
				if tc.times > 0 && strings.Count(l.logs.String(), "[WARN]") != 1 {
					t.Errorf("the log says\n%s", &l.logs)
				}
				l.end()
			})
		})
	}
}

// A leader that dies may have sent events that are not recorded. The next one sends them
// again, and misses none.
func TestNextLeaderContinues(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDeployment(t, one(config.Webhook{}))
		resigned := false
		in := &inbox{answer: func(_ int, event uint64) (*http.Response, error) {
			if event != 6 || resigned {
				return nil, nil
			}
			resigned = true
			d.resign()
			return answer(500, ""), nil
		}}
		d.happens(10)
		old := d.elect(in.RoundTrip)
		after(time.Minute)
		if got := in.has(); !slices.Equal(got, upTo(5)) {
			t.Fatalf("the first leader: got %v", got)
		}
		next := d.elect(in.RoundTrip)
		after(time.Second)
		if got := in.has(); !slices.Equal(got, append(upTo(5), upTo(10)...)) {
			t.Errorf("with the next leader: got %v", got)
		}
		old.end()
		next.end()
	})
}

// A receiver that never answers delays neither another one nor the end of the node.
func TestDeadReceiverDelaysNoOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDeployment(t, map[string]config.Webhook{"dead": {}, "alive": {}, "quorum": {Events: []string{fsm.KindQuorum}}})
		alive, quorum := &inbox{}, &inbox{}
		l := d.elect(func(r *http.Request) (*http.Response, error) {
			switch r.URL.Host {
			case "alive":
				return alive.RoundTrip(r)
			case "quorum":
				return quorum.RoundTrip(r)
			}
			<-r.Context().Done()
			return nil, r.Context().Err()
		})
		for range 30 {
			d.happens(1)
			after(time.Second)
		}
		d.do(fsm.ReportQuorum{Quorum: fsm.Quorum{Leader: "n1", Voters: 3, Up: 2}})
		after(time.Second)
		if got := alive.has(); !slices.Equal(got, upTo(31)) {
			t.Errorf("the other receiver got %v", got)
		}
		if got := quorum.has(); !slices.Equal(got, []uint64{31}) {
			t.Errorf("the receiver of one kind got %v", got)
		}
		if l.value("failing", "dead") != 1 || l.value("failing", "alive") != 0 || l.value("delivered_total", "alive") != 31 {
			t.Error("the metrics do not say which receiver is dead")
		}
		begin := time.Now()
		l.end()
		if took := time.Since(begin); took != 0 {
			t.Errorf("the end took %v", took)
		}
	})
}

// An event is given up by its age, or when the state no longer keeps it. The log and a
// metric say how many.
func TestExpiredEventsAreSaid(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDeployment(t, one(config.Webhook{Expiry: time.Hour}))
		var up atomic.Bool
		in := &inbox{answer: func(int, uint64) (*http.Response, error) {
			if up.Load() {
				return nil, nil
			}
			return answer(500, ""), nil
		}}
		d.happens(2)
		after(2 * time.Hour) // so these are older than the webhook
		l := d.elect(in.RoundTrip)
		after(time.Second)
		d.happens(3)
		after(90 * time.Minute)
		if got := l.value("expired_total", "pager"); got != 3 || !strings.Contains(l.logs.String(), "events expired, the receiver never gets them: webhook=pager events=3") {
			t.Errorf("3 events are too old: %v, and the log says\n%s", got, &l.logs)
		}
		d.happens(4096 + 7)
		up.Store(true)
		after(2 * time.Minute)
		if got := l.value("expired_total", "pager"); got != 3+7 || !strings.Contains(l.logs.String(), "events=7") {
			t.Errorf("7 events are too many: %v, and the log says\n%s", got, &l.logs)
		}
		if got := in.has(); len(got) != 4096 || got[0] != 5+7+1 {
			t.Errorf("got %d events from %d on", len(got), got[0])
		}
		l.end()
	})
}
