package api_test

import (
	"context"
	"fmt"
	"net/http"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A copy of a bootable volume is bootable, whether a volume or a snapshot is its source.
func TestCopyOfABootableVolumeIsBootable(t *testing.T) {
	t.Parallel()
	for _, bootable := range []bool{true, false} {
		n := newNode(t)
		c := newClient(t, newServer(t, n))
		source := createVolume(t, c, obj{"size": 1})
		n.work(t)
		snapshot := c.do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": source}}).at(t, "snapshot", "id")
		n.work(t)
		wantStatus(t, c.do(http.MethodPost, "/v3/volumes/"+source+"/action", obj{"os-set_bootable": obj{"bootable": bootable}}), http.StatusOK)
		for _, from := range []obj{{"source_volid": source}, {"snapshot_id": snapshot}} {
			made := createVolume(t, c, from)
			n.work(t)
			if got := c.do(http.MethodGet, "/v3/volumes/"+made, nil).at(t, "volume", "bootable"); got != fmt.Sprint(bootable) {
				t.Errorf("made of %v: bootable is %v, want %t", from, got, bootable)
			}
		}
	}
}

// The type of a volume says whether several servers can use it at a time. That changes
// only while no server does.
func TestMultiattachFollowsTheType(t *testing.T) {
	t.Parallel()
	const refusal = "Invalid input received: Invalid volume_type passed, retypes affecting multiattach are only allowed on available volumes," +
		" the specified volume however currently has a status of: in-use."
	for _, tt := range []struct {
		name, made, retyped string
		managed, attached   bool
		says                string
		want                bool
	}{
		{name: "created", made: "shared", want: true},
		{name: "created of another type", made: "single"},
		{name: "managed", made: "shared", managed: true, want: true},
		{name: "retyped", made: "single", retyped: "shared", want: true},
		{name: "retyped back", made: "shared", retyped: "single"},
		{name: "retyped in use", made: "single", retyped: "shared", attached: true, says: refusal},
		{name: "retyped back in use", made: "shared", retyped: "single", attached: true, says: refusal, want: true},
		{name: "retyped in use to one that is alike", made: "single", retyped: "__DEFAULT__", attached: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			n := newNode(t)
			c := newClient(t, newServer(t, n, finds))
			wantStatus(t, c.do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "shared", "extra_specs": obj{"multiattach": "<is> True"}}}), http.StatusOK)
			wantStatus(t, c.do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "single"}}), http.StatusOK)
			path, asked := "/v3/volumes", obj{"size": 1, "volume_type": tt.made}
			if tt.managed {
				path, asked = "/v3/manageable_volumes", obj{"host": "vol1@aa", "ref": obj{"source-name": "a"}, "volume_type": tt.made}
			}
			made := c.do(http.MethodPost, path, obj{"volume": asked})
			wantStatus(t, made, http.StatusAccepted)
			n.work(t)
			volume := fmt.Sprint("/v3/volumes/", made.at(t, "volume", "id"))
			if tt.attached {
				wantStatus(t, c.do(http.MethodPost, volume+"/action", obj{"os-attach": obj{"mountpoint": "/dev/vdb", "host_name": "h"}}), http.StatusAccepted)
			}
			if tt.retyped != "" {
				got := c.do(http.MethodPost, volume+"/action", obj{"os-retype": obj{"new_type": tt.retyped}})
				if (got.status == http.StatusAccepted) != (tt.says == "") || tt.says != "" && got.message(t) != tt.says {
					t.Errorf("retype: %d %s, want %q", got.status, got.body, tt.says)
				}
				n.work(t)
			}
			if got := c.do(http.MethodGet, volume, nil).at(t, "volume", "multiattach"); got != tt.want {
				t.Errorf("multiattach is %v, want %t", got, tt.want)
			}
		})
	}
}

