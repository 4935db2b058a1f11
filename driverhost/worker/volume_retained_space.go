package worker

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

// measuringTries is how many measurements of a volume must fail in a row before it counts with its whole size.
const measuringTries = 10

// retainedMeter measures the data of deleted volumes while their pool is nearly full, so that the leader purges only
// those that free space.
type retainedMeter struct {
	*member

	driver   driverhost.BlockDriver
	failures map[string]int // by volume, during the present shortage
}

// measureRetained works until ctx ends, if the driver can.
func (m *member) measureRetained(ctx context.Context, driver driverhost.Driver) {
	blocks, ok := driver.(driverhost.BlockDriver)
	if !ok || !driver.Capabilities().Blocks {
		return
	}
	meter := retainedMeter{member: m, driver: blocks, failures: map[string]int{}}
	for sleep.For(ctx, fsm.RetentionClockInterval) == nil {
		volumes := m.cfg.State.Applied().RetainedToMeasure(m.svc.Host)
		if len(volumes) == 0 {
			clear(meter.failures)
		}
		for _, v := range volumes {
			if !meter.measure(ctx, v) {
				break // the next round has the rest
			}
		}
	}
}

// measure commits the space that a volume takes with its snapshots, and reports whether the round can continue.
func (r retainedMeter) measure(ctx context.Context, v fsm.Volume) bool {
	isRetained := func(s *fsm.State) bool {
		now, _ := s.Volume(v.ID)
		return now.Retention == v.Retention && now.Status == v.Status
	}
	admitted, token, leave, err := r.gate.enter(ctx, purpose{fsm.CallLook, isRetained})
	if err != nil {
		return false
	}
	bounded, cancel := driverhost.WithProgressTimeout(admitted, pointCallTimeout)
	bytes, err := r.bytesWithSnapshots(bounded, token, v)
	wasCancelled := admitted.Err() != nil
	cancel()
	leave()

	switch {
	case wasCancelled:
		return false
	case err != nil:
		r.logger.Warn("deleted volume not measured", "volume", v.ID, "error", err)
		r.failures[v.ID]++
		if r.failures[v.ID] < measuringTries { //mutant:one-failed-measurement-purges
			return true
		}
		bytes = math.MaxInt64 // a full pool must not keep a volume for good because it cannot measure it
	}
	delete(r.failures, v.ID)
	return r.report(ctx, fsm.MeasureRetained{Host: r.svc.Host, ID: v.ID, DeletedAt: v.Retention.DeletedAt, Bytes: bytes}) == nil
}

// bytesWithSnapshots counts shared data several times. The next measurement of the pool corrects that.
func (r retainedMeter) bytesWithSnapshots(ctx context.Context, token driverhost.Token, v fsm.Volume) (int64, error) {
	records := describer{State: r.cfg.State.Applied()}
	job := driverhost.BlocksJob{Token: token, Volume: volumeOf(v)}
	total, err := r.allocatedBytes(ctx, job, v.Size)
	if err != nil {
		return 0, err
	}

	for _, id := range records.VolumeSnapshots(v.ID) {
		sn, _ := records.Snapshot(id)
		if !sn.Whole || slices.Contains(sn.AbsentAt, v.Site) {
			continue
		}
		job.Snapshot = new(records.snapshot(id))
		bytes, err := r.allocatedBytes(ctx, job, sn.Size)
		if err != nil {
			return 0, err
		}
		total += bytes
	}
	return total, nil
}

func (r retainedMeter) allocatedBytes(ctx context.Context, job driverhost.BlocksJob, sizeGiB int64) (bytes int64, err error) {
	job.Job = uuid.NewString()
	defer func() { err = errors.Join(err, r.driver.CloseBlocks(ctx, job)) }()
	if _, err := r.driver.OpenBlocks(ctx, job); err != nil {
		return 0, err
	}

	for part := range (driverhost.Extent{Length: sizeGiB << 30}).Split(driverhost.MaxSpan) {
		extents, err := r.driver.Extents(ctx, driverhost.BlocksRequest{Extent: part, Token: job.Token, Job: job.Job})
		if err != nil {
			return 0, err
		}
		for _, e := range extents {
			bytes += e.Length
		}
		driverhost.ReportProgress(ctx)
	}
	return bytes, nil
}
