package verify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	gib     = 1 << 30
	created = "as created" // what the first volume has until the first failover
)

// volumeChecks are the checks of calls that every driver supports. The volumes that they
// leave behind take part in the failovers.
func (r *run) volumeChecks() []check {
	return []check{
		{"a volume is created, and again", r.creates},
		{"a volume keeps what was written to it", r.withFirst(r.keepsData)},
		{"a volume is extended, and again", r.withFirst(r.extends)},
		{"16 volumes are created at once while the lease is renewed", r.createsMany},
		{"a call after the end of the lease does nothing", r.refusesLateCalls},
		{"a cancelled call returns", r.cancels},
		{"a snapshot is created, and again", r.withFirst(r.snapshots)},
		{"the measurement has every target", r.measures},
		{"the backend is frozen and thawed, each twice", r.freezes},
	}
}

// newVolume returns the description of a volume that does not exist yet. Its name has
// characters that are awkward in a shell, in JSON and in a database.
func (r *run) newVolume(size int64) driverhost.Volume {
	v := driverhost.Volume{
		ID: uuid.NewString(), Name: `Prüfung "1"; $(true) ' \ 検査`, SizeGiB: size, Replicated: r.Target != "",
		Metadata: map[string]string{"purpose": `"driver verify"`}, Status: "creating",
	}
	if r.driver.Capabilities().Whole {
		v.Details = &driverhost.Details{ProjectID: "verify", UserID: "verify", CreatedAt: time.Now()}
	}
	return v
}

// create creates a volume and remembers it. A repeated call returns the same volume.
func (r *run) create(ctx context.Context, v *driverhost.Volume) error {
	update, err := r.driver.CreateVolume(ctx, driverhost.VolumeRequest{Token: r.token, Volume: *v})
	if err != nil {
		return err
	}
	r.keep(v, update)
	return nil
}

// note changes a volume as an update says. Copies of the volume keep their details.
func note(v *driverhost.Volume, update driverhost.VolumeUpdate) {
	set(&v.ProviderID, update.ProviderID)
	set(&v.ProviderLocation, update.ProviderLocation)
	set(&v.ReplicationDriverData, update.ReplicationDriverData)
	if v.Details != nil {
		v.Details = new(*v.Details)
		set(&v.Details.ProviderAuth, update.ProviderAuth)
		set(&v.Details.ProviderData, update.ProviderData)
	}
}

// keep records what the driver reported about a volume, as the log would.
func (r *run) keep(v *driverhost.Volume, update driverhost.VolumeUpdate) {
	note(v, update)
	v.Status = "available"
	if i := slices.IndexFunc(r.volumes, func(o driverhost.Volume) bool { return o.ID == v.ID }); i >= 0 {
		r.volumes[i] = *v
		return
	}
	r.volumes = append(r.volumes, *v)
}

// set records a value that a driver reported. Nil keeps the old one.
func set(field, value *string) {
	if value != nil {
		*field = *value
	}
}

// withFirst gives a check the volume that most checks use, or skips it.
func (r *run) withFirst(run func(context.Context, *driverhost.Volume) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if len(r.volumes) == 0 {
			return skip("there is no volume")
		}
		return run(ctx, &r.volumes[0])
	}
}

func (r *run) creates(ctx context.Context) error {
	v := r.newVolume(1)
	return twice(func() error { return r.create(ctx, &v) })
}

func (r *run) keepsData(ctx context.Context, v *driverhost.Volume) error {
	return r.writes(ctx, v, created)
}

// writes writes a text to a volume and reads it back.
func (r *run) writes(ctx context.Context, v *driverhost.Volume, text string) error {
	return r.connected(ctx, v, func(info json.RawMessage) error {
		if err := r.Lab.write(ctx, info, []byte(text)); err != nil {
			return err
		}
		return r.compare(ctx, info, text)
	})
}

// holds returns an error unless a volume begins with a text.
func (r *run) holds(ctx context.Context, v *driverhost.Volume, text string) error {
	return r.connected(ctx, v, func(info json.RawMessage) error { return r.compare(ctx, info, text) })
}

func (r *run) compare(ctx context.Context, info json.RawMessage, text string) error {
	got, err := r.Lab.read(ctx, info, len(text))
	if err != nil {
		return err
	}
	if !bytes.Equal(got, []byte(text)) {
		return fmt.Errorf("the volume has %q, want %q", got, text)
	}
	return nil
}

// measuresSize returns an error unless a volume has the size in its record.
func (r *run) measuresSize(ctx context.Context, v *driverhost.Volume) error {
	return r.connected(ctx, v, func(info json.RawMessage) error {
		size, err := r.Lab.size(ctx, info)
		if err == nil && size != v.SizeGiB*gib {
			err = fmt.Errorf("the volume has %d bytes, want %d GiB", size, v.SizeGiB)
		}
		return err
	})
}

func (r *run) extends(ctx context.Context, v *driverhost.Volume) error {
	req := driverhost.ExtendVolumeRequest{Token: r.token, Volume: *v, NewSizeGiB: v.SizeGiB + 1}
	err := twice(func() error {
		update, err := r.driver.ExtendVolume(ctx, req)
		if err == nil {
			r.keep(v, update)
		}
		return err
	})
	if err != nil {
		return err
	}
	v.SizeGiB = req.NewSizeGiB
	return ifReachable(r.measuresSize(ctx, v))
}

