package api_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
)

// An attachment belongs to the project of its volume, even if an administrator of another
// project creates it.
func TestAttachmentBelongsToTheVolumesProject(t *testing.T) {
	t.Parallel()
	for name, attach := range map[string]func(c *client, volume string) answer{
		"attachments": func(c *client, volume string) answer {
			return c.do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": volume}})
		},
		"os-attach": func(c *client, volume string) answer {
			return c.do(http.MethodPost, "/v3/volumes/"+volume+"/action", obj{"os-attach": obj{"mountpoint": "/dev/vdb", "host_name": "h"}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newNode(t)
			alice := newClient(t, newServer(t, n, onlyAdmin)).with("X-Auth-Token", "alice:ours")
			admin, bob := alice.with("X-Auth-Token", "admin:theirs"), alice.with("X-Auth-Token", "bob:theirs")
			volume := createVolume(t, alice, obj{"size": 1})
			n.work(t)
			if got := attach(admin, volume); got.status/100 != 2 {
				t.Fatalf("attach: %d %s", got.status, got.body)
			}
			id := fmt.Sprint(alice.do(http.MethodGet, "/v3/attachments", nil).at(t, "attachments", 0, "id"))
			for _, tt := range []struct {
				who  string
				c    *client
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
				if got := tt.c.do(http.MethodGet, "/v3/attachments"+tt.path, nil); strings.Contains(string(got.body), id) != tt.sees {
					t.Errorf("%s lists%s: %s, want it there: %t", tt.who, tt.path, got.body, tt.sees)
				}
			}
			wantStatus(t, bob.do(http.MethodGet, "/v3/attachments/"+id, nil), http.StatusNotFound)
			wantStatus(t, bob.do(http.MethodDelete, "/v3/attachments/"+id, nil), http.StatusNotFound)
			wantStatus(t, admin.do(http.MethodGet, "/v3/attachments/"+id, nil), http.StatusOK)
			wantStatus(t, alice.do(http.MethodGet, "/v3/attachments/"+id, nil), http.StatusOK)
			wantStatus(t, alice.do(http.MethodDelete, "/v3/attachments/"+id, nil), http.StatusOK)
		})
	}
}

// A volume with several attachments is detached from the one that the request names.
func TestDetachNamesOneOfSeveralAttachments(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	c := newClient(t, newServer(t, n))
	wantStatus(t, c.do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "shared", "extra_specs": obj{"multiattach": "<is> True"}}}), http.StatusOK)
	volume := createVolume(t, c, obj{"size": 1, "volume_type": "shared"})
	n.work(t)
	act := func(action string, args obj) answer {
		return c.do(http.MethodPost, "/v3/volumes/"+volume+"/action", obj{action: args})
	}
	for _, host := range []string{"h1", "h2"} {
		wantStatus(t, act("os-attach", obj{"mountpoint": "/dev/vdb", "host_name": host}), http.StatusAccepted)
	}
	attachments := func() any { return c.do(http.MethodGet, "/v3/attachments", nil).at(t, "attachments") }
	first := c.do(http.MethodGet, "/v3/attachments", nil).at(t, "attachments", 0, "id")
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
		if got.status != tt.status || len(left) != tt.left || tt.says != "" && got.message(t) != tt.says {
			t.Errorf("os-detach %v: %d %s, %d attachments left, want %d %s and %d", tt.args, got.status, got.body, len(left), tt.status, tt.says, tt.left)
		}
	}
}

// A driver that connects servers is asked for each attachment, at the site in use. No list
// shows its answer, and the state does not keep it.
func TestDriverConnectsServers(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	var asked []api.Connection
	c := newClient(t, newServer(t, n, func(cfg *api.Config) {
		cfg.Connect = func(_ context.Context, _ string, asks api.Connection) (json.RawMessage, error) {
			asked = append(asked, asks)
			return json.RawMessage(`{"driver_volume_type": "iscsi", "data": {"target_iqn": "iqn", "auth_password": "secret"}}`), nil
		}
	}))
	volume := createVolume(t, c, obj{"size": 1})
	n.work(t)
	cl, _ := n.Clone().Cluster(clusterAA)
	n.do(t, fsm.MemberSwitched{Host: "vol1@aa", Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID, Connects: true, Vendor: "Acme", Protocol: "iSCSI"})
	connector := obj{"host": "h1", "initiator": "iqn.h1"}
	made := c.do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": volume, "connector": connector}})
	wantStatus(t, made, http.StatusOK)
	id := fmt.Sprint(made.at(t, "attachment", "id"))
	shown := c.do(http.MethodGet, "/v3/attachments/"+id, nil)
	for name, got := range map[string]answer{"made": made, "shown": shown} {
		info := got.at(t, "attachment", "connection_info")
		want := map[string]any{
			"driver_volume_type": "iscsi", "target_iqn": "iqn", "auth_password": "secret", "attachment_id": id,
			"qos_specs": nil, "access_mode": "rw", "encrypted": false, "cacheable": false,
		}
		if !reflect.DeepEqual(info, want) {
			t.Errorf("%s: connection info %v, want %v", name, info, want)
		}
	}
	backend := c.do(http.MethodGet, "/v3/capabilities/vol1@aa", nil)
	if vendor, protocol := backend.at(t, "vendor_name"), backend.at(t, "storage_protocol"); vendor != "Acme" || protocol != "iSCSI" {
		t.Errorf("the storage is %v by %v", protocol, vendor)
	}
	if list := c.do(http.MethodGet, "/v3/attachments/detail", nil); strings.Contains(string(list.body), "secret") {
		t.Errorf("the list shows the password: %s", list.body)
	}
	wantStatus(t, c.do(http.MethodDelete, "/v3/attachments/"+id, nil), http.StatusOK)
	last := asked[len(asked)-1]
	if len(asked) != 4 || !last.Ends || last.AttachmentID != id || !strings.Contains(string(last.Connector), "iqn.h1") {
		t.Errorf("the driver was asked %+v", asked)
	}
}

