package manage_test

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

type obj = map[string]any

// The list is sorted, paged and refused as Cinder's is.
func TestManageableList(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), apitest.Finds, apitest.OnlyAdmin))
	const path = "/v3/manageable_volumes"
	for _, tc := range []struct {
		version, path, user string
		status              int
		want                string // the references, or what the refusal says
	}{
		{"3.70", path + "?host=vol1@aa%23aa", "admin", 200, "c b a"},
		{"3.70", path + "?cluster=" + apitest.ClusterAA, "admin", 200, "c b a"},
		{"3.8", path + "/detail?host=vol1@aa", "admin", 200, "c b a"},
		{"3.0", "/v3/os-volume-manage?host=vol1@aa", "admin", 200, "c b a"},
		{"3.70", path + "?host=vol1@aa&sort=size:asc,reference:desc", "admin", 200, "b c a"},
		{"3.70", path + "?host=vol1@aa&sort_key=size", "admin", 200, "a c b"},
		{"3.70", path + "?host=vol1@aa&sort_dir=asc", "admin", 200, "a b c"},
		{"3.70", path + "?host=vol1@aa&limit=1&offset=1", "admin", 200, "b"},
		{"3.70", path + "?host=vol1@aa&limit=0", "admin", 200, ""},
		{"3.70", path + "?host=vol1@aa&offset=9", "admin", 200, ""},
		{"3.70", path + "?host=vol1@aa&marker=" + url.QueryEscape(`{"source-name": "c"}`), "admin", 200, "b a"},
		{"3.70", path + "?host=vol1@aa&sort=reference:asc&marker=" + url.QueryEscape(`{"source-name": "a"}`), "admin", 200, "b c"},
		{"3.70", path + "?host=vol1@aa&sort=reference:asc&marker=" + url.QueryEscape(`{"source-name": "adopted"}`), "admin", 200, "b c"},
		{"3.70", path + "?host=vol1@aa&marker=c", "admin", 400, "Invalid input received: marker c can not be analysed, please use json like format"},
		{"3.70", path + "?host=vol1@aa&marker=" + url.QueryEscape(`{"source-name": "x"}`), "admin", 400, "Invalid input received: marker not found: {'source-name': 'x'}"},
		{"3.70", path + "?host=vol1@aa&sort=reference:asc&marker={}", "admin", 400, "Invalid input received: marker not found: {}"},
		{"3.70", path + "?host=vol1@aa&sort=zzz", "admin", 400, "Invalid sort keys passed: zzz"},
		{"3.70", path + "?host=vol1@aa&sort=size:up", "admin", 400, "Invalid sort dirs passed: up"},
		{"3.70", path + "?host=vol1@aa&sort=size&sort_key=size", "admin", 400, "The 'sort_key' and 'sort_dir' parameters are deprecated"},
		{"3.70", path + "?host=vol1@aa&limit=-1", "admin", 400, "limit param must be positive"},
		{"3.70", path + "?host=vol1@aa&offset=-1", "admin", 400, "offset must be >= 0"},
		{"3.70", path + "?host=vol1@aa&offset=x", "admin", 400, "offset must be an integer"},
		{"3.70", path, "admin", 400, "Invalid input received: One and only one of cluster and host must be set."},
		{"3.70", path + "?host=vol1@aa&cluster=" + apitest.ClusterAA, "admin", 400, "One and only one of cluster and host must be set."},
		{"3.16", path + "?cluster=" + apitest.ClusterAA, "admin", 400, "Invalid input received: Host field is missing."},
		{"3.7", path + "?host=vol1@aa", "admin", 404, "The resource could not be found."},
		{"3.70", path + "?host=nope@aa", "admin", 404, "Service cinder-volume could not be found on host nope@aa."},
		{"3.70", path + "?cluster=nope", "admin", 404, "Service cinder-volume could not be found."},
		{"3.70", path + "?host=vol1@aa", "bob", 403, "Policy doesn't allow volume_extension:list_manageable to be performed."},
		{"3.70", "/v3/manageable_snapshots?host=vol1@aa", "bob", 403, "Policy doesn't allow snapshot_extension:list_manageable to be performed."},
	} {
		got := c.With("OpenStack-API-Version", "volume "+tc.version).With("X-Auth-Token", tc.user+":p").Do(http.MethodGet, tc.path, nil)
		if got.Status != tc.status {
			t.Errorf("%s %s: got %d %s", tc.version, tc.path, got.Status, got.Body)
			continue
		}
		if tc.status != 200 {
			if !strings.Contains(got.Message(t), tc.want) {
				t.Errorf("%s %s: got %q, want %q", tc.version, tc.path, got.Message(t), tc.want)
			}
			continue
		}
		var refs []string
		for i := 0; got.At(t, "manageable-volumes", i) != nil; i++ {
			refs = append(refs, fmt.Sprint(got.At(t, "manageable-volumes", i, "reference", "source-name")))
		}
		if strings.Join(refs, " ") != tc.want {
			t.Errorf("%s %s: got %v, want %s", tc.version, tc.path, refs, tc.want)
		}
	}
	none := c.Do(http.MethodGet, "/v3/manageable_snapshots/detail?host=vol1@aa", nil)
	if string(none.Body) != "{\"manageable-snapshots\":[]}\n" {
		t.Errorf("got %s", none.Body)
	}
}

