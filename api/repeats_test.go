package api_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
)

// served is a volume on storage whose driver connects servers.
type served struct {
	node          *fakeNode
	plain, keyed  *client // keyed always sends the same idempotency key
	volume        string
	disconnection atomic.Int32 // how often the driver was told to end a connection
}

func newServed(t *testing.T) *served {
	t.Helper()
	s := &served{node: newNode(t)}
	s.plain = newClient(t, newServer(t, s.node, func(cfg *api.Config) {
		cfg.Connect = func(_ context.Context, _ string, c api.Connection) (json.RawMessage, error) {
			if c.Ends {
				s.disconnection.Add(1)
			}
			return json.RawMessage(`{"driver_volume_type": "iscsi", "data": {}}`), nil
		}
	}))
	s.keyed, s.volume = s.plain.with("Idempotency-Key", "one"), createVolume(t, s.plain, obj{"size": 1})
	s.node.work(t)
	s.node.do(t, fsm.FinalizeFormat{Format: fsm.Format}, fsm.MemberSwitched{Host: "vol1@aa", Epoch: 1, ActiveBackendID: "default", Connects: true})
	return s
}

func (s *served) act(c *client, action string, args obj) answer {
	return c.do(http.MethodPost, "/v3/volumes/"+s.volume+"/action", obj{action: args})
}

func (s *served) reserve(c *client, host string) answer {
	return c.do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": s.volume, "instance_uuid": project, "connector": obj{"host": host}}})
}

// attach attaches the volume at a host, and returns the path of the attachment.
func (s *served) attach(t *testing.T, host string) string {
	t.Helper()
	got := s.reserve(s.plain, host)
	wantStatus(t, got, http.StatusOK)
	path := fmt.Sprint("/v3/attachments/", got.at(t, "attachment", "id"))
	wantStatus(t, s.plain.do(http.MethodPost, path+"/action", obj{"os-complete": nil}), http.StatusNoContent)
	return path
}

// Each case returns a request whose key the log knows, with the status that it must get.
func TestARepeatLeavesLaterAttachmentsAlone(t *testing.T) {
	t.Parallel()
	connector, mount := obj{"connector": obj{"host": "h1"}}, obj{"instance_uuid": project, "mountpoint": "/dev/vdb"}
	for name, prepare := range map[string]func(*testing.T, *served) (func() answer, int){
		"a detachment, then another server attaches": func(t *testing.T, s *served) (func() answer, int) {
			s.attach(t, "h1")
			detach := func() answer { return s.act(s.keyed, "os-detach", obj{}) }
			wantStatus(t, detach(), http.StatusAccepted)
			s.attach(t, "h2")
			return detach, http.StatusAccepted
		},
		"a refused detachment, then one server is left": func(t *testing.T, s *served) (func() answer, int) {
			first := s.attach(t, "h1")
			s.attach(t, "h2")
			detach := func() answer { return s.act(s.keyed, "os-detach", obj{}) }
			wantStatus(t, detach(), http.StatusBadRequest)
			wantStatus(t, s.plain.do(http.MethodDelete, first, nil), http.StatusOK)
			return detach, http.StatusBadRequest
		},
		"the key of another request": func(t *testing.T, s *served) (func() answer, int) {
			path := s.attach(t, "h1")
			wantStatus(t, s.keyed.do(http.MethodPut, "/v3/volumes/"+s.volume, obj{"volume": obj{"name": "x"}}), http.StatusOK)
			return func() answer { return s.keyed.do(http.MethodDelete, path, nil) }, http.StatusConflict
		},
		"the end of a connection, then a new one": func(t *testing.T, s *served) (func() answer, int) {
			end := func() answer { return s.act(s.keyed, "os-terminate_connection", connector) }
			wantStatus(t, end(), http.StatusAccepted)
			wantStatus(t, s.act(s.plain, "os-initialize_connection", connector), http.StatusOK)
			return end, http.StatusAccepted
		},
		"an attachment that had nothing to do, then a detachment": func(t *testing.T, s *served) (func() answer, int) {
			wantStatus(t, s.act(s.plain, "os-attach", mount), http.StatusAccepted)
			attach := func() answer { return s.act(s.keyed, "os-attach", mount) }
			wantStatus(t, attach(), http.StatusAccepted)
			wantStatus(t, s.act(s.plain, "os-detach", obj{}), http.StatusAccepted)
			return attach, http.StatusAccepted
		},
		"an attachment, then it is deleted": func(t *testing.T, s *served) (func() answer, int) {
			reserve := func() answer { return s.reserve(s.keyed, "h1") }
			wantStatus(t, reserve(), http.StatusOK)
			s.node.do(t, fsm.DeleteAttachments{VolumeID: s.volume})
			return reserve, http.StatusOK
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServed(t)
			again, want := prepare(t, s)
			ended, attached := s.disconnection.Load(), len(s.node.Known().Attachments(s.volume))
			wantStatus(t, again(), want)
			if s.disconnection.Load() != ended {
				t.Error("the driver was told to end a connection")
			}
			if now := len(s.node.Known().Attachments(s.volume)); now != attached {
				t.Errorf("the volume has %d attachments, want %d", now, attached)
			}
		})
	}
}

// A live migration must still find room for its second attachment.
func TestARefusedAttachmentLeavesNoReservation(t *testing.T) {
	t.Parallel()
	s := newServed(t)
	s.attach(t, "h1")
	for _, c := range []*client{s.plain, s.keyed, s.keyed} {
		wantStatus(t, s.reserve(c, "h1"), http.StatusBadRequest)
		if v, _ := s.node.Known().Volume(s.volume); v.Status != fsm.StatusInUse || len(s.node.Known().Attachments(v.ID)) != 1 {
			t.Fatalf("the volume is %s, with %v", v.Status, s.node.Known().Attachments(v.ID))
		}
	}
	s.attach(t, "h2")
}

// Whichever of the two requests commits second is refused, so that no failover leaves a volume
// of a replicated type behind.
func TestATypeBecomesReplicatedWhileAVolumeIsCreated(t *testing.T) {
	t.Parallel()
	for _, typeFirst := range []bool{true, false} {
		s := newServed(t)
		path := made("types", "volume_type", obj{"volume_type": obj{"name": "t"}}, "/extra_specs")(t, s.node, s.plain)
		first := func() answer {
			return s.plain.do(http.MethodPost, path, obj{"extra_specs": obj{"replication_enabled": "<is> True"}})
		}
		second := func() answer {
			return s.plain.do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1, "volume_type": "t"}})
		}
		if !typeFirst {
			first, second = second, first
		}
		var won answer
		s.node.beforePropose = func() { won = first() }
		if lost := second(); won.status >= http.StatusBadRequest || lost.status != http.StatusBadRequest {
			t.Errorf("type first: %v; got %d, then %d %s", typeFirst, won.status, lost.status, lost.body)
		}
	}
}

func TestAGroupOfTheDefaultType(t *testing.T) {
	t.Parallel()
	s := newServed(t)
	kind := s.plain.do(http.MethodPost, "/v3/group_types", obj{"group_type": obj{"name": "g"}}).at(t, "group_type", "id")
	group := obj{"name": "g", "group_type": kind, "volume_types": []string{fsm.DefaultTypeName}}
	wantStatus(t, s.plain.do(http.MethodPost, "/v3/groups", obj{"group": group}), http.StatusAccepted)
}
