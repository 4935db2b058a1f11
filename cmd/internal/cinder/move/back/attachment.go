package back

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/fsm"
)

// connect chooses the attachments whose connection_info must be written, because Cinder answers Nova from that
// column. Cinder's own text stays if neither the attachment nor its site has changed. The map connections has the
// drivers' answers by attachment, and is nil until the deployment has paused.
func (e *editor) connect(before, after *side, connections map[string]string) {
	for _, r := range after.all(fsm.RecordAttachment) {
		a := r.Attachment
		imported := before.records[fsm.RecordAttachment][a.ID].Attachment
		home := after.volume(a.VolumeID).ClusterName()

		isUnchanged := imported != nil && sameConnection(imported, a) && before.site(home) == after.site(home)
		if !a.Connected || isUnchanged {
			continue
		}

		info := connections[a.ID]
		if info != "" && info != "{}" && info != "null" {
			after.connections[a.ID] = info
			continue
		}

		cinderHasInfo := imported != nil && imported.Connected
		if connections != nil && !cinderHasInfo {
			e.losses.add(lostConnection, describe(r.Key()))
		}
	}
}

// removeFailedAttachments deletes the rows that the import has ignored, if their volume has been deleted since.
// Cinder would have deleted them with the volume.
func (e *editor) removeFailedAttachments(before, after *side) {
	for _, stored := range leftBehind(before, after, fsm.RecordAttachment) {
		volumeID := stored.Text("volume_id")
		deleted := before.volume(volumeID).ID != "" && after.volume(volumeID).ID == ""
		if deleted && isFailedAttachment(stored) {
			e.remove(keyOf("volume_attachment", stored.Text))
		}
	}
}

func isFailedAttachment(stored dump.Row) bool {
	return !convert.AttachmentCounts(fsm.AttachStatus(stored.Text("attach_status")))
}

func sameConnection(a, b *fsm.Attachment) bool {
	return a.Connected == b.Connected && a.Connector == b.Connector && a.HostName == b.HostName &&
		a.Mode == b.Mode && a.Export.Info == b.Export.Info
}

func (s *side) attachmentRows(a *fsm.Attachment) []row {
	values := columns{
		"id": a.ID, "volume_id": a.VolumeID, "instance_uuid": optional(a.Instance), "attached_host": optional(a.HostName),
		"mountpoint": optional(a.Mountpoint), "attach_mode": cmp.Or(a.Mode, "null"), "attach_status": string(a.Status),
		"attach_time": a.AttachedAt, "connector": optional(narrowJSON(connectorOf(a))), "created_at": a.CreatedAt, "updated_at": a.UpdatedAt,
	}
	if info := s.connections[a.ID]; info != "" {
		values["connection_info"] = narrowJSON(info)
	}
	return []row{{table: "volume_attachment", values: values}}
}

// connectorOf returns a connector even if the driver needed none: Cinder takes an attachment
// without one for a mere reservation.
func connectorOf(a *fsm.Attachment) string {
	if a.Connector != "" || !a.Connected {
		return a.Connector
	}
	text, _ := json.Marshal(map[string]string{"host": a.HostName, "mountpoint": a.Mountpoint}) // strings cannot fail
	return string(text)
}

// initiatorRows merges the initiator data of all clusters, because Cinder has one table for them. If two clusters
// disagree about a key, the first one wins, and the other's data is a loss.
func (s *side) initiatorRows(lost losses) []row {
	var rows []row
	seen := map[rowKey]any{}
	for _, r := range s.all(fsm.RecordInitiator) {
		own, ok := rowsOfInitiator(r.Initiator)
		if !ok {
			lost.add(lostDriverData, describe(r.Key()))
		}

		for _, one := range own {
			value := one.values["value"]
			earlier, isDuplicate := seen[one.key()]
			if !isDuplicate {
				seen[one.key()] = value
				rows = append(rows, one)
			} else if earlier != value {
				lost.add(lostDriverData, describe(r.Key()))
			}
		}
	}
	return rows
}

func rowsOfInitiator(i *fsm.Initiator) (rows []row, ok bool) {
	var data map[string]map[string]string // by namespace and key
	if json.Unmarshal([]byte(cmp.Or(i.Data, "{}")), &data) != nil {
		return nil, false
	}
	for _, namespace := range slices.Sorted(maps.Keys(data)) {
		for _, key := range slices.Sorted(maps.Keys(data[namespace])) {
			values := columns{"initiator": i.Name, "namespace": namespace, "key": key, "value": data[namespace][key]}
			rows = append(rows, row{table: initiatorTable, values: values})
		}
	}
	return rows, true
}