func TestManageIsRefused(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n, apitest.Finds, apitest.OnlyAdmin))
	taken := apitest.CreateVolume(t, c, obj{"size": 1})
	ref := obj{"source-name": "a"}
	for _, tc := range []struct {
		version string
		volume  any
		status  int
		says    string
	}{
		{"3.70", obj{"host": "vol1@aa"}, 400, "'ref' is a required property"},
		{"3.70", obj{"host": "vol1@aa", "ref": 1}, 400, "Invalid input for field/attribute ref. Value: 1. 1 is not of type 'object', 'string'"},
		{"3.70", obj{"host": "vol1@aa", "ref": ref, "zzz": 1}, 400, "Additional properties are not allowed ('zzz' was unexpected)"},
		{"3.15", obj{"cluster": apitest.ClusterAA, "ref": ref}, 400, "Additional properties are not allowed ('cluster' was unexpected)"},
		{"3.70", obj{"ref": ref}, 400, "Invalid input received: One and only one of cluster and host must be set."},
		{"3.15", obj{"ref": ref}, 400, "Invalid input received: Host field is missing."},
		{"3.70", obj{"host": "a b", "ref": ref}, 400, "does not match"},
		{"3.70", obj{"host": "", "ref": ref}, 400, "'' is too short"},
		{"3.70", obj{"host": "vol1@aa", "ref": ref, "bootable": "maybe"}, 400, "'maybe' is not one of"},
		{"3.70", obj{"host": "vol1@aa", "ref": ref, "name": strings.Repeat("x", 256)}, 400, "is too long"},
		{"3.70", obj{"host": "vol1@aa", "ref": ref, "volume_type": "zzz"}, 400, "Invalid volume type: Cannot find requested 'zzz' volume type"},
		{"3.70", obj{"host": "nope@aa#aa", "ref": ref}, 400, "Host 'nope@aa#aa' not found"},
		{"3.70", obj{"cluster": "nope@aa", "ref": ref}, 400, "Cluster 'nope@aa' not found"},
		{"3.70", obj{"host": "vol1@aa", "ref": obj{"source-name": "volume-" + taken}}, 400, "Invalid volume: Unable to manage existing volume. The volume is already managed"},
		{"3.70", obj{"host": "vol1@aa", "ref": obj{"source-name": `{"source-name": "volume-` + taken + `"}`}}, 400, "Invalid volume: Unable to manage existing volume. The volume is already managed"},
		{"3.70", obj{"host": "vol1@aa", "ref": strings.Repeat("x", 1025)}, 400, "reference has 1025 characters, more than 1024."},
		{"3.7", obj{"host": "vol1@aa", "ref": ref}, 404, "The resource could not be found."},
	} {
		got := c.With("OpenStack-API-Version", "volume "+tc.version).Do(http.MethodPost, "/v3/manageable_volumes", obj{"volume": tc.volume})
		if got.Status != tc.status || !strings.Contains(got.Message(t), tc.says) {
			t.Errorf("%v: got %d %s, want %d %q", tc.volume, got.Status, got.Body, tc.status, tc.says)
		}
	}
	bob := c.With("X-Auth-Token", "bob:p").Do(http.MethodPost, "/v3/manageable_volumes", obj{"volume": obj{"host": "vol1@aa", "ref": ref}})
	if bob.Status != 403 || !strings.Contains(bob.Message(t), "volume_extension:volume_manage") {
		t.Errorf("bob: %s", bob.Body)
	}
	n.SetUp("vol1@aa", false)
	down := c.Do(http.MethodPost, "/v3/manageable_volumes", obj{"volume": obj{"host": "vol1@aa", "ref": ref}})
	if down.Status != 400 || down.Message(t) != "Service is unavailable at this time." {
		t.Errorf("down: %s", down.Body)
	}
}

