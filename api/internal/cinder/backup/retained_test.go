package backup_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	scheduledID   = "5c4ed01e-0000-4000-8000-000000000001"
	scheduledPath = all + "/" + scheduledID
	deletedList   = "/v1/deleted-backups"
	deletedPath   = deletedList + "/" + scheduledID
)

// withScheduledBackup returns a cloud in which the schedule "nightly" has backed up alice's volume.
func withScheduledBackup(t *testing.T) *cloud {
	t.Helper()
	c := newCloud(t)
	c.n.Do(t, fsm.SetBackupSchedule{Schedule: fsm.BackupSchedule{Name: "nightly", VolumeID: c.volume, Every: 24 * time.Hour, Keep: 2, FullEvery: 1}},
		fsm.StartScheduledBackup{Schedule: "nightly", VolumeID: c.volume, BackupID: scheduledID})
	c.n.Locate(t)
	return c
}

func TestG17_AMemberOnlyHidesAScheduledBackup(t *testing.T) {
	t.Parallel()
	c := withScheduledBackup(t)
	apitest.WantStatus(t, c.alice.Do(del, c.path, nil), http.StatusAccepted)
	apitest.WantStatus(t, c.alice.Do(del, scheduledPath, nil), http.StatusAccepted)
	c.n.Work(t)
	apitest.WantAnswers(t, []apitest.Answered{
		{"what a clean-up tool lists", c.alice.Do(get, all, nil), 200, `"backups":[]`},
		{"show", c.alice.Do(get, scheduledPath, nil), 404, "Backup "},
		{"delete again", c.alice.Do(del, scheduledPath, nil), 404, "Backup "},
		{"restore", c.alice.Do(post, scheduledPath+"/restore", obj{"restore": obj{}}), 404, "Backup "},
		{"a member's list", c.alice.Do(get, deletedList, nil), 403, ""},
		{"a member's purge", c.alice.Do(del, deletedPath, nil), 403, ""},
		{"the operator's list", c.admin.Do(get, deletedList, nil), 200, scheduledID},
		{"undelete of a user's own", c.admin.Do(post, deletedList+"/"+c.backup+"/restore", nil), 404, "not among the deleted"},
		{"undelete", c.admin.Do(post, deletedPath+"/restore", nil), 204, ""},
		{"the backup afterwards", c.alice.Do(get, scheduledPath, nil), 200, `"status":"available"`},
		{"an operator's deletion", c.admin.Do(del, scheduledPath, nil), 202, ""},
		{"the backup during that", c.alice.Do(get, scheduledPath, nil), 200, `"status":"deleting"`},
	})
}

func TestTheRetentionLockDelaysAnAdministratorsPurge(t *testing.T) {
	t.Parallel()
	const changes = "/v1/retention/changes"
	c := withScheduledBackup(t)
	apitest.WantAnswers(t, []apitest.Answered{
		{"lock", c.admin.Do(put, "/v1/retention", obj{"lock": "2d"}), 200, `"lock":"48h0m0s"`},
		{"delete", c.admin.Do(post, scheduledPath+"/action", obj{"os-force_delete": nil}), 202, ""},
		{"purge", c.admin.Do(del, deletedPath, nil), 204, ""},
		{"unlock", c.admin.Do(put, "/v1/retention", obj{"lock": "off"}), 200, `"lock":"48h0m0s"`},
		{"the backup", c.admin.Do(get, deletedList, nil), 200, `"status":"available"`},
		{"the changes", c.admin.Do(get, changes, nil), 200, "purge backup " + scheduledID},
		{"the status", c.admin.Do(get, "/v1/status", nil), 200, `"delayed_changes":2`},
		{"the metric", c.admin.Do(get, "/metrics", nil), 200, "lockstep_retention_delayed_changes 2"},
		{"a member cancels", c.alice.Do(del, changes, nil), 403, ""},
		{"an operator cancels", c.admin.Do(del, changes, nil), 204, ""},
		{"the changes afterwards", c.admin.Do(get, changes, nil), 200, `"changes":[]`},
	})
}

func TestHealthNamesOnSiteBackupsAndVolumesThatLeftTheirSchedule(t *testing.T) {
	t.Parallel()
	c := withScheduledBackup(t)
	c.n.Report(t, apitest.ClusterAA, fsm.Abilities{Blocks: true, Stores: []fsm.BackupStore{{Name: "backups", Site: fsm.DefaultBackendID}}})
	elsewhere := obj{"project_id": "theirs", "every": "24h", "keep": 2, "full_every": 1}
	apitest.WantAnswers(t, []apitest.Answered{
		{"the schedule", c.admin.Do(get, "/v1/backup-schedules", nil), 200, `"on_site_only":1`},
		{"the report", c.admin.Do(get, "/v1/protection", nil), 200, "no recent off-site backup of 1 volume"},
		{"another selection", c.admin.Do(put, "/v1/backup-schedules/nightly", elsewhere), 204, ""},
		{"the schedule afterwards", c.admin.Do(get, "/v1/backup-schedules", nil), 200, `"unscheduled_example":"` + c.volume},
		{"the report afterwards", c.admin.Do(get, "/v1/protection", nil), 200, "no longer selects 1 volume"},
	})
}

func TestProtectionNamesAnUnavailableStore(t *testing.T) {
	t.Parallel()
	c := withScheduledBackup(t)
	c.n.Report(t, apitest.ClusterAA, fsm.Abilities{Blocks: true, Stores: []fsm.BackupStore{{Name: "backups", Site: "elsewhere"}}})
	c.n.Do(t, fsm.ReportBackupStore{Store: "backups", Host: "vol2@aa", Error: "the directory does not exist"})
	apitest.WantAnswers(t, []apitest.Answered{
		{"the report", c.admin.Do(get, "/v1/protection", nil), 200, "Backup store backups is unavailable"},
	})
}