// Connection info may hold the storage's password, and the driver grants access when it is
// asked. So a reader gets an attachment without it.
func TestReadersGetNoConnection(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	asked := 0
	c := newClient(t, newServer(t, n, func(cfg *api.Config) {
		cfg.Authenticator = everyRole()
		cfg.Connect = func(context.Context, string, api.Connection) (json.RawMessage, error) {
			asked++
			return json.RawMessage(`{"driver_volume_type": "iscsi", "data": {"auth_password": "secret"}}`), nil
		}
	}))
	n.work(t)
	cl, _ := n.Clone().Cluster(clusterAA)
	n.do(t, fsm.MemberSwitched{Host: "vol1@aa", Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID, Connects: true})
	n.do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: ourVolume, ProjectID: ourProject, Size: 1, Cluster: clusterAA, Host: "vol1@aa"}})
	n.work(t)
	member := c.with("X-Auth-Token", "member")
	made := member.do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": ourVolume, "connector": obj{"host": "h1"}}})
	wantStatus(t, made, http.StatusOK)
	path := fmt.Sprint("/v3/attachments/", made.at(t, "attachment", "id"))
	for role, gets := range map[string]bool{"reader": false, "member": true, "operator": true} {
		before := asked
		shown := c.with("X-Auth-Token", role).do(http.MethodGet, path, nil)
		wantStatus(t, shown, http.StatusOK)
		if got := strings.Contains(string(shown.body), "secret"); got != gets || asked > before != gets {
			t.Errorf("%s: the driver was asked %d times, and the answer is %s", role, asked-before, shown.body)
		}
	}
}

// A server must not keep the access that a slow driver grants while the attachment is
// being deleted.
func TestConnectionEndsWithItsAttachment(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	var asked []api.Connection
	connected := func() {}
	c := newClient(t, newServer(t, n, func(cfg *api.Config) {
		cfg.Connect = func(_ context.Context, _ string, asks api.Connection) (json.RawMessage, error) {
			asked = append(asked, asks)
			connected()
			return json.RawMessage(`{"driver_volume_type": "iscsi", "data": {}}`), nil
		}
	}))
	volume := createVolume(t, c, obj{"size": 1})
	n.work(t)
	n.do(t, fsm.MemberSwitched{Host: "vol1@aa", Epoch: 1, ActiveBackendID: "default", Connects: true})
	made := c.do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": volume, "connector": obj{"host": "h1"}}})
	id := fmt.Sprint(made.at(t, "attachment", "id"))
	connected = func() {
		connected = func() {}
		n.do(t, fsm.DeleteAttachments{VolumeID: volume, ID: id})
	}
	wantStatus(t, c.do(http.MethodGet, "/v3/attachments/"+id, nil), http.StatusNotFound)
	if last := asked[len(asked)-1]; !last.Ends || last.AttachmentID != id {
		t.Errorf("the driver was asked %+v", asked)
	}
}

// As in Cinder, the flag of the volume decides the access mode of a local connection.
func TestAttachmentsThatOnlyRead(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	c := newClient(t, newServer(t, n))
	for _, test := range []struct {
		marked     bool
		mode, want string
	}{{false, "rw", "rw"}, {false, "ro", "rw"}, {true, "rw", "ro"}} {
		id := createVolume(t, c, obj{"size": 1})
		n.work(t)
		wantStatus(t, c.do(http.MethodPost, "/v3/volumes/"+id+"/action", obj{"os-update_readonly_flag": obj{"readonly": test.marked}}), http.StatusAccepted)
		got := c.do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": id, "instance_uuid": id, "mode": test.mode, "connector": obj{"host": "h"}}})
		if mode := got.at(t, "attachment", "connection_info", "access_mode"); mode != test.want {
			t.Errorf("%+v: access_mode is %v", test, mode)
		}
	}
}
