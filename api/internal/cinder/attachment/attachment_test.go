package attachment_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

type obj = map[string]any

// An attachment belongs to the project of its volume, even if an administrator of another
// project creates it.
func TestAttachmentBelongsToTheVolumesProject(t *testing.T) {
	t.Parallel()
	for name, attach := range map[string]func(c *apitest.Client, volume string) apitest.Answer{
		"attachments": func(c *apitest.Client, volume string) apitest.Answer {
			return c.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": volume}})
		},
		"os-attach": func(c *apitest.Client, volume string) apitest.Answer {
			return c.Do(http.MethodPost, "/v3/volumes/"+volume+"/action", obj{"os-attach": obj{"mountpoint": "/dev/vdb", "host_name": "h"}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := apitest.NewNode(t)
			alice := apitest.NewClient(t, apitest.NewServer(t, n, apitest.OnlyAdmin)).With("X-Auth-Token", "alice:ours")
			admin, bob := alice.With("X-Auth-Token", "admin:theirs"), alice.With("X-Auth-Token", "bob:theirs")
			volume := apitest.CreateVolume(t, alice, obj{"size": 1})
			n.Work(t)
			if got := attach(admin, volume); got.Status/100 != 2 {
				t.Fatalf("attach: %d %s", got.Status, got.Body)
			}
			id := fmt.Sprint(alice.Do(http.MethodGet, "/v3/attachments", nil).At(t, "attachments", 0, "id"))
			for _, tt := range []struct {
				who  string
				c    *apitest.Client
				path string
				sees bool
			}{
				{"the volume's project", alice, "", true},
				{"the administrator", admin, "", false},
				{"the administrator", admin, "?all_tenants=1", true},
				{"the administrator", admin, "?project_id=ours", false},
				{"the administrator", admin, "?all_tenants=1&project_id=ours", true},
				{"another user of the administrator's project", bob, "?all_tenants=1", false},
			} {
				if got := tt.c.Do(http.MethodGet, "/v3/attachments"+tt.path, nil); strings.Contains(string(got.Body), id) != tt.sees {
					t.Errorf("%s lists%s: %s, want it there: %t", tt.who, tt.path, got.Body, tt.sees)
				}
			}
			apitest.WantStatus(t, bob.Do(http.MethodGet, "/v3/attachments/"+id, nil), http.StatusNotFound)
			apitest.WantStatus(t, bob.Do(http.MethodDelete, "/v3/attachments/"+id, nil), http.StatusNotFound)
			apitest.WantStatus(t, admin.Do(http.MethodGet, "/v3/attachments/"+id, nil), http.StatusOK)
			apitest.WantStatus(t, alice.Do(http.MethodGet, "/v3/attachments/"+id, nil), http.StatusOK)
			apitest.WantStatus(t, alice.Do(http.MethodDelete, "/v3/attachments/"+id, nil), http.StatusOK)
		})
	}
}

// A volume with several attachments is detached from the one that the request names.
func TestDetachNamesOneOfSeveralAttachments(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "shared", "extra_specs": obj{"multiattach": "<is> True"}}}), http.StatusOK)
	volume := apitest.CreateVolume(t, c, obj{"size": 1, "volume_type": "shared"})
	n.Work(t)
	act := func(action string, args obj) apitest.Answer {
		return c.Do(http.MethodPost, "/v3/volumes/"+volume+"/action", obj{action: args})
	}
	for _, host := range []string{"h1", "h2"} {
		apitest.WantStatus(t, act("os-attach", obj{"mountpoint": "/dev/vdb", "host_name": host}), http.StatusAccepted)
	}
	attachments := func() any { return c.Do(http.MethodGet, "/v3/attachments", nil).At(t, "attachments") }
	first := c.Do(http.MethodGet, "/v3/attachments", nil).At(t, "attachments", 0, "id")
	for _, tt := range []struct {
		args         obj
		status, left int
		says         string
	}{
		{obj{}, 400, 2, "Error detaching volume - InvalidVolume: Invalid volume: Detach volume failed: More than one attachment, but no attachment_id provided."},
		{obj{"attachment_id": first}, 202, 1, ""},
		{obj{}, 202, 0, ""},
		{obj{}, 202, 0, ""},
	} {
		got := act("os-detach", tt.args)
		left, _ := attachments().([]any)
		if got.Status != tt.status || len(left) != tt.left || tt.says != "" && got.Message(t) != tt.says {
			t.Errorf("os-detach %v: %d %s, %d attachments left, want %d %s and %d", tt.args, got.Status, got.Body, len(left), tt.status, tt.says, tt.left)
		}
	}
}

