package convert

import (
	"encoding/json"
	"slices"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

func (c *converter) takeAttachment(row dump.Row) {
	a := &fsm.Attachment{
		ID: row.Text("id"), VolumeID: row.Text("volume_id"), Status: fsm.AttachStatus(c.shared(row, "attach_status")),
		Instance: row.Text("instance_uuid"), HostName: c.shared(row, "attached_host"), Mountpoint: c.shared(row, "mountpoint"),
		AttachedAt: timeOf(row, "attach_time"), CreatedAt: timeOf(row, "created_at"), UpdatedAt: timeOf(row, "updated_at"),
	}
	if mode := c.shared(row, "attach_mode"); mode != "null" {
		a.Mode = mode
	}
	if len(c.object(row, "connector")) > 0 {
		a.Connected, a.Connector = true, c.shared(row, "connector")
	}
	// Cinder flattens the driver's answer. The state keeps it as the driver gave it.
	data := c.object(row, "connection_info")
	if protocol, ok := data["driver_volume_type"]; ok {
		delete(data, "driver_volume_type")
		delete(data, "attachment_id")
		a.Export.Info = jsonOf(map[string]any{"driver_volume_type": protocol, "data": data})
	}
	c.attachments = append(c.attachments, a)
}

// object decodes a column of an attachment. It never repeats the text, which may have secrets.
func (c *converter) object(row dump.Row, column string) (fields map[string]json.RawMessage) {
	if text := row.Text(column); text != "" && json.Unmarshal([]byte(text), &fields) != nil {
		c.notes.Addf(plan.Unfit, "attachment %s: its %s is no JSON object", row.Text("id"), column)
	}
	return fields
}

func (c *converter) addAttachments() {
	for _, a := range c.attachments {
		if v := c.volumes[a.VolumeID]; v != nil {
			v.attachments = append(v.attachments, a)
		} else {
			c.notes.Addf(plan.Orphans, "attachment %s of the deleted volume %s", a.ID, a.VolumeID)
		}
	}
	for _, v := range c.inOrder {
		if !v.moves {
			c.noteLeftAttached(v)
			continue
		}
		if !c.rules.Before050 {
			c.reconcileAttachments(v)
		}
		for _, a := range v.attachments {
			c.addAttachment(a, v)
		}
	}
}

func (c *converter) addAttachment(a *fsm.Attachment, v *volume) {
	if specs := c.pairsOf("attachment_specs", a.ID); len(specs) > 0 {
		a.Connected = true
		a.Connector = connectorOf(specs)
	}
	if isAttached(a) && v.Replicated && v.site != fsm.DefaultBackendID {
		c.notes.Addf(plan.OldConnections, "server %s has %s", a.Instance, v)
	}
	c.add(fsm.Record{Attachment: a})
}

// Statuses of Cinder's attachments that the state lacks.
const (
	detaching      fsm.AttachStatus = "detaching"
	errorDetaching fsm.AttachStatus = "error_detaching"
)

// AttachmentCounts reports whether Cinder derives the status of a volume from an attachment with this status.
func AttachmentCounts(status fsm.AttachStatus) bool {
	return slices.Contains([]fsm.AttachStatus{fsm.AttachReserved, fsm.AttachAttaching, fsm.AttachAttached, detaching}, status)
}

func isAttached(a *fsm.Attachment) bool { return a.Status == fsm.AttachAttached }

// reconcileAttachments gives a volume the attachments with which it behaves as in Cinder. Cinder ignores
// failed rows, and protects a volume by its attach_status. In Lockstep, every attachment protects its volume.
func (c *converter) reconcileAttachments(v *volume) {
	// If only a failed detach explains the attach status, Nova still has that attachment, and may retry.
	unexplained := v.attached && !slices.ContainsFunc(v.attachments, isAttached)
	var kept []*fsm.Attachment
	for _, a := range v.attachments {
		if a.Status == detaching || (a.Status == errorDetaching && unexplained) {
			a.Status = fsm.AttachAttached
		}
		if AttachmentCounts(a.Status) {
			kept = append(kept, a)
		} else {
			c.notes.Addf(plan.FailedAttachments, "attachment %s of %s has the status %q", a.ID, v, a.Status)
		}
	}

	switch {
	case v.attached && len(kept) == 0:
		// The placeholder has no creation time, so an export does not take it for a row that Cinder has deleted.
		kept = append(kept, &fsm.Attachment{ID: v.ID, VolumeID: v.ID, Status: fsm.AttachAttached})
		c.notes.Addf(plan.AttachStatus, "%s is attached, but has no attachment", v)
	case !v.attached && len(kept) > 0 && (v.Status == fsm.StatusAvailable || failed(v.Status)):
		c.notes.Addf(plan.AttachStatus, "%s is not attached, but has attachment %s", v, kept[0].ID)
	}
	v.attachments = kept
}

// noteLeftAttached asks for separate consent if a volume that stays behind may be in use.
func (c *converter) noteLeftAttached(v *volume) {
	attachment := &fsm.Attachment{}
	if i := slices.IndexFunc(v.attachments, func(a *fsm.Attachment) bool { return AttachmentCounts(a.Status) }); i >= 0 {
		attachment = v.attachments[i]
	} else if !v.attached && v.Status != fsm.StatusInUse {
		return
	}
	c.notes.Addf(plan.AttachedVolumes, "%s is attached to %s", v, consumerOf(attachment))
	if !v.temporary() || c.idleFor(v.CreatedAt, v.UpdatedAt) > overdueAfter {
		c.notes.CountLasting(plan.AttachedVolumes)
	}
}

func consumerOf(a *fsm.Attachment) string {
	switch {
	case a.Instance != "":
		return "instance " + a.Instance
	case a.HostName != "":
		return "host " + a.HostName
	}
	return "an unknown instance"
}

// connectorOf joins the rows in which an old Cinder kept a connector.
func connectorOf(specs []fsm.KeyValue) string {
	connector := map[string]string{}
	for _, kv := range specs {
		connector[kv.Key] = kv.Value
	}
	return jsonOf(connector)
}
