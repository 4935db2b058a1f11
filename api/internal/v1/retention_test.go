package v1_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack/blockstorage/v3/volumes"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Terraform's provider makes these requests when it replaces a volume whose zone has changed.
func TestOperatorRestoresTheVolumeThatTerraformReplaced(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	n.Report(t, apitest.ClusterAA, fsm.Abilities{Zones: []fsm.KeyValue{{Key: "default", Value: "az1"}, {Key: "site-b", Value: "az2"}}})
	admin := apitest.NewClient(t, apitest.NewServer(t, n))
	apitest.CreateReplicatedType(t, admin)
	server := httptest.NewServer(admin.Handler)
	defer server.Close()
	provider := &gophercloud.ServiceClient{
		ProviderClient: &gophercloud.ProviderClient{TokenID: "alice:" + apitest.Project, HTTPClient: *server.Client()},
		Endpoint:       server.URL + "/v3/",
	}
	create := func() string {
		declared := volumes.CreateOpts{Name: "db", Size: 2, VolumeType: "replicated", AvailabilityZone: "az1"}
		v, err := volumes.Create(t.Context(), provider, declared, nil).Extract()
		if err != nil {
			t.Fatal(err)
		}
		n.Work(t)
		return v.ID
	}
	destroy := func(id string) {
		if err := volumes.Delete(t.Context(), provider, id, volumes.DeleteOpts{}).ExtractErr(); err != nil {
			t.Fatal(err)
		}
		n.Work(t)
		if err := volumes.Get(t.Context(), provider, id).Err; !gophercloud.ResponseCodeIs(err, http.StatusNotFound) {
			t.Fatalf("the deleted volume answers with %v", err)
		}
	}

	original := create()
	failover := map[string]any{"cluster": apitest.ClusterAA, "backend_id": "site-b"}
	plan := admin.Do(http.MethodPost, "/v1/failovers?dry_run=true", failover)
	admin.Do(http.MethodPost, "/v1/failovers", failover)
	n.Finish(t, "")
	n.Do(t, fsm.SetClusterDisabled{Cluster: apitest.ClusterAA})
	destroy(original)
	replacement := create()
	destroy(replacement) // it is in az2 as well, so the next apply replaces it again

	const deleted = "/v1/deleted-volumes"
	apitest.WantAnswers(t, []apitest.Answered{
		{"the plan", plan, 200, "zone changes from az1 to az2"},
		{"the space", admin.Do(http.MethodGet, deleted+"?limit=1", nil), 200, `"total_count":2,"total_size":4,"next_marker"`},
		{"another project", admin.Do(http.MethodGet, deleted+"?project_id=other", nil), 200, `"total_count":0`},
		{"its problem", admin.Do(http.MethodGet, "/v1/volumes/"+original, nil), 404, ""},
		{"restore", admin.Do(http.MethodPost, deleted+"/"+original+"/restore", nil), 204, ""},
		{"the restored volume", admin.Do(http.MethodGet, "/v3/volumes/"+original, nil), 200, `"status":"available"`},
		{"purge of a live volume", admin.Do(http.MethodDelete, deleted+"/"+original, nil), 404, "not among the deleted"},
		{"purge", admin.Do(http.MethodDelete, deleted+"/"+replacement, nil), 204, ""},
		{"while it is purged", admin.Do(http.MethodGet, deleted, nil), 200, `"state":"purging"`},
	})
}

func TestMistakesInTheRetentionPolicyAreRefused(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	set := func(field, value string) apitest.Answer {
		return c.Do(http.MethodPut, "/v1/retention", map[string]any{field: value})
	}
	apitest.WantAnswers(t, []apitest.Answered{
		{"scope", set("scope", "some"), 400, "zone-changed"},
		{"no duration", set("period", "7"), 400, "such as"},
		{"days", set("period", "3d"), 200, `"period":"72h0m0s"`},
		{"zero", set("period", "0s"), 400, "set scope to none"},
		{"negative", set("period", "-1h"), 400, "between"},
		{"a short lock", set("lock", "5m"), 400, "between 1 hour and 30 days"},
		{"a lock without a unit", set("lock", "on"), 400, "such as"},
		{"limit", set("limit", "100"), 400, "quota"},
		{"only the period", set("period", "1h"), 200, `"scope":"zone-changed","period":"1h0m0s"`},
	})
}

func TestOwnerSeesTheProtectionOfOnlyItsOwnVolumes(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, volumeOf("own-disk", apitest.Project, false), volumeOf("secret", "other", false))
	n.Locate(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Authenticator = apitest.EveryRole() }))
	for query, want := range map[string]string{"": "is not replicated", "?project_id=other": `"volumes":[]`, "?cluster=x": "omit it"} {
		got := string(c.With("X-Auth-Token", "member").Do(http.MethodGet, "/v1/protection/volumes"+query, nil).Body)
		if !strings.Contains(got, want) || strings.Contains(got, "secret") || strings.Contains(got, apitest.ClusterAA) {
			t.Errorf("%q: got %s, want %q", query, got, want)
		}
	}
}

func TestAProgramMaySendBackThePolicyThatItHasRead(t *testing.T) {
	t.Parallel()
	for _, isFounding := range []bool{false, true} {
		n := apitest.NewNode(t)
		n.Do(t, fsm.FinalizeFormat{Format: fsm.Format, Founding: isFounding})
		c := goClient(t, apitest.NewServer(t, n))
		read := must(c.Retention(t.Context()))
		if got := must(c.SetRetention(t.Context(), read)); got != read {
			t.Errorf("sent %+v, and got %+v", read, got)
		}
	}
}

func TestTheTypeOfADeletedVolumeCanBeDeleted(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, fsm.FirstCommand(fsm.Format), fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "gold"}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: ledger, Size: 1, Host: "vol1@aa", VolumeType: "gold"}})
	n.Work(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	apitest.WantStatus(t, c.Do(http.MethodDelete, "/v3/volumes/"+ledger, nil), http.StatusAccepted)
	apitest.WantStatus(t, c.Do(http.MethodDelete, "/v3/types/t", nil), http.StatusAccepted)
	listsCopy := func() bool {
		return strings.Contains(string(c.Do(http.MethodGet, "/v3/types?is_public=none", nil).Body), "gold")
	}
	if listsCopy() {
		t.Error("the copy of the type is listed while its volume is deleted")
	}
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/deleted-volumes/"+ledger+"/restore", nil), http.StatusNoContent)
	if !listsCopy() {
		t.Error("the type of the restored volume is not listed")
	}
}
