package worker_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestOperationsReachTheDriver(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		ask    []fsm.Command
		call   string
		answer error
		status fsm.VolumeStatus // empty: the volume is deleted
	}{
		"create":        {call: "create w@1", ask: []fsm.Command{fsm.CreateVolume{Volume: fsm.Volume{ID: "w", Size: 1, Host: hostName}}}, status: fsm.StatusAvailable},
		"delete":        {call: "delete v", ask: []fsm.Command{fsm.DeleteVolume{ID: "v"}}},
		"extend":        {call: "extend v to 2", ask: []fsm.Command{fsm.ExtendVolume{ID: "v", Size: 2}}, status: fsm.StatusAvailable},
		"create fails":  {call: "create w@1", ask: []fsm.Command{fsm.CreateVolume{Volume: fsm.Volume{ID: "w", Size: 1, Host: hostName}}}, answer: errBroken, status: fsm.StatusError},
		"delete fails":  {call: "delete v", ask: []fsm.Command{fsm.DeleteVolume{ID: "v"}}, answer: driverhost.ErrBusy, status: fsm.StatusErrorDeleting},
		"extend fails":  {call: "extend v to 2", ask: []fsm.Command{fsm.ExtendVolume{ID: "v", Size: 2}}, answer: errBroken, status: fsm.StatusErrorExtending},
		"manage":        {call: "manage lun as w@1", ask: []fsm.Command{fsm.ManageVolume{Volume: fsm.Volume{ID: "w", Host: hostName, Reference: "lun"}}}, status: fsm.StatusAvailable},
		"manage fails":  {call: "manage lun as w@1", ask: []fsm.Command{fsm.ManageVolume{Volume: fsm.Volume{ID: "w", Host: hostName, Reference: "lun"}}}, answer: errBroken, status: fsm.StatusError},
		"unmanage":      {call: "unmanage v", ask: []fsm.Command{fsm.UnmanageVolume{ID: "v"}}},
		"retype":        {call: `retype v true 0`, ask: retypes(), status: fsm.StatusAvailable},
		"retype fails":  {call: `retype v true 0`, ask: retypes(), answer: errBroken, status: fsm.StatusAvailable},
		"take snapshot": {call: "snapshot s", ask: []fsm.Command{fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "v"}}}, status: fsm.StatusAvailable},
	}
	for name, test := range tests {
		bubble(t, name, func(t *testing.T) {
			n := member(t)
			n.create("v")
			call, _, _ := strings.Cut(test.call, " ")
			n.on(call, answers(test.answer))
			n.must(test.ask...)
			synctest.Wait()
			if got := n.heard(); got[len(got)-1] != test.call {
				t.Errorf("the driver got the calls %q, want %q at the end", got, test.call)
			}
			id := "v"
			if strings.Contains(test.call, "w") {
				id = "w"
			}
			if got := n.volume(id).Status; got != test.status {
				t.Errorf("the volume is %q, want %q", got, test.status)
			}
			time.Sleep(time.Minute)
			if again := n.count(test.call); again != 1 {
				t.Errorf("the driver was called %d times", again)
			}
		})
	}
}

func retypes() []fsm.Command {
	return []fsm.Command{
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "gold", ExtraSpecs: []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}}},
		fsm.RetypeVolume{ID: "v", Type: "gold"},
	}
}

// A driver that cannot change volumes still allows a type that differs only in its name.
func TestRetypeWithoutAChangeOfReplicationNeedsNoDriver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := member(t)
		n.can.Retype = false
		n.create("v")
		n.must(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "tin"}}, fsm.RetypeVolume{ID: "v", Type: "tin"})
		synctest.Wait()
		if v := n.volume("v"); v.VolumeType != "tin" || v.Status != fsm.StatusAvailable || n.count("retype") != 0 {
			t.Errorf("the volume is %s of type %q after %q", v.Status, v.VolumeType, n.heard())
		}
	})
}