// The server refuses to delete a volume that a failover left behind, and names the site
// to fail back to. An operator can have the volume forgotten at that site, and the node
// logs the operator's name.
func TestVolumeLeftBehind(t *testing.T) {
	t.Parallel()
	c := newGroupClient(t)
	v := c.created("volume", c.do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}}))
	c.n.locate(t)
	s := c.created("snapshot", c.do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": v}}))
	c.n.locate(t)
	c.do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": "mycluster@aa", "backend_id": "site-b"})
	c.n.finish(t, "")
	const says = `is at site \"default\", which is out of reach: fail back to \"default\" first`
	of := "/v3/volumes/" + v
	answers(t, []answered{
		{"the snapshot", c.do(http.MethodDelete, "/v3/snapshots/"+s, nil), 400, "Invalid snapshot: volume " + v + " " + says},
		{"the volume", c.do(http.MethodDelete, of+"?cascade=true", nil), 400, "Invalid volume: volume " + v + " " + says},
		{"by force", c.do(http.MethodPost, of+"/action", obj{"os-force_delete": obj{}}), 400, says},
		{"unmanaged", c.do(http.MethodPost, of+"/action", obj{"os-unmanage": obj{}}), 400, says},
		{"forgotten elsewhere", c.do(http.MethodDelete, "/v1/volumes/"+v+"/sites/site-b", nil), 409, `"allowed":["default"]`},
		{"forgotten", c.do(http.MethodDelete, "/v1/volumes/"+v+"/sites/default", nil), 204, ""},
		{"forgotten again", c.do(http.MethodDelete, "/v1/volumes/"+v+"/sites/default", nil), 404, "could not be found"},
		{"the snapshot by now", c.do(http.MethodGet, "/v3/snapshots/"+s, nil), 404, ""},
	})
}

// A group with a volume that was left behind stays as it is.
func TestGroupOfAVolumeLeftBehind(t *testing.T) {
	t.Parallel()
	c := newGroupClient(t)
	plain := c.created("volume_type", c.do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "local"}}))
	g := c.created("group", c.do(http.MethodPost, "/v3/groups", obj{"group": obj{"group_type": c.plain, "volume_types": []string{plain}}}))
	v := c.created("volume", c.do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1, "volume_type": "local", "group_id": g}}))
	c.n.locate(t)
	c.do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": "mycluster@aa", "backend_id": "site-b"})
	c.n.finish(t, "")
	a := c.act(g, "delete", obj{"delete-volumes": true})
	if a.status != 400 || !strings.Contains(string(a.body), "Invalid volume: volume "+v+" is at site") {
		t.Errorf("got %d %s", a.status, a.body)
	}
}

// A page begins where its offset says, or the list refuses the offset.
func TestOffsetsAreExactOrRefused(t *testing.T) {
	t.Parallel()
	const records = 10_200
	idOf := func(name string) string { return "11111111-2222-4333-8444-0000000" + name }
	n := newNode(t)
	var existing []api.Existing
	for i := range records {
		name := fmt.Sprintf("%05d", i)
		n.do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: idOf(name), Name: name, Size: 1, Host: "vol1@aa"}})
		existing = append(existing, api.Existing{Reference: name, SizeGiB: 1})
	}
	c := newClient(t, newServer(t, n, func(cfg *api.Config) {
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
		got := c.do(http.MethodGet, tt.path, nil)
		if tt.says != "" && (got.status != http.StatusBadRequest || got.message(t) != tt.says) || tt.says == "" && (got.status != http.StatusOK || got.at(t, tt.first...) != tt.want) {
			t.Errorf("%s: %d %s, want %v %s", tt.path, got.status, got.body, tt.want, tt.says)
		}
	}
}

func TestAMemberInErrorGetsNoVolume(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	c := newClient(t, newServer(t, n))
	source := createVolume(t, c, obj{"size": 1})
	n.work(t)
	for _, host := range []string{"vol1@aa", "vol2@aa", "vol3@aa"} {
		n.switched(t, host, "cannot write")
	}
	for path, volume := range map[string]obj{
		"/v3/volumes":            {"source_volid": source},
		"/v3/manageable_volumes": {"host": "vol1@aa", "ref": obj{"source-name": "f"}},
	} {
		if got := c.do(http.MethodPost, path, obj{"volume": volume}); got.status != http.StatusBadRequest || !strings.Contains(got.message(t), "cannot write") {
			t.Errorf("%s: got %d %s", path, got.status, got.body)
		}
	}
}
