package worker_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// exclusiveDriver lacks active/active support. Like a Cinder driver, it does not open in a cluster.
type exclusiveDriver struct {
	*driver

	running atomic.Int32
	starts  atomic.Int32 // including those that the driver refuses
}

func (d *exclusiveDriver) open(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
	d.starts.Add(1)
	if req.Cluster != "" && !d.can.ActiveActive {
		return nil, errors.Join(errors.ErrUnsupported, driverhost.ErrNothingLeft)
	}
	if err := d.call(ctx, "open", req.Cluster); err != nil {
		return nil, err
	}
	d.running.Add(1)
	return d, nil
}

func (d *exclusiveDriver) Close() error {
	d.running.Add(-1)
	return nil
}

// startBesideAMember starts a member with an exclusive driver, in a cluster that has another member.
func startBesideAMember(t *testing.T, targets ...string) (*node, *exclusiveDriver) {
	t.Helper()
	d := &exclusiveDriver{driver: newDriver()}
	d.can.ActiveActive = false
	w := newWorld(t)
	w.must(fsm.FinalizeFormat{Format: fsm.Format},
		fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: targets})
	n := start(w, d.driver, func(_ *worker.Config, svc *worker.Service) {
		svc.Open = d.open
		svc.Targets = targets
		svc.DriverEnded = func() bool { return d.running.Load() == 0 }
	})
	n.lease.grant()
	synctest.Wait()
	return n, d
}

func (n *node) takeOver(from, to string) {
	n.tb.Helper()
	n.must(fsm.TakeOver{From: from, To: to, Term: 1})
	synctest.Wait()
}

func TestG23_StandbyMembers(t *testing.T) {
	t.Parallel()
	bubble(t, "a standby is ready, and refuses calls at once", func(t *testing.T) {
		n, d := startBesideAMember(t, "site-b")
		if err := n.host.Ready(); err != nil || n.self().Role != fsm.RoleStandby || d.count("open") != 0 {
			t.Errorf("got %v, %+v and the calls %q", err, n.self(), d.heard())
		}
		if _, err := n.host.Manageable(t.Context(), clusterName, "", 1); !errors.Is(err, fsm.ErrConflict) {
			t.Errorf("Manageable = %v", err)
		}
	})
	bubble(t, "a standby takes over and promotes", func(t *testing.T) {
		n, _ := startBesideAMember(t, "site-b")
		n.takeOver(otherHost, hostName)
		n.promote(fsm.Forced)
		if site := n.cluster(clusterName).ActiveBackendID; site != "site-b" || !n.serves() {
			t.Errorf("got the site %s and %+v", site, n.self())
		}
	})
	bubble(t, "the driver ends with its lease, and stays closed after a takeover", func(t *testing.T) {
		n, d := startBesideAMember(t, "site-b")
		n.takeOver(otherHost, hostName)
		n.lease.lapse()
		<-time.After(time.Second)
		if d.running.Load() != 0 {
			t.Error("the driver outlives its lease")
		}
		<-time.After(time.Minute) // the pause before a restart ends, and the worker awaits a lease in its old role
		before := d.starts.Load()
		n.silence()
		n.takeOver(hostName, otherHost)
		n.lease.grant()
		<-time.After(time.Minute)
		if starts := d.starts.Load() - before; starts != 0 || d.count("open") != 1 {
			t.Errorf("got %d starts after the takeover, and the calls %q", starts, d.heard())
		}
	})
	bubble(t, "a standby withdraws the reports about its last driver", func(t *testing.T) {
		n, d := startBesideAMember(t, "site-b")
		d.on("open", answers(errBroken))
		n.takeOver(otherHost, hostName)
		n.takeOver(hostName, otherHost)
		n.must(fsm.ReportStuck{Host: hostName, Stuck: true})
		<-time.After(time.Minute)
		if svc := n.self(); svc.Error == "" || svc.Stuck {
			t.Errorf("after a minute: got %+v", svc)
		}
		<-time.After(5 * time.Minute)
		if svc := n.self(); svc.Error != "" {
			t.Errorf("after six minutes: got %+v", svc)
		}
	})
	bubble(t, "an upgraded driver is shared again", func(t *testing.T) {
		n, d := startBesideAMember(t, "site-b")
		d.can.ActiveActive = true
		n.takeOver(otherHost, hostName)
		if n.Applied().HasMemberInRole(clusterName, fsm.RoleStandby) || d.count("open "+clusterName) != 1 || !n.serves() {
			t.Errorf("got %+v and the calls %q", n.self(), d.heard())
		}
	})
	bubble(t, "a backend that may be local to its node gets no standby", func(t *testing.T) {
		n, _ := startBesideAMember(t)
		if svc := n.self(); svc.Role != fsm.RoleShared || svc.Error == "" {
			t.Errorf("got %+v", svc)
		}
	})
}
