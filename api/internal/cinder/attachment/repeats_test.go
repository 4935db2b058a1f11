package attachment_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// served is a volume on storage whose driver connects servers.
type served struct {
	node          *apitest.Node
	plain, keyed  *apitest.Client // keyed always sends the same idempotency key
	volume        string
	disconnection atomic.Int32 // how often the driver was told to end a connection
}

func newServed(t *testing.T) *served {
	t.Helper()
	s := &served{node: apitest.NewNode(t)}
	s.plain = apitest.NewClient(t, apitest.NewServer(t, s.node, func(cfg *api.Config) {
		cfg.Connect = func(_ context.Context, _ string, c api.Connection) (json.RawMessage, error) {
			if c.Ends {
				s.disconnection.Add(1)
			}
			return json.RawMessage(`{"driver_volume_type": "iscsi", "data": {}}`), nil
		}
	}))
	s.keyed, s.volume = s.plain.With("Idempotency-Key", "one"), apitest.CreateVolume(t, s.plain, obj{"size": 1})
	s.node.Work(t)
	s.node.Do(t, fsm.FinalizeFormat{Format: fsm.Format}, fsm.MemberSwitched{Host: "vol1@aa", Epoch: 1, ActiveBackendID: "default", Connects: true})
	return s
}

func (s *served) act(c *apitest.Client, action string, args obj) apitest.Answer {
	return c.Do(http.MethodPost, "/v3/volumes/"+s.volume+"/action", obj{action: args})
}

func (s *served) reserve(c *apitest.Client, host string) apitest.Answer {
	return c.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": s.volume, "instance_uuid": apitest.Project, "connector": obj{"host": host}}})
}

// attach attaches the volume at a host, and returns the path of the attachment.
func (s *served) attach(t *testing.T, host string) string {
	t.Helper()
	got := s.reserve(s.plain, host)
	apitest.WantStatus(t, got, http.StatusOK)
	path := fmt.Sprint("/v3/attachments/", got.At(t, "attachment", "id"))
	apitest.WantStatus(t, s.plain.Do(http.MethodPost, path+"/action", obj{"os-complete": nil}), http.StatusNoContent)
	return path
}

// Each case returns a request whose key the log knows, with the status that it must get.
func TestARepeatLeavesLaterAttachmentsAlone(t *testing.T) {
	t.Parallel()
	connector, mount := obj{"connector": obj{"host": "h1"}}, obj{"instance_uuid": apitest.Project, "mountpoint": "/dev/vdb"}
	for name, prepare := range map[string]func(*testing.T, *served) (func() apitest.Answer, int){
		"a detachment, then another server attaches": func(t *testing.T, s *served) (func() apitest.Answer, int) {
			s.attach(t, "h1")
			detach := func() apitest.Answer { return s.act(s.keyed, "os-detach", obj{}) }
			apitest.WantStatus(t, detach(), http.StatusAccepted)
			s.attach(t, "h2")
			return detach, http.StatusAccepted
		},
		"a refused detachment, then one server is left": func(t *testing.T, s *served) (func() apitest.Answer, int) {
			first := s.attach(t, "h1")
			s.attach(t, "h2")
			detach := func() apitest.Answer { return s.act(s.keyed, "os-detach", obj{}) }
			apitest.WantStatus(t, detach(), http.StatusBadRequest)
			apitest.WantStatus(t, s.plain.Do(http.MethodDelete, first, nil), http.StatusOK)
			return detach, http.StatusBadRequest
		},
		"the key of another request": func(t *testing.T, s *served) (func() apitest.Answer, int) {
			path := s.attach(t, "h1")
			apitest.WantStatus(t, s.keyed.Do(http.MethodPut, "/v3/volumes/"+s.volume, obj{"volume": obj{"name": "x"}}), http.StatusOK)
			return func() apitest.Answer { return s.keyed.Do(http.MethodDelete, path, nil) }, http.StatusConflict
		},
		"the end of a connection, then a new one": func(t *testing.T, s *served) (func() apitest.Answer, int) {
			end := func() apitest.Answer { return s.act(s.keyed, "os-terminate_connection", connector) }
			apitest.WantStatus(t, end(), http.StatusAccepted)
			apitest.WantStatus(t, s.act(s.plain, "os-initialize_connection", connector), http.StatusOK)
			return end, http.StatusAccepted
		},
		"an attachment that had nothing to do, then a detachment": func(t *testing.T, s *served) (func() apitest.Answer, int) {
			apitest.WantStatus(t, s.act(s.plain, "os-attach", mount), http.StatusAccepted)
			attach := func() apitest.Answer { return s.act(s.keyed, "os-attach", mount) }
			apitest.WantStatus(t, attach(), http.StatusAccepted)
			apitest.WantStatus(t, s.act(s.plain, "os-detach", obj{}), http.StatusAccepted)
			return attach, http.StatusAccepted
		},
		"an attachment, then it is deleted": func(t *testing.T, s *served) (func() apitest.Answer, int) {
			reserve := func() apitest.Answer { return s.reserve(s.keyed, "h1") }
			apitest.WantStatus(t, reserve(), http.StatusOK)
			s.node.Do(t, fsm.DeleteAttachments{VolumeID: s.volume})
			return reserve, http.StatusOK
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServed(t)
			again, want := prepare(t, s)
			ended, attached := s.disconnection.Load(), len(s.node.Known().Attachments(s.volume))
			apitest.WantStatus(t, again(), want)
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
	for _, c := range []*apitest.Client{s.plain, s.keyed, s.keyed} {
		apitest.WantStatus(t, s.reserve(c, "h1"), http.StatusBadRequest)
		if v, _ := s.node.Known().Volume(s.volume); v.Status != fsm.StatusInUse || len(s.node.Known().Attachments(v.ID)) != 1 {
			t.Fatalf("the volume is %s, with %v", v.Status, s.node.Known().Attachments(v.ID))
		}
	}
	s.attach(t, "h2")
}
