package notify

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestABackupIsToldWithCindersFields(t *testing.T) {
	t.Parallel()
	service, subject, payload := describe(&fsm.Notice{Event: "backup.delete.end", Gone: true, Increments: 1, Backup: &fsm.VolumeBackup{
		ID: "b", VolumeID: "v", ParentID: "full", ProjectID: "p", UserID: "u", Size: 2, Zone: "az", Service: "posix", Key: "k", Status: fsm.StatusError,
		CreatedAt: fsm.TimeOf(time.Unix(60, 0)), Problem: &fsm.Refusal{Reason: fsm.DriverError, Args: []string{"timeout"}},
	}})
	const want = `{"availability_zone":"az","backup_id":"b","created_at":"1970-01-01T00:01:00+00:00","display_name":null,"fail_reason":"timeout",` +
		`"host":null,"num_dependent_backups":1,"parent_id":"full","service":"posix","service_metadata":"k","size":2,"snapshot_id":null,` +
		`"status":"deleted","tenant_id":"p","user_id":"u","volume_id":"v"}`
	if got, _ := json.Marshal(payload); service != "backup" || subject != "b" || string(got) != want {
		t.Errorf("%s tells about %s:\n got %s\nwant %s", service, subject, got, want)
	}
}
