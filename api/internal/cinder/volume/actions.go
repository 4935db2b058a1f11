package volume

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/placement"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func extendVolume(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	size, err := kit.GiB(args, "new_size")
	if err != nil {
		return err
	}
	if v.Status == fsm.StatusInUse && !placement.PoolsAt(x.State, placement.OfVolume(x.State, v))[0].Offer.ExtendsInUse() {
		return web.BadRequest("Invalid volume: The storage of volume %s cannot extend it while it is in use. Detach it first.", v.ID)
	}
	room, err := placement.Grow(x, v, size-v.Size)
	if err != nil {
		return err
	}
	err = x.ActOnVolume(v, fsm.ExtendVolume{ID: v.ID, Size: size, Room: room, Host: x.LocalFor(v), InUse: x.Version >= withExtendInUse})
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok && r.Field == "status" {
		return web.BadRequest("Invalid volume: Volume %s status must be '{'status': 'available'}' to extend, currently %s.", v.ID, r.Value)
	}
	return err
}

// completeExtension answers os-extend_volume_completion. Nova sends it if a driver has left the extension to
// Nova, which no driver of Cinder does. So these are Cinder's answers too.
func completeExtension(_ *kit.Exchange, v *fsm.Volume, _ web.Object) error {
	if v.Status != fsm.StatusExtending {
		return web.BadRequest("Invalid volume: Volume is not being extended.")
	}
	return web.BadRequest("Invalid volume: Required volume admin metadata is malformed or missing.")
}

func forceDeleteVolume(x *kit.Exchange, v *fsm.Volume, _ web.Object) error {
	if err := refuseStuckMigration(x.State, v); err != nil {
		return err
	}
	cmd := fsm.DeleteVolume{ID: v.ID, Host: x.LocalFor(v), Force: true}
	err := x.DeleteWithKeys(v.ID, []string{v.ID}, func() error { return x.ActOnVolume(v, cmd) })
	return DeletionFault(x, err, v, msgForcedBusy)
}

func setBootable(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	bootable, err := args.Flag("bootable", "false")
	if err != nil {
		return err
	}
	if err := x.Commit(v.ID, fsm.EditVolume{ID: v.ID, Bootable: &bootable}); err != nil {
		return fmt.Errorf("volume %s: %w", v.ID, err)
	}
	x.Empty(http.StatusOK, web.TypeJSON)
	return nil
}

func setReadonly(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	readonly, err := args.Flag("readonly", "false")
	if err != nil {
		return err
	}
	err = x.ActOnVolume(v, fsm.EditVolume{ID: v.ID, Readonly: &readonly})
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok && r.Field == "status" {
		return web.BadRequest("Invalid volume: Volume %s status must be available to update readonly flag, but current status is: %s.", v.ID, r.Value)
	}
	return err
}

// volumeStatuses returns the statuses that Cinder lets an administrator set, in Cinder's
// order.
func volumeStatuses() []string {
	return []string{
		"creating", "available", "deleting", "error", "error_deleting", "error_managing", "managing", "attaching", "in-use",
		"detaching", "maintenance", "restoring-backup", "error_restoring", "reserved", "awaiting-transfer", "backing-up",
		"error_backing-up", "error_extending", "downloading", "uploading", "retyping", "extending",
	}
}

func attachStatuses() []string {
	return []string{"attached", "detached"}
}

func migrationStatuses() []string {
	return []string{"migrating", "error", "success", "completing", "none", "starting"}
}

// resetVolume overwrites the status fields of a volume whose recorded status is wrong.
func resetVolume(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	if args.Text("status")+args.Text("attach_status")+args.Text("migration_status") == "" {
		return web.BadRequest("Must specify 'status', 'attach_status' or 'migration_status' for update.")
	}

	for _, f := range []struct {
		name, noun  string
		allowed     []string
		open, close string // brackets around the list, as in Python
	}{
		{"status", "Volume status", volumeStatuses(), "(", ")"},
		{"attach_status", "Volume attach status", attachStatuses(), "[", "]"},
		{"migration_status", "Volume migration status", migrationStatuses(), "(", ")"},
	} {
		value := strings.ToLower(args.Text(f.name))
		if value != "" && !slices.Contains(f.allowed, value) {
			return web.FieldFault(f.name, value, fmt.Sprintf("%s: %s is invalid, valid statuses are: %s%s%s.",
				f.noun, web.Cut(args.Text(f.name)), f.open, web.PyQuoteAll(f.allowed), f.close), f.allowed...)
		}
	}
	if err := args.Unexpected("os-reset_status", args.Raw(), "status", "attach_status", "migration_status"); err != nil {
		return err
	}

	status := strings.ToLower(args.Text("status"))
	if status == string(fsm.StatusDeleting) {
		return web.BadRequest("Cannot reset-state to %s", status)
	}

	err := x.ActOnVolume(v, fsm.ResetVolume{
		ID: v.ID, Status: fsm.VolumeStatus(status),
		MigrationStatus: strings.ToLower(args.Text("migration_status")), Detached: strings.EqualFold(args.Text("attach_status"), "detached"),
	})
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok && r.Reason == fsm.VolumeNotAttached {
		return web.BadRequest("%s", explain.Refusal(r))
	}
	return err
}
