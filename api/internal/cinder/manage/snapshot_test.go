package manage_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestSnapshotIsAdoptedOnce(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	stored := []api.ExistingSnapshot{{Reference: "monday", Source: "lun", SizeGiB: 1}}
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.ManageableSnapshots = func(context.Context, string, string, int) ([]api.ExistingSnapshot, error) { return stored, nil }
	}))
	n.Upgraded(t)
	volume := apitest.CreateVolume(t, c, obj{"size": 1})
	n.Work(t)
	adopt := func(name string) apitest.Answer {
		return c.Do(http.MethodPost, "/v3/manageable_snapshots", obj{"snapshot": obj{"volume_id": volume, "ref": obj{"source-name": name}}})
	}
	list := func() apitest.Answer {
		return c.Do(http.MethodGet, "/v3/manageable_snapshots/detail?host=vol1@aa", nil)
	}
	before := list()
	id, _ := adopt("monday").At(t, "snapshot", "id").(string)
	n.Work(t)
	stored[0].Reference = "snapshot-" + id
	apitest.WantAnswers(t, []apitest.Answered{
		{"before", before, 200, `"safe_to_manage":true,"size":1,"source_reference":{"source-name":"lun"}`},
		{"after", list(), 200, `"cinder_id":"` + id},
		{"again", adopt("snapshot-" + id), 400, "already"},
		{"release", c.Do(http.MethodPost, "/v3/snapshots/"+id+"/action", obj{"os-unmanage": nil}), 202, ""},
		{"not deleted", c.Do(http.MethodGet, "/v3/snapshots/"+id, nil), 200, `"status":"unmanaging"`},
	})
	n.Do(t, fsm.ReportAbilities{Host: "vol1@aa"})
	apitest.WantAnswers(t, []apitest.Answered{
		{"a driver without the call", adopt("friday"), 400, "does not offer"},
		{"its list", list(), 200, `{"manageable-snapshots":[]}`},
	})
}
