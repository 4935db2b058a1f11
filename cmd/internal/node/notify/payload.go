package notify

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// describe returns the service that publishes a notice in Cinder, the id of its record, and its payload.
func describe(n *fsm.Notice) (service, subject string, payload fields) {
	kind, verb, _ := strings.Cut(n.Event, ".")
	switch {
	case n.Volume != nil:
		return kind, n.Volume.ID, volumePayload(n)
	case n.Snapshot != nil:
		return kind, n.Snapshot.ID, snapshotPayload(n)
	case n.Backup != nil:
		return "backup", n.Backup.ID, backupPayload(n)
	case n.Group != nil && kind == "groups":
		return "groupStatusUpdate", n.Group.ID, fields{"id": n.Group.ID, "update": n.Related}
	case n.Group != nil:
		g := n.Group
		return kind, g.ID, fields{
			"tenant_id": g.ProjectID, "user_id": g.UserID, "availability_zone": n.Zone, "group_id": g.ID, "group_type": g.GroupType,
			"name": orNull(g.Name), "created_at": zoned(g.CreatedAt), "status": groupStatus(g, verb),
		}
	case n.GroupSnapshot != nil && kind == "groupsnapshots":
		return "groupSnapshotStatusUpdate", n.GroupSnapshot.ID, fields{"id": n.GroupSnapshot.ID, "update": n.Related}
	case n.GroupSnapshot != nil:
		gs := n.GroupSnapshot
		return kind, gs.ID, fields{
			"tenant_id": gs.ProjectID, "user_id": gs.UserID, "group_snapshot_id": gs.ID, "name": orNull(gs.Name), "group_id": gs.GroupID,
			"group_type": gs.GroupType, "created_at": zoned(gs.CreatedAt), "status": status(n, string(gs.Status)),
		}
	case n.VolumeType != nil:
		service, payload = volumeTypePayload(n, kind, verb)
		return service, n.VolumeType.ID, payload
	case n.GroupType != nil:
		service, payload = groupTypePayload(n, kind, verb)
		return service, n.GroupType.ID, payload
	case n.QoS != nil:
		return "QoSSpecs", n.QoS.ID, qosPayload(n, verb)
	}
	return kind, "", fields{}
}

func volumePayload(n *fsm.Notice) fields {
	v := n.Volume
	metadata, attachments := []fields{}, []fields{}
	for _, pair := range v.Metadata {
		metadata = append(metadata, fields{"key": pair.Key, "value": pair.Value})
	}
	for i := range n.Attachments {
		a := &n.Attachments[i]
		attachments = append(attachments, fields{
			"id": a.ID, "volume_id": v.ID, "instance_uuid": orNull(a.Instance), "attached_host": orNull(a.HostName), "mountpoint": orNull(a.Mountpoint),
			"attach_status": a.Status, "attach_mode": orNull(a.Mode), "attach_time": stamp(a.AttachedAt), "detach_time": nil,
			"created_at": stamp(a.CreatedAt), "updated_at": stamp(a.UpdatedAt), "deleted_at": nil, "deleted": false,
		})
	}

	payload := fields{
		"tenant_id": v.ProjectID, "user_id": v.UserID, "host": orNull(cmp.Or(v.Origin.Host, inPool(v.Host, v.Pool))), "availability_zone": n.Zone,
		"volume_id": v.ID, "volume_type": orNull(n.Related), "display_name": orNull(v.Name), "size": v.Size, "snapshot_id": orNull(v.SnapshotID),
		"created_at": zoned(v.CreatedAt), "launched_at": zoned(v.CreatedAt), "status": status(n, string(v.Status)),
		"replication_status": orNull(string(v.ReplicationStatus)), "replication_extended_status": orNull(v.ReplicationExtendedStatus),
		"replication_driver_data": orNull(v.ReplicationDriverData), "metadata": metadata, "volume_attachment": attachments,
	}

	var image []fields
	for _, property := range v.ImageMetadata {
		image = append(image, fields{"key": property.Key, "value": property.Value, "volume_id": v.ID, "snapshot_id": nil, "deleted": false})
	}
	if image != nil {
		payload["glance_metadata"] = image
	}
	return payload
}

// inPool appends a pool to the name of a service or a cluster. An only pool has the backend's name.
func inPool(host, pool string) string {
	if _, backend, ok := strings.Cut(host, "@"); ok {
		return host + "#" + cmp.Or(pool, backend)
	}
	return host
}

func snapshotPayload(n *fsm.Notice) fields {
	sn := n.Snapshot
	deleted := ""
	if n.Gone {
		deleted = "True"
	}
	return fields{
		"tenant_id": sn.ProjectID, "user_id": sn.UserID, "availability_zone": n.Zone, "volume_id": sn.VolumeID, "volume_size": sn.Size,
		"snapshot_id": sn.ID, "display_name": orNull(sn.Name), "created_at": zoned(sn.CreatedAt), "status": status(n, string(sn.Status)),
		"deleted": deleted, "metadata": pythonDict(sn.Metadata),
	}
}

// backupPayload names no host, because any member may work on a backup.
func backupPayload(n *fsm.Notice) fields {
	b := n.Backup
	return fields{
		"tenant_id": b.ProjectID, "user_id": b.UserID, "availability_zone": orNull(b.Zone), "host": nil, "backup_id": b.ID,
		"display_name": orNull(b.Name), "created_at": zoned(b.CreatedAt), "status": status(n, string(b.Status)), "size": b.Size,
		"volume_id": b.VolumeID, "snapshot_id": orNull(b.SnapshotID), "parent_id": orNull(b.ParentID), "num_dependent_backups": n.Increments,
		"service": orNull(b.Service), "service_metadata": orNull(b.Key), "fail_reason": orNull(explain.Refusal(b.Problem)),
	}
}

// groupStatus returns the status that Cinder would send. A group that the storage does not keep changes within one
// log entry, so its record never has the transitional status.
func groupStatus(g *fsm.Group, verb string) fsm.GroupStatus {
	passing := map[string]fsm.GroupStatus{
		"create.start": fsm.GroupCreating, "update.start": fsm.GroupUpdating, "delete.start": fsm.GroupDeleting, "delete.end": fsm.GroupDeleting,
	}
	return cmp.Or(passing[verb], g.Status)
}

func status(n *fsm.Notice, last string) string {
	if n.Gone {
		return "deleted"
	}
	return last
}

func orNull(text string) any {
	if text == "" {
		return nil
	}
	return text
}

// zoned writes a time as Cinder does for the fields of its objects.
func zoned(t fsm.Time) string { return t.Time().Format("2006-01-02T15:04:05+00:00") }

// stamp writes a time as Cinder does for the columns of its database.
func stamp(t fsm.Time) any {
	if t == 0 {
		return nil
	}
	return t.Time().Format("2006-01-02T15:04:05.000000")
}

// pythonDict writes pairs as a literal of Python, or "" without any. Cinder sends the metadata of a snapshot so.
func pythonDict(pairs []fsm.KeyValue) string {
	if len(pairs) == 0 {
		return ""
	}
	items := make([]string, len(pairs))
	for i, pair := range pairs {
		items[i] = pythonString(pair.Key) + ": " + pythonString(pair.Value)
	}
	return "{" + strings.Join(items, ", ") + "}"
}

func pythonString(text string) string {
	quoted := fmt.Sprintf("%q", text) // Python reads all escapes of Go
	if strings.Contains(text, "'") {
		return quoted
	}
	return "'" + strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`) + "'"
}
