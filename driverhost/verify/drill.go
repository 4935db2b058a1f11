package verify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

const (
	onlyInCopy = "written to the copy of a drill"

	// replicaTimeout is how long a write may take to reach the replica.
	replicaTimeout = 2 * time.Minute
)

// onDrill returns a check that gets a drill of a new volume, and ends that drill afterwards.
func (r *run) onDrill(use func(context.Context, driverhost.Driller, driverhost.DrillRequest) error) func(context.Context) error {
	return r.targeted(r.driver.Capabilities().Drill, "drill", onScratch(r, func(ctx context.Context, driller driverhost.Driller, v *driverhost.Volume) error {
		if err := r.createScratch(ctx, v); err != nil {
			return err
		}
		end := driverhost.DrillRequest{Token: r.token, ID: uuid.NewString(), Target: r.other(), Within: replicaTimeout}
		req := end
		req.Volumes = []driverhost.Volume{*v}
		if err := joinCleanup(use(ctx, driller, req), twice(func() error { return driller.EndDrill(ctx, end) })); err != nil {
			return err
		}
		if _, err := driller.ConnectDrill(ctx, req); err == nil {
			return errors.New("the copy can be connected after the end of the drill")
		}
		return nil
	}))
}

func (r *run) drills(ctx context.Context, driller driverhost.Driller, req driverhost.DrillRequest) error {
	if err := twice(func() error { return passes(ctx, driller, req) }); err != nil {
		return err
	}
	return ifReachable(r.isolatesCopy(ctx, driller, req))
}

func passes(ctx context.Context, driller driverhost.Driller, req driverhost.DrillRequest) error {
	all, err := driller.BeginDrill(ctx, req)
	switch {
	case err != nil:
		return err
	case len(all) != 1:
		return fmt.Errorf("got %d results for 1 volume", len(all))
	case all[0].Problem != "":
		return fmt.Errorf("a sound volume fails: %s", all[0].Problem)
	case !all[0].Follows || all[0].Location == "" || !all[0].Writable || !all[0].Equal || all[0].Compared <= 0:
		return fmt.Errorf("a sound volume has no problem, but an incomplete result: %+v", all[0])
	}
	return nil
}

// isolatesCopy writes to a copy. Neither the volume nor the next copy of its replica may have that.
func (r *run) isolatesCopy(ctx context.Context, driller driverhost.Driller, req driverhost.DrillRequest) error {
	info, err := r.freshCopy(ctx, driller, req)
	if err != nil {
		return err
	}
	if err := r.Lab.write(ctx, info, []byte(onlyInCopy)); err != nil {
		return err
	}
	if err := r.holds(ctx, &req.Volumes[0], created); err != nil {
		return fmt.Errorf("after a write to its copy: %w", err)
	}
	if info, err = r.copyAnew(ctx, driller, req); err != nil {
		return err
	}
	if err := r.compare(ctx, info, created); err != nil {
		return fmt.Errorf("a write to a copy is in the next one: %w", err)
	}
	return nil
}

// freshCopy repeats the drill until the replica has what was written to the volume.
func (r *run) freshCopy(ctx context.Context, driller driverhost.Driller, req driverhost.DrillRequest) (json.RawMessage, error) {
	for until := time.Now().Add(replicaTimeout); ; {
		info, err := r.copyAnew(ctx, driller, req)
		if err != nil {
			return nil, err
		}
		err = r.compare(ctx, info, created)
		if ifReachable(err) == nil || time.Now().After(until) {
			return info, err
		}
		if sleep.For(ctx, 200*time.Millisecond) != nil {
			return nil, err
		}
	}
}

func (*run) copyAnew(ctx context.Context, driller driverhost.Driller, req driverhost.DrillRequest) (json.RawMessage, error) {
	if err := passes(ctx, driller, req); err != nil {
		return nil, err
	}
	all, err := driller.ConnectDrill(ctx, req)
	if err != nil {
		return nil, err
	}
	if len(all) != 1 {
		return nil, fmt.Errorf("got %d connections for 1 copy", len(all))
	}
	return all[0], driverhost.CheckConnection(all[0])
}

func (r *run) sparesReserve(ctx context.Context, driller driverhost.Driller, req driverhost.DrillRequest) error {
	if stats, err := r.driver.Stats(ctx); err == nil && stats.TotalCapacityGiB < 0 {
		return skip("the driver knows no capacity")
	}
	req.Reserve = 1
	_, err := driller.BeginDrill(ctx, req)
	return wantError(err, syscall.ENOSPC)
}
