package attachment

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// initializeConnection answers os-initialize_connection, for clients without attachments.
func initializeConnection(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	if site, lost := x.State.LostAt(v.ID); lost { //mutant:lost-volume-is-connected
		return web.BadRequest("Invalid volume: Volume %s is at site %q, which is out of reach.", v.ID, site)
	}
	if v.ProviderLocation == "" && !connects(x, v) {
		return web.BadRequest("Invalid volume: Volume %s is nowhere yet: its status is %s.", v.ID, v.Status)
	}
	if err := cmp.Or(x.Serving(), refuseUncertain(x, v), x.State.Refuse(v.ID, fsm.UseConnect)); err != nil {
		return err
	}

	// Without an attachment, the connection attaches the volume. Nova may also connect the sides of a migration.
	if err := x.State.Refuse(v.ID, fsm.UseAttach, fsm.ConditionMigrating); err != nil && len(x.State.Attachments(v.ID)) == 0 {
		return err
	}

	if x.State.AwaitsFirstWrite(v.ID) { // no attachment records this connection
		if err := x.Commit(v.ID, fsm.RecordWriteAccess{VolumeID: v.ID}); err != nil {
			return err
		}
	}

	c := kit.Connection{VolumeID: v.ID, Connector: args["connector"], ReadOnly: v.ReadOnly() || v.AttachedReadOnly()}
	protocol, data, err := connectionInfo(x, v, c)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"connection_info": map[string]any{"driver_volume_type": protocol, "data": data}})
}

// moveAttaching returns the handler for one step of attaching or detaching.
func moveAttaching(step fsm.AttachStep) func(*kit.Exchange, *fsm.Volume, web.Object) error {
	return func(x *kit.Exchange, v *fsm.Volume, _ web.Object) error {
		err := x.ActOnVolume(v, fsm.MoveAttaching{VolumeID: v.ID, Step: step})
		r, ok := web.RefusedFor(err, fsm.ErrConflict)
		switch {
		case ok && isAboutCondition(r):
		case ok && step == fsm.StepReserve:
			return web.BadRequest("Invalid volume: Volume status must be available to reserve, but the status is %s.", r.Value)
		case ok:
			return web.BadRequest("Invalid volume: Unable to detach volume. Volume status must be 'in-use' and attach_status must be 'attached' to detach.")
		}
		return err
	}
}

// attachVolume answers os-attach. Attaching a volume to its server again succeeds and changes
// nothing.
func attachVolume(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	a := fsm.Attachment{
		ID: x.NewID("attachment"), VolumeID: v.ID, Status: fsm.AttachAttached, Instance: args.Text("instance_uuid"),
		HostName: args.Text("host_name"), Mountpoint: args.Text("mountpoint"), Mode: "rw",
	}
	if args.Has("mode") {
		a.Mode = args.Text("mode")
	}

	same := func(old fsm.Attachment) bool {
		return old.Status == fsm.AttachAttached && old.Instance == a.Instance && (a.Instance != "" || old.HostName == a.HostName)
	}
	if v.Status == fsm.StatusInUse && slices.ContainsFunc(x.State.Attachments(v.ID), same) {
		return x.Unchanged(http.StatusAccepted)
	}
	if err := refuseTwin(x, a); err != nil {
		return err
	}

	err := x.Create(a.ID, fsm.CreateAttachment{Attachment: a})
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok && r.Field == "status" {
		return web.BadRequest("Invalid volume: status of %s must be available or attaching to attach, not %s.", v.ID, r.Value)
	}
	if err != nil {
		return fmt.Errorf("attach volume %s: %w", v.ID, err)
	}
	x.Empty(http.StatusAccepted, web.TypeJSON)
	return nil
}
