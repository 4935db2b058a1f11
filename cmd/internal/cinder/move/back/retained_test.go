package back_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/back"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestRetainedVolumeGoesToAProjectOfItsOwn(t *testing.T) {
	d := moveIn(t, dumpWith(t, volumeRow("deleted")))
	d.volume("deleted").Role = fsm.RoleRetained
	changes := d.compare(t)
	if changes.Retained != 1 || changes.Blocked() {
		t.Fatalf("got %d retained volumes, and the losses %+v", changes.Retained, changes.Losses)
	}
	sql := d.sql(t)
	for _, want := range []string{back.RetainedProject, "lockstep_project_id", "quota_usages"} {
		if !strings.Contains(sql, want) {
			t.Errorf("the SQL lacks %q:\n%s", want, sql)
		}
	}
}

func TestRetainedBackupGoesToAProjectOfItsOwn(t *testing.T) {
	d := moveIn(t, dumpWith(t))
	d.backUp("child").DeletedAt = 1
	if !d.compare(t).Blocked() {
		t.Error("want a loss, because Cinder's Swift driver looks only into the account of the backup's project")
	}
	if sql := d.sql(t, "backups"); !strings.Contains(sql, back.RetainedProject) || !strings.Contains(sql, "lockstep_project_id") {
		t.Errorf("the SQL leaves the backup with its project:\n%s", sql)
	}
}
