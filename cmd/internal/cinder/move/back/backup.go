package back

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// spareBackups removes the backups from a dump's records, unless they have certainly been imported. An import of an
// old dump left all backups in Cinder. The rollback would otherwise conclude that users have deleted them.
func spareBackups(records []fsm.Record, d Deployment) []fsm.Record {
	isBackup := func(r fsm.Record) bool { return r.Backup != nil }
	if !slices.ContainsFunc(records, isBackup) {
		return records
	}

	// Backups were imported if the deployment still has one of them, or if the import had exactly these records.
	isImportedBackup := func(r fsm.Record) bool { return isBackup(r) && r.Backup.Store == "" }
	if slices.ContainsFunc(d.Records, isImportedBackup) || fsm.TallyOf(records).Digest.String() == d.Digest {
		return records
	}
	return slices.DeleteFunc(records, isBackup) //mutant:export-deletes-backups-that-stayed
}

func (s *side) backupRows(b *fsm.VolumeBackup) []row {
	values := columns{
		"id":                    b.ID,
		"volume_id":             b.VolumeID,
		"snapshot_id":           optional(b.SnapshotID),
		"parent_id":             optional(b.ParentID),
		"project_id":            b.ProjectID,
		"user_id":               b.UserID,
		"display_name":          label(b.Name),
		"display_description":   label(b.Description),
		"status":                string(b.Status),
		"fail_reason":           optional(fitText(explain.Refusal(b.Problem), width("backups", "fail_reason"))),
		"size":                  b.Size,
		"object_count":          int64(b.Objects),
		"num_dependent_backups": s.increments[b.ID],
		"data_timestamp":        b.DataAt,
		"created_at":            b.CreatedAt,
		"updated_at":            b.UpdatedAt,
		"encryption_key_id":     optional(b.KeyID),
	}

	// An alias gets no location, because deleting it in Cinder would remove the data of its original.
	if b.Stored && !s.aliases[b.ID] {
		values["service"] = cmp.Or(s.db.driverFor(b), b.Service)
		values["container"] = optional(b.Container)
		values["service_metadata"] = optional(b.Key)
	}

	initial := columns{"availability_zone": optional(s.db.backupZone(b.Zone))}
	return append([]row{{"backups", values, initial}}, pairs("backup_metadata", "backup_id", b.ID, b.Metadata)...)
}

// aliasesIn returns the backups that share their data with another one. That happens if a user imports a backup's
// record under a new id, while the original still exists.
func aliasesIn(backups []fsm.Record) map[string]bool {
	// The original is the backup whose id is part of its location in the store.
	type location struct{ key, parent string }
	originals := map[location]string{}
	for _, r := range backups {
		if b := r.Backup; strings.Contains(b.Key, b.ID) {
			originals[location{b.Key, b.ParentID}] = b.ID
		}
	}

	aliases := map[string]bool{}
	for _, r := range backups {
		b := r.Backup
		original := originals[location{b.Key, b.ParentID}]
		if b.Store != "" && original != "" && original != b.ID {
			aliases[b.ID] = true
		}
	}
	return aliases
}

// driverFor returns the class of Cinder's backup driver if that reads a backup's format, or "".
func (db *database) driverFor(b *fsm.VolumeBackup) string {
	class := cinderconf.BackupDriver(cmp.Or(db.Config["DEFAULT"]["backup_driver"], cinderconf.SwiftBackups))
	store, _ := b.StoreAmong([]fsm.BackupStore{{Name: b.Store, Service: class}})
	return store.Service
}

// backupZone returns a zone if a cinder-backup is there, or "". Any of them serves a backup without a zone.
func (db *database) backupZone(zone string) string {
	for _, stored := range db.rows["services"] {
		if stored[0].Text("binary") == "cinder-backup" && stored[0].Text("availability_zone") == zone {
			return zone
		}
	}
	return ""
}

// inspectBackups notes the new backups that Cinder may not find. Cinder has only one store, and in Swift it looks
// only into the account of the caller's project.
func (l losses) inspectBackups(after *side) {
	byStore := map[string][]string{}
	for _, r := range after.records[fsm.RecordBackup] {
		b := r.Backup
		if b.Store == "" || !b.Stored {
			continue // Cinder has made it, or it has no data
		}

		example := describe(r.Key()) + " in " + b.Store
		driver := after.db.driverFor(b)
		isInOtherAccount := driver == cinderconf.SwiftBackups && b.Account != "" && b.Account != b.ProjectID
		if after.aliases[b.ID] || driver == "" || isInOtherAccount {
			l.add(lostBackup, example)
			continue
		}
		byStore[b.Store] = append(byStore[b.Store], example)
	}

	// With several stores, it is unknown which of them is Cinder's.
	if len(byStore) > 1 {
		for _, examples := range byStore {
			l[lostBackup] = append(l[lostBackup], examples...)
		}
	}
}

// countBackups adds today's backups, and those that stayed with Cinder.
func (u usage) countBackups(before, after *side) {
	count := func(project string, gigabytes int64) {
		u[usageKey{project, fsm.ResourceBackups}]++
		u[usageKey{project, fsm.ResourceBackupGigabytes}] += gigabytes
	}
	for _, r := range after.records[fsm.RecordBackup] {
		count(r.Backup.ProjectID, r.Backup.Size)
	}
	for _, stored := range leftBehind(before, after, fsm.RecordBackup) {
		count(stored.Text("project_id"), stored.Int("size"))
	}
}