// A volume is adopted, listed as such, retyped, and given back.
func TestManageRetypeUnmanage(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n, apitest.Finds))
	apitest.CreateReplicatedType(t, c)
	got := c.Do(http.MethodPost, "/v3/os-volume-manage", obj{"volume": obj{"cluster": apitest.ClusterAA + "#aa", "ref": obj{"source-name": "lun"}, "metadata": obj{"k": "v"}}})
	apitest.WantStatus(t, got, http.StatusAccepted)
	if got.At(t, "volume", "size") != 0.0 || got.At(t, "volume", "status") != "creating" || got.At(t, "volume", "metadata", "k") != "v" ||
		got.At(t, "volume", "migration_status") != nil || strings.Contains(string(got.Body), `"group_id"`) {
		t.Errorf("got %s", got.Body)
	}
	id := fmt.Sprint(got.At(t, "volume", "id"))
	n.Work(t)
	volume := c.Do(http.MethodGet, "/v3/volumes/"+id, nil)
	if volume.At(t, "volume", "size") != 3.0 || volume.At(t, "volume", "shared_targets") != true || volume.At(t, "volume", "service_uuid") != nil {
		t.Errorf("got %s", volume.Body)
	}
	list := c.Do(http.MethodGet, "/v3/manageable_volumes/detail?host=vol1@aa&sort=size", nil)
	if list.At(t, "manageable-volumes", 0, "cinder_id") != id || list.At(t, "manageable-volumes", 0, "reason_not_safe") != "already managed" ||
		list.At(t, "manageable-volumes", 0, "safe_to_manage") != false {
		t.Errorf("got %s", list.Body)
	}
	act := func(action string, args any) apitest.Answer {
		return c.Do(http.MethodPost, "/v3/volumes/"+id+"/action", obj{action: args})
	}
	for _, tc := range []struct {
		args obj
		says string
		want int
	}{
		{obj{}, "'new_type' is a required property", 400},
		{obj{"new_type": 1}, "1 is not of type 'string'", 400},
		{obj{"new_type": "replicated", "migration_policy": "x"}, "'x' is not one of ['on-demand', 'never']", 400},
		{obj{"new_type": "zzz"}, "Volume type with name zzz could not be found.", 404},
		{obj{"new_type": "__DEFAULT__"}, "Invalid volume: Retype needs volume to be in available or in-use state", 400},
	} {
		if got := act("os-retype", tc.args); got.Status != tc.want || !strings.Contains(got.Message(t), tc.says) {
			t.Errorf("%v: got %d %s", tc.args, got.Status, got.Body)
		}
	}
	apitest.WantStatus(t, act("os-retype", obj{"new_type": "replicated", "migration_policy": "never"}), http.StatusAccepted)
	if got := act("os-retype", obj{"new_type": "replicated"}); !strings.Contains(got.Message(t), "Invalid volume: Retype needs") {
		t.Errorf("while retyping: %s", got.Body)
	}
	n.Work(t)
	if v := c.Do(http.MethodGet, "/v3/volumes/"+id, nil); v.At(t, "volume", "volume_type") != "replicated" || v.At(t, "volume", "replication_status") != "enabled" {
		t.Errorf("got %s", v.Body)
	}
	apitest.WantStatus(t, act("os-unmanage", nil), http.StatusAccepted)
	if got := act("os-unmanage", obj{}); !strings.Contains(got.Message(t), "Invalid volume: Volume status must be available or error") {
		t.Errorf("while unmanaging: %s", got.Body)
	}
	n.Work(t)
	apitest.WantStatus(t, c.Do(http.MethodGet, "/v3/volumes/"+id, nil), http.StatusNotFound)
}

