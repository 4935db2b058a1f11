package verify

import (
	"context"
	"errors"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// scratchChecks are the checks of optional interfaces. Each has a volume of its own, which takes
// no part in the failovers.
func (r *run) scratchChecks() []check {
	can := r.driver.Capabilities()
	return []check{
		{"a volume is created from an image, also after an interruption", r.needs(can.Images, "images", onScratch(r, r.writesImage))},
		{"an image leaves no old byte in a volume", r.needs(can.Images, "images", onScratch(r, r.replacesImage))},
		{"a raw image that looks like qcow2 is not converted", r.needs(can.Images, "images", onScratch(r, r.guessesNoFormat))},
		{"a volume is read into a file", r.needs(can.Images, "images", onScratch(r, r.readsImage))},
		{"an image of other storage is left to the agent", r.needs(can.CloneImage, "clone_image", onScratch(r, r.declinesLocation))},
		{"a volume is reverted to its snapshot, and again", r.needs(can.Revert, "revert", onScratch(r, r.reverts))},
		{"a snapshot is unmanaged and adopted again, each twice", r.needs(can.ManageSnapshots, "manage_snapshots", onScratch(r, r.adoptsSnapshot))},
		{"a group snapshot is created and deleted, each twice", r.needs(can.GroupSnapshots, "group_snapshots", onScratch(r, r.snapshotsGroup))},
		{"a volume is disconnected without a connector, and again", r.needs(can.Disconnect, "disconnect", onScratch(r, r.disconnects))},
		{"imported records are compared with the storage", r.needs(can.Inherit, "inherit", onScratch(r, r.checkInherit))},
		{"a migrated volume is read and deleted by its name_id", r.needs(can.NameID, "name_id", onScratch(r, r.honoursNameID))},
		{"a drill makes a copy of its own and removes it, each twice", r.onDrill(r.drills)},
		{"a drill does not take the reserve of its target", r.onDrill(r.sparesReserve)},
	}
}

// onScratch returns a check that gets the driver as a D, and a volume that does not exist yet.
func onScratch[D any](r *run, use func(context.Context, D, *driverhost.Volume) error) func(context.Context) error {
	return func(ctx context.Context) error {
		driver, ok := r.driver.(D)
		if !ok {
			return errors.ErrUnsupported
		}
		return r.scratch(ctx, func(v *driverhost.Volume) error { return use(ctx, driver, v) })
	}
}

// scratch lets use create a volume, and deletes it afterwards.
func (r *run) scratch(ctx context.Context, use func(*driverhost.Volume) error) error {
	v := r.newVolume(1)
	err := use(&v)
	if r.driver == nil {
		return err // use could not replace the process
	}
	return joinCleanup(err, r.driver.DeleteVolume(ctx, driverhost.VolumeRequest{Token: r.token, Volume: v}))
}

// joinCleanup joins the error of a check with that of cleaning up, which a skip must not hide.
func joinCleanup(err, cleanup error) error {
	if cleanup == nil {
		return err
	}
	return errors.Join(ifReachable(err), cleanup)
}

// createScratch creates a volume and, if it is reachable, writes a text to it.
func (r *run) createScratch(ctx context.Context, v *driverhost.Volume) error {
	update, err := r.driver.CreateVolume(ctx, driverhost.VolumeRequest{Token: r.token, Volume: *v})
	if err != nil {
		return err
	}
	note(v, update)
	v.Status = "available"
	return ifReachable(r.writes(ctx, v, created))
}

func (r *run) disconnects(ctx context.Context, disconnecter driverhost.Disconnecter, v *driverhost.Volume) error {
	if err := r.createScratch(ctx, v); err != nil {
		return err
	}
	if r.driver.Capabilities().Connect {
		req := r.connection(v)
		if _, err := r.initialize(ctx, &req); err != nil {
			return err
		}
		*v = req.Volume
	}
	return twice(func() error {
		return disconnecter.DisconnectVolume(ctx, driverhost.VolumeRequest{Token: r.token, Volume: *v})
	})
}
