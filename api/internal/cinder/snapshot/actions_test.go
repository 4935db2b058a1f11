package snapshot_test

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

func TestSnapshotLeftInCreatingTakesProgressAndForce(t *testing.T) {
	t.Parallel()
	c := apitest.NewGroupClient(t)
	c.N.Upgraded(t)
	volume := apitest.CreateVolume(t, c.Client, obj{"size": 1})
	c.N.Work(t)
	path := "/v3/snapshots/" + c.Created("snapshot", c.Do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": volume}}))
	act := func(name string, args obj) apitest.Answer {
		return c.Do(http.MethodPost, path+"/action", obj{name: args})
	}
	early := act("os-update_snapshot_status", obj{"status": "available"})
	c.N.Work(t)
	apitest.WantAnswers(t, []apitest.Answered{
		{"while the driver works", early, 400, "creating"},
		{"reset", act("os-reset_status", obj{"status": "creating"}), 202, ""},
		{"too much progress", act("os-update_snapshot_status", obj{"status": "creating", "progress": "101%"}), 400, "progress"},
		{"progress", act("os-update_snapshot_status", obj{"status": "creating", "progress": "80%"}), 202, ""},
		{"shown", c.Do(http.MethodGet, path, nil), 200, `progress":"80%"`},
		{"delete", c.Do(http.MethodDelete, path, nil), 400, "status must be available"},
		{"force", act("os-force_delete", nil), 202, ""},
	})
}
