package cover_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const host = "node1@files"

func apply(tb testing.TB, s *fsm.State, cmd fsm.Command) {
	tb.Helper()
	if err := s.Apply(fsm.Meta{Index: s.Index() + 1, At: 1}, cmd); err != nil {
		tb.Fatalf("%T: %v", cmd, err)
	}
}

func finish(tb testing.TB, s *fsm.State, cmd fsm.Command) {
	tb.Helper()
	apply(tb, s, cmd)
	apply(tb, s, fsm.EndOperation{Operation: s.Owed(host, 1)[0].ID, Host: host, Epoch: 1})
}

// halfProtected returns the census of a backend in which every second volume is replicated.
func halfProtected(tb testing.TB, volumes int) *cover.Census {
	tb.Helper()
	s := fsm.NewState()
	apply(tb, s, fsm.RegisterService{Host: host, Node: "node1", Targets: []string{"site-b"}})
	apply(tb, s, fsm.MemberSwitched{Host: host, Epoch: 1, ActiveBackendID: "default"})
	for i := range volumes {
		finish(tb, s, fsm.CreateVolume{Volume: fsm.Volume{ID: strconv.Itoa(i), ProjectID: strconv.Itoa(i / 10), Size: 1, Host: host, Replicated: i%2 == 0}})
	}
	cl, _ := s.Cluster(host)
	e := preflight.Evidence{Now: time.Now(), Live: map[string]bool{host: true}}
	e.Measured = []preflight.Measurement{{BackendID: "site-b", At: e.Now, Reachable: true, Healthy: true}}
	return &cover.Census{State: s, Covers: map[string]*preflight.Cover{host: preflight.NewCover(s, s, &cl, e)}, Sees: func(string) bool { return true }}
}

func TestPagesAreBoundedAndOutlastTheirLastVolume(t *testing.T) {
	t.Parallel()
	c := halfProtected(t, 4000)
	c.Query.Limit = 1 << 30
	p := c.Take(t.Context(), cover.Cloud{})
	if p.VolumeCounts != (client.ProtectionCount{Protected: 2000, Unprotected: 2000}) || len(p.Volumes) != 1000 || len(p.Causes) != 1 {
		t.Fatalf("got %+v, %d rows and %d causes", p.VolumeCounts, len(p.Volumes), len(p.Causes))
	}
	finish(t, c.State, fsm.DeleteVolume{ID: p.Volumes[999].ID})
	marker, _ := strconv.ParseUint(p.NextVolumes, 10, 64)
	if rest := c.Volumes(marker); len(rest.Volumes) != 1000 || rest.Volumes[0].ID != "1999" || rest.NextVolumes != "" {
		t.Errorf("got %d rows from %s, and the marker %q", len(rest.Volumes), rest.Volumes[0].ID, rest.NextVolumes)
	}
}

func TestSharedCauseNamesTheLongestLag(t *testing.T) {
	t.Parallel()
	c := halfProtected(t, 4)
	e := preflight.Evidence{Now: time.Now(), Live: map[string]bool{host: true}}
	report := &preflight.ReplicaReport{At: e.Now, Replicating: 2, Lag: 50 * time.Minute, Worst: []preflight.Replica{
		{VolumeID: "0", RecoveryPoint: e.Now.Add(-50 * time.Minute)},
		{VolumeID: "2", RecoveryPoint: e.Now.Add(-10 * time.Minute)},
	}}
	e.Measured = []preflight.Measurement{{BackendID: "site-b", At: e.Now, Reachable: true, Healthy: true, Lag: report.Lag, Replicas: report}}
	cl, _ := c.State.Cluster(host)
	c.Covers[host] = preflight.NewCover(c.State, c.State, &cl, e)

	causes := c.Take(t.Context(), cover.Cloud{}).Causes
	if !slices.ContainsFunc(causes, func(s client.SharedCause) bool { return s.Volumes == 2 && strings.Contains(s.Detail, "50m") }) {
		t.Errorf("got %+v, want two volumes that lose up to 50m", causes)
	}
}

func BenchmarkProtectionOf100000Volumes(b *testing.B) {
	c := halfProtected(b, 100_000)
	b.ReportAllocs()
	for b.Loop() {
		c.Take(b.Context(), cover.Cloud{})
	}
}
