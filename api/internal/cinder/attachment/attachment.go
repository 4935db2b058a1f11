package attachment

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// attachmentRow returns an attachment in Cinder's format.
func attachmentRow(x *kit.Exchange, a *fsm.Attachment) map[string]any {
	info := localInfo(x, a)
	if info == nil {
		info = map[string]any{}
	}
	attachedAt := kit.Stamp(a.AttachedAt)
	if attachedAt == nil {
		attachedAt = ""
	}
	return map[string]any{
		"id": a.ID, "status": a.Status, "instance": kit.OrNull(a.Instance), "volume_id": a.VolumeID,
		"attached_at": attachedAt, "detached_at": "", "attach_mode": cmp.Or(a.Mode, "null"), "connection_info": info,
	}
}

func noAttachment(id string) error {
	return web.NewFault(http.StatusNotFound, "Volume attachment could not be found with filter: attachment_id = %s.", id)
}

// findAttachment returns the attachment that the path names if the caller may see it.
// During an import, a missing attachment may not have arrived yet, so the error is not 404.
func findAttachment(x *kit.Exchange) (fsm.Attachment, error) {
	missing := func(id string) error {
		if why := x.State.Moving(); why != nil && why.Reason == fsm.MovingIn {
			return why
		}
		return noAttachment(id)
	}
	return kit.Find(x, x.Param("id"), (*fsm.State).Attachment, func(a fsm.Attachment) string { return a.ProjectID }, missing)
}

// answerAttachment answers with the current attachment after applying change to the
// copy.
func answerAttachment(x *kit.Exchange, id string, change func(*fsm.Attachment)) error {
	a, ok := x.State.Attachment(id)
	if !ok {
		return noAttachment(id)
	}
	shown := a
	change(&shown)
	row := attachmentRow(x, &shown)
	if err := addConnection(x, &a, row); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"attachment": row})
}

// connectorOf returns the connector in a body. It rejects overlong text in the fields
// that the state stores.
func connectorOf(asked web.Object) (web.Object, error) {
	connector := asked.Sub("connector")
	for _, name := range []string{"host", "mountpoint", "mode"} {
		if err := fsm.CheckText("connector."+name, connector.Text(name)); err != nil {
			return nil, fmt.Errorf("check connector: %w", err)
		}
	}
	return connector, nil
}

// connect stores the body's connector in the attachment. The mode is def if neither of them names one. A connector
// cannot make a read-only attachment writable.
func connect(x *kit.Exchange, a *fsm.Attachment, connector web.Object, def string) error {
	mode := cmp.Or(connector.Text("mode"), a.Mode, def)
	v, _ := x.State.Volume(a.VolumeID)
	if readOnly(&v, a) {
		mode = fsm.ModeReadOnly
	}

	// The log refuses an incomplete volume in Cinder's words.
	if err := cmp.Or(refuseUncertain(x, &v), x.State.Refuse(v.ID, fsm.UseConnect, fsm.ConditionIncomplete)); err != nil {
		return err
	}

	cmd := fsm.UpdateAttachment{ID: a.ID, HostName: connector.Text("host"), Mountpoint: cmp.Or(connector.Text("mountpoint"), "na"), Mode: mode}
	cmd.KeepSite = staysStale(x, a)
	if connects(x, &v) {
		about, err := json.Marshal(connector)
		if err != nil {
			return fmt.Errorf("connector of attachment %s: %w", a.ID, err)
		}
		cmd.Connector = string(about)
	}

	if err := x.Commit(a.ID, cmd); err != nil {
		return fmt.Errorf("update attachment %s: %w", a.ID, err)
	}
	return nil
}

// asBefore makes an attachment look as it did before it had its connector, because Cinder's
// answer to a change shows it that way.
func asBefore(old fsm.Attachment) func(*fsm.Attachment) {
	return func(a *fsm.Attachment) { a.Status, a.AttachedAt, a.Mode = old.Status, old.AttachedAt, old.Mode }
}

// createAttachment answers POST attachments.
func createAttachment(x *kit.Exchange) error {
	body, err := x.Valid("attachment_create")
	if err != nil {
		return err
	}
	asked := body.Sub("attachment")
	if x.Version < withAttachMode {
		if err := asked.Unexpected("attachment", body["attachment"], "instance_uuid", "connector", "volume_uuid"); err != nil {
			return err
		}
	}

	connector, err := connectorOf(asked)
	if err != nil {
		return err
	}

	a := fsm.Attachment{
		ID: x.NewID("attachment"), VolumeID: asked.Text("volume_uuid"), Instance: asked.Text("instance_uuid"), Mode: asked.Text("mode"),
		Status: fsm.AttachReserved,
	}

	if err := x.EnsureFresh(); err != nil {
		return err
	}
	if c, ok := x.TwinCopy(a.VolumeID); ok {
		return reserveTwin(x, &c, a.Instance)
	}

	if v, _ := x.State.Volume(a.VolumeID); v.ReadOnly() {
		a.Mode = fsm.ModeReadOnly
	}
	return attach(x, a, connector)
}

