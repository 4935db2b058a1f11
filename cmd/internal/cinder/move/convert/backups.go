package convert

import (
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

// backupsSince is the first dump version whose backups are migrated. An older dump is converted as its own
// release did, without them.
const backupsSince = 2

// addBackups adds the backups that can be migrated, each after its parent. If a chain of incremental backups has a
// gap or a cycle, the rest of that chain stays in Cinder.
func (c *converter) addBackups() {
	children := map[string][]*fsm.VolumeBackup{} // by the parent's id; "" has the full backups
	for _, row := range c.rows["backups"] {
		b := c.backupOf(row)
		if c.backupMoves(b, row) {
			children[b.ParentID] = append(children[b.ParentID], b)
		}
	}

	// Walk the chains breadth first, from the full backups.
	queue := []string{""}
	for len(queue) > 0 {
		parent := queue[0]
		queue = queue[1:]
		for _, b := range children[parent] {
			c.add(fsm.Record{Backup: b})
			queue = append(queue, b.ID)
			c.noteStore(b)
		}
		delete(children, parent)
	}

	// The walk has not reached the remaining backups.
	for _, orphans := range children {
		for _, b := range orphans {
			c.notes.Addf(plan.Backups, "%s lacks its parent %s", label("backup", b.ID, b.Name), b.ParentID)
		}
	}
}

// noteStore names the backup store that the nodes need for a backup.
func (c *converter) noteStore(b *fsm.VolumeBackup) {
	if !b.Stored {
		return
	}
	if b.Service == cinderconf.CephBackups { // a Ceph store has one pool
		c.notes.Addf(plan.BackupStores, "%s with the pool %q", b.Service, b.Container)
		return
	}
	c.notes.Addf(plan.BackupStores, "%s", b.Service)
}

// backupOf converts a row of the table backups.
func (c *converter) backupOf(row dump.Row) *fsm.VolumeBackup {
	b := &fsm.VolumeBackup{
		ID:          row.Text("id"),
		VolumeID:    row.Text("volume_id"),
		SnapshotID:  row.Text("snapshot_id"),
		ParentID:    row.Text("parent_id"),
		ProjectID:   c.shared(row, "project_id"),
		UserID:      c.shared(row, "user_id"),
		Zone:        c.shared(row, "availability_zone"),
		Name:        described(row, "display_name"),
		Description: described(row, "display_description"),
		Metadata:    c.pairsOf("backup_metadata", row.Text("id")),
		Service:     cinderconf.BackupDriver(row.Text("service")),
		Container:   row.Text("container"),
		Key:         row.Text("service_metadata"),
		Status:      fsm.StatusAvailable,
		Stored:      true,
		Whole:       true,
		Size:        row.Int("size"),
		Objects:     int(row.Int("object_count")),
		DataAt:      timeOf(row, "data_timestamp"),
		CreatedAt:   timeOf(row, "created_at"),
		UpdatedAt:   timeOf(row, "updated_at"),
		KeyID:       row.Text("encryption_key_id"),
	}
	if b.KeyID != "" && c.volumes[b.VolumeID] != nil {
		b.TypeID = c.volumes[b.VolumeID].typeID
	}
	if !failed(statusOf(row)) {
		return b
	}

	// A failed backup never counts as complete, because its row does not show how far it got. It may have data in
	// the store once it has a location. Cinder's Ceph driver records the location last, so it may have data earlier.
	b.Status = fsm.StatusError
	b.Whole = false
	hasLocation := b.Service != "" && b.Key != ""
	b.Stored = hasLocation || b.Service == cinderconf.CephBackups
	if reason := row.Text("fail_reason"); reason != "" {
		b.Problem = &fsm.Refusal{Code: fsm.ErrConflict, Reason: fsm.DriverError, Args: []string{reason}}
	}
	return b
}

// backupMoves reports whether a backup can be migrated if its parent is. Otherwise it adds a finding.
func (c *converter) backupMoves(b *fsm.VolumeBackup, row dump.Row) bool {
	name := label("backup", b.ID, b.Name)
	status := statusOf(row)
	driver := row.Text("service")

	skippedByEarlierImport := b.KeyID != "" && c.rules.OnlyHeld && !c.held[b.ID]
	needsDriver := driver != "" || status == fsm.StatusAvailable
	switch {
	case c.header.Version < backupsSince && !c.rereads:
		c.notes.Addf(plan.Backups, "%s needs a dump by this release's reader", name)
	case c.foreignKey(b.KeyID) != "", skippedByEarlierImport:
		c.notes.Addf(plan.Backups, "%s %s", name, c.foreignKey(b.KeyID))
	case b.Service == "" && needsDriver: // Lockstep does not know the driver
		c.notes.Addf(plan.Backups, "%s needs the driver %q", name, driver)
	case status == fsm.StatusAvailable, status == fsm.StatusRestoring, failed(status):
		c.noteStatus(name, status, c.idleFor(b.CreatedAt, b.UpdatedAt))
		return true
	default:
		c.noteTransient(plan.BusyBackups, name+" is "+string(status), c.idleFor(b.CreatedAt, b.UpdatedAt))
	}
	return false
}
