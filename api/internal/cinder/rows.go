package cinder

import (
	"maps"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
)

// volumeRow is a volume in Cinder's format. A field of type any may be null. A pointer is
// absent for some microversions or callers. The fields are sorted by name, like those of every
// other row.
type volumeRow struct {
	Attachments       []any            `json:"attachments"`
	Zone              string           `json:"availability_zone"`
	Bootable          bool             `json:"bootable,string"`
	Cluster           *any             `json:"cluster_name,omitempty"`
	ConsistencyGroup  any              `json:"consistencygroup_id"`
	ConsumesQuota     *bool            `json:"consumes_quota,omitempty"`
	CreatedAt         any              `json:"created_at"`
	Description       any              `json:"description"`
	Encrypted         bool             `json:"encrypted"`
	GroupID           *any             `json:"group_id,omitempty"`
	ID                string           `json:"id"`
	Links             []link           `json:"links"`
	Metadata          map[string]any   `json:"metadata"`
	MigrationStatus   *any             `json:"migration_status,omitempty"`
	Multiattach       bool             `json:"multiattach"`
	Name              any              `json:"name"`
	Host              *any             `json:"os-vol-host-attr:host,omitempty"`
	Migstat           *any             `json:"os-vol-mig-status-attr:migstat,omitempty"`
	NameID            *any             `json:"os-vol-mig-status-attr:name_id,omitempty"`
	Tenant            *string          `json:"os-vol-tenant-attr:tenant_id,omitempty"`
	ProviderID        *any             `json:"provider_id,omitempty"`
	ReplicationStatus any              `json:"replication_status"`
	ServiceUUID       *any             `json:"service_uuid,omitempty"`
	SharedTargets     *bool            `json:"shared_targets,omitempty"`
	Size              int64            `json:"size"`
	SnapshotID        any              `json:"snapshot_id"`
	SourceID          any              `json:"source_volid"`
	Status            fsm.VolumeStatus `json:"status"`
	UpdatedAt         any              `json:"updated_at"`
	UserID            string           `json:"user_id"`
	Type              any              `json:"volume_type"`
	TypeID            *any             `json:"volume_type_id,omitempty"`
}

// legacyVolumeRow returns a volume in Cinder's format from before microversions.
func (x *exchange) legacyVolumeRow(v *fsm.Volume) *volumeRow {
	row := &volumeRow{
		ID: v.ID, Status: shownStatus(v.Status), Size: v.Size, Zone: zone, CreatedAt: stamp(v.CreatedAt), UpdatedAt: stamp(v.UpdatedAt),
		Name: orNull(v.Name), Description: orNull(v.Description), Type: orNull(v.VolumeType),
		SnapshotID: orNull(v.SnapshotID), SourceID: orNull(v.SourceVolumeID), Metadata: metadata(v.Metadata), Links: x.links("volumes", v.ID),
		UserID: v.UserID, Bootable: v.Bootable, ReplicationStatus: orNull(string(v.ReplicationStatus)),
		Multiattach: v.Multiattach, Attachments: x.volumeAttachments(v),
	}
	if x.Admin {
		maps.Copy(row.Metadata, metadata(v.AdminMetadata))
		row.MigrationStatus = new(orNull(v.MigrationStatus))
	}
	return row
}

// volumeRow returns a volume with the fields of the caller's microversion. The answer to a
// create request uses it too, before any service has the volume.
func (x *exchange) volumeRow(v *fsm.Volume) *volumeRow {
	row := x.legacyVolumeRow(v)
	if x.version >= withGroups {
		row.GroupID = new(orNull(v.GroupID))
	}
	if x.version >= withProviderID && x.Admin {
		row.ProviderID = new(orNull(v.ProviderID))
	}
	if x.version >= withServiceUUID {
		row.SharedTargets, row.ServiceUUID = new(v.Reference != ""), new(serviceUUID(v))
	}
	if x.version >= withClusterName && x.Admin {
		row.Cluster = new(orNull(withPool(v.Cluster)))
	}
	if x.version >= withVolumeTypeID {
		t, _ := volumeType(x.State, v.VolumeType)
		row.TypeID = new(orNull(t.ID))
	}
	if x.version >= withConsumesQuota {
		row.ConsumesQuota = new(true)
	}
	return row
}

// volumeDetail returns a volume in Cinder's full format.
func (x *exchange) volumeDetail(v *fsm.Volume) any {
	row := x.volumeRow(v)
	row.Tenant = new(v.ProjectID)
	if x.Admin {
		row.Migstat, row.NameID, row.Host = row.MigrationStatus, new(any), new(orNull(withPool(v.Host)))
	}
	return row
}

// volumeSummary returns a volume as a list without details shows it.
func (x *exchange) volumeSummary(v *fsm.Volume) any {
	return struct {
		ID    string `json:"id"`
		Links []link `json:"links"`
		Name  any    `json:"name"`
	}{v.ID, x.links("volumes", v.ID), orNull(v.Name)}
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

// link leads to a record, or to the next page of a list.
type link struct {
	Href string `json:"href"`
	Rel  string `json:"rel"`
}

// links returns the links to one of the project's records.
func (x *exchange) links(noun, id string) []link {
	base, path := x.base(), "/"+x.Project+"/"+noun+"/"+id
	return []link{{base + "/v3" + path, "self"}, {base + path, "bookmark"}}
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
