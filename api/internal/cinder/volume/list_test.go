package volume_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listsMany returns a function that lists 500 volumes of a project as a member does.
func listsMany(t *testing.T) func(ctx context.Context, path string) *httptest.ResponseRecorder {
	t.Helper()
	n := apitest.NewNode(t)
	n.Do(t, fsm.SetQuota{ProjectID: fsm.DefaultQuota, Limits: []fsm.Limit{{Resource: "volumes", Max: -1}, {Resource: "gigabytes", Max: -1}}})
	for i := range 500 {
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: fmt.Sprint("v", i), ProjectID: "p", Host: "vol1@aa", Size: 1}})
	}
	s := apitest.NewServer(t, n)
	return func(ctx context.Context, path string) *httptest.ResponseRecorder {
		r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/v3/p/volumes"+path, nil)
		r.Header.Set("X-Auth-Token", "user:p")
		r.Header.Set("OpenStack-API-Version", "volume 3.70")
		w := httptest.NewRecorder()
		s.Handler().ServeHTTP(w, r)
		return w
	}
}

// A long filter is parsed once, and not for each record. Otherwise a single request of a
// user could occupy a processor for minutes.
func TestLongFilterIsParsedOnce(t *testing.T) { //nolint:paralleltest // it counts allocations
	list := listsMany(t)
	filter := "?metadata=" + url.QueryEscape("{"+strings.Repeat("'k': 'v', ", 800)+"'k': 'v'}")
	allocations := testing.AllocsPerRun(1, func() {
		if w := list(t.Context(), filter); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), `"volumes":[]`) {
			t.Errorf("%d %.200s", w.Code, w.Body)
		}
	})
	if allocations > 50_000 {
		t.Errorf("a list of 500 volumes took %.0f allocations", allocations)
	}
}

// A list ends with its request, however many records there are.
func TestListEndsWithItsRequest(t *testing.T) {
	t.Parallel()
	list := listsMany(t)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, path := range []string{"?consistency=stale", "?consistency=stale&sort=name:asc", "/summary?consistency=stale"} {
		if w := list(t.Context(), path); w.Code != http.StatusOK {
			t.Errorf("%s: %d %.200s", path, w.Code, w.Body)
		}
		if w := list(ended, path); w.Code == http.StatusOK {
			t.Errorf("%s continues: %.200s", path, w.Body)
		}
	}
}

// Cinder's database sorts without regard to case, with the underscore after the letters.
func TestListsIgnoreCase(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t)))
	for _, name := range []string{"b", "_", "C", "a"} {
		apitest.CreateVolume(t, c, obj{"size": 1, "name": name})
	}
	for query, want := range map[string]string{"sort=name:asc": "abC_", "sort=name": "_Cba", "name=A": "a", "name~=c": "C"} {
		got, names := c.Do(http.MethodGet, "/v3/volumes?"+query, nil), ""
		rows, _ := got.At(t, "volumes").([]any)
		for i := range rows {
			names += fmt.Sprint(got.At(t, "volumes", i, "name"))
		}
		if names != want {
			t.Errorf("%s: got %s, want %s", query, names, want)
		}
	}
}

func TestListsSortByTheIDOfTheTypeAndNotItsName(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	for _, vt := range []fsm.VolumeType{{ID: "t2", Name: "a"}, {ID: "t1", Name: "b"}, {ID: "t3", Name: "c"}} {
		n.Do(t, fsm.CreateVolumeType{Type: vt})
		apitest.CreateVolume(t, c, obj{"size": 1, "name": vt.Name, "volume_type": vt.Name})
	}

	got := c.Do(http.MethodGet, "/v3/volumes?sort=volume_type_id:asc", nil)
	names := ""
	for i := range 3 {
		names += fmt.Sprint(got.At(t, "volumes", i, "name"))
	}
	if names != "bac" {
		t.Errorf("got %s, want bac", names)
	}
}

func TestVolumePages(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	var ids []string
	for i := range 5 {
		ids = append(ids, apitest.CreateVolume(t, c, obj{"size": 1, "name": fmt.Sprintf("v%d", i%2)}))
	}
	slices.Reverse(ids)
	apitest.CreateVolume(t, c.With("X-Auth-Token", "bob:other"), obj{"size": 1})
	var seen []string
	for next := "/v3/" + apitest.Project + "/volumes?limit=2&status=creating"; next != ""; {
		got := c.Do(http.MethodGet, next, nil)
		apitest.WantStatus(t, got, http.StatusOK)
		rows, _ := got.At(t, "volumes").([]any)
		for i := range rows {
			id, _ := got.At(t, "volumes", i, "id").(string)
			seen = append(seen, id)
		}
		next = ""
		if href, ok := got.At(t, "volumes_links", 0, "href").(string); ok {
			u, err := url.Parse(href)
			if err != nil || u.Query().Get("status") != "creating" {
				t.Fatalf("next page %q (%v)", href, err)
			}
			next = u.RequestURI()
		}
	}
	if !slices.Equal(seen, ids) {
		t.Errorf("got %v, want %v", seen, ids)
	}
	for query, want := range map[string]int{
		"all_tenants=1": 6, "all_tenants=0": 5, "name=v1": 2, "limit=0": 0, "offset=4": 1, "zzz=1": 0, "host=vol2@aa": 5,
		"host=vol2": 5, "cluster_name=" + apitest.ClusterAA: 5, "project_id=other": 5, "all_tenants=1&project_id=other": 1, "name=V1": 2, "multiattach=false": 5, "sort=created_at:desc": 5, "limit=99999": 5, "status=error": 0,
	} {
		got := c.Do(http.MethodGet, "/v3/volumes/detail?"+query, nil)
		if rows, _ := got.At(t, "volumes").([]any); len(rows) != want {
			t.Errorf("%s: got %d rows, want %d", query, len(rows), want)
		}
	}
	if got := c.Do(http.MethodGet, "/v3/volumes?limit=1&with_count=true&name=v0", nil); got.At(t, "count") != 3.0 {
		t.Errorf("count: got %s", got.Body)
	}
	for _, query := range []string{"limit=x", "limit=-1", "offset=-1", "all_tenants=maybe", "with_count=maybe", "sort=zzz:asc", "sort_key=metadata", "sort=name:up", "sort=created_at&sort_dir=desc"} {
		apitest.WantStatus(t, c.Do(http.MethodGet, "/v3/volumes?"+query, nil), http.StatusBadRequest)
	}
	if got := c.Do(http.MethodGet, "/v3/limits", nil); got.At(t, "limits", "absolute", "totalVolumesUsed") != 5.0 {
		t.Errorf("limits: got %s", got.Body)
	}
}

