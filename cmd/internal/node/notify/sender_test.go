package notify_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/notify"
	"github.com/lockstep-storage/lockstep/fsm"
)

// world is a log with one leader, and a broker. `make notifications` has the real ones.
type world struct {
	t *testing.T

	mu       sync.Mutex
	state    *fsm.State
	commits  int // by senders
	noQuorum bool
	noBroker bool
	got      []string
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{t: t, state: fsm.NewState()}
	w.do(fsm.FinalizeFormat{Format: fsm.Format}, fsm.SetNotifying{On: true, Audit: true})
	return w
}

func (w *world) with(fn func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	fn()
}

func (w *world) do(cmds ...fsm.Command) {
	w.with(func() {
		for _, cmd := range cmds {
			if err := w.state.Apply(fsm.Meta{Index: w.state.Index() + 1, At: fsm.TimeOf(time.Now())}, cmd); err != nil {
				w.t.Errorf("%T: %v", cmd, err)
			}
		}
	})
}

func (w *world) View(fn func(*fsm.State)) <-chan struct{} {
	w.with(func() { fn(w.state) })
	return nil
}

func (w *world) Applied() (s *fsm.State) {
	w.with(func() { s = w.state.Clone() })
	return s
}

func (*world) Leads() bool { return true }

func (w *world) Propose(_ context.Context, _ string, cmd fsm.Command) (_ uint64, err error) {
	w.with(func() {
		if w.commits++; w.noQuorum {
			err = fsm.ErrNoLeader
		}
	})
	if err == nil {
		w.do(cmd)
	}
	return 0, err
}

// lead runs a new sender for a time, and reports whether it fails then.
func (w *world) lead(span time.Duration, change func(*config.Notifications)) (failing bool) {
	cfg := config.Default()
	cfg.Notifications.Brokers, cfg.Notifications.AuditPeriod = []string{"127.0.0.1:1"}, "hour"
	if change != nil {
		change(&cfg.Notifications)
	}
	s := notify.New(cfg, w, hclog.NewNullLogger())
	s.Through(func(messages []string) error {
		if w.noBroker {
			return errors.New("connection refused")
		}
		w.got = append(w.got, messages...)
		return nil
	})
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(ctx) }) // it returns nil
	defer running.Wait()
	defer cancel()
	time.Sleep(span)
	return s.Failing()
}

func (w *world) types(n int) {
	for range n {
		name := fmt.Sprint("t", w.Applied().Index())
		w.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: name, Name: name}})
	}
}

func TestOutageOfTheBrokerLosesNothingAndCostsFewEntries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.types(1000)
		w.noBroker = true
		if !w.lead(time.Minute, nil) || w.commits != 0 {
			t.Errorf("without a broker: no failure, or %d commits", w.commits)
		}
		w.noBroker = false
		if w.lead(time.Second, nil) || len(w.got) != 1000 || w.commits != 2 || w.state.Outbox().Waiting != 0 {
			t.Errorf("%d messages with %d commits, and %+v", len(w.got), w.commits, w.state.Outbox())
		}
	})
}

func TestNextLeaderRepeatsNoMoreThanConsumersDrop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.types(40)
		w.noQuorum = true
		w.lead(time.Millisecond, nil)
		first := slices.Clone(w.got)
		w.noQuorum, w.got = false, nil
		w.lead(time.Second, nil)
		if len(first) != 16 || len(w.got) != 40 || !slices.Equal(first, w.got[:16]) {
			t.Errorf("the first leader sent %q, the second %q", first, w.got)
		}
	})
}

func TestOnlyConsentDropsTheOutbox(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.types(1)
		if !w.lead(time.Hour, func(n *config.Notifications) { n.Brokers = nil }) || w.state.Outbox().Waiting != 1 {
			t.Errorf("a leader without brokers: no failure, or %+v", w.state.Outbox())
		}
		if w.lead(time.Hour, func(n *config.Notifications) { n.Brokers, n.Discard = nil, true }) || w.state.Outbox().On || w.commits != 1 {
			t.Errorf("with discard: a failure, or %+v after %d commits", w.state.Outbox(), w.commits)
		}
	})
}

func TestAuditCatchesUpAndReportsEachHourOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // begins at midnight
		w := newWorld(t)
		w.do(fsm.RecordUnplaced{Volume: fsm.Volume{ID: "kept", Size: 1}}, fsm.RecordUnplaced{Volume: fsm.Volume{ID: "gone", Size: 1}})
		w.noBroker = true
		w.lead(90*time.Minute, nil)
		w.do(fsm.DeleteVolume{ID: "gone"})
		w.lead(100*time.Minute, nil)
		w.noBroker = false
		w.lead(time.Minute, nil)
		w.lead(21*time.Hour, func(n *config.Notifications) { n.AuditPeriod = "day" })
		var told []string
		for _, text := range w.got {
			var m struct {
				Event   string         `json:"event_type"`
				Payload map[string]any `json:"payload"`
			}
			if err := json.Unmarshal([]byte(text), &m); err != nil {
				t.Fatal(err)
			}
			if m.Event == "volume.exists" {
				told = append(told, fmt.Sprint(m.Payload["audit_period_beginning"], " ", m.Payload["audit_period_ending"], " ", m.Payload["volume_id"]))
			}
		}
		want := []string{
			"2000-01-01 00:00:00+00:00 2000-01-01 01:00:00+00:00 gone", "2000-01-01 00:00:00+00:00 2000-01-01 01:00:00+00:00 kept",
			"2000-01-01 01:00:00+00:00 2000-01-01 02:00:00+00:00 gone", "2000-01-01 01:00:00+00:00 2000-01-01 02:00:00+00:00 kept",
			"2000-01-01 02:00:00+00:00 2000-01-01 03:00:00+00:00 kept", "2000-01-01 03:00:00+00:00 2000-01-02 00:00:00+00:00 kept",
		}
		if !slices.Equal(told, want) {
			t.Errorf("got  %q\nwant %q", told, want)
		}
	})
}
