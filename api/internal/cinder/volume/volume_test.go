package volume_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

type obj = map[string]any

func TestVolumesFollowAFailover(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	apitest.CreateReplicatedType(t, c)
	replicated := apitest.CreateVolume(t, c, obj{"size": 2, "volume_type": "replicated", "name": " r ", "metadata": obj{"k": "v"}})
	plain := apitest.CreateVolume(t, c, obj{"size": "1"})
	n.Work(t)
	n.Locate(t)
	show := func(id string) apitest.Answer { return c.Do(http.MethodGet, "/v3/volumes/"+id, nil) }
	if got := show(replicated); got.At(t, "volume", "replication_status") != "enabled" || got.At(t, "volume", "name") != "r" ||
		got.At(t, "volume", "cluster_name") != apitest.ClusterAA+"#aa" || got.At(t, "volume", "os-vol-host-attr:host") != "vol2@aa#aa" {
		t.Errorf("got %s", got.Body)
	}
	apitest.WantStatus(t, c.Do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"}), http.StatusAccepted)
	n.Finish(t, "")
	if got := show(replicated); got.At(t, "volume", "replication_status") != "failed-over" || got.At(t, "volume", "status") != "available" {
		t.Errorf("replicated: got %s", got.Body)
	}
	if got := show(plain); got.At(t, "volume", "replication_status") != "not-capable" || got.At(t, "volume", "status") != "error" {
		t.Errorf("plain: got %s", got.Body)
	}
	connect := c.Do(http.MethodPost, "/v3/volumes/"+plain+"/action", obj{"os-initialize_connection": obj{"connector": obj{"host": "h"}}})
	if apitest.WantStatus(t, connect, http.StatusBadRequest); !strings.Contains(connect.Message(t), "out of reach") {
		t.Errorf("connect plain: got %s", connect.Body)
	}
	if got := c.Do(http.MethodGet, "/v3/volumes?replication_status=failed-over", nil); got.At(t, "volumes", 0, "id") != replicated || got.At(t, "volumes", 1) != nil {
		t.Errorf("filter: got %s", got.Body)
	}
	apitest.WantStatus(t, c.Do(http.MethodPut, "/v3/clusters/enable", obj{"name": apitest.ClusterAA}), http.StatusOK)
	apitest.CreateVolume(t, c, obj{"size": 1, "volume_type": "replicated"}) // on the new site
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/volumes/"+replicated+"/action", obj{"os-extend": obj{"new_size": 3}}), http.StatusAccepted)
}

func TestVolumeRefusals(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	id := apitest.CreateVolume(t, c, obj{"size": 2})
	path := "/v3/volumes/" + id
	extend := func(size any) apitest.Answer {
		return c.Do(http.MethodPost, path+"/action", obj{"os-extend": obj{"new_size": size}})
	}
	says := func(got apitest.Answer, status int, want string) {
		t.Helper()
		apitest.WantStatus(t, got, status)
		if !strings.Contains(got.Message(t), want) {
			t.Errorf("got %q, want %q", got.Message(t), want)
		}
	}
	says(extend(3), 400, "Invalid volume: Volume "+id+" status must be '{'status': 'available'}' to extend, currently creating.")
	says(c.Do(http.MethodDelete, path, nil), 400, "Invalid volume: Volume status must be available or error")
	n.Work(t)
	says(extend(2), 400, "Invalid input received: New size for extend must be greater than current size. (current: 2, extended: 2).")
	says(extend(0), 400, "0 is less than the minimum of 1")
	says(extend("99999999999"), 400, "is greater than the maximum of 2147483647")
	says(extend(1.5), 400, "1.5 is not of type 'integer', 'string'")
	says(c.Do(http.MethodPost, path+"/action", obj{"os-zzz": obj{}}), 400, "There is no such action: os-zzz.")
	says(c.Do(http.MethodPost, "/v3/volumes/nope/action", obj{"os-extend": obj{"new_size": 3}}), 404, "Volume nope could not be found.")
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": id}}), http.StatusAccepted)
	n.Work(t)
	says(c.Do(http.MethodDelete, path, nil), 400, "have snapshots")
	says(c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"source_volid": id, "size": 1}}), 400, "cannot be smaller than original volume size  2GB")
	says(c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1001}}), 413, "Requested 1001G, quota is 1000G")
	says(c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1, "volume_type": "nope"}}), 404, "Volume type with name nope could not be found.")
	types := c.Do(http.MethodGet, "/v3/types/default", nil)
	says(c.Do(http.MethodDelete, fmt.Sprint("/v3/types/", types.At(t, "volume_type", "id")), nil), 400, "is a default volume type")
	apitest.CreateReplicatedType(t, c)
	apitest.CreateVolume(t, c, obj{"size": 1, "volume_type": "replicated"})
	all := c.Do(http.MethodGet, "/v3/types", nil)
	says(c.Do(http.MethodDelete, fmt.Sprint("/v3/types/", all.At(t, "volume_types", 0, "id")), nil), 400, "still in use")
}

