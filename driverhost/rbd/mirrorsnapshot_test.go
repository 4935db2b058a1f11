//go:build ceph

package rbd_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// A second client takes mirror snapshots as ceph-mgr does, but far more often. If one of them overlaps
// with the driver's, librbd can crash this process.
func TestMirrorSnapshotsDoNotCollideWithTheSchedule(t *testing.T) {
	l := newLab(t)
	d := l.driverWith("default", snapshotMode)
	all := volumes(8)
	l.create(d, l.token(), all)
	manager := l.client("a")
	replicas := l.client("b")
	l.replicated(replicas, all, l.sums(manager, all))

	var refused atomic.Int64
	takeSnapshot := func(i *ceph.Image) error {
		_, err := i.CreateMirrorSnapshot()
		var failure interface{ ErrorCode() int }
		if errors.As(err, &failure) && failure.ErrorCode() == -int(syscall.EBUSY) {
			refused.Add(1)
			return nil
		}
		return err
	}
	for range 5 {
		ctx, stop := context.WithCancel(t.Context())
		var schedule sync.WaitGroup
		for i := range all {
			schedule.Go(func() {
				pace := time.Tick(time.Duration(i+1) * 100 * time.Millisecond)
				for ctx.Err() == nil {
					if err := onAll(manager, all[i:i+1], takeSnapshot); err != nil {
						t.Error(err)
					}
					<-pace
				}
			})
		}
		req := driverhost.DemoteRequest{Token: l.token(), ID: uuid.NewString(), From: "default", Target: target, Volumes: all}
		_ = d.Prepare(t.Context(), req) // it may end before the marks arrive
		stop()
		schedule.Wait()
		l.eventually(time.Minute, "marks arrived", func() error { return d.Prepare(t.Context(), req) })
	}
	if refused.Load() == 0 {
		t.Error("the driver has refused no snapshot of the second client")
	}
	for _, v := range all {
		l.check(d.DeleteVolume(t.Context(), driverhost.VolumeRequest{Token: l.token(), Volume: v}))
	}
}
