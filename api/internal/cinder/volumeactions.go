package cinder

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// volumeAction is the schema and the handler of one volume action.
type volumeAction struct {
	schema string // empty accepts any arguments
	do     func(x *exchange, host string, v *fsm.Volume, args web.Object) error
}

func (h *Handlers) volumeActions() map[string]volumeAction {
	return map[string]volumeAction{
		"os-extend":                {schema: "action_extend", do: h.extendVolume},
		"os-reset_status":          {schema: "action_reset_status", do: h.resetVolume},
		"os-force_delete":          {do: h.forceDeleteVolume},
		"os-set_bootable":          {schema: "action_set_bootable", do: h.setBootable},
		"os-update_readonly_flag":  {schema: "action_readonly", do: h.setReadonly},
		"os-retype":                {schema: "action_retype", do: h.retypeVolume},
		"os-unmanage":              {do: h.unmanageVolume},
		"os-initialize_connection": {schema: "action_initialize", do: h.initializeConnection},
		"os-terminate_connection":  {schema: "action_terminate", do: h.terminateConnection},
		"os-attach":                {schema: "action_attach", do: h.attachVolume},
		"os-detach":                {schema: "action_detach", do: h.detachVolume},
		"os-reserve":               {do: h.moveAttaching(fsm.StepReserve)},
		"os-unreserve":             {do: h.moveAttaching(fsm.StepUnreserve)},
		"os-begin_detaching":       {do: h.moveAttaching(fsm.StepBeginDetaching)},
		"os-roll_detaching":        {do: h.moveAttaching(fsm.StepRollDetaching)},
	}
}

// actOnVolume answers POST volumes/{id}/action.
func (h *Handlers) actOnVolume(x *exchange) error {
	name, body, err := x.Action()
	if err != nil {
		return err
	}
	action, ok := h.volumeActions()[name]
	if !ok {
		return web.NoAction(name)
	}
	if action.schema != "" {
		if err := x.check(action.schema); err != nil {
			return err
		}
	}
	v, err := x.volume(x.Param("id"))
	if err != nil {
		return err
	}
	return action.do(x, h.localFor(&v), &v, body.Sub(name))
}

// acted commits the command of an action and answers the request.
func (x *exchange) acted(v *fsm.Volume, cmd fsm.Command) error {
	if err := x.Commit(v.ID, cmd); err != nil {
		return fmt.Errorf("volume %s: %w", v.ID, err)
	}
	x.empty(http.StatusAccepted, web.TypeJSON)
	return nil
}

// unchanged answers a request that succeeds without a change of the state.
func (x *exchange) unchanged(status int) error {
	if err := x.Record(); err != nil {
		return err
	}
	x.empty(status, web.TypeJSON)
	return nil
}

func (h *Handlers) extendVolume(x *exchange, host string, v *fsm.Volume, args web.Object) error {
	gib, err := gib(args, "new_size")
	if err != nil {
		return err
	}
	err = x.acted(v, fsm.ExtendVolume{ID: v.ID, Size: gib, Host: host, InUse: x.version >= withExtendInUse})
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok && r.Field == "status" {
		return web.BadRequest("Invalid volume: Volume %s status must be '{'status': 'available'}' to extend, currently %s.", v.ID, r.Value)
	}
	return err
}

func (h *Handlers) forceDeleteVolume(x *exchange, host string, v *fsm.Volume, _ web.Object) error {
	return x.deletion(x.acted(v, fsm.DeleteVolume{ID: v.ID, Host: host, Force: true}), v, msgForcedBusy)
}

func (h *Handlers) setBootable(x *exchange, _ string, v *fsm.Volume, args web.Object) error {
	bootable, err := args.Flag("bootable", "false")
	if err != nil {
		return err
	}
	if err := x.Commit(v.ID, fsm.EditVolume{ID: v.ID, Bootable: &bootable}); err != nil {
		return fmt.Errorf("volume %s: %w", v.ID, err)
	}
	x.empty(http.StatusOK, web.TypeJSON)
	return nil
}

