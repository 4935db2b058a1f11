package worker_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestMemberWhoseDriverCannotBeOpened(t *testing.T) {
	t.Parallel()
	bubble(t, "reports the error once, is not ready, and recovers", func(t *testing.T) {
		w, d := newWorld(t), newDriver()
		d.on("open", answers(errBroken))
		n := start(w, d, nil)
		n.lease.grant()
		time.Sleep(time.Minute)
		synctest.Wait()
		want := "open driver: connection lost"
		if got := n.self().Error; got != want {
			t.Errorf("the member reported %q, want %q", got, want)
		}
		if err := n.host.Ready(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ready: %v", err)
		}
		if reports := n.proposed("ReportServiceError"); reports != 1 {
			t.Errorf("the member reported the same error %d times", reports)
		}
		n.on("open", nil)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if got := n.self().Error; got != "" || !n.serves() {
			t.Errorf("the member did not recover: error %q, serves %v", got, n.serves())
		}
	})
	for name, tc := range map[string]struct {
		problem error
		drains  bool
	}{
		"drains if no process is left":                  {fmt.Errorf("no such directory (%w)", driverhost.ErrNothingLeft), true},
		"does not drain while a process may still work": {errBroken, false},
	} {
		bubble(t, name, func(t *testing.T) {
			w, d := newWorld(t), newDriver()
			d.on("open", answers(tc.problem))
			n := start(w, d, nil)
			n.lease.grant()
			time.Sleep(time.Minute) // the worker pauses for seconds between attempts
			n.must(fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: fsm.Forced})
			synctest.Wait()
			if got := n.failover("f").Members[0].State; (got == fsm.MemberStateDrained) != tc.drains {
				t.Errorf("state at first: %s", got)
			}
			time.Sleep(time.Minute)
			if got := n.failover("f").Members[0].State; (got == fsm.MemberStateDrained) != tc.drains {
				t.Errorf("state after a minute: %s", got)
			}
		})
	}
	bubble(t, "ends a promotion that an earlier driver began", func(t *testing.T) {
		w, d := newWorld(t), newDriver()
		d.on("open", answers(fmt.Errorf("no such directory (%w)", driverhost.ErrNothingLeft)))
		w.must(fsm.RegisterService{Host: hostName, Node: "n1", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
		w.must(fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: fsm.Forced})
		w.assign("f", hostName)
		w.must(fsm.Claim{Failover: "f", Attempt: 1, Host: hostName})
		n := start(w, d, nil)
		n.lease.grant()
		synctest.Wait()
		if f := n.failover("f"); !f.Ended || !f.Unknown {
			t.Errorf("the attempt continues: %+v", f)
		}
	})
	bubble(t, "clears the report of a stuck driver once no process is left", func(t *testing.T) {
		w, d := newWorld(t), newDriver()
		d.on("open", answers(fmt.Errorf("no such directory (%w)", driverhost.ErrNothingLeft)))
		w.must(fsm.RegisterService{Host: hostName, Node: "n1", Cluster: clusterName, Targets: []string{"site-b", "site-c"}},
			fsm.ReportStuck{Host: hostName, Stuck: true})
		n := start(w, d, nil)
		n.lease.grant()
		time.Sleep(time.Minute)
		synctest.Wait()
		if n.self().Stuck {
			t.Error("the state still shows the driver as stuck")
		}
	})
	bubble(t, "clears the error of an earlier run", func(t *testing.T) {
		w := newWorld(t)
		w.must(fsm.RegisterService{Host: hostName, Node: "n1", Cluster: clusterName, Targets: []string{"site-b", "site-c"}},
			fsm.ReportServiceError{Host: hostName, Error: "no such directory"})
		n := start(w, newDriver(), nil)
		if got := n.self().Error; got == "" {
			t.Error("the member cleared the error before its driver was open")
		}
		n.lease.grant()
		synctest.Wait()
		if got := n.self().Error; got != "" {
			t.Errorf("error = %q", got)
		}
	})
}
