package worker_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const noAnswer = "the storage does not answer"

// killed is the answer of an Open whose driver process had to be killed.
func killed(ctx context.Context) error {
	<-ctx.Done()
	return fmt.Errorf("%w (%w)", context.Cause(ctx), driverhost.ErrNothingLeft)
}

// A member that was current before it was restarted must not be shown as current while
// its new driver hangs.
func TestMemberThatStartsOnAHungSiteIsAnError(t *testing.T) {
	t.Parallel()
	for _, call := range []string{"open", "completed"} {
		bubble(t, call, func(t *testing.T) {
			w := newWorld(t)
			first := start(w, newDriver(), nil)
			first.lease.grant()
			synctest.Wait()
			first.stop()
			d, back := newDriver(), make(chan struct{})
			d.on(call, func(ctx context.Context) error {
				select {
				case <-back:
					return nil
				case <-ctx.Done():
					return context.Cause(ctx)
				}
			})
			n := start(w, d, nil)
			n.lease.grant()
			time.Sleep(10*time.Second + time.Millisecond)
			synctest.Wait()
			svc, cl := n.self(), n.cluster(clusterName)
			if got := explain.Refusal(svc.CannotWork(&cl)); got != noAnswer || n.host.Ready() == nil {
				t.Errorf("shown as %q, ready: %v", got, n.host.Ready())
			}
			if able := svc.Broken() == nil; able != (call == "completed") {
				t.Errorf("the member may execute a failover: %v", able)
			}
			close(back)
			synctest.Wait()
			if svc = n.self(); svc.CannotWork(&cl) != nil || !n.serves() {
				t.Errorf("the member did not recover: %+v", svc)
			}
		})
	}
}

func TestOpenThatHangsDoesNotHoldUpAForcedFailover(t *testing.T) {
	t.Parallel()
	hangs := func(t *testing.T) *node {
		d := newDriver()
		d.on("open", killed)
		n := start(newWorld(t), d, nil)
		n.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
		n.lease.grant()
		time.Sleep(time.Minute)
		return n
	}
	for mode, drains := range map[fsm.Mode]bool{fsm.Forced: true, fsm.Planned: false} {
		bubble(t, string(mode), func(t *testing.T) {
			n := hangs(t)
			n.must(fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: mode, Attached: true})
			time.Sleep(1900 * time.Millisecond)
			if n.proposed("MemberDrained") != 0 {
				t.Error("the member drained while its driver was being opened")
			}
			time.Sleep(200 * time.Millisecond)
			synctest.Wait()
			if got := n.proposed("MemberDrained") == 1; got != drains {
				t.Errorf("the member drained after 2.1 s: %v", got)
			}
		})
	}
	bubble(t, "the next driver is opened for the new site", func(t *testing.T) {
		n := hangs(t)
		n.switchTo("f")
		n.on("open", nil)
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if n.count("open site-b@2") != 1 || !n.serves() {
			t.Errorf("the driver got the calls %q", n.heard())
		}
	})
}

// A driver that promotes a hanging target could leave any outcome, so the worker does not
// call it.
func TestTargetThatDoesNotAnswerIsNotPromoted(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		known string // the identity that the cluster has the target bound to
		calls int
	}{
		"bound":          {"B", 0},
		"not yet set up": {"", 1},
	} {
		bubble(t, name, func(t *testing.T) {
			d := newDriver()
			d.has("A", test.known)
			n := start(newWorld(t), d, nil)
			n.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
			n.lease.grant()
			synctest.Wait()
			d.has("A", "")
			n.promote(fsm.Forced)
			f := n.failover("f")
			if got := n.count("failover"); got != test.calls {
				t.Errorf("the driver was called %d times", got)
			}
			if notBegun := len(f.NotBegun) == 1 && f.Ended && !f.Unknown; notBegun != (test.calls == 0) {
				t.Errorf("not begun: %v, in %+v", notBegun, f)
			}
		})
	}
}

// A driver that measures its targets may hang at the lost site. Its member serves at the new
// site, and says so soon.
func TestMeasurementThatHangsDoesNotHoldUpTheSwitch(t *testing.T) {
	t.Parallel()
	bubble(t, "after a forced failover", func(t *testing.T) {
		n := member(t)
		n.on("stats", untilCancelled)
		n.promote(fsm.Forced)
		time.Sleep(3 * time.Second)
		synctest.Wait()
		if got := n.self().Reported; got.Epoch != 2 || got.Error != "" || !n.serves() {
			t.Errorf("3 seconds after the switch, the member has reported %+v and serves: %v", got, n.serves())
		}
	})
}

// A hosted driver that has failed over without its set-up ends when it is told the site, and takes
// long to load again. The failover must wait for it.
func TestDriverThatReopensAtTheSwitchIsNoError(t *testing.T) {
	t.Parallel()
	reopening := func(t *testing.T, again func(context.Context) error) *node {
		d := newDriver()
		lost := make(chan struct{})
		n := start(newWorld(t), d, func(_ *worker.Config, svc *worker.Service) {
			svc.Open = func(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
				lost = make(chan struct{})
				return opener(d, process{driver: d, lost: lost})(ctx, req)
			}
		})
		n.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
		n.lease.grant()
		synctest.Wait()
		n.on("open", func(context.Context) error { time.Sleep(30 * time.Second); return nil })
		n.on("completed", func(context.Context) error {
			n.on("completed", again)
			ended := lost
			time.AfterFunc(time.Millisecond, func() { close(ended) })
			return driverhost.ErrDriverLost
		})
		n.switchTo("f")
		for range 29 {
			if time.Sleep(time.Second); n.self().Error != "" || n.self().Reported.Error != "" {
				t.Fatalf("the member reports %+v", n.self())
			}
		}
		time.Sleep(10 * time.Second)
		return n
	}
	bubble(t, "once", func(t *testing.T) {
		if n := reopening(t, nil); !n.serves() {
			t.Errorf("the driver got the calls %q", n.heard())
		}
	})
	bubble(t, "but not twice", func(t *testing.T) {
		if n := reopening(t, answers(driverhost.ErrDriverLost)); n.self().Reported.Error == "" {
			t.Error("a driver that ends at every switch is not reported")
		}
	})
}

// An error would end the failover without this member.
func TestSiteThatStallsAtTheSwitchIsNoError(t *testing.T) {
	t.Parallel()
	bubble(t, "for 12 seconds", func(t *testing.T) {
		n := member(t)
		n.on("completed", func(context.Context) error { time.Sleep(12 * time.Second); return nil })
		n.promote(fsm.Planned)
		for range 13 {
			if time.Sleep(time.Second); n.self().Reported.Error != "" {
				t.Fatalf("the member reports %+v", n.self().Reported)
			}
		}
		if !n.serves() {
			t.Errorf("the driver got the calls %q", n.heard())
		}
	})
}