func (h *Handlers) setReadonly(x *exchange, _ string, v *fsm.Volume, args web.Object) error {
	readonly, err := args.Flag("readonly", "false")
	if err != nil {
		return err
	}
	err = x.acted(v, fsm.EditVolume{ID: v.ID, Readonly: &readonly})
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok {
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
func (h *Handlers) resetVolume(x *exchange, _ string, v *fsm.Volume, args web.Object) error {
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
	err := x.acted(v, fsm.ResetVolume{
		ID: v.ID, Status: fsm.VolumeStatus(status),
		MigrationStatus: strings.ToLower(args.Text("migration_status")), Detached: strings.EqualFold(args.Text("attach_status"), "detached"),
	})
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok && r.Reason == fsm.VolumeNotAttached {
		return web.BadRequest("%s", explain.Refusal(r))
	}
	return err
}

// moveAttaching returns the handler for one step of attaching or detaching.
func (h *Handlers) moveAttaching(step fsm.AttachStep) func(*exchange, string, *fsm.Volume, web.Object) error {
	return func(x *exchange, _ string, v *fsm.Volume, _ web.Object) error {
		err := x.acted(v, fsm.MoveAttaching{VolumeID: v.ID, Step: step})
		r, ok := web.RefusedFor(err, fsm.ErrConflict)
		switch {
		case ok && step == fsm.StepReserve:
			return web.BadRequest("Invalid volume: Volume status must be available to reserve, but the status is %s.", r.Value)
		case ok:
			return web.BadRequest("Invalid volume: Unable to detach volume. Volume status must be 'in-use' and attach_status must be 'attached' to detach.")
		}
		return err
	}
}

// attachVolume answers os-attach. Attaching an attached volume succeeds and changes
// nothing.
func (h *Handlers) attachVolume(x *exchange, _ string, v *fsm.Volume, args web.Object) error {
	if v.Status == fsm.StatusInUse && !v.Multiattach {
		return x.unchanged(http.StatusAccepted)
	}
	a := fsm.Attachment{
		ID: x.NewID("attachment"), VolumeID: v.ID, Status: fsm.AttachAttached, Instance: args.Text("instance_uuid"),
		HostName: args.Text("host_name"), Mountpoint: args.Text("mountpoint"), Mode: "rw",
	}
	if args.Has("mode") {
		a.Mode = args.Text("mode")
	}
	err := x.create(a.ID, fsm.CreateAttachment{Attachment: a})
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok {
		return web.BadRequest("Invalid volume: status of %s must be available or attaching to attach, not %s.", v.ID, r.Value)
	}
	if err != nil {
		return fmt.Errorf("attach volume %s: %w", v.ID, err)
	}
	x.empty(http.StatusAccepted, web.TypeJSON)
	return nil
}

// detachVolume answers os-detach. Detaching a detached volume succeeds and changes
// nothing.
func (h *Handlers) detachVolume(x *exchange, _ string, v *fsm.Volume, args web.Object) error {
	id, all := args.Text("attachment_id"), x.State.Attachments(v.ID)
	ending := slices.DeleteFunc(all, func(a fsm.Attachment) bool { return id != "" && a.ID != id })
	if id == "" && len(ending) != 1 || x.Answered() {
		ending = nil // the state refuses, or has nothing to do
	}
	if err := h.disconnect(x, v, ending...); err != nil {
		return err
	}
	err := x.acted(v, fsm.DeleteAttachments{VolumeID: v.ID, ID: id})
	if err == nil {
		h.disconnected(x, v, ending...)
	}
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok {
		return web.BadRequest("Error detaching volume - InvalidVolume: Invalid volume: %s", explain.Refusal(r))
	}
	return err
}

// metadataValues holds the different values of each metadata key, up to a limit.
type metadataValues map[string][]string

func (m metadataValues) add(metadata []fsm.KeyValue) {
	for _, kv := range metadata {
		if !slices.Contains(m[kv.Key], kv.Value) && len(m[kv.Key]) < web.MaxLimit {
			m[kv.Key] = append(m[kv.Key], kv.Value)
		}
	}
}

// summarizeVolumes answers GET volumes/summary.
func (h *Handlers) summarizeVolumes(x *exchange) error {
	if x.version < withSummary {
		return web.NewFault(http.StatusNotFound, web.MsgNoResource)
	}
	p, err := x.page()
	if err != nil {
		return err
	}
	maps.DeleteFunc(p.filters, func(name, _ string) bool { return name != "project_id" }) // Cinder ignores all other filters here
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	wanted := lister[fsm.Volume]{filters: volumeFilters(x.State)}.matching(p.filters)
	var count, size int64
	seen := metadataValues{}
	for v := range during(x, x.State.Volumes)(0) {
		if wanted(v) {
			count, size = count+1, size+v.Size
			seen.add(v.Metadata)
		}
	}
	if err := x.Context().Err(); err != nil { // the sums lack some volumes
		return fmt.Errorf("sum up the volumes: %w", err)
	}
	summary := map[string]any{"total_count": count, "total_size": size}
	if x.version >= withSummaryMetadata {
		for _, values := range seen {
			slices.Sort(values)
		}
		summary["metadata"] = seen
	}
	return x.JSON(http.StatusOK, map[string]any{"volume-summary": summary})
}

// retypeVolume answers os-retype. It never migrates a volume: it rejects a type that the
// volume's backend cannot serve, whatever migration policy the client requests.
func (h *Handlers) retypeVolume(x *exchange, host string, v *fsm.Volume, args web.Object) error {
	t, err := x.wantedType(args.Text("new_type"))
	if err != nil {
		return err
	}
	if mismatch := otherBackend(v.Host, &t); mismatch != "" {
		return web.BadRequest("%sNo valid backend was found: %s %s.", prefixInvalid, cmp.Or(v.Cluster, v.Host), mismatch)
	}
	err = x.acted(v, fsm.RetypeVolume{ID: v.ID, Type: t.Name, Host: host})
	r, ok := web.RefusedFor(err, fsm.ErrConflict)
	switch {
	case ok && r.Field == "multiattach":
		return web.BadRequest("%s%s", prefixInvalid, explain.Refusal(r))
	case ok && (r.Field == "status" || r.Reason == fsm.VolumeInGroup || r.Field == "new_type" && t.Name == v.VolumeType):
		return web.BadRequest(msgRetype)
	}
	return err
}