func TestDeleteVolume(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	path := "/v3/volumes/" + apitest.CreateVolume(t, c, obj{"size": 1})
	n.Work(t)
	got := c.Do(http.MethodDelete, path, nil)
	apitest.WantStatus(t, got, http.StatusAccepted)
	if len(got.Body) != 0 {
		t.Errorf("got %s", got.Body)
	}
	n.Work(t)
	apitest.WantStatus(t, c.Do(http.MethodGet, path, nil), http.StatusNotFound)
	apitest.WantStatus(t, c.Do(http.MethodDelete, path, nil), http.StatusNotFound)
}

// A copy of a bootable volume is bootable, whether a volume or a snapshot is its source.
func TestCopyOfABootableVolumeIsBootable(t *testing.T) {
	t.Parallel()
	for _, bootable := range []bool{true, false} {
		n := apitest.NewNode(t)
		c := apitest.NewClient(t, apitest.NewServer(t, n))
		source := apitest.CreateVolume(t, c, obj{"size": 1})
		n.Work(t)
		snapshot := c.Do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": source}}).At(t, "snapshot", "id")
		n.Work(t)
		apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/volumes/"+source+"/action", obj{"os-set_bootable": obj{"bootable": bootable}}), http.StatusOK)
		for _, from := range []obj{{"source_volid": source}, {"snapshot_id": snapshot}} {
			made := apitest.CreateVolume(t, c, from)
			n.Work(t)
			if got := c.Do(http.MethodGet, "/v3/volumes/"+made, nil).At(t, "volume", "bootable"); got != fmt.Sprint(bootable) {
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
			n := apitest.NewNode(t)
			c := apitest.NewClient(t, apitest.NewServer(t, n, apitest.Finds))
			apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "shared", "extra_specs": obj{"multiattach": "<is> True"}}}), http.StatusOK)
			apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "single"}}), http.StatusOK)
			path, asked := "/v3/volumes", obj{"size": 1, "volume_type": tt.made}
			if tt.managed {
				path, asked = "/v3/manageable_volumes", obj{"host": "vol1@aa", "ref": obj{"source-name": "a"}, "volume_type": tt.made}
			}
			made := c.Do(http.MethodPost, path, obj{"volume": asked})
			apitest.WantStatus(t, made, http.StatusAccepted)
			n.Work(t)
			volume := fmt.Sprint("/v3/volumes/", made.At(t, "volume", "id"))
			if tt.attached {
				apitest.WantStatus(t, c.Do(http.MethodPost, volume+"/action", obj{"os-attach": obj{"mountpoint": "/dev/vdb", "host_name": "h"}}), http.StatusAccepted)
			}
			if tt.retyped != "" {
				got := c.Do(http.MethodPost, volume+"/action", obj{"os-retype": obj{"new_type": tt.retyped}})
				if (got.Status == http.StatusAccepted) != (tt.says == "") || tt.says != "" && got.Message(t) != tt.says {
					t.Errorf("retype: %d %s, want %q", got.Status, got.Body, tt.says)
				}
				n.Work(t)
			}
			if got := c.Do(http.MethodGet, volume, nil).At(t, "volume", "multiattach"); got != tt.want {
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
	c := apitest.NewGroupClient(t)
	v := c.Created("volume", c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}}))
	c.N.Locate(t)
	s := c.Created("snapshot", c.Do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": v}}))
	c.N.Locate(t)
	c.Do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": "mycluster@aa", "backend_id": "site-b"})
	c.N.Finish(t, "")
	const says = `is at site \"default\", which is out of reach: fail back to \"default\" first`
	of := "/v3/volumes/" + v
	apitest.WantAnswers(t, []apitest.Answered{
		{"the snapshot", c.Do(http.MethodDelete, "/v3/snapshots/"+s, nil), 400, "Invalid snapshot: volume " + v + " " + says},
		{"the volume", c.Do(http.MethodDelete, of+"?cascade=true", nil), 400, "Invalid volume: volume " + v + " " + says},
		{"by force", c.Do(http.MethodPost, of+"/action", obj{"os-force_delete": obj{}}), 400, says},
		{"unmanaged", c.Do(http.MethodPost, of+"/action", obj{"os-unmanage": obj{}}), 400, says},
		{"forgotten elsewhere", c.Do(http.MethodDelete, "/v1/volumes/"+v+"/sites/site-b", nil), 409, `"allowed":["default"]`},
		{"forgotten", c.Do(http.MethodDelete, "/v1/volumes/"+v+"/sites/default", nil), 204, ""},
		{"forgotten again", c.Do(http.MethodDelete, "/v1/volumes/"+v+"/sites/default", nil), 404, "could not be found"},
		{"the snapshot by now", c.Do(http.MethodGet, "/v3/snapshots/"+s, nil), 404, ""},
	})
}