func (r *run) createsMany(ctx context.Context) error {
	const many = 16
	volumes := make([]driverhost.Volume, many)
	updates, errs := make([]driverhost.VolumeUpdate, many), make([]error, many)
	var calls sync.WaitGroup
	for i := range many {
		volumes[i] = r.newVolume(1)
		calls.Go(func() {
			updates[i], errs[i] = r.driver.CreateVolume(ctx, driverhost.VolumeRequest{Token: r.token, Volume: volumes[i]})
		})
	}
	calls.Wait()
	for i, err := range errs {
		if err == nil {
			r.keep(&volumes[i], updates[i])
		}
	}
	return errors.Join(errs...)
}

func (r *run) refusesLateCalls(ctx context.Context) error {
	now, err := driverhost.BootTime()
	if err != nil {
		return err
	}
	_, err = r.driver.CreateVolume(driverhost.WithDeadline(ctx, fixed(now-time.Millisecond)), driverhost.VolumeRequest{Token: r.token, Volume: r.newVolume(1)})
	return wantError(err, driverhost.ErrLeaseEnded)
}

// cancels tries later moments until a call ends by itself. An early one may come before the driver
// has the call, and then proves nothing.
func (r *run) cancels(ctx context.Context) error {
	for _, delay := range []time.Duration{time.Millisecond, 25 * time.Millisecond, 600 * time.Millisecond} {
		if inTime, err := r.cancelAfter(ctx, delay); err != nil || !inTime {
			return err
		}
	}
	return nil
}

// cancelAfter cancels a creation, and reports whether that came before its end.
func (r *run) cancelAfter(ctx context.Context, delay time.Duration) (inTime bool, err error) {
	const patience = 10 * time.Second
	v := r.newVolume(1)
	called, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := time.AfterFunc(delay, cancel)
	defer stop.Stop()
	begin := time.Now()
	_, err = r.driver.CreateVolume(called, driverhost.VolumeRequest{Token: r.token, Volume: v})
	inTime = called.Err() != nil
	if took := time.Since(begin) - delay; took > patience {
		return inTime, fmt.Errorf("it returned %v after its cancellation", took.Round(time.Second))
	}
	if errors.Is(err, driverhost.ErrDriverLost) {
		return inTime, err
	}
	return inTime, r.driver.DeleteVolume(ctx, driverhost.VolumeRequest{Token: r.token, Volume: v}) // it may exist or not
}

func (r *run) snapshots(ctx context.Context, v *driverhost.Volume) error {
	sn := newSnapshot(v)
	return twice(func() error {
		update, err := r.driver.CreateSnapshot(ctx, driverhost.SnapshotRequest{Token: r.token, Snapshot: sn})
		if err != nil {
			return err
		}
		noteSnapshot(&sn, update)
		r.snapshot = &sn
		return nil
	})
}

func (r *run) measures(ctx context.Context) error {
	stats, err := r.driver.Stats(ctx)
	switch {
	case err != nil:
		return err
	case stats.At.IsZero():
		return errors.New("the measurement has no time")
	case stats.FreeCapacityGiB > stats.TotalCapacityGiB && stats.TotalCapacityGiB >= 0:
		return fmt.Errorf("%.1f GiB of %.1f GiB are free", stats.FreeCapacityGiB, stats.TotalCapacityGiB)
	case r.Target != "" && !slices.ContainsFunc(stats.Targets, func(t driverhost.TargetStats) bool { return t.BackendID == r.other() }):
		return fmt.Errorf("target %q is missing", r.other())
	}
	return nil
}

func (r *run) freezes(ctx context.Context) error {
	return errors.Join(
		twice(func() error { return r.driver.FreezeBackend(ctx, r.token) }),
		twice(func() error { return r.driver.ThawBackend(ctx, r.token) }),
	)
}

// deletions are the last checks with volumes.
func (r *run) deletions() []check {
	return []check{
		{"a snapshot is deleted, and again", func(ctx context.Context) error {
			if r.snapshot == nil {
				return skip("there is no snapshot")
			}
			return twice(func() error {
				return r.driver.DeleteSnapshot(ctx, driverhost.SnapshotRequest{Token: r.token, Snapshot: *r.snapshot})
			})
		}},
		{"volumes are deleted, and again", func(ctx context.Context) error {
			for _, v := range r.volumes {
				err := twice(func() error {
					return r.driver.DeleteVolume(ctx, driverhost.VolumeRequest{Token: r.token, Volume: v})
				})
				if err != nil {
					return fmt.Errorf("volume %s: %w", v.ID, err)
				}
			}
			return nil
		}},
		{"no volume is left", func(ctx context.Context) error {
			reports, err := r.sites(ctx)
			for _, s := range reports {
				if s.BackendID == r.active && s.Volumes != r.before {
					return fmt.Errorf("site %q has %d volumes, and had %d at the start", s.BackendID, s.Volumes, r.before)
				}
			}
			return err
		}},
	}
}
