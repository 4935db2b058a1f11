package attachment_test

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// novaOfOne is a Nova with one server.
type novaOfOne struct {
	instances.Compute

	server  instances.Server
	uses    map[string]string
	actions []instances.ActionRecord
	err     error
}

func (n *novaOfOne) Server(context.Context, string) (instances.Server, error) { return n.server, n.err }

func (n *novaOfOne) Attachments(context.Context, string) (map[string]string, error) {
	return n.uses, n.err
}

func (n *novaOfOne) Actions(context.Context, string) ([]instances.ActionRecord, error) {
	return n.actions, n.err
}

// newRecovered returns a volume that a server has attached after a failover, and Nova's client.
func newRecovered(t *testing.T, nova *novaOfOne, mode fsm.Mode) (*inUse, *apitest.Client) {
	t.Helper()
	u := newInUse(t, func(cfg *api.Config) { cfg.Compute = nova })
	u.volume = "00000000-0000-4000-8000-0000000000ff"
	u.node.Do(t, fsm.DeleteAttachments{VolumeID: attachmentOf(u).VolumeID},
		fsm.CreateVolume{Volume: fsm.Volume{
			ID: u.volume, ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true,
		}})
	u.node.Work(t)
	u.node.Do(t, fsm.RequestFailover{ID: "f", Cluster: apitest.ClusterAA, Target: "site-b", Mode: mode})
	u.node.Finish(t, fsm.OldSiteClosed)
	cl, _ := u.node.Known().Cluster(apitest.ClusterAA)
	u.node.Do(t, fsm.MemberSwitched{Host: "vol1@aa", Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID, Connects: true})

	u.attachment = u.reserve()
	u.node.Do(t, fsm.UpdateAttachment{ID: u.attachment, HostName: "h", Connector: `{"host":"h"}`},
		fsm.UpdateAttachment{ID: u.attachment, Complete: true})
	nova.uses = map[string]string{u.volume: u.attachment}
	return u, u.With("X-Auth-Token", u.tokens[auth.RoleMember]).With("X-Service-Token", u.tokens["service"])
}

func attachmentOf(u *inUse) fsm.Attachment {
	a, _ := u.node.Known().Attachment(u.attachment)
	return a
}

func TestAHostThatAnInstanceHasLeftFreesNoVolume(t *testing.T) {
	t.Parallel()
	active := instances.Server{State: instances.Active}
	for name, tt := range map[string]struct {
		server                            instances.Server
		actions                           []instances.ActionRecord
		mode                              fsm.Mode
		detaches, replaces, unused, fails bool
		want                              int
	}{
		"an idle instance":             {server: active, want: 409},
		"a stopped instance":           {server: instances.Server{State: instances.Stopped}, want: 409},
		"during a reboot":              {server: instances.Server{State: instances.Active, Task: "rebooting"}, want: 409},
		"late in the evacuation":       {server: instances.Server{State: instances.Active, Task: "rebuild_spawning"}, want: 409},
		"a replacement without a task": {server: active, replaces: true, want: 409},
		"a replacement during a start": {server: instances.Server{State: instances.Stopped, Task: "powering-on"}, replaces: true, want: 409},
		"after a failed deletion":      {server: active, actions: []instances.ActionRecord{{Name: "evacuate"}, {Name: "delete"}}, want: 409},
		"Nova is down":                 {fails: true, want: 503},

		"a detach":                   {server: active, detaches: true, want: 200},
		"a deletion":                 {server: instances.Server{State: instances.Active, Task: "deleting"}, want: 200},
		"a deletion during a reboot": {server: active, actions: []instances.ActionRecord{{Name: "delete"}, {Name: "reboot"}}, want: 200},
		"a deleted instance":         {server: instances.Server{State: instances.Deleted}, want: 200},
		"a failed build":             {server: instances.Server{State: "building"}, want: 200},
		"a move":                     {server: instances.Server{State: instances.Active, Task: "shelving"}, replaces: true, want: 200},
		"a move while Nova is down":  {fails: true, replaces: true, want: 200},
		"a refresh by nova-manage":   {server: instances.Server{State: instances.Stopped, Locked: true}, replaces: true, want: 200},
		"a leftover":                 {server: active, unused: true, want: 200},
		"no host may have been lost": {fails: true, mode: fsm.Planned, want: 200},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nova := &novaOfOne{server: tt.server, actions: tt.actions}
			u, host := newRecovered(t, nova, cmp.Or(tt.mode, fsm.Forced))
			if tt.fails {
				nova.err = errors.New("no answer")
			}
			if tt.unused {
				nova.uses = nil
			}

			if tt.detaches {
				apitest.WantStatus(t, u.act(host, "os-begin_detaching", obj{}), http.StatusAccepted)
			}
			if tt.replaces {
				second := obj{"attachment": obj{"volume_uuid": u.volume, "instance_uuid": guest}}
				apitest.WantStatus(t, host.Do(http.MethodPost, "/v3/attachments", second), tt.want)
			}
			apitest.WantStatus(t, host.Do(http.MethodDelete, "/v3/attachments/"+u.attachment, nil), tt.want)

			if tt.want != http.StatusOK {
				u.want(fsm.StatusInUse, 1)
			}
			if isEnded := len(u.ended) > 0; isEnded != (tt.want == http.StatusOK) {
				t.Errorf("the driver ended %+v", u.ended)
			}
		})
	}
}
