package worker_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// mortal is a driver whose process can end.
type mortal struct {
	*driver

	lost chan struct{}
}

func (m mortal) Lost() <-chan struct{} { return m.lost }

func (m mortal) Kill() { close(m.lost) }

// dies ends the process. Running calls return as they do for a real process.
func (m mortal) dies() error {
	close(m.lost)
	return fmt.Errorf("%w: killed", driverhost.ErrDriverLost)
}

// reborn opens a new process each time.
type reborn struct {
	*driver

	mu  sync.Mutex
	now mortal
}

func (r *reborn) open(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now = mortal{r.driver, make(chan struct{})}
	return r.now, r.call(ctx, "open", fmt.Sprintf("%s@%d", req.ActiveBackendID, req.Token.Epoch))
}

func (r *reborn) dies(context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.now.dies()
}

// mortalMember returns a member whose driver is a process.
func mortalMember(t *testing.T) (*node, *reborn) {
	t.Helper()
	d := &reborn{driver: newDriver()}
	n := start(newWorld(t), d.driver, func(_ *worker.Config, svc *worker.Service) { svc.Open = d.open })
	n.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
	n.lease.grant()
	synctest.Wait()
	return n, d
}

func TestProcessOfADriver(t *testing.T) {
	t.Parallel()
	bubble(t, "restarts after its end, and learns the site before it serves", func(t *testing.T) {
		n, d := mortalMember(t)
		_ = d.dies(t.Context())
		synctest.Wait()
		if n.serves() {
			t.Error("the member serves without a driver process")
		}
		time.Sleep(time.Second)
		if n.count("open") != 2 || n.count("completed") != 2 || !n.serves() {
			t.Errorf("the driver got the calls %q", n.heard())
		}
	})
	bubble(t, "leaves the outcome unknown if it ends during a promotion", func(t *testing.T) {
		n, d := mortalMember(t)
		n.on("failover", d.dies)
		n.promote(fsm.Forced)
		time.Sleep(time.Second)
		if f := n.failover("f"); !f.Ended || !f.Unknown || f.Phase != fsm.Promoting {
			t.Errorf("failover = %+v", f)
		}
	})
	bubble(t, "leaves the operation unfinished if it ends during one", func(t *testing.T) {
		n, d := mortalMember(t)
		n.on("create", d.dies)
		n.create("v")
		if v := n.volume("v"); v.Status != fsm.StatusCreating {
			t.Errorf("after the first loss the volume is %s", v.Status)
		}
		n.on("create", nil)
		time.Sleep(time.Second)
		if v := n.volume("v"); v.Status != fsm.StatusAvailable {
			t.Errorf("volume is %s", v.Status)
		}
	})
	bubble(t, "fails an operation that ends it every time", func(t *testing.T) {
		n, d := mortalMember(t)
		n.on("create", d.dies)
		n.create("v")
		time.Sleep(10 * time.Minute)
		if v := n.volume("v"); v.Status != fsm.StatusError || n.count("create") != 5 {
			t.Errorf("volume is %s after %d calls", v.Status, n.count("create"))
		}
	})
}

// A member reports and claims nothing until its driver is open. The driver opens only
// after every process of the previous one has ended.
func TestNothingIsReportedBeforeTheDriverIsOpen(t *testing.T) {
	t.Parallel()
	bubble(t, "while an orphaned process holds the lock", func(t *testing.T) {
		d, free, stuck := newDriver(), make(chan struct{}), func(bool) {}
		n := start(newWorld(t), d, func(_ *worker.Config, svc *worker.Service) {
			svc.Open = func(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
				stuck = req.OnStuck
				select {
				case <-free:
					return d, nil
				case <-ctx.Done():
					return nil, context.Cause(ctx)
				}
			}
		})
		n.lease.grant()
		synctest.Wait()
		n.must(fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: fsm.Forced})
		time.Sleep(time.Minute)
		synctest.Wait()
		stuck(true)
		synctest.Wait()
		if !n.self().Stuck {
			t.Error("the member did not report the stuck driver")
		}
		for _, kind := range []string{"MemberDrained", "MemberSwitched", "Claim", "EndOperation"} {
			if n.proposed(kind) != 0 {
				t.Errorf("the member proposed %s", kind)
			}
		}
		close(free)
		synctest.Wait()
		if n.self().Stuck || n.proposed("MemberDrained") != 1 {
			t.Errorf("after the driver opened: stuck %v, drained %d times", n.self().Stuck, n.proposed("MemberDrained"))
		}
	})
}

