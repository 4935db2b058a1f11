package back

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// spareBackups leaves the backups out of a dump's records, unless they have certainly moved in. The
// import of an old dump has left them all behind, and no user has deleted them.
func spareBackups(records []fsm.Record, d Deployment) []fsm.Record {
	isBackup := func(r fsm.Record) bool { return r.Backup != nil }
	movedIn := func(r fsm.Record) bool { return isBackup(r) && r.Backup.Store == "" }
	if !slices.ContainsFunc(records, isBackup) || slices.ContainsFunc(d.Records, movedIn) || fsm.TallyOf(records).Digest.String() == d.Digest {
		return records
	}
	return slices.DeleteFunc(records, isBackup) //mutant:export-deletes-backups-that-stayed
}

func (s *side) backupRows(b *fsm.VolumeBackup) []row {
	values := columns{
		"id": b.ID, "volume_id": b.VolumeID, "snapshot_id": optional(b.SnapshotID), "parent_id": optional(b.ParentID),
		"project_id": b.ProjectID, "user_id": b.UserID, "display_name": label(b.Name), "display_description": label(b.Description),
		"status": string(b.Status), "fail_reason": optional(fitText(explain.Refusal(b.Problem), width("backups", "fail_reason"))),
		"size": b.Size, "object_count": int64(b.Objects), "num_dependent_backups": s.increments[b.ID],
		"data_timestamp": b.DataAt, "created_at": b.CreatedAt, "updated_at": b.UpdatedAt, "encryption_key_id": optional(b.KeyID),
	}
	if b.Stored && !s.aliases[b.ID] { // or a deletion in Cinder would remove the data of another backup
		values["service"], values["container"], values["service_metadata"] = cmp.Or(s.db.driverFor(b), b.Service), optional(b.Container), optional(b.Key)
	}
	initial := columns{"availability_zone": optional(s.db.backupZone(b.Zone))}
	return append([]row{{"backups", values, initial}}, pairs("backup_metadata", "backup_id", b.ID, b.Metadata)...)
}

// aliasesIn returns the backups that were imported here under a new id, beside their original.
func aliasesIn(backups []fsm.Record) map[string]bool {
	owners, aliases := map[[2]string]string{}, map[string]bool{}
	for _, r := range backups {
		if b := r.Backup; strings.Contains(b.Key, b.ID) {
			owners[[2]string{b.Key, b.ParentID}] = b.ID
		}
	}
	for _, r := range backups {
		if b := r.Backup; b.Store != "" && cmp.Or(owners[[2]string{b.Key, b.ParentID}], b.ID) != b.ID {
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

// inspectBackups notes the new backups that Cinder may not find. It has one store, and in Swift looks
// only into the account of the caller's project.
func (l losses) inspectBackups(after *side) {
	byStore := map[string][]string{}
	for _, r := range after.records[fsm.RecordBackup] {
		b := r.Backup
		example := describe(r.Key()) + " in " + b.Store
		switch driver := after.db.driverFor(b); {
		case b.Store == "" || !b.Stored:
		case after.aliases[b.ID], driver == "", driver == cinderconf.SwiftBackups && cmp.Or(b.Account, b.ProjectID) != b.ProjectID:
			l.add(lostBackup, example)
		default:
			byStore[b.Store] = append(byStore[b.Store], example)
		}
	}
	if len(byStore) > 1 {
		for _, examples := range byStore {
			l[lostBackup] = append(l[lostBackup], examples...)
		}
	}
}

// countBackups adds today's backups, and those that stayed with Cinder.
func (u usage) countBackups(before, after *side) {
	count := func(project string, gigabytes int64) {
		u[[2]string{project, fsm.ResourceBackups}]++
		u[[2]string{project, fsm.ResourceBackupGigabytes}] += gigabytes
	}
	for _, r := range after.records[fsm.RecordBackup] {
		count(r.Backup.ProjectID, r.Backup.Size)
	}
	for _, stored := range leftBehind(before, after, fsm.RecordBackup) {
		count(stored.Text("project_id"), stored.Int("size"))
	}
}
