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
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// estimatingStorage says that each volume needs 10 bytes of 1,000 free ones, after a delay.
type estimatingStorage struct {
	*pointStorage

	delay time.Duration
	err   error
}

func (d estimatingStorage) EstimateReturn(ctx context.Context, req driverhost.PointRequest) ([]driverhost.ReturnDemand, error) {
	select {
	case <-time.After(d.delay):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if req.Site != "site-b" || req.ID == "" {
		return nil, fmt.Errorf("unexpected request %+v", req)
	}
	return []driverhost.ReturnDemand{{Limit: "the pool", Needed: 10 * uint64(len(req.Volumes)), Free: 1000, Total: 2000}}, d.err
}

func TestTheCapacityOfReturnsIsExtrapolatedFromThoseMeasuredInTime(t *testing.T) {
	t.Parallel()
	const instances = 20
	all := preflight.CapacityLimit{Name: "the pool", Needed: 400, Spared: 100, Free: 1000}
	for name, tc := range map[string]struct {
		storage           estimatingStorage
		returns, measured int
		limit             preflight.CapacityLimit
		problem           string
	}{
		"quick":       {estimatingStorage{}, instances, instances, all, ""},
		"slow":        {estimatingStorage{delay: time.Second}, instances, 16, all, "the storage has not answered in time"},
		"hanging":     {estimatingStorage{delay: time.Hour}, instances, 0, preflight.CapacityLimit{}, "the storage has not answered in time"},
		"failing":     {estimatingStorage{err: errors.New("denied")}, instances, 0, preflight.CapacityLimit{}, "denied"},
		"unsupported": {estimatingStorage{err: errors.ErrUnsupported}, 0, 0, preflight.CapacityLimit{}, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			tc.storage.pointStorage = newPointStorage()
			n := start(newWorld(t), tc.storage.driver, func(cfg *worker.Config, svc *worker.Service) {
				cfg.StatsEvery = 2 * time.Second
				svc.Open = opener(tc.storage.driver, tc.storage)
				svc.Targets = []string{"site-b"}
			})
			n.lease.grant()
			synctest.Wait()
			n.must(fsm.FinalizeFormat{Format: fsm.Format})
			for i := range 2 * instances {
				id := fmt.Sprint("v", i)
				n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: fmt.Sprint("p", i/2), Size: 1, Host: hostName, Replicated: true}})
				synctest.Wait()
				n.must(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: id, Instance: fmt.Sprint("i", i/2), Status: fsm.AttachAttached}})
			}
			time.Sleep(6 * time.Minute)

			began := time.Now()
			got, err := n.host.EstimateReturns(t.Context(), preflight.ReturnScope{Cluster: clusterName, Target: "site-b"})
			limit, _ := got.Tightest()
			if err != nil || got.Returns != tc.returns || got.Measured != tc.measured || limit != tc.limit || got.Problem != tc.problem {
				t.Errorf("%s: got %+v, %v", name, got, err)
			}
			if took := time.Since(began); took > worker.EstimateWithin {
				t.Errorf("%s: the estimate took %v", name, took)
			}
		})
	}
}
