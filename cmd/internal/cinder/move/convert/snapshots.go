package convert

import (
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

// snapshot is a record, with the columns that it needs until it is linked.
type snapshot struct {
	*fsm.Snapshot

	typeID  string
	hasAuth bool
	counts  bool // for quotas
}

func (c *converter) takeSnapshot(row dump.Row) {
	c.snapshots = append(c.snapshots, snapshot{
		typeID: c.shared(row, "volume_type_id"), counts: unlessFalse(row, "use_quota"),
		hasAuth: row.Text("provider_auth") != "",
		Snapshot: &fsm.Snapshot{
			ID: row.Text("id"), VolumeID: row.Text("volume_id"), GroupSnapshotID: row.Text("group_snapshot_id"),
			ProjectID: c.shared(row, "project_id"), UserID: c.shared(row, "user_id"),
			Name: described(row, "display_name"), Description: described(row, "display_description"),
			Status: statusOf(row), Progress: c.shared(row, "progress"), Size: row.Int("volume_size"), KeyID: row.Text("encryption_key_id"),
			ProviderID: row.Text("provider_id"), ProviderLocation: row.Text("provider_location"),
			CreatedAt: timeOf(row, "created_at"), UpdatedAt: timeOf(row, "updated_at"),
		},
	})
}

func (c *converter) addSnapshots() {
	for _, sn := range c.snapshots {
		name := label("snapshot", sn.ID, sn.Name)
		switch v := c.volumeOf(sn.VolumeID, name); {
		case v == nil:
		case c.foreignKey(sn.KeyID) != "", sn.KeyID != "" && v.KeyID == "":
			c.notes.Addf(plan.EncryptedVolumes, "%s", name)
		case !sn.counts:
			c.noteTransient(plan.Temporary, name, c.idleFor(sn.CreatedAt, sn.UpdatedAt))
		default:
			c.addSnapshot(sn, v, name)
		}
	}
}

func (c *converter) addSnapshot(sn snapshot, v *volume, name string) {
	c.noteStatus(name, sn.Status, c.idleFor(sn.CreatedAt, sn.UpdatedAt))
	if sn.hasAuth {
		c.notes.Addf(plan.SnapshotCredentials, "%s", name)
	}
	if sn.typeID != "" && sn.typeID != v.typeID {
		c.notes.Addf(plan.SnapshotTypes, "%s gets type %q", name, v.VolumeType)
	}
	if sn.GroupSnapshotID != "" && !c.groupSnapshots[sn.GroupSnapshotID] {
		c.notes.Addf(plan.Orphans, "the membership of %s in group snapshot %s", name, sn.GroupSnapshotID)
		sn.GroupSnapshotID = ""
	}

	// A failover keeps no earlier status of a snapshot. Only the progress tells that it was taken.
	if sn.Progress == "100%" && sn.Status == fsm.StatusError && v.BackendID != "" {
		sn.Status = fsm.StatusAvailable
	}
	if sn.Progress == "100%" && sn.Status != fsm.StatusError {
		sn.Progress = ""
	}

	sn.Metadata, sn.ImageMetadata = c.pairsOf("snapshot_metadata", sn.ID), c.imageOf(sn.ID)
	c.add(fsm.Record{Snapshot: sn.Snapshot})
}
