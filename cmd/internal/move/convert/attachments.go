package convert

import (
	"encoding/json"

	"github.com/lockstep-storage/lockstep/cmd/internal/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/move/plan"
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
		v := c.volumeOf(a.VolumeID, "attachment "+a.ID)
		if v == nil {
			continue
		}
		if specs := c.pairsOf("attachment_specs", a.ID); len(specs) > 0 {
			a.Connected, a.Connector = true, connectorOf(specs)
		}
		if a.Status == fsm.AttachAttached && v.Replicated && v.site != fsm.DefaultBackendID {
			c.notes.Addf(plan.OldConnections, "server %s has %s", a.Instance, v)
		}
		c.add(fsm.Record{Attachment: a})
	}
}

// connectorOf joins the rows in which an old Cinder kept a connector.
func connectorOf(specs []fsm.KeyValue) string {
	connector := map[string]string{}
	for _, kv := range specs {
		connector[kv.Key] = kv.Value
	}
	return jsonOf(connector)
}
