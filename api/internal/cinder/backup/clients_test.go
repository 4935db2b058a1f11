package backup_test

import (
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestANewVolumeHasOneStatusUntilItHasItsBackup(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	created := fmt.Sprint(c.fromBackup(c.alice, obj{}).At(t, "volume", "id"))
	restored := fmt.Sprint(c.restore(c.alice, obj{}).At(t, "restore", "volume_id"))
	wantStatus := func(id, status string) {
		t.Helper()
		apitest.WantAnswers(t, []apitest.Answered{
			{"the volume", c.alice.Do(get, "/v3/volumes/"+id, nil), 200, `"status":"` + status},
			{"the filter", c.alice.Do(get, "/v3/volumes?status="+status, nil), 200, id},
		})
	}
	for range 2 { // the creation, and then the restore
		wantStatus(created, "creating")
		wantStatus(restored, "restoring-backup")
		c.n.Work(t)
	}
	wantStatus(created, "available")
	c.restore(c.alice, obj{"volume_id": created})
	wantStatus(created, "restoring-backup")
}

func TestAZoneOnlyForBackupsChoosesItsStore(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.n.Report(t, apitest.ClusterAA, fsm.Abilities{Blocks: true, Stores: []fsm.BackupStore{{Name: "near"}, {Name: "far", Zone: "offsite"}}})
	for zone, store := range map[string]string{"offsite": "far", "nova": "near"} {
		id := c.done("backup", c.backUp(c.alice, obj{"availability_zone": zone}))
		if b, _ := c.n.Known().VolumeBackup(id); b.Store != store || b.Zone != zone {
			t.Errorf("a backup for zone %s is in store %s and zone %s", zone, b.Store, b.Zone)
		}
	}
	apitest.WantStatus(t, c.fromBackup(c.alice, obj{"availability_zone": "offsite"}), 400)
}
