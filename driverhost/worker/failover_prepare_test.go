package worker_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

func (d *vendor) Prepare(ctx context.Context, req driverhost.DemoteRequest) error {
	return d.call(ctx, "prepare", fmt.Sprintf("%s %s>%s, %d volumes, epoch %d", req.ID, req.From, req.Target, len(req.Volumes), req.Token.Epoch))
}

func (n *node) prepare() error {
	ctx, cancel := context.WithTimeout(n.tb.Context(), time.Second)
	defer cancel()
	return n.host.Prepare(ctx, worker.Preparation{ID: "f", Cluster: clusterName, From: "default", Target: "site-b"})
}

func TestPreparation(t *testing.T) {
	bubble(t, "has the volumes and the present token", func(t *testing.T) {
		n, _ := hosting(t)
		if err := n.prepare(); err != nil {
			t.Fatal(err)
		}
		n.hears("prepare f default>site-b, 1 volumes, epoch 1")
	})
	bubble(t, "that fails is not passed on to another member", func(t *testing.T) {
		n, d := hosting(t)
		d.on("prepare", answers(errBroken))
		if err := n.prepare(); err != nil || n.count("prepare") != 1 {
			t.Errorf("got %v after %q", err, n.heard())
		}
	})
	bubble(t, "is not made behind a closed gate", func(t *testing.T) {
		n, _ := hosting(t)
		n.must(fsm.RequestFailover{ID: "other", Cluster: clusterName, Target: "site-b", Mode: fsm.Forced})
		if err := n.prepare(); err == nil || n.count("prepare") > 0 {
			t.Errorf("got %v after %q", err, n.heard())
		}
	})
	bubble(t, "does not wait for a driver without the capability", func(t *testing.T) {
		d := newDriver()
		n := start(newWorld(t), d, func(cfg *worker.Config, _ *worker.Service) { cfg.Concurrency = 1 })
		n.lease.grant()
		synctest.Wait()
		release := make(chan struct{})
		defer close(release)
		d.on("manageable", func(context.Context) error { <-release; return nil })
		go func() { _, _ = n.host.Manageable(t.Context(), clusterName, "", 1) }()
		synctest.Wait()
		if err := n.prepare(); err != nil || n.count("manageable") != 1 {
			t.Errorf("got %v after %q", err, n.heard())
		}
	})
	bubble(t, "is not made by a driver that has lost the capability", func(t *testing.T) {
		n, d := hosting(t)
		synctest.Wait()
		d.can.Prepare = false // the host still remembers it
		if err := n.prepare(); err != nil || n.count("prepare") > 0 {
			t.Errorf("got %v after %q", err, n.heard())
		}
	})
	bubble(t, "that hangs holds up the drain, but not the request", func(t *testing.T) {
		n, d := hosting(t)
		release := make(chan struct{})
		d.on("prepare", func(context.Context) error { <-release; return nil })
		if err := n.prepare(); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the end of its time", err)
		}
		n.must(fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: fsm.Planned, Attached: true})
		owesDrain := func() bool {
			synctest.Wait()
			task, _ := n.Applied().Todo(hostName, 1)
			return task.Kind == fsm.TaskDrain
		}
		if !owesDrain() {
			t.Error("the member has drained beside the call")
		}
		if close(release); owesDrain() {
			t.Error("the member has not drained after the call")
		}
	})
}
