package worker_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func TestG10_DriverIsToldTheCommittedSiteBeforeItsFirstCall(t *testing.T) {
	t.Parallel()
	bubble(t, "after a failover that it missed", func(t *testing.T) {
		w := newWorld(t)
		for _, host := range []string{hostName, otherHost} {
			w.must(fsm.RegisterService{Host: host, Node: host[:2], Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
		}
		w.must(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: hostName}})
		w.switchTo("f")

		n := start(w, newDriver(), nil)
		if got := n.heard(); len(got) != 0 {
			t.Fatalf("without a lease the driver got the calls %q", got)
		}
		n.lease.grant()
		synctest.Wait()
		if got, want := n.heard(), []string{"open site-b@2", "completed site-b@2", "create v@2"}; !slices.Equal(got, want) {
			t.Errorf("the driver got the calls %q, want %q", got, want)
		}
	})
	bubble(t, "again after a restart, although its predecessor reported the site", func(t *testing.T) {
		first := member(t)
		first.stop()
		second := start(first.world, newDriver(), nil)
		second.lease.grant()
		synctest.Wait()
		if got, want := second.heard(), []string{"open default@1", "completed default@1"}; !slices.Equal(got, want) {
			t.Errorf("the driver got the calls %q, want %q", got, want)
		}
	})
	bubble(t, "not while a failover drains or promotes", func(t *testing.T) {
		n := member(t)
		n.stop()
		n.must(fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: fsm.Forced})
		late := start(n.world, newDriver(), nil)
		late.lease.grant()
		synctest.Wait()
		n.assign("f", otherHost)
		synctest.Wait()
		if n := late.count("completed"); n != 0 {
			t.Errorf("the driver was told a site %d times during the failover", n)
		}
		n.must(fsm.AbortFailover{ID: "f"})
		synctest.Wait()
		if n := late.count("completed default@1"); n != 1 {
			t.Errorf("after the failover, the driver was told the site %d times, want once: %q", n, late.heard())
		}
	})
}

// Such a service serves nothing and says why. The other services of the node work.
func TestServiceThatCannotFollowAFailoverIsRefused(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		has     driverhost.Capabilities
		cluster string
		targets []string
		want    []string // parts of the error; empty: the service works
	}{
		"in a cluster, without failover": {
			cluster: clusterName, targets: []string{"site-b"},
			want: []string{clusterName, `"site-b"`, "failover and failover_completed", "remove the targets", "out of the cluster"},
		},
		"in a cluster, with failover only, as an exclusive driver": {
			has:     driverhost.Capabilities{Failover: true},
			cluster: clusterName, targets: []string{"site-b"},
		},
		"outside clusters, without failover": {
			targets: []string{"site-b"},
			want:    []string{"need a driver with failover", "remove the targets"},
		},
		"outside clusters, with failover only": {
			has:     driverhost.Capabilities{Failover: true},
			targets: []string{"site-b"},
		},
		"without targets": {
			cluster: clusterName,
		},
	}
	for name, test := range tests {
		bubble(t, name, func(t *testing.T) {
			d := newDriver()
			d.can = test.has
			n := start(newWorld(t), d, func(_ *worker.Config, svc *worker.Service) {
				svc.Cluster, svc.Targets = test.cluster, test.targets
			})
			n.lease.grant()
			time.Sleep(time.Minute)
			svc := n.self()
			problem := explain.Refusal(svc.Broken())
			if ready := n.host.Ready(); (ready == nil) != (test.want == nil) || (problem == "") != (test.want == nil) {
				t.Errorf("Ready = %v; the state shows %q", ready, problem)
			}
			for _, part := range test.want {
				if !strings.Contains(problem, part) {
					t.Errorf("%q does not contain %q", problem, part)
				}
			}
			if opened, closed := n.count("open"), n.count("close"); test.want != nil && opened != closed {
				t.Errorf("the driver was opened %d times, and closed %d times", opened, closed)
			}
		})
	}
}

func TestServiceOutsideClustersFailsOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDriver()
		d.can = driverhost.Capabilities{Failover: true}
		n := start(newWorld(t), d, func(_ *worker.Config, svc *worker.Service) {
			svc.Cluster = ""
		})
		n.lease.grant()
		synctest.Wait()
		n.must(fsm.RequestFailover{ID: "f", Cluster: hostName, Target: "site-b", Mode: fsm.Forced})
		synctest.Wait()
		n.assign("f", hostName)
		synctest.Wait()
		if cl := n.cluster(hostName); cl.ActiveBackendID != "site-b" || n.count("failover default to site-b@2") != 1 || n.count("completed") != 0 {
			t.Errorf("cluster %+v, the driver got the calls %q", cl, n.heard())
		}
		if err := n.host.Ready(); err != nil {
			t.Errorf("the service does not serve the new site: %v", err)
		}
	})
}