// attach commits a new attachment, with its connector if it has one, and answers the request.
func attach(x *kit.Exchange, a fsm.Attachment, connector web.Object) error {
	if !x.Repeated {
		if err := reserve(x, a); err != nil {
			return err
		}
	}
	if len(connector) > 0 {
		x.Step = "connector"
		if err := connect(x, &a, connector, ""); err != nil {
			return unreserve(x, a, err)
		}
	}
	if _, ok := x.State.Attachment(a.ID); !ok && x.Repeated {
		return x.JSON(http.StatusOK, map[string]any{"attachment": attachmentRow(x, &a)})
	}
	return answerAttachment(x, a.ID, asBefore(a))
}

// unreserve removes a new attachment whose connector was refused, and returns the refusal. The client never learns
// the attachment's ID, and the reservation would block the next attachment of the volume.
func unreserve(x *kit.Exchange, a fsm.Attachment, refused error) error {
	if !web.Final(refused) { //mutant:refused-attachment-stays
		return refused
	}
	x.Step = "unreserve"
	if err := x.Commit(a.ID, fsm.DeleteAttachments{VolumeID: a.VolumeID, ID: a.ID}); err != nil && !web.Final(err) {
		return err
	}
	return refused
}

// reserve commits an attachment unless the volume has an error status. For a volume that a failover has left behind
// or blocked, the state machine decides, because Nova needs a reservation to shelve the volume's instance.
func reserve(x *kit.Exchange, a fsm.Attachment) error {
	v, err := x.Volume(a.VolumeID)
	if err != nil {
		return err
	}
	if err := refuseTwin(x, a); err != nil {
		return err
	}
	if err := refuseStray(x, instances.CheckReplacement, a); err != nil {
		return err
	}

	// A volume in error is refused, unless a failover has made it unusable and the instance is already attached.
	_, lost := x.State.LostAt(v.ID)
	held := slices.ContainsFunc(x.State.Attachments(v.ID), func(other fsm.Attachment) bool { return other.Instance == a.Instance })
	isClosedByFailover := lost || v.Blocked != 0
	if strings.Contains(string(v.Status), "error") && (!isClosedByFailover || !held) {
		return web.BadRequest("Invalid volume: Volume attachments can not be created if the volume is in an error state. The Volume %s currently has a status of: %s ", v.ID, v.Status)
	}

	err = x.Create(a.ID, fsm.CreateAttachment{Attachment: a})
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok && !isAboutCondition(r) {
		valid := "available"
		if v.Multiattach {
			valid = "available or in-use"
		}
		return web.BadRequest("Invalid volume: Volume %s status must be %s or downloading to reserve, but the current status is %s.", v.ID, valid, r.Value)
	}
	if err != nil {
		return fmt.Errorf("create attachment of %s: %w", v.ID, err)
	}
	return nil
}

// isAboutCondition reports whether a refusal names the volume, and not its status. Cinder has no words for it.
func isAboutCondition(r *fsm.Refusal) bool { return r.Field == "volume_id" }

// updateAttachment answers PUT attachments/{id}.
func updateAttachment(x *kit.Exchange) error {
	body, err := x.Valid("attachment_update")
	if err != nil {
		return err
	}
	connector, err := connectorOf(body.Sub("attachment"))
	if err != nil {
		return err
	}
	a, err := findAttachment(x)
	if err != nil {
		return err
	}
	if err := connect(x, &a, connector, "rw"); err != nil {
		return err
	}
	return answerAttachment(x, a.ID, asBefore(a))
}

// completeAttachment answers os-complete.
func completeAttachment(x *kit.Exchange, _ web.Object) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	if _, ok := x.TwinCopy(x.Param("id")); ok {
		return x.Unchanged(http.StatusNoContent)
	}
	a, err := findAttachment(x)
	if err != nil {
		return err
	}
	if a.Status == fsm.AttachAttached { // it is complete, and may be so twice
		return x.Unchanged(http.StatusNoContent)
	}
	if err := x.Commit(a.ID, fsm.UpdateAttachment{ID: a.ID, Complete: true}); err != nil {
		return fmt.Errorf("complete attachment %s: %w", a.ID, err)
	}
	x.Empty(http.StatusNoContent, web.TypeJSON)
	return nil
}
