package cinder

import (
	"maps"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
)

// volumeRow returns a volume in Cinder's format. The answer to a create request uses it
// too, before any service has the volume.
func (x *exchange) volumeRow(v *fsm.Volume) map[string]any {
	row := x.legacyVolumeRow(v)
	if x.version >= withGroups {
		row["group_id"] = orNull(v.GroupID)
	}
	if x.version >= withServiceUUID {
		row["shared_targets"], row["service_uuid"] = v.Reference != "", serviceUUID(v)
	}
	if x.version >= withVolumeTypeID {
		row["volume_type_id"] = nil
		if t, ok := volumeType(x.State, v.VolumeType); ok {
			row["volume_type_id"] = t.ID
		}
	}
	if x.version >= withConsumesQuota {
		row["consumes_quota"] = true
	}
	x.adminFields(row, v)
	return row
}

// legacyVolumeRow returns a volume in Cinder's format from before microversions.
func (x *exchange) legacyVolumeRow(v *fsm.Volume) map[string]any {
	pairs := metadata(v.Metadata)
	if x.Admin {
		maps.Copy(pairs, metadata(v.AdminMetadata))
	}
	row := map[string]any{
		"id": v.ID, "status": shownStatus(v.Status), "size": v.Size, "availability_zone": zone,
		"created_at": stamp(v.CreatedAt), "updated_at": stamp(v.UpdatedAt),
		"name": orNull(v.Name), "description": orNull(v.Description), "volume_type": orNull(v.VolumeType),
		"snapshot_id": orNull(v.SnapshotID), "source_volid": orNull(v.SourceVolumeID), "metadata": pairs, "links": x.links("volumes", v.ID),
		"user_id": v.UserID, "bootable": strconv.FormatBool(v.Bootable), "encrypted": false, "replication_status": orNull(string(v.ReplicationStatus)),
		"consistencygroup_id": nil, "multiattach": v.Multiattach, "attachments": x.volumeAttachments(v),
	}
	if x.Admin {
		row["migration_status"] = orNull(v.MigrationStatus)
	}
	return row
}

// volumeDetail returns a volume in Cinder's full format.
func (x *exchange) volumeDetail(v *fsm.Volume) map[string]any {
	row := x.volumeRow(v)
	row["os-vol-tenant-attr:tenant_id"] = v.ProjectID
	if x.Admin {
		row["os-vol-mig-status-attr:migstat"], row["os-vol-mig-status-attr:name_id"] = orNull(v.MigrationStatus), nil
		row["os-vol-host-attr:host"] = orNull(withPool(v.Host))
	}
	return row
}

// adminFields adds the fields that only administrators see in every answer.
func (x *exchange) adminFields(row map[string]any, v *fsm.Volume) {
	if !x.Admin {
		return
	}
	if x.version >= withProviderID {
		row["provider_id"] = orNull(v.ProviderID)
	}
	if x.version >= withClusterName {
		row["cluster_name"] = orNull(withPool(v.Cluster))
	}
}

// volumeAttachments returns the volume's completed attachments. Only administrators see the
// hosts.
func (x *exchange) volumeAttachments(v *fsm.Volume) []any {
	rows := []any{}
	for _, a := range x.State.Attachments(v.ID) {
		if !x.Admin {
			a.HostName = ""
		}
		if a.Status == fsm.AttachAttached {
			rows = append(rows, map[string]any{
				"id": v.ID, "attachment_id": a.ID, "volume_id": v.ID, "server_id": orNull(a.Instance),
				"host_name": orNull(a.HostName), "device": orNull(a.Mountpoint), "attached_at": stamp(a.AttachedAt),
			})
		}
	}
	return rows
}

// shownStatus returns the status that Cinder shows. It hides that a volume is adopted.
func shownStatus(status fsm.VolumeStatus) fsm.VolumeStatus {
	if status == "managing" {
		return fsm.StatusCreating
	}
	if status == fsm.StatusErrorManaging {
		return fsm.StatusError
	}
	return status
}

// serviceUUID returns the ID of the service that created the volume, derived from its
// host. It returns nil until a service has the volume, and for an adopted volume.
func serviceUUID(v *fsm.Volume) any {
	if v.Status == fsm.StatusCreating && !v.Nominal || v.Reference != "" {
		return nil
	}
	return uuid.NewSHA1(uuid.NameSpaceURL, []byte("lockstep service "+v.Host)).String()
}

// withPool appends the backend's only pool to the name of a cluster or service.
func withPool(name string) string {
	if _, backend, ok := strings.Cut(name, "@"); ok {
		return name + "#" + backend
	}
	return name
}

// withoutPool removes the pool from a name.
func withoutPool(name string) string {
	name, _, _ = strings.Cut(name, "#")
	return name
}

// links returns the links to one of the project's records.
func (x *exchange) links(noun, id string) []any {
	path := "/" + x.Project + "/" + noun + "/" + id
	return []any{
		map[string]string{"rel": "self", "href": x.base() + "/v3" + path},
		map[string]string{"rel": "bookmark", "href": x.base() + path},
	}
}

// metadata returns key-value pairs as a JSON object.
func metadata(pairs []fsm.KeyValue) map[string]any {
	m := make(map[string]any, len(pairs))
	for _, kv := range pairs {
		m[kv.Key] = kv.Value
		if kv.Null {
			m[kv.Key] = nil
		}
	}
	return m
}

// stamp formats a time as Cinder does, with nil for zero.
func stamp(t fsm.Time) any {
	if t == 0 {
		return nil
	}
	return t.Time().Format("2006-01-02T15:04:05.000000")
}

// orNull returns nil, null in JSON, for an empty string.
func orNull(text string) any {
	switch text {
	case "":
		return nil
	case blank:
		return ""
	}
	return text
}