func TestMemberWhoseDriverRefusesTheSite(t *testing.T) {
	t.Parallel()
	bubble(t, "reports it once, retries with back-off, and recovers", func(t *testing.T) {
		n := member(t)
		n.on("completed", answers(errBroken))
		n.switchTo("f")
		synctest.Wait()
		before := n.proposed("MemberSwitched")
		for i := range 500 { // unrelated commits must not trigger a retry
			n.must(fsm.RegisterNode{Node: fsm.Node{ID: "n1", Release: string(rune('a' + i%26))}})
			synctest.Wait()
		}
		if asked := n.count("completed site-b"); asked > 2 {
			t.Errorf("the driver was called %d times at once", asked)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if asked := n.count("completed site-b"); asked < 10 || asked > 60 {
			t.Errorf("the driver was called %d times in a minute", asked)
		}
		if again := n.proposed("MemberSwitched"); again != before {
			t.Errorf("the member reported the same error %d times", again-before+1)
		}
		svc := n.self()
		if svc.Reported.Error != errBroken.Error() || svc.DisabledReason != fsm.ReasonDriverError || n.serves() {
			t.Errorf("service = %+v, serves %v", svc, n.serves())
		}
		if err := n.host.Ready(); err == nil || !strings.Contains(err.Error(), errBroken.Error()) {
			t.Errorf("the node does not say why it is not ready: %v", err)
		}
		n.on("completed", nil)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if svc := n.self(); svc.Reported.Error != "" || !n.serves() {
			t.Errorf("the member did not recover: %+v", svc)
		}
	})
	bubble(t, "with a long error that is not UTF-8", func(t *testing.T) {
		n := member(t)
		n.on("completed", answers(errors.New(strings.Repeat("\xff\xfe", 1<<20))))
		n.switchTo("f")
		synctest.Wait()
		if got := n.self().Reported.Error; got == "" || len(got) > 2000 {
			t.Errorf("the member reported an error of %d bytes", len(got))
		}
	})
}

func TestG4_LeaseLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := member(t)
		cancelled := false
		n.on("create", func(ctx context.Context) error {
			err := untilCancelled(ctx)
			cancelled = true
			return err
		})
		n.create("v")
		n.lease.lapse()
		synctest.Wait()
		if !cancelled {
			t.Error("the call in flight outlives the lease")
		}
		n.on("create", nil)
		n.create("w")
		time.Sleep(time.Minute)
		if n.serves() || n.host.Ready() == nil || n.count("create") != 1 {
			t.Errorf("serves %v without a lease; the driver got the calls %q", n.serves(), n.heard())
		}
		n.lease.grant()
		time.Sleep(time.Minute)
		synctest.Wait()
		if n.volume("v").Status != fsm.StatusAvailable || n.volume("w").Status != fsm.StatusAvailable {
			t.Errorf("with a new lease: v %s, w %s", n.volume("v").Status, n.volume("w").Status)
		}
	})
}

// A driver may not have acted on a call that was cancelled. It is told the site again
// before it serves.
func TestG10_DriverIsToldAgainIfItsLeaseEnded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := member(t)
		n.on("completed", func(ctx context.Context) error {
			n.lease.lapse()
			<-ctx.Done()
			return nil
		})
		n.switchTo("f")
		synctest.Wait()
		n.on("completed", nil)
		n.lease.grant()
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if told := n.count("completed site-b@2"); told != 2 || !n.serves() {
			t.Errorf("the driver was told the site %d times, serves %v", told, n.serves())
		}
	})
}

// TestG3_MemberIsNotToldOfAnEpochThatIsOver covers a member that returns and gets its
// lease before its watchers notice that the next failover is already promoting. The member
// must act on the state at the time of the lease.
func TestG3_MemberIsNotToldOfAnEpochThatIsOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := member(t)
		n.lease.lapse()
		n.switchTo("first")
		synctest.Wait() // the worker has a pending task for epoch 2 and waits for a lease
		n.silence()
		n.must(fsm.MemberSwitched{Host: otherHost, Epoch: 2, ActiveBackendID: "site-b"}, fsm.FinishFailover{Failover: "first", Attempt: 1, Term: 1})
		n.must(fsm.RequestFailover{ID: "second", Cluster: clusterName, Target: "site-c", Mode: fsm.Forced})
		n.assign("second", otherHost)
		n.must(fsm.Claim{Failover: "second", Attempt: 1, Host: otherHost})
		n.lease.grant()
		synctest.Wait()
		if n.count("completed site-b@2") != 0 {
			t.Errorf("while epoch 3 is promoted, the driver got the calls %q", n.heard())
		}
	})
}