func TestAMemberInErrorGetsNoVolume(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	source := apitest.CreateVolume(t, c, obj{"size": 1})
	n.Work(t)
	for _, host := range []string{"vol1@aa", "vol2@aa", "vol3@aa"} {
		n.Switched(t, host, "cannot write")
	}
	for path, volume := range map[string]obj{
		"/v3/volumes":            {"source_volid": source},
		"/v3/manageable_volumes": {"host": "vol1@aa", "ref": obj{"source-name": "f"}},
	} {
		if got := c.Do(http.MethodPost, path, obj{"volume": volume}); got.Status != http.StatusBadRequest || !strings.Contains(got.Message(t), "cannot write") {
			t.Errorf("%s: got %d %s", path, got.Status, got.Body)
		}
	}
}

// Whichever of the two requests commits second is refused, so that no failover leaves a volume
// of a replicated type behind.
func TestATypeBecomesReplicatedWhileAVolumeIsCreated(t *testing.T) {
	t.Parallel()
	for _, typeFirst := range []bool{true, false} {
		n := apitest.NewNode(t)
		n.Do(t, fsm.FinalizeFormat{Format: fsm.Format})
		c := apitest.NewClient(t, apitest.NewServer(t, n))
		id := c.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "t"}}).At(t, "volume_type", "id")
		path := fmt.Sprint("/v3/types/", id, "/extra_specs")
		first := func() apitest.Answer {
			return c.Do(http.MethodPost, path, obj{"extra_specs": obj{"replication_enabled": "<is> True"}})
		}
		second := func() apitest.Answer {
			return c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1, "volume_type": "t"}})
		}
		if !typeFirst {
			first, second = second, first
		}
		var won apitest.Answer
		n.BeforePropose = func() { won = first() }
		if lost := second(); won.Status >= http.StatusBadRequest || lost.Status != http.StatusBadRequest {
			t.Errorf("type first: %v; got %d, then %d %s", typeFirst, won.Status, lost.Status, lost.Body)
		}
	}
}

func TestAForcedDeletionNamesAHiddenConnection(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	v := apitest.CreateVolume(t, c, obj{"size": 1})
	n.Work(t)
	n.Do(t, fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: v, Status: fsm.AttachAttached}}, fsm.ResetVolume{ID: v, Status: fsm.StatusAttaching})
	apitest.WantAnswers(t, []apitest.Answered{
		{"by force", c.Do(http.MethodPost, "/v3/volumes/"+v+"/action", obj{"os-force_delete": obj{}}), 400, "delete its attachments first"},
	})
}

func TestADeletionWithTwoInvalidFlagsAlwaysNamesTheFirst(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t)))
	of := "/v3/volumes/" + apitest.CreateVolume(t, c, obj{"size": 1})
	for range 50 {
		apitest.WantAnswers(t, []apitest.Answered{
			{"flags", c.Do(http.MethodDelete, of+"?cascade=x&force=y", nil), 400, "cascade"},
		})
	}
}
