package backup_test

import (
	"bytes"
	"fmt"
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestAChainIsListedCountedAndDeletedFromItsEnd(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	once, next := c.alice.With("Idempotency-Key", "k"), obj{"name": "tuesday", "incremental": "yes"}
	child := c.done("backup", c.backUp(once, next))
	c.n.Do(t, fsm.SetQuota{ProjectID: "ours", Limits: []fsm.Limit{{Resource: fsm.ResourceBackups, Max: 2}}})
	apitest.WantAnswers(t, []apitest.Answered{
		{"a repeat", c.backUp(once, next), 202, child},
		{"the parent", c.alice.Do(get, c.path, nil), 200, `"has_dependent_backups":true`},
		{"the newest", c.alice.Do(get, all+"/detail?limit=1", nil), 200, `"is_incremental":true`},
		{"the next page", c.alice.Do(get, all+"?limit=1&marker="+child, nil), 200, "monday"},
		{"sorted", c.alice.Do(get, all+"?limit=1&sort=name:asc", nil), 200, "monday"},
		{"filtered", c.alice.Do(get, all+"?with_count=1&name=monday&volume_id="+c.volume, nil), 200, `"count":1`},
		{"limits", c.alice.Do(get, "/v3/limits", nil), 200, `"totalBackupGigabytesUsed":4,"totalBackupsUsed":2`},
		{"usage", c.alice.Do(get, "/v3/os-quota-sets/ours?usage=true", nil), 200, `"in_use":4,"limit":1000,"reserved":0},"backups":{"in_use":2`},
		{"over the quota", c.backUp(c.alice, nil), 413, "BackupLimitExceeded"},
		{"delete the parent", c.alice.Do(del, c.path, nil), 400, "Incremental backups exist"},
		{"delete the child", c.alice.Do(del, all+"/"+child, nil), 202, ""},
	})
	c.n.Work(t)
	apitest.WantStatus(t, c.alice.Do(del, c.path, nil), http.StatusAccepted)
}

func TestEachMicroversionAddsItsPart(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	for field, since := range map[string]int{"os-backup-project-attr:project_id": 18, "metadata": 43, "user_id": 56} {
		for minor, want := range map[int]bool{since - 1: false, since: true} {
			if got := at(c.admin, minor).Do(get, c.path, nil); bytes.Contains(got.Body, []byte(field)) != want {
				t.Errorf("%s in 3.%d: got %s", field, minor, got.Body)
			}
		}
	}
	rename, tag := obj{"backup": obj{"name": "new"}}, obj{"metadata": obj{"a": "b"}}
	apitest.WantAnswers(t, []apitest.Answered{
		{"3.8", at(c.alice, 8).Do(put, c.path, rename), 404, ""},
		{"3.9", at(c.alice, 9).Do(put, c.path, rename), 200, `"name":"new"`},
		{"3.36", at(c.alice, 36).Do(get, all+"?sort=name", nil), 400, "Invalid sort key"},
		{"3.42", c.backUp(at(c.alice, 42), tag), 400, "metadata"},
		{"3.43", at(c.alice, 43).Do(put, c.path, obj{"backup": tag}), 200, ""},
		{"replaced metadata", c.alice.Do(get, c.path, nil), 200, `"metadata":{"a":"b"}`},
		{"3.50", c.backUp(at(c.alice, 50), obj{"availability_zone": "nova"}), 400, "availability_zone"},
		{"an unknown zone", c.backUp(c.alice, obj{"availability_zone": "../x"}), 400, "is invalid"},
		{"3.51", c.backUp(at(c.alice, 51), obj{"availability_zone": "nova"}), 202, ""},
	})
}

func TestAVolumeInUseNeedsForceOrASnapshot(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	snapshot := c.done("snapshot", c.alice.Do(post, "/v3/snapshots", obj{"snapshot": obj{"volume_id": c.volume}}))
	c.n.Do(t, fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: c.volume, Instance: "server", Status: fsm.AttachAttached}})
	c.done("backup", c.backUp(c.alice, obj{"snapshot_id": snapshot}))
	apitest.WantAnswers(t, []apitest.Answered{
		{"of another volume", c.backUp(c.alice, obj{"snapshot_id": snapshot, "volume_id": c.newVolume(c.alice, 1)}), 400, "does not match"},
		{"without force", c.backUp(c.alice, nil), 400, "must use the force flag"},
		{"with force", c.backUp(c.alice, obj{"force": true}), 202, ""},
	})
}