func TestFreezeAndThawReachTheDriver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := member(t)
		for _, frozen := range []bool{true, false} {
			n.on("freeze", answers(errBroken)) // the first attempt fails
			n.must(fsm.SetFrozen{Cluster: clusterName, Frozen: frozen, Owner: hostName})
			synctest.Wait()
			n.on("freeze", nil)
			time.Sleep(time.Second)
			synctest.Wait()
			if owner := n.cluster(clusterName).FreezeOwner; owner != "" || n.serves() == frozen {
				t.Errorf("frozen %v: %q still has to tell its driver, serves %v", frozen, owner, n.serves())
			}
		}
		if f, th := n.count("freeze"), n.count("thaw"); f != 2 || th != 1 {
			t.Errorf("the driver got the calls %q", n.heard())
		}
	})
}

func TestG11_StartChangesOnlyTheRegistration(t *testing.T) {
	t.Parallel()
	bubble(t, "a restart commits nothing", func(t *testing.T) {
		first := member(t)
		first.stop()
		before := first.cluster(clusterName)
		second := start(first.world, newDriver(), nil)
		if n := second.proposed("RegisterService"); n != 1 {
			t.Errorf("the service was registered %d times", n)
		}
		if after := second.cluster(clusterName); after != before {
			t.Errorf("the cluster changed from %+v to %+v", before, after)
		}
	})
	bubble(t, "a running service that was deleted registers again", func(t *testing.T) {
		n := member(t)
		n.must(fsm.DeleteService{Host: hostName, Term: 1, Lost: true})
		synctest.Wait()
		if svc := n.self(); svc.Node != "n1" {
			t.Errorf("service = %+v", svc)
		}
	})
	bubble(t, "a rejected registration is retried slowly", func(t *testing.T) {
		w := newWorld(t)
		w.must(fsm.RegisterService{Host: hostName, Node: "n1", Cluster: "other@aa"})
		n := start(w, newDriver(), nil)
		time.Sleep(time.Minute)
		if tries := n.proposed("RegisterService"); tries < 5 || tries > 60 {
			t.Errorf("the member tried %d times in a minute", tries)
		}
	})
}

// process is a driver in its own process, which may end.
type process struct {
	*driver

	lost chan struct{}
}

func (p process) Lost() <-chan struct{} { return p.lost }

// What a driver was told is lost with its process. The next driver is told the site before
// it gets other calls.
func TestG10_RestartedDriverIsToldTheSiteAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, lost := newDriver(), make(chan struct{})
		first := true
		n := start(newWorld(t), d, func(_ *worker.Config, svc *worker.Service) {
			svc.Open = func(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
				p := process{driver: d, lost: make(chan struct{})}
				if first {
					first, p.lost = false, lost
				}
				return opener(d, p)(ctx, req)
			}
		})
		n.lease.grant()
		synctest.Wait()
		d.on("completed", untilCancelled)
		close(lost)
		time.Sleep(time.Second)
		n.create("v")
		if got, want := n.heard(), []string{"open default@1", "completed default@1", "close", "open default@1", "completed default@1"}; !slices.Equal(got, want) {
			t.Errorf("the driver got the calls %q, want %q", got, want)
		}
		if n.serves() {
			t.Error("the member serves with a driver that was not told the site")
		}
	})
}

func TestOpeningADriverIsRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDriver()
		d.on("open", answers(errBroken))
		n := start(newWorld(t), d, nil)
		n.lease.grant()
		time.Sleep(10 * time.Second)
		if tries := n.count("open"); tries < 3 || tries > 20 {
			t.Errorf("the driver was opened %d times in ten seconds", tries)
		}
		d.on("open", nil)
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if err := n.host.Ready(); err != nil {
			t.Error(err)
		}
		if stats := n.host.Stats()[hostName]; stats.TotalCapacityGiB != 7 {
			t.Errorf("stats = %+v", stats)
		}
	})
}

// An error of several lines would tear the tables that show it.
func TestErrorOfADriverIsOneLine(t *testing.T) {
	t.Parallel()
	bubble(t, "joined errors", func(t *testing.T) {
		n := member(t)
		n.on("completed", answers(errors.Join(errBroken, errors.New("no route"))))
		n.switchTo("f")
		synctest.Wait()
		if got := n.self().Reported.Error; got != "connection lost; no route" {
			t.Errorf("the member reported %q", got)
		}
	})
}