// A driver that connects servers is asked for each attachment, at the site in use. No list
// shows its answer.
func TestDriverConnectsServers(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	var asked []api.Connection
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.Connect = func(_ context.Context, _ string, asks api.Connection) (json.RawMessage, error) {
			asked = append(asked, asks)
			return json.RawMessage(`{"driver_volume_type": "iscsi", "data": {"target_iqn": "iqn", "auth_password": "secret"}}`), nil
		}
	}))
	volume := apitest.CreateVolume(t, c, obj{"size": 1})
	n.Work(t)
	cl, _ := n.Clone().Cluster(apitest.ClusterAA)
	n.Do(t, fsm.MemberSwitched{Host: "vol1@aa", Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID, Connects: true, Vendor: "Acme", Protocol: "iSCSI"})
	connector := obj{"host": "h1", "initiator": "iqn.h1"}
	made := c.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": volume, "connector": connector}})
	apitest.WantStatus(t, made, http.StatusOK)
	id := fmt.Sprint(made.At(t, "attachment", "id"))
	shown := c.Do(http.MethodGet, "/v3/attachments/"+id, nil)
	for name, got := range map[string]apitest.Answer{"made": made, "shown": shown} {
		info := got.At(t, "attachment", "connection_info")
		want := map[string]any{
			"driver_volume_type": "iscsi", "target_iqn": "iqn", "auth_password": "secret", "attachment_id": id,
			"qos_specs": nil, "access_mode": "rw", "encrypted": false, "cacheable": false,
		}
		if !reflect.DeepEqual(info, want) {
			t.Errorf("%s: connection info %v, want %v", name, info, want)
		}
	}
	backend := c.Do(http.MethodGet, "/v3/capabilities/vol1@aa", nil)
	if vendor, protocol := backend.At(t, "vendor_name"), backend.At(t, "storage_protocol"); vendor != "Acme" || protocol != "iSCSI" {
		t.Errorf("the storage is %v by %v", protocol, vendor)
	}
	if list := c.Do(http.MethodGet, "/v3/attachments/detail", nil); strings.Contains(string(list.Body), "secret") {
		t.Errorf("the list shows the password: %s", list.Body)
	}
	apitest.WantStatus(t, c.Do(http.MethodDelete, "/v3/attachments/"+id, nil), http.StatusOK)
	last := asked[len(asked)-1]
	if len(asked) != 4 || !last.Ends || last.AttachmentID != id || !strings.Contains(string(last.Connector), "iqn.h1") {
		t.Errorf("the driver was asked %+v", asked)
	}
}

// Connection info may hold the storage's password, and the driver grants access when it is
// asked. So a reader gets an attachment without it.
func TestReadersGetNoConnection(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	asked := 0
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.Authenticator = apitest.EveryRole()
		cfg.Connect = func(context.Context, string, api.Connection) (json.RawMessage, error) {
			asked++
			return json.RawMessage(`{"driver_volume_type": "iscsi", "data": {"auth_password": "secret"}}`), nil
		}
	}))
	n.Work(t)
	cl, _ := n.Clone().Cluster(apitest.ClusterAA)
	n.Do(t, fsm.MemberSwitched{Host: "vol1@aa", Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID, Connects: true})
	n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: "1218fb84-e06d-4229-80e3-cede4a9791f3", ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa"}})
	n.Work(t)
	member := c.With("X-Auth-Token", "member")
	made := member.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": "1218fb84-e06d-4229-80e3-cede4a9791f3", "connector": obj{"host": "h1"}}})
	apitest.WantStatus(t, made, http.StatusOK)
	path := fmt.Sprint("/v3/attachments/", made.At(t, "attachment", "id"))
	for role, gets := range map[string]bool{"reader": false, "member": true, "operator": true} {
		before := asked
		shown := c.With("X-Auth-Token", role).Do(http.MethodGet, path, nil)
		apitest.WantStatus(t, shown, http.StatusOK)
		if got := strings.Contains(string(shown.Body), "secret"); got != gets || asked > before != gets {
			t.Errorf("%s: the driver was asked %d times, and the answer is %s", role, asked-before, shown.Body)
		}
	}
}

// A server must not keep the access that a slow driver grants while the attachment is
// being deleted.
func TestConnectionEndsWithItsAttachment(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	var asked []api.Connection
	connected := func() {}
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.Connect = func(_ context.Context, _ string, asks api.Connection) (json.RawMessage, error) {
			asked = append(asked, asks)
			connected()
			return json.RawMessage(`{"driver_volume_type": "iscsi", "data": {}}`), nil
		}
	}))
	volume := apitest.CreateVolume(t, c, obj{"size": 1})
	n.Work(t)
	n.Do(t, fsm.MemberSwitched{Host: "vol1@aa", Epoch: 1, ActiveBackendID: "default", Connects: true})
	made := c.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": volume, "connector": obj{"host": "h1"}}})
	id := fmt.Sprint(made.At(t, "attachment", "id"))
	connected = func() {
		connected = func() {}
		n.Do(t, fsm.DeleteAttachments{VolumeID: volume, ID: id})
	}
	apitest.WantStatus(t, c.Do(http.MethodGet, "/v3/attachments/"+id, nil), http.StatusNotFound)
	if last := asked[len(asked)-1]; !last.Ends || last.AttachmentID != id {
		t.Errorf("the driver was asked %+v", asked)
	}
}

// The flag of the volume, or the mode of the attachment, makes a local connection read-only.
func TestAttachmentsThatOnlyRead(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	for _, test := range []struct {
		marked     bool
		mode, want string
	}{{false, "rw", "rw"}, {false, "ro", "ro"}, {true, "rw", "ro"}} {
		id := apitest.CreateVolume(t, c, obj{"size": 1})
		n.Work(t)
		apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/volumes/"+id+"/action", obj{"os-update_readonly_flag": obj{"readonly": test.marked}}), http.StatusAccepted)
		got := c.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": id, "instance_uuid": id, "mode": test.mode, "connector": obj{"host": "h"}}})
		if mode := got.At(t, "attachment", "connection_info", "access_mode"); mode != test.want {
			t.Errorf("%+v: access_mode is %v", test, mode)
		}
	}
}
