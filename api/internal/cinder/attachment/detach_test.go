package attachment_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const guest = "1e5b6a3c-93bb-4f9f-8d1c-0c1f4f6a8d11"

// inUse is a node with Keystone, and a volume that a server uses.
type inUse struct {
	*apitest.Client // an administrator

	node               *apitest.Node
	tokens             map[string]string
	volume, attachment string
	ended              []api.Connection // what the driver was asked to end
}

func newInUse(t *testing.T, options ...func(*api.Config)) *inUse {
	t.Helper()
	people := apitest.EveryRole()
	people["service"] = auth.Caller{User: "nova", Project: "services"}
	keystone, tokens := apitest.FakeKeystone(t, people)
	u := &inUse{node: apitest.NewNode(t), tokens: tokens}
	s := apitest.NewServer(t, u.node, append(options, func(cfg *api.Config) { cfg.Authenticator, cfg.Connect = keystone, u.connect })...)
	u.Client = apitest.NewClient(t, s).With("X-Auth-Token", tokens[auth.RoleAdmin])
	u.node.Do(t, fsm.FinalizeFormat{Format: fsm.Format})
	u.node.Do(t, fsm.MemberSwitched{Host: "vol1@aa", Epoch: 1, ActiveBackendID: "default", Connects: true})
	u.attach()
	return u
}