func TestStuckIsReportedUntilTheStateShowsIt(t *testing.T) {
	t.Parallel()
	bubble(t, "although the log loses commands", func(t *testing.T) {
		var stuck func(bool)
		d := newDriver()
		n := start(newWorld(t), d, func(_ *worker.Config, svc *worker.Service) {
			svc.Open = func(_ context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
				stuck = req.OnStuck
				return d, nil
			}
		})
		n.lease.grant()
		synctest.Wait()
		n.loseCommands(func(fsm.Command) error { return errors.New("no leader") })
		n.lease.lapse() // the report needs no lease
		stuck(true)
		time.Sleep(time.Minute)
		n.loseCommands(nil)
		time.Sleep(time.Minute)
		if !n.self().Stuck || !n.host.Drivers()[hostName].Stuck {
			t.Errorf("the state shows stuck = %v, the host %+v", n.self().Stuck, n.host.Drivers())
		}
	})
}

// clinging is a driver whose process does not end when it is closed.
type clinging struct {
	*driver

	stuck func(bool)
	freed chan struct{}
}

// Close implements [io.Closer].
func (c clinging) Close() error {
	c.stuck(true)
	<-c.freed
	return c.driver.Close()
}

func TestStuckIsReportedWhileTheMemberStops(t *testing.T) {
	t.Parallel()
	bubble(t, "its process does not end", func(t *testing.T) {
		d, freed := newDriver(), make(chan struct{})
		n := start(newWorld(t), d, func(_ *worker.Config, svc *worker.Service) {
			svc.Open = func(_ context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
				return clinging{d, req.OnStuck, freed}, nil
			}
		})
		n.lease.grant()
		synctest.Wait()
		stopped := make(chan struct{})
		go func() {
			n.stop()
			close(stopped)
		}()
		synctest.Wait()
		if !n.self().Stuck {
			t.Error("the member did not report the stuck driver")
		}
		close(freed)
		<-stopped
	})
}

// hanging is the answer of a call that ends only with its process.
func (r *reborn) hanging(context.Context) error {
	r.mu.Lock()
	lost := r.now.lost
	r.mu.Unlock()
	<-lost
	return fmt.Errorf("%w: killed", driverhost.ErrDriverLost)
}

func TestCallThatHangsDoesNotHoldUpAForcedFailover(t *testing.T) {
	t.Parallel()
	ask := func(n *node, mode fsm.Mode) {
		n.must(fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: mode, Attached: true})
		synctest.Wait()
	}
	drained := func(n *node) bool {
		synctest.Wait()
		for _, m := range n.failover("f").Members {
			if m.Host == hostName {
				return m.State == fsm.MemberStateDrained
			}
		}
		return false
	}
	bubble(t, "forced: the host kills the driver process after two seconds", func(t *testing.T) {
		n, d := mortalMember(t)
		n.on("create", d.hanging)
		n.create("v1")
		synctest.Wait()
		ask(n, fsm.Forced)
		time.Sleep(1900 * time.Millisecond)
		if drained(n) {
			t.Error("the member drained while a call was in flight")
		}
		opened := n.count("open")
		n.on("open", untilCancelled) // the site is lost, so the next driver does not open
		time.Sleep(200 * time.Millisecond)
		if !drained(n) {
			t.Errorf("the member did not drain; its driver was opened %d more times", n.count("open")-opened)
		}
	})
	bubble(t, "planned: the call may use the whole drain", func(t *testing.T) {
		n, d := mortalMember(t)
		n.on("create", d.hanging)
		n.create("v1")
		synctest.Wait()
		ask(n, fsm.Planned)
		time.Sleep(20 * time.Second)
		if drained(n) || n.count("open") != 1 {
			t.Errorf("the driver got the calls %q", n.heard())
		}
		n.must(fsm.AbortFailover{ID: "f"})
		synctest.Wait()
		_ = d.dies(t.Context())
	})
	bubble(t, "forced: without a call in flight, the driver process survives", func(t *testing.T) {
		n, _ := mortalMember(t)
		n.silence() // the member does not see changes, so it makes no report
		ask(n, fsm.Forced)
		time.Sleep(10 * time.Second)
		if n.count("open") != 1 {
			t.Errorf("the driver got the calls %q", n.heard())
		}
	})
	bubble(t, "forced: the driver hangs while it is told the previous site", func(t *testing.T) {
		n, d := mortalMember(t)
		n.on("completed", d.hanging)
		n.switchTo("before")
		synctest.Wait()
		n.must(fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-c", Mode: fsm.Forced})
		n.on("completed", answers(nil))
		time.Sleep(2100 * time.Millisecond)
		if !drained(n) {
			t.Errorf("the driver got the calls %q", n.heard())
		}
	})
}
