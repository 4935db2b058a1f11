package back_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/back"
	"github.com/lockstep-storage/lockstep/fsm"
)

// backUp adds an incremental backup.
func (d *deployment) backUp(id string) *fsm.VolumeBackup {
	b := *d.find(fsm.RecordBackup, "full").Backup
	b.ID, b.ParentID, b.Store, b.Key, b.Zone = id, "full", "near", "key-"+id, "zone-without-service"
	d.add(fsm.Record{Backup: &b})
	return &b
}

func TestNewBackupsGetRowsThatCinderCanUse(t *testing.T) {
	d := moveIn(t, dumpWith(t))
	d.backUp("child")
	forged := d.backUp("forged")
	forged.Status, forged.Stored, forged.Size = fsm.StatusError, false, 5
	sql := d.sql(t)
	for text, want := range map[string]bool{
		"'key-child'": true, "`num_dependent_backups` = 2": true, "SET `in_use` = 3": true, "SET `in_use` = 7": true,
		"key-forged": false, "zone-without-service": false,
	} {
		if strings.Contains(sql, text) != want {
			t.Errorf("%s: got %t, want %t in\n%s", text, !want, want, sql)
		}
	}
}

func TestBackupsThatNeverMovedAreNotDeleted(t *testing.T) {
	d := moveIn(t, dumpWith(t))
	d.remove(fsm.RecordBackup)
	if got := d.compare(t).Tables; !slices.Equal(got, []back.Table{{Name: "backups", Deleted: 1}, {Name: "quota_usages", Updated: 2}}) {
		t.Errorf("deleted by a user: got %+v", got)
	}
	d.Digest = fsm.TallyOf(d.Records).Digest.String()
	if got := d.compare(t); len(got.Tables)+len(got.Losses) > 0 {
		t.Errorf("never imported: got %+v, %+v", got.Tables, got.Losses)
	}
}

func TestABackupThatWasImportedTwiceStopsTheExport(t *testing.T) {
	d := moveIn(t, dumpWith(t))
	d.backUp("alias").Key = d.backUp("child").Key
	if got := d.compare(t).Losses; len(got) != 1 || got[0].Name != "backups" {
		t.Errorf("got %+v", got)
	}
}
