package manage_test

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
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

func TestPagesListEachSnapshotOfOneName(t *testing.T) {
	t.Parallel()
	var stored []api.ExistingSnapshot
	for _, name := range []string{"a1", "b3", "b2", "b1", "b4", "c1"} {
		stored = append(stored, api.ExistingSnapshot{Reference: name[:1], Source: name, SizeGiB: 1})
	}
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.ManageableSnapshots = func(_ context.Context, _, after string, limit int) ([]api.ExistingSnapshot, error) {
			rest := slices.DeleteFunc(slices.Clone(stored), func(s api.ExistingSnapshot) bool { return s.Reference <= after })
			return rest[:min(limit, len(rest))], nil
		}
	}))
	n.Upgraded(t)
	for query, want := range map[string]string{
		"sort=reference:asc": "a1 b1 b2 b3 b4 c1", "sort=reference:desc": "c1 b1 b2 b3 b4 a1", "sort=size:asc": "a1 b1 b2 b3 b4 c1",
		"sort=reference:asc&offset=": "a1 b1 b2 b3 b4 c1",
	} {
		var got []string
		for next := ""; len(got) <= len(stored); {
			if strings.HasSuffix(query, "=") {
				next = strconv.Itoa(len(got))
			}
			rows, _ := c.Do(http.MethodGet, "/v3/manageable_snapshots?host=vol1@aa&limit=2&"+query+next, nil).At(t, "manageable-snapshots").([]any)
			if len(rows) == 0 {
				break
			}
			for _, row := range rows {
				source, _ := apitest.AsObj(apitest.AsObj(row)["source_reference"])["source-name"].(string)
				got, next = append(got, source), "&marker="+url.QueryEscape(`{"source-name":"`+source[:1]+`"}`)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %v, want %s", query, got, want)
		}
	}
}
