package convert

import (
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

// backupsSince is the first version of a dump whose backups move. An older dump keeps the records
// that its release made of it.
const backupsSince = 2

// addBackups adds each chain from its full backup on, so a gap or a cycle leaves the rest behind.
func (c *converter) addBackups() {
	children := map[string][]*fsm.VolumeBackup{}
	for _, row := range c.rows["backups"] {
		if b := c.backupOf(row); c.backupMoves(b, row) {
			children[b.ParentID] = append(children[b.ParentID], b)
		}
	}
	for parents := []string{""}; len(parents) > 0; parents = parents[1:] {
		for _, b := range children[parents[0]] {
			c.add(fsm.Record{Backup: b})
			parents = append(parents, b.ID)
			c.noteStore(b)
		}
		delete(children, parents[0])
	}
	for _, orphans := range children {
		for _, b := range orphans {
			c.notes.Addf(plan.Backups, "%s lacks its parent %s", label("backup", b.ID, b.Name), b.ParentID)
		}
	}
}

func (c *converter) noteStore(b *fsm.VolumeBackup) {
	switch {
	case !b.Stored:
	case b.Service == cinderconf.CephBackups: // a store has one pool
		c.notes.Addf(plan.BackupStores, "%s with the pool %q", b.Service, b.Container)
	default:
		c.notes.Addf(plan.BackupStores, "%s", b.Service)
	}
}

// backupOf takes no failed backup for whole, because its row does not tell how far it got.
func (c *converter) backupOf(row dump.Row) *fsm.VolumeBackup {
	b := &fsm.VolumeBackup{
		ID: row.Text("id"), VolumeID: row.Text("volume_id"), SnapshotID: row.Text("snapshot_id"), ParentID: row.Text("parent_id"),
		ProjectID: c.shared(row, "project_id"), UserID: c.shared(row, "user_id"), Zone: c.shared(row, "availability_zone"),
		Name: described(row, "display_name"), Description: described(row, "display_description"), Metadata: c.pairsOf("backup_metadata", row.Text("id")),
		Service: cinderconf.BackupDriver(row.Text("service")), Container: row.Text("container"), Key: row.Text("service_metadata"),
		Status: fsm.StatusAvailable, Stored: true, Whole: true, Size: row.Int("size"), Objects: int(row.Int("object_count")),
		DataAt: timeOf(row, "data_timestamp"), CreatedAt: timeOf(row, "created_at"), UpdatedAt: timeOf(row, "updated_at"),
	}
	b.KeyID = row.Text("encryption_key_id")
	if b.KeyID != "" && c.volumes[b.VolumeID] != nil {
		b.TypeID = c.volumes[b.VolumeID].typeID
	}
	if failed(statusOf(row)) {
		b.Status, b.Whole, b.Stored = fsm.StatusError, false, b.Service != "" && b.Key != "" || b.Service == cinderconf.CephBackups // that sets its key last
		if why := row.Text("fail_reason"); why != "" {
			b.Problem = &fsm.Refusal{Code: fsm.ErrConflict, Reason: fsm.DriverError, Args: []string{why}}
		}
	}
	return b
}

// backupMoves reports whether a backup can move if its parent does, and otherwise notes why not.
func (c *converter) backupMoves(b *fsm.VolumeBackup, row dump.Row) bool {
	name, status, driver := label("backup", b.ID, b.Name), statusOf(row), row.Text("service")
	switch {
	case c.header.Version < backupsSince && !c.rereads:
		c.notes.Addf(plan.Backups, "%s needs a dump by this release's reader", name)
	case c.foreignKey(b.KeyID) != "", b.KeyID != "" && c.rules.OnlyHeld && !c.held[b.ID]:
		c.notes.Addf(plan.Backups, "%s %s", name, c.foreignKey(b.KeyID))
	case b.Service == "" && (driver != "" || status == fsm.StatusAvailable):
		c.notes.Addf(plan.Backups, "%s needs the driver %q", name, driver)
	case status == fsm.StatusAvailable, status == fsm.StatusRestoring, failed(status):
		c.noteStatus(name, status, c.idleFor(b.CreatedAt, b.UpdatedAt))
		return true
	default:
		c.noteTransient(plan.BusyBackups, name+" is "+string(status), c.idleFor(b.CreatedAt, b.UpdatedAt))
	}
	return false
}