func TestAFailedBackupSaysWhy(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	half := fmt.Sprint(all, "/", c.backUp(c.alice, nil).At(t, "backup", "id"))
	apitest.WantAnswers(t, []apitest.Answered{
		{"a second one", c.backUp(c.alice, nil), 400, "Volume to be backed up must be available"},
		{"delete", c.alice.Do(del, half, nil), 400, "Backup status must be available or error"},
	})
	c.n.End(t, fsm.EndOperation{Error: "no space in /srv/private", Cause: fsm.StorageFull})
	apitest.WantAnswers(t, []apitest.Answered{
		{"the reason", c.alice.Do(get, half, nil), 200, `"fail_reason":"the storage is full"`},
		{"the message", c.alice.Do(get, "/v3/messages", nil), 200, "VOLUME_VOLUME_BACKUP_013_020"},
		{"export", c.admin.Do(get, half+"/export_record", nil), 400, "and not error"},
		{"reset", c.reset(half, "Available"), 400, "is not whole"},
		{"another status", c.reset(half, "creating"), 400, "valid statuses"},
	})
}

func TestTheOwnerOfACancelledBackupSeesWhyItFailed(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	id := fmt.Sprint(c.backUp(c.alice, nil).At(t, "backup", "id"))
	var job uint64
	c.n.View(func(s *fsm.State) { job = s.JobsOf(id)[0].ID })
	c.n.Do(t, fsm.SteerJob{Operation: job, Cancel: true})
	c.n.End(t, fsm.EndOperation{Error: "stopped at /srv/private"})
	apitest.WantAnswers(t, []apitest.Answered{
		{"the reason", c.alice.Do(get, all+"/"+id, nil), 200, `"fail_reason":"the backup was cancelled"`},
	})
}

func TestOnlyOperatorsSeeTheTextOfADriverOrAStore(t *testing.T) {
	t.Parallel()
	const said = "open /srv/private: permission denied"
	c := newCloud(t)
	damaged := c.done("backup", c.backUp(c.alice, nil))
	child := c.done("backup", c.backUp(c.alice, obj{"incremental": true}))
	c.n.Do(t, fsm.ReportBackup{Host: "vol1@aa", ID: damaged, Error: said})
	failed := fmt.Sprint(c.backUp(c.alice, nil).At(t, "backup", "id"))
	c.n.End(t, fsm.EndOperation{Error: said})

	for _, path := range []string{damaged, child, failed, "detail?all_tenants=1"} {
		got := c.alice.Do(get, all+"/"+path, nil).Body
		if bytes.Contains(got, []byte("/srv")) || !bytes.Contains(got, []byte("an operator can see")) {
			t.Errorf("the owner gets %s", got)
		}
		apitest.WantAnswers(t, []apitest.Answered{{path, c.admin.Do(get, all+"/"+path, nil), 200, said}})
	}
}

func TestForceDeletesARunningBackup(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	running := fmt.Sprint(all, "/", c.backUp(c.alice, nil).At(t, "backup", "id"))
	apitest.WantStatus(t, c.admin.Do(post, running+"/action", obj{"os-force_delete": nil}), http.StatusAccepted)
	c.n.End(t, fsm.EndOperation{Error: "cancelled"})
	apitest.WantStatus(t, c.alice.Do(get, running, nil), http.StatusNotFound)
}

func TestNoUserReachesAnotherProject(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	bobs := obj{"volume_id": c.newVolume(c.bob, 2)}
	admins := c.done("snapshot", c.admin.Do(post, "/v3/snapshots", obj{"snapshot": obj{"volume_id": c.volume}}))
	apitest.WantAnswers(t, []apitest.Answered{
		{"list", c.bob.Do(get, all+"/detail?all_tenants=1", nil), 200, `"backups":[]`},
		{"marker", c.bob.Do(get, all+"?marker="+c.backup, nil), 404, "Backup "},
		{"show", c.bob.Do(get, c.path, nil), 404, "Backup "},
		{"update", c.bob.Do(put, c.path, obj{"backup": obj{"name": "x"}}), 404, "Backup "},
		{"delete", c.bob.Do(del, c.path, nil), 404, "Backup "},
		{"restore", c.restore(c.bob, bobs), 404, "Backup "},
		{"a volume from it", c.fromBackup(c.bob, obj{}), 404, "Backup "},
		{"into another's volume", c.restore(c.alice, bobs), 404, "Volume "},
		{"of another's volume", c.backUp(c.bob, nil), 404, "Volume "},
		{"of another's snapshot", c.backUp(c.alice, obj{"snapshot_id": admins}), 404, "Snapshot "},
		{"on another's parent", c.backUp(c.admin, obj{"incremental": true}), 400, "No backups available"},
		{"an administrator's list", c.admin.Do(get, all+"?all_tenants=1", nil), 200, "monday"},
	})
}
