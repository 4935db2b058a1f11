package bench_test

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// instant is a driver whose storage does everything at once, unless a measurement holds a
// call.
type instant struct {
	driverhost.Defaults

	Dir string `json:"dir"` // of the files that hold a call
}

func openInstant(_ context.Context, _ driverhost.OpenRequest, options []byte) (driverhost.Driver, error) {
	var i instant
	err := json.Unmarshal(options, &i)
	return i, err
}

// The calls that a file of the same name holds.
const (
	holdCreate    = "hold-create" // even if it is cancelled, as some storage does
	holdFailover  = "hold-failover"
	holdCompleted = "hold-completed"
)

// hold blocks until the file is removed or ctx ends.
func (i instant) hold(ctx context.Context, name string) {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		if _, err := os.Stat(filepath.Join(i.Dir, name)); err != nil {
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (instant) Capabilities() driverhost.Capabilities {
	return driverhost.Capabilities{Failover: true, ActiveActive: true}
}

// Failover has a result for one volume in a thousand.
func (i instant) Failover(ctx context.Context, req driverhost.FailoverRequest) (result driverhost.FailoverResult, _ error) {
	i.hold(ctx, holdFailover)
	for _, v := range req.Volumes[:len(req.Volumes)/1000] {
		result.Volumes = append(result.Volumes, driverhost.VolumeResult{VolumeID: v.ID, ProviderLocation: &req.Target})
	}
	return result, nil
}

func (i instant) FailoverCompleted(ctx context.Context, _ driverhost.FailoverCompletedRequest) error {
	i.hold(ctx, holdCompleted)
	return nil
}

func (i instant) CreateVolume(ctx context.Context, _ driverhost.VolumeRequest) (driverhost.VolumeUpdate, error) {
	i.hold(context.WithoutCancel(ctx), holdCreate)
	return driverhost.VolumeUpdate{}, nil
}
func (instant) DeleteVolume(context.Context, driverhost.VolumeRequest) error { return nil }
func (instant) ExtendVolume(context.Context, driverhost.ExtendVolumeRequest) (driverhost.VolumeUpdate, error) {
	return driverhost.VolumeUpdate{}, nil
}

func (instant) CreateSnapshot(context.Context, driverhost.SnapshotRequest) (driverhost.SnapshotUpdate, error) {
	return driverhost.SnapshotUpdate{}, nil
}
func (instant) DeleteSnapshot(context.Context, driverhost.SnapshotRequest) error { return nil }
func (instant) Sites(context.Context) ([]driverhost.SiteReport, error)           { return nil, nil }

func (instant) Stats(context.Context) (driverhost.Stats, error) {
	return driverhost.Stats{At: time.Now()}, nil
}
func (instant) Close() error { return nil }
