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

func forceDeleteVolume(x *kit.Exchange, v *fsm.Volume, _ web.Object) error {
	return DeletionFault(x, x.ActOnVolume(v, fsm.DeleteVolume{ID: v.ID, Host: x.LocalFor(v), Force: true}), v, msgForcedBusy)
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

const msgRetype = "Invalid volume: Retype needs volume to be in available or in-use state, not be part of an active migration or a consistency group," +
	" requested type has to be different that the one from the volume, and for in-use volumes front-end qos specs cannot change."

// retypeVolume answers os-retype. It never migrates a volume: it rejects a type that the
// volume's backend cannot serve, whatever migration policy the client requests.
func retypeVolume(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	t, err := x.WantedType(args.Text("new_type"))
	if err != nil {
		return err
	}
	if err := x.MayShare(&t, x.ActsOn); err != nil && !v.Multiattach {
		return err
	}
	if err := placement.Check(x, placement.OfVolume(x.State, v), placement.Demand{Types: []*fsm.VolumeType{&t}, Volume: v}); err != nil {
		return web.BadRequest("%s Lockstep does not migrate volumes between backends: choose a type that this one serves.", web.FaultOf(err).Message)
	}
	if v.Status == fsm.StatusInUse && !slices.Equal(serverLimits(x.State, v.VolumeType), serverLimits(x.State, t.ID)) {
		return web.BadRequest(msgRetype)
	}
	err = x.ActOnVolume(v, fsm.RetypeVolume{ID: v.ID, Type: t.Name, Host: x.LocalFor(v)})
	r, ok := web.RefusedFor(err, fsm.ErrConflict)
	switch {
	case ok && r.Field == "multiattach":
		return web.BadRequest("%s%s", kit.PrefixInvalid, explain.Refusal(r))
	case ok && (r.Field == "status" || r.Reason == fsm.VolumeInGroup || r.Field == "new_type" && t.Name == v.VolumeType):
		return web.BadRequest(msgRetype)
	}
	return err
}

// serverLimits returns the QoS specs of a type that a server applies when it connects.
func serverLimits(state *fsm.State, volumeType string) []fsm.KeyValue {
	if qos, ok := state.QoSOfType(volumeType); ok && qos.Consumer != fsm.ConsumerBackEnd {
		return qos.Specs
	}
	return nil
}
