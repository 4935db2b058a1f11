package openstack_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
	"github.com/lockstep-storage/lockstep/fsm"
)

// recorder notes the requests that pass it.
type recorder struct {
	next http.RoundTripper
	mu   sync.Mutex
	sent []*http.Request
}

func (r *recorder) RoundTrip(req *http.Request) (*http.Response, error) {
	r.mu.Lock()
	r.sent = append(r.sent, req)
	r.mu.Unlock()
	return r.next.RoundTrip(req)
}

// repeat sends them again. Of the answers it reads only the ids, which any client needs to turn a page.
func (r *recorder) repeat(b *testing.B) {
	b.Helper()
	for _, req := range r.sent {
		resp, err := r.next.RoundTrip(req.WithContext(b.Context()))
		if err != nil {
			b.Fatal(err)
		}
		var page struct{ Servers []struct{ ID string } }
		if err := json.NewDecoder(resp.Body).Decode(&page); err != nil {
			b.Fatal(err)
		}
		_ = resp.Body.Close()
	}
	r.sent = nil
}

func stateWithServers(tb testing.TB, count int) *fsm.State {
	tb.Helper()
	const host = "n1@files"
	state := fsm.NewState()
	do := func(cmds ...fsm.Command) {
		for _, cmd := range cmds {
			if err := state.Apply(fsm.Meta{Index: state.Index() + 1, Term: 1}, cmd); err != nil {
				tb.Fatal(err)
			}
		}
	}
	do(fsm.FinalizeFormat{Format: fsm.Format}, fsm.RegisterService{Host: host, Node: "n1", Cluster: "prod@files", Targets: []string{"site-b"}},
		fsm.MemberSwitched{Host: host, Epoch: 1, ActiveBackendID: "default"},
		fsm.ReportAbilities{Host: host, Abilities: fsm.Abilities{Zones: []fsm.KeyValue{{Key: "default", Value: "az1"}, {Key: "site-b", Value: "az2"}}}})
	for n := range count {
		id := serverID(n)
		do(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Host: host, ProjectID: id, Size: 1, Replicated: true}})
		do(fsm.EndOperation{Operation: state.Owed(host, 1)[0].ID, Host: host, Epoch: 1},
			fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: id, Instance: id}},
			fsm.UpdateAttachment{ID: id, HostName: "compute", Mountpoint: "/dev/vda"}, fsm.UpdateAttachment{ID: id, Complete: true})
	}
	return state
}

// BenchmarkPlanOfServers plans the loss of a site with 5,000 servers, in turns with the bare requests.
func BenchmarkPlanOfServers(b *testing.B) {
	const count = 5000
	state, remote := stateWithServers(b, count), httptest.NewServer(newStandIn(count))
	defer remote.Close()
	wire := &recorder{next: remote.Client().Transport}
	cloud := cloudOf(wire)
	cloud.Placement = remote.URL
	nova := openstack.NewNova(cloud, remote.URL)
	var plan, bare time.Duration
	for b.Loop() {
		began := time.Now()
		p, err := instances.Look(b.Context(), nova, state, instances.Question{Cluster: "prod@files", Target: "site-b", Forced: true, SiteLost: true})
		if err != nil || p.Count(instances.Follows) != count || p.Servers[count-1].NewZone != "az2" {
			b.Fatalf("%d servers follow: %v", p.Count(instances.Follows), err)
		}
		plan, began = plan+time.Since(began), time.Now()
		wire.repeat(b)
		bare += time.Since(began)
	}
	b.ReportMetric(plan.Seconds()/float64(b.N), "plan-s")
	b.ReportMetric(bare.Seconds()/float64(b.N), "bare-s")
	b.ReportMetric(plan.Seconds()/bare.Seconds(), "ratio")
}