// A page begins where its offset says, or the list refuses the offset.
func TestOffsetsAreExactOrRefused(t *testing.T) {
	t.Parallel()
	const records = 10_200
	idOf := func(name string) string { return "11111111-2222-4333-8444-0000000" + name }
	n := apitest.NewNode(t)
	var existing []api.Existing
	for i := range records {
		name := fmt.Sprintf("%05d", i)
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: idOf(name), Name: name, Size: 1, Host: "vol1@aa"}})
		existing = append(existing, api.Existing{Reference: name, SizeGiB: 1})
	}
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.RequestTimeout = time.Hour // under the race detector, a busy machine sorts these for over ten seconds
		cfg.Manageable = func(_ context.Context, _, after string, most int) ([]api.Existing, error) {
			rest := existing[sort.Search(records, func(i int) bool { return existing[i].Reference > after }):]
			return rest[:min(most, len(rest))], nil
		}
	}))
	const refusal = "offset must be <= 10000 in a sorted list: use marker instead"
	const tooMany = "offset plus limit must be <= 5000, because the storage has more volumes than that: sort by reference:asc, and use marker instead"
	volume, reference := []any{"volumes", 0, "name"}, []any{"manageable-volumes", 0, "reference", "source-name"}
	for _, tt := range []struct {
		path  string
		first []any
		want  any // of the first row
		says  string
	}{
		{path: "/v3/volumes?all_tenants=1&limit=1&offset=9999", first: volume, want: "00200"},
		{path: "/v3/volumes?all_tenants=1&limit=1&offset=10001", first: volume, want: "00198"},
		{path: "/v3/volumes?all_tenants=1&limit=1&offset=10199", first: volume, want: "00000"},
		{path: "/v3/volumes?all_tenants=1&limit=1&offset=10200", first: volume},
		{path: "/v3/volumes?all_tenants=1&limit=1&offset=1&marker=" + idOf("00100"), first: volume, want: "00098"},
		{path: "/v3/volumes?all_tenants=1&limit=1&offset=10000&sort=name:asc", first: volume, want: "10000"},
		{path: "/v3/volumes?all_tenants=1&limit=1&offset=10001&sort=name:asc", says: refusal},
		{path: "/v3/manageable_volumes?host=vol1@aa&limit=1&offset=4999&sort=reference:asc", first: reference, want: "04999"},
		{path: "/v3/manageable_volumes?host=vol1@aa&limit=1&offset=5000&sort=reference:asc", says: tooMany},
		{path: "/v3/manageable_volumes?host=vol1@aa&limit=1&offset=6000", says: tooMany},
		{path: "/v3/manageable_volumes?host=vol1@aa&limit=1&offset=3000&sort=reference:asc&marker=%7B%22source-name%22:%2207000%22%7D", first: reference, want: "10001"},
	} {
		got := c.Do(http.MethodGet, tt.path, nil)
		if tt.says != "" && (got.Status != http.StatusBadRequest || got.Message(t) != tt.says) || tt.says == "" && (got.Status != http.StatusOK || got.At(t, tt.first...) != tt.want) {
			t.Errorf("%s: %d %s, want %v %s", tt.path, got.Status, got.Body, tt.want, tt.says)
		}
	}
}

func TestListsAnswerAsClientsOfCinderExpect(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	first := c.volume(obj{"size": 1, "name": "a"})
	c.volume(obj{"size": 1, "name": "b"})
	c.act(first, "os-update_readonly_flag", obj{"readonly": true})
	apitest.WantAnswers(t, []apitest.Answered{
		{"the owner sees readonly", c.Do(http.MethodGet, "/v3/volumes/detail", nil), 200, `"readonly":"True"`},
		{"next without a project", c.get("volumes?limit=1"), 200, "/v3/volumes?limit=1&marker="},
		{"next with one", c.get(apitest.Project + "/volumes?limit=1"), 200, apitest.Project + "/volumes?limit=1&marker="},
		{"volumes by display_name", c.get("volumes?limit=1&sort=display_name:asc"), 200, first},
		{"snapshots by display_name", c.get("snapshots?sort_key=display_name"), 200, ""},
		{"their filters", c.Do(http.MethodGet, "/v3/resource_filters?resource=group", nil), 200, `[{"filters":["name"],"resource":"group"}]`},
	})
}