// A pool may have more images than fit into an answer. In the order of references, the storage
// is asked only for the page and one row, so all of them can be reached.
func TestManageableListIsPagedByTheStorage(t *testing.T) {
	t.Parallel()
	var asked string
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), func(cfg *api.Config) {
		cfg.Manageable = func(_ context.Context, _, after string, limit int) ([]api.Existing, error) {
			asked = fmt.Sprintf("%d after %q", limit, after)
			return []api.Existing{{Reference: "image-90001", SizeGiB: 1}}, nil
		}
	}))
	marker := "&marker=" + url.QueryEscape(`{"source-name": "image-90000"}`)
	for query, want := range map[string]string{
		"&sort=reference:asc&limit=20&offset=3" + marker: `24 after "image-90000"`,
		"&sort=reference:asc":                            `1001 after ""`,
		"&sort=size:asc":                                 `5000 after ""`,
		"":                                               `5000 after ""`,
	} {
		if got := c.Do(http.MethodGet, "/v3/manageable_volumes?host=vol1@aa"+query, nil); got.Status != http.StatusOK || asked != want {
			t.Errorf("%q: got %d, and the storage was asked for %s, want %s", query, got.Status, asked, want)
		}
	}
}

// Of the volumes that a driver finds, the list has those that the log does not know.
func TestManageableListOmitsKnownVolumes(t *testing.T) {
	t.Parallel()
	unknown := "volume-11111111-2222-3333-4444-555555555555"
	var made string
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), func(cfg *api.Config) {
		cfg.Manageable = func(context.Context, string, string, int) ([]api.Existing, error) {
			return []api.Existing{{Reference: "volume-" + made, SizeGiB: 2}, {Reference: unknown, SizeGiB: 1}}, nil
		}
	}))
	made = apitest.CreateVolume(t, c, obj{"size": 2})
	list := c.Do(http.MethodGet, "/v3/manageable_volumes/detail?host=vol1@aa", nil)
	if list.At(t, "manageable-volumes", 0, "reference", "source-name") != unknown || strings.Contains(string(list.Body), made) {
		t.Errorf("got %s", list.Body)
	}
}

func TestManageableListOfALargePoolOutlastsTheRequestTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), func(cfg *api.Config) {
			cfg.Manageable = func(ctx context.Context, _, _ string, _ int) ([]api.Existing, error) {
				time.Sleep(2 * time.Minute)
				return []api.Existing{{Reference: "lun", SizeGiB: 1}}, ctx.Err()
			}
		}))
		list := c.Do(http.MethodGet, "/v3/manageable_volumes?host=vol1@aa", nil)
		if !strings.Contains(string(list.Body), `"lun"`) {
			t.Errorf("got %s", list.Body)
		}
	})
}

// A storage may have more volumes than fit into one answer between nodes.
func TestUnmanagedVolumesAreBounded(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	made := apitest.CreateVolume(t, apitest.NewClient(t, apitest.NewServer(t, n)), obj{"size": 1})
	found := []api.Existing{{Reference: "volume-" + made}}
	for i := range 6000 {
		found = append(found, api.Existing{Reference: fmt.Sprintf("volume-%d", i)})
	}
	got := api.Unmanaged(n.Known(), found, 5000)
	if len(got) != 5000 || got[0].Reference != "volume-0" {
		t.Errorf("got %d, the first is %s", len(got), got[0].Reference)
	}
}

// A member that cannot work adopts no volume while another one can.
func TestAdoptionGoesToAMemberThatCanWork(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n, apitest.Finds))
	adopt := func(reference string) fsm.Volume {
		got := c.Do(http.MethodPost, "/v3/manageable_volumes", obj{"volume": obj{"cluster": apitest.ClusterAA, "ref": obj{"source-name": reference}}})
		apitest.WantStatus(t, got, http.StatusAccepted)
		v, _ := n.Clone().Volume(fmt.Sprint(got.At(t, "volume", "id")))
		return v
	}
	local := adopt("lun").Host
	n.Do(t, fsm.ReportServiceError{Host: local, Error: "no driver"})
	if got := adopt("other").Host; got == "" || got == local {
		t.Errorf("%q adopts a volume", got)
	}
}

// Any other order than that of the storage would show only the volumes that it lists first.
func TestManageableListIsNeverCutInSilence(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), func(cfg *api.Config) {
		cfg.Manageable = func(_ context.Context, _, _ string, limit int) (found []api.Existing, _ error) {
			for i := range limit {
				found = append(found, api.Existing{Reference: fmt.Sprintf("image-%05d", i), SizeGiB: 1})
			}
			return found, nil
		}
	}))
	for sort, want := range map[string]int{"": http.StatusBadRequest, "&sort=size:asc": http.StatusBadRequest, "&sort=reference:asc": http.StatusOK} {
		apitest.WantStatus(t, c.Do(http.MethodGet, "/v3/manageable_volumes?host=vol1@aa&limit=1"+sort, nil), want)
	}
}
