package volume

import (
	"cmp"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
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
	KeyID             string           `json:"encryption_key_id,omitempty"`
	GroupID           *any             `json:"group_id,omitempty"`
	ID                string           `json:"id"`
	Links             []kit.Link       `json:"links"`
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
	SharedTargets     *any             `json:"shared_targets,omitempty"`
	Size              int64            `json:"size"`
	SnapshotID        any              `json:"snapshot_id"`
	SourceID          any              `json:"source_volid"`
	Status            fsm.VolumeStatus `json:"status"`
	UpdatedAt         any              `json:"updated_at"`
	UserID            string           `json:"user_id"`
	ImageMetadata     map[string]any   `json:"volume_image_metadata,omitempty"`
	Type              any              `json:"volume_type"`
	TypeID            *any             `json:"volume_type_id,omitempty"`
}

// legacyVolumeRow returns a volume in Cinder's format from before microversions.
func legacyVolumeRow(x *kit.Exchange, v *fsm.Volume) *volumeRow {
	row := &volumeRow{
		ID: v.ID, Status: shownStatus(v.ShownStatus()), Size: v.Size, Zone: x.State.ShownZone(v), CreatedAt: kit.Stamp(v.CreatedAt), UpdatedAt: kit.Stamp(v.UpdatedAt),
		Name: kit.OrNull(v.Name), Description: kit.OrNull(v.Description), Type: kit.OrNull(v.VolumeType),
		SnapshotID: kit.OrNull(v.SnapshotID), SourceID: kit.OrNull(v.SourceVolumeID), Metadata: kit.Metadata(v.Metadata), Links: x.Links("volumes", v.ID),
		UserID: v.UserID, Bootable: v.Bootable, ReplicationStatus: kit.OrNull(string(v.ReplicationStatus)),
		Multiattach: v.Multiattach, Attachments: volumeAttachments(x, v), Encrypted: v.KeyID != "",
	}
	if mg, _ := x.State.Migration(v.ID); mg.Type != "" && !mg.Switched { // also while Nova copies
		row.Status = fsm.StatusRetyping
	}
	for _, pair := range v.AdminMetadata {
		if pair.Key == "readonly" || pair.Key == "attached_mode" { // the others are notes of Cinder and its drivers
			row.Metadata[pair.Key] = pair.Value
		}
	}
	if x.Admin {
		row.MigrationStatus = new(kit.OrNull(v.MigrationStatus))
	}
	return row
}

// versionedRow returns a volume with the fields of the caller's microversion. The answer to a
// create request uses it too, before any service has the volume.
func versionedRow(x *kit.Exchange, v *fsm.Volume) *volumeRow {
	row := legacyVolumeRow(x, v)

	if x.Version >= kit.WithGroups {
		row.GroupID = new(kit.OrNull(v.GroupID))
	}
	if x.Version >= withProviderID && x.Admin {
		row.ProviderID = new(kit.OrNull(v.ProviderID))
	}
	if x.Version >= withServiceUUID {
		row.SharedTargets, row.ServiceUUID = new(sharedTargets(x, v)), new(serviceUUID(v))
	}
	if x.Version >= withClusterName && x.Admin {
		row.Cluster = new(kit.OrNull(shownCluster(v)))
	}
	if x.Version >= withVolumeTypeID {
		t, _ := kit.VolumeType(x.State, v.VolumeType)
		row.TypeID = new(kit.OrNull(t.ID))
	}
	if x.Version >= kit.WithKeyID {
		row.KeyID = v.KeyID
	}
	if x.Version >= kit.WithConsumesQuota {
		row.ConsumesQuota = new(v.Role == "")
	}
	return row
}

// volumeDetail returns a volume in Cinder's full format.
func volumeDetail(x *kit.Exchange, v *fsm.Volume) any {
	row := versionedRow(x, v)
	if x.Shows(kit.VolumeProject) {
		row.Tenant = new(v.ProjectID)
	}
	if len(v.ImageMetadata) > 0 && x.Shows(kit.VolumeImage) {
		row.ImageMetadata = kit.Metadata(imagePairs(v))
	}
	if x.Shows(kit.VolumeMigration) {
		row.Migstat, row.NameID = new(kit.OrNull(v.MigrationStatus)), new(kit.OrNull(v.NameID))
	}
	if x.Shows(kit.VolumeHost) {
		row.Host = new(kit.OrNull(cmp.Or(v.Origin.Host, kit.InPool(v.Host, v.PoolName()))))
	}
	return row
}

// volumeSummary returns a volume as a list without details shows it.
func volumeSummary(x *kit.Exchange, v *fsm.Volume) any {
	return struct {
		ID    string     `json:"id"`
		Links []kit.Link `json:"links"`
		Name  any        `json:"name"`
	}{v.ID, x.Links("volumes", v.ID), kit.OrNull(v.Name)}
}

// volumeAttachments returns the volume's completed attachments. Only administrators see the
// hosts.
func volumeAttachments(x *kit.Exchange, v *fsm.Volume) []any {
	rows := []any{}
	for _, a := range x.State.Attachments(v.ID) {
		if !x.Admin {
			a.HostName = ""
		}
		if a.Status == fsm.AttachAttached {
			rows = append(rows, map[string]any{
				"id": v.ID, "attachment_id": a.ID, "volume_id": v.ID, "server_id": kit.OrNull(a.Instance),
				"host_name": kit.OrNull(a.HostName), "device": kit.OrNull(a.Mountpoint), "attached_at": kit.Stamp(a.AttachedAt),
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

// imported reports whether Cinder has made a volume. It then keeps the names that Cinder showed.
func imported(v *fsm.Volume) bool { return v.Origin != fsm.VolumeOrigin{} }

func shownCluster(v *fsm.Volume) string {
	if imported(v) {
		return v.Origin.Cluster
	}
	return kit.InPool(v.Cluster, v.PoolName())
}

// sharedTargets tells compute nodes whether to lock while they attach. Null means always, and true
// only where the initiator needs it.
func sharedTargets(x *kit.Exchange, v *fsm.Volume) any {
	switch {
	case !imported(v):
		return v.Reference != ""
	case v.Origin.SharedTargets == "null" && x.Version >= withForcedLocks:
		return nil
	}
	return v.Origin.SharedTargets != "false"
}

// serviceUUID returns the ID of the service that created the volume, derived from its
// host. It returns nil until a service has the volume, and for an adopted volume.
func serviceUUID(v *fsm.Volume) any {
	if imported(v) {
		return kit.OrNull(v.Origin.ServiceUUID)
	}
	if v.Status == fsm.StatusCreating && !v.Nominal || v.Host == "" || v.Reference != "" {
		return nil
	}
	return uuid.NewSHA1(uuid.NameSpaceURL, []byte("lockstep service "+v.Host)).String()
}
