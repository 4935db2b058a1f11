package service_test

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

func TestHostsAreTheEnabledServicesWithTheirSums(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	id := apitest.CreateVolume(t, c, obj{"size": 2})
	apitest.CreateVolume(t, c.With("X-Auth-Token", "bob:q"), obj{"size": 5})
	n.Work(t)
	c.Do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": id}})
	get := func(path string) apitest.Answer { return c.Do(http.MethodGet, "/v3/os-hosts"+path, nil) }
	apitest.WantAnswers(t, []apitest.Answered{
		{"sums", get("/vol2@aa"), 200, `"(total)","snapshot_count":"1","total_snapshot_gb":"2","total_volume_gb":"7","volume_count":"2"`},
		{"a project", get("/vol2@aa"), 200, `"q","snapshot_count":"0","total_snapshot_gb":"0","total_volume_gb":"5"`},
		{"another host", get("/vol1@aa"), 200, `"total_snapshot_gb":"0","total_volume_gb":"0"`},
		{"no host", get("/x"), 404, ""},
		{"another zone", get("?zone=mars"), 200, "[]"},
		{"enabled", get(""), 200, `[{"host_name":"solo@bb"`},
		{"disable", c.Do(http.MethodPut, "/v3/os-hosts/solo@bb", obj{"status": "disable"}), 200, `"disabled"`},
		{"disabled", get(""), 200, `[{"host_name":"vol1@aa"`},
	})
}