// attach gives the server a new volume.
func (u *inUse) attach() {
	u.volume = fmt.Sprintf("00000000-0000-4000-8000-%012d", u.node.Count())
	u.node.Do(u.T, fsm.CreateVolume{Volume: fsm.Volume{ID: u.volume, ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa"}})
	u.node.Work(u.T)
	u.attachment, u.ended = u.reserve(), nil
	u.node.Do(u.T, fsm.UpdateAttachment{ID: u.attachment, HostName: "h", Connector: `{"host":"h"}`}, fsm.UpdateAttachment{ID: u.attachment, Complete: true})
}

func (u *inUse) reserve() string {
	u.T.Helper()
	got := u.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": u.volume, "instance_uuid": guest}})
	apitest.WantStatus(u.T, got, http.StatusOK)
	return fmt.Sprint(got.At(u.T, "attachment", "id"))
}

func (u *inUse) connect(_ context.Context, _ string, c api.Connection) (json.RawMessage, error) {
	if !c.Ends {
		return nil, fsm.ErrConflict
	}
	u.ended = append(u.ended, c)
	return nil, nil
}

func (u *inUse) act(c *apitest.Client, action string, args obj) apitest.Answer {
	return c.Do(http.MethodPost, "/v3/volumes/"+u.volume+"/action", obj{action: args})
}

func (u *inUse) want(status fsm.VolumeStatus, attachments int) {
	u.T.Helper()
	v, _ := u.node.Known().Volume(u.volume)
	if got := len(u.node.Known().Attachments(u.volume)); v.Status != status || got != attachments {
		u.T.Errorf("the volume is %s with %d attachments, want %s with %d", v.Status, got, status, attachments)
	}
}

func TestEveryRouteThatDetachesIsGuarded(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		user, service, nova string
		refusal             int
	}{
		"a member":                     {"member", "", "uses it", 409},
		"an administrator":             {"admin", "", "uses it", 409},
		"a second token of no service": {"admin", "admin", "uses it", 409},
		"a service":                    {"admin", "service", "uses it", 0},
		"Nova uses another attachment": {"member", "", "uses another", 0},
		"Nova knows none":              {"admin", "", "knows none", 0},
		"Nova is down":                 {"admin", "", "is down", 503},
		"a member without Nova":        {"member", "", "", 409},
		"a service without Nova":       {"member", "service", "", 0},
		"an operator without Nova":     {"operator", "", "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var u *inUse
			nova := func(_ context.Context, token, server, volume string) (string, error) {
				if tt.nova == "is down" || token != u.tokens[tt.user] || server != guest || volume != u.volume {
					return "", errors.New("no answer")
				}
				return map[string]string{"uses it": u.attachment, "uses another": "another"}[tt.nova], nil
			}
			u = newInUse(t, func(cfg *api.Config) {
				if tt.nova != "" {
					cfg.NovaAttachment = nova
				}
			})
			c := u.With("X-Auth-Token", u.tokens[tt.user]).With("X-Service-Token", u.tokens[tt.service])
			check := func(got apitest.Answer) {
				t.Helper()
				if tt.refusal != 0 {
					apitest.WantStatus(t, got, tt.refusal)
					u.want(fsm.StatusInUse, 1)
				}
				if allowed := tt.refusal == 0; got.Status < 300 != allowed || len(u.ended) > 0 != allowed {
					t.Errorf("got %d %s, and the driver ended %+v", got.Status, got.Body, u.ended)
				}
				u.attach()
			}
			apitest.WantStatus(t, c.Do(http.MethodDelete, "/v3/attachments/"+u.reserve(), nil), http.StatusOK) // it has no connection
			check(c.Do(http.MethodDelete, "/v3/attachments/"+u.attachment, nil))
			check(u.act(c, "os-detach", obj{}))
			check(u.act(c, "os-detach", obj{"attachment_id": u.attachment}))
			check(u.act(c, "os-terminate_connection", obj{"connector": obj{"host": "other"}}))
			if tt.user != auth.RoleMember {
				check(u.act(c, "os-force_detach", obj{}))
				check(u.act(c, "os-force_detach", obj{"connector": obj{"host": "other"}}))
			}
		})
	}
}

func TestForcedDetachCutsOffOnlyWhomItNames(t *testing.T) {
	t.Parallel()
	u := newInUse(t)
	leftover, stray := u.reserve(), obj{"host": "stray"}
	apitest.WantAnswers(t, []apitest.Answered{
		{"one of two", u.act(u.Client, "os-force_detach", obj{"connector": stray}), 400, "More than one attachment"},
		{"an unknown one", u.act(u.Client, "os-force_detach", obj{"connector": stray, "attachment_id": guest}), 404, ""},
		{"the leftover", u.act(u.Client, "os-force_detach", obj{"attachment_id": leftover}), 202, ""},
	})
	if u.want(fsm.StatusInUse, 1); u.ended != nil {
		t.Errorf("the driver ended %+v", u.ended)
	}
	u.node.Do(t, fsm.ResetVolume{ID: u.volume, Status: fsm.StatusError})
	apitest.WantStatus(t, u.act(u.Client, "os-force_detach", obj{"connector": nil, "attachment_id": u.attachment}), http.StatusAccepted)
	if u.want(fsm.StatusAvailable, 0); !slices.ContainsFunc(u.ended, func(c api.Connection) bool { return c.All }) {
		t.Errorf("after the last attachment, the driver ended only %+v", u.ended)
	}
	u.ended = nil
	apitest.WantStatus(t, u.act(u.Client, "os-force_detach", obj{"connector": stray}), http.StatusAccepted)
	if len(u.ended) != 1 || u.ended[0].All || string(u.ended[0].Connector) != `{"host":"stray"}` {
		t.Errorf("for a connector, the driver ended %+v", u.ended)
	}
}

func TestLeftoverAttachmentDoesNotHoldUpItsServer(t *testing.T) {
	t.Parallel()
	u := newInUse(t)
	u.reserve()
	u.reserve()
	apitest.WantStatus(t, u.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": u.volume, "instance_uuid": u.volume}}), http.StatusBadRequest)
	u.want(fsm.StatusInUse, 3)
}

func TestVolumeThatStayedBehindLetsItsServerGo(t *testing.T) {
	t.Parallel()
	u := newInUse(t)
	u.node.Do(t, fsm.RequestFailover{ID: "f", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	u.node.Finish(t, fsm.OldSiteClosed)
	cl, _ := u.node.Known().Cluster(apitest.ClusterAA)
	u.node.Do(t, fsm.MemberSwitched{Host: "vol1@aa", Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID, Connects: true})
	u.want(fsm.StatusError, 1)
	old, shelved := "/v3/attachments/"+u.attachment, "/v3/attachments/"+u.reserve()
	apitest.WantAnswers(t, []apitest.Answered{
		{"another server", u.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": u.volume, "instance_uuid": u.volume}}), 400, "error state"},
		{"connect", u.Do(http.MethodPut, shelved, obj{"attachment": obj{"connector": obj{"host": "other"}}}), 400, ""},
		{"show", u.Do(http.MethodGet, old, nil), 200, ""},
		{"begin", u.act(u.Client, "os-begin_detaching", obj{}), 202, ""},
		{"detach", u.Do(http.MethodDelete, old, nil), 200, ""},
		{"end the reservation", u.Do(http.MethodDelete, shelved, nil), 200, ""},
	})
	u.want(fsm.StatusError, 0)
}