// Listing adoptable volumes passes the gate: it fails without a lease and during a
// failover, and works during a freeze.
func TestManageable(t *testing.T) {
	t.Parallel()
	list := func(t *testing.T, n *node) ([]driverhost.Manageable, error) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		return n.host.Manageable(ctx, clusterName, "", 10)
	}
	bubble(t, "lists the driver's answer", func(t *testing.T) {
		n := member(t)
		n.must(fsm.SetFrozen{Cluster: clusterName, Frozen: true})
		synctest.Wait()
		if got, err := list(t, n); err != nil || len(got) != 1 || got[0].Reference != "lun" {
			t.Errorf("got %v, %v", got, err)
		}
		if _, err := n.host.Manageable(t.Context(), "x@y", "", 10); fsm.CodeOf(err) != fsm.ErrNotFound {
			t.Errorf("a cluster without a service on this node: %v", err)
		}
	})
	bubble(t, "tells the driver which volumes are known, if it asks for that", func(t *testing.T) {
		n := member(t)
		n.create("v")
		for _, test := range []struct {
			asks bool
			want int
		}{{false, 0}, {true, 1}} {
			n.can.Known = test.asks
			if _, err := list(t, n); err != nil || n.count("manageable v") != test.want {
				t.Errorf("known: %v: %v, calls %q", test.asks, err, n.heard())
			}
		}
	})
	bubble(t, "fails if the driver ignores the page", func(t *testing.T) {
		n := member(t)
		if got, err := n.host.Manageable(t.Context(), clusterName, "lun", 10); err == nil {
			t.Errorf("got %v after lun", got)
		}
	})
	bubble(t, "fails without a lease", func(t *testing.T) {
		n := member(t)
		n.lease.lapse()
		synctest.Wait()
		if got, err := list(t, n); err == nil {
			t.Errorf("got %v", got)
		}
		if n.count("manageable") != 0 {
			t.Error("the driver was called without a lease")
		}
	})
	bubble(t, "ends with its caller", func(t *testing.T) {
		n := member(t)
		n.on("manageable", untilCancelled)
		if got, err := list(t, n); err == nil {
			t.Errorf("got %v", got)
		}
	})
}

// A server is connected by the driver, at the site in use.
func TestConnect(t *testing.T) {
	t.Parallel()
	connect := func(t *testing.T, n *node, ends bool) (string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		info, err := n.host.Connect(ctx, clusterName, worker.Connection{VolumeID: "v", AttachmentID: "a", Ends: ends})
		return string(info), err
	}
	bubble(t, "returns the driver's answer, also during a freeze", func(t *testing.T) {
		n := member(t)
		n.create("v")
		synctest.Wait()
		n.must(fsm.SetFrozen{Cluster: clusterName, Frozen: true})
		synctest.Wait()
		n.info = `{"driver_volume_type": "iscsi", "data": {}}`
		if got, err := connect(t, n, false); err != nil || got != n.info {
			t.Errorf("connect: %s, %v", got, err)
		}
		if _, err := connect(t, n, true); err != nil || n.count("disconnect v") != 1 {
			t.Errorf("disconnect: %v after %q", err, n.heard())
		}
	})
	bubble(t, "refuses an answer without data", func(t *testing.T) {
		n := member(t)
		n.create("v")
		synctest.Wait()
		n.info = `{"driver_volume_type": "iscsi", "password": "secret"}`
		if _, err := connect(t, n, false); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("connect: %v", err)
		}
	})
	bubble(t, "fails without a lease", func(t *testing.T) {
		n := member(t)
		n.create("v")
		synctest.Wait()
		n.lease.lapse()
		synctest.Wait()
		if _, err := connect(t, n, false); err == nil || n.count("connect") != 0 {
			t.Errorf("connect: %v after %q", err, n.heard())
		}
	})
}

func TestOperationIsRepeated(t *testing.T) {
	t.Parallel()
	bubble(t, "after the storage fenced it, with back-off", func(t *testing.T) {
		n := member(t)
		n.on("create", answers(driverhost.ErrFenced))
		n.create("v")
		for i := range 200 { // unrelated commits must not trigger a retry
			n.must(fsm.RegisterNode{Node: fsm.Node{ID: "n1", Release: fmt.Sprint(i)}})
			synctest.Wait()
		}
		if tries := n.count("create"); tries > 2 {
			t.Errorf("the driver was called %d times without a back-off", tries)
		}
		n.on("create", nil)
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if v := n.volume("v"); v.Status != fsm.StatusAvailable {
			t.Errorf("the volume is %s", v.Status)
		}
	})
	bubble(t, "after the driver noticed the end of the lease before the agent", func(t *testing.T) {
		n := member(t)
		n.on("create", answers(driverhost.ErrLeaseEnded))
		n.create("v")
		if v := n.volume("v"); v.Status != fsm.StatusCreating {
			t.Errorf("the volume is %s", v.Status)
		}
		n.on("create", nil)
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if v := n.volume("v"); v.Status != fsm.StatusAvailable {
			t.Errorf("after a retry, the volume is %s", v.Status)
		}
	})
	bubble(t, "in the new epoch, after a failover cancelled it", func(t *testing.T) {
		n := member(t)
		n.on("create", untilCancelled)
		n.create("v")
		n.promote(fsm.Forced)
		n.on("create", nil)
		time.Sleep(10 * time.Second)
		synctest.Wait()
		calls := slices.DeleteFunc(n.heard(), func(c string) bool { return !strings.HasPrefix(c, "create") })
		if want := []string{"create v@1", "create v@2"}; !slices.Equal(calls, want) {
			t.Errorf("the driver got the calls %q, want %q", calls, want)
		}
	})
	bubble(t, "in the new epoch, after its call succeeded at the old site", func(t *testing.T) {
		n := member(t)
		n.on("create", func(context.Context) error {
			if n.count("create") == 1 {
				n.switchTo("f")
				time.Sleep(time.Second) // the driver ignores the cancellation, and is told the new site meanwhile
			}
			return nil
		})
		n.create("v")
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if n.count("completed site-b@2") != 1 || n.count("create v@2") != 1 || n.volume("v").Status != fsm.StatusAvailable {
			t.Errorf("the volume is %s; the driver got the calls %q", n.volume("v").Status, n.heard())
		}
	})
	bubble(t, "after its report was lost", func(t *testing.T) {
		n := member(t)
		n.loseCommands(func(cmd fsm.Command) error {
			if _, ok := cmd.(fsm.EndOperation); ok && n.proposed("EndOperation") == 1 {
				return fsm.ErrNoLeader
			}
			return nil
		})
		n.create("v")
		time.Sleep(time.Second)
		synctest.Wait()
		if v := n.volume("v"); v.Status != fsm.StatusAvailable || n.count("create") != 2 {
			t.Errorf("the volume is %s after %d calls", v.Status, n.count("create"))
		}
	})
}

func TestMovedOperationIsNotReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := member(t)
		let := make(chan struct{})
		n.on("create", func(context.Context) error { <-let; return nil })
		n.create("v")
		n.must(fsm.MoveOperations{From: hostName, To: otherHost, Term: 1})
		close(let)
		time.Sleep(time.Minute)
		synctest.Wait()
		if v := n.volume("v"); v.Status != fsm.StatusCreating || n.count("create") != 1 {
			t.Errorf("the volume is %s after %d calls, although the operation moved to another member", v.Status, n.count("create"))
		}
	})
}

// If the state moves a call to another member, the old member's call ends.
func TestMovedCallsEnd(t *testing.T) {
	t.Parallel()
	lost := func(n *node) {
		n.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
		n.must(fsm.MoveOperations{From: hostName, To: otherHost, Term: 1})
	}
	tests := map[string]struct {
		call string
		ask  fsm.Command
	}{
		"a volume call": {"create", fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: hostName}}},
		"a freeze":      {"freeze", fsm.SetFrozen{Cluster: clusterName, Frozen: true, Owner: hostName}},
	}
	for name, test := range tests {
		bubble(t, name, func(t *testing.T) {
			n := member(t)
			var ended error
			n.on(test.call, func(ctx context.Context) error {
				ended = untilCancelled(ctx)
				return ended
			})
			n.must(test.ask)
			synctest.Wait()
			lost(n)
			synctest.Wait()
			if ended == nil || n.count(test.call) != 1 {
				t.Errorf("got %d calls, the last one ended with %v, although the call moved to another member", n.count(test.call), ended)
			}
		})
	}
}

func TestOperationsAreBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDriver()
		n := start(newWorld(t), d, func(cfg *worker.Config, _ *worker.Service) { cfg.Concurrency = 3 })
		n.lease.grant()
		synctest.Wait()
		n.on("create", func(ctx context.Context) error {
			select {
			case <-time.After(time.Second):
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		})
		for i := range 10 {
			n.create(fmt.Sprint("v", i))
		}
		if flying := n.count("create"); flying != 3 {
			t.Errorf("%d calls are in flight, want 3", flying)
		}
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if n.most != 3 || n.count("create") != 10 {
			t.Errorf("%d calls in all, %d at once", n.count("create"), n.most)
		}
		n.View(func(s *fsm.State) {
			if owed := s.Owed(hostName, 1); len(owed) != 0 {
				t.Errorf("%d operations are unfinished", len(owed))
			}
		})
	})
}

func TestOversizedUpdateFailsTheOperation(t *testing.T) {
	t.Parallel()
	bubble(t, "once", func(t *testing.T) {
		n := member(t)
		n.update = driverhost.VolumeUpdate{ReplicationDriverData: new(strings.Repeat("x", fsm.MaxEntry))}
		n.create("v")
		time.Sleep(time.Minute)
		synctest.Wait()
		if v := n.volume("v"); v.Status != fsm.StatusError {
			t.Errorf("the volume is %s, want it in error", v.Status)
		}
		if calls := n.count("create"); calls != 1 {
			t.Errorf("the driver was called %d times", calls)
		}
	})
}
