package service_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

type obj = map[string]any

func TestClustersShowMembersDown(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	n.SetUp("vol1@aa", false)
	row := c.Do(http.MethodGet, "/v3/clusters/"+apitest.ClusterAA, nil)
	if row.At(t, "cluster", "num_hosts") != 3.0 || row.At(t, "cluster", "num_down_hosts") != 1.0 || row.At(t, "cluster", "state") != "up" {
		t.Errorf("got %s", row.Body)
	}
	n.SetUp("vol2@aa", false)
	n.SetUp("vol3@aa", false)
	if row := c.Do(http.MethodGet, "/v3/clusters?is_up=false", nil); row.At(t, "clusters", 0, "state") != "down" {
		t.Errorf("got %s", row.Body)
	}
	if rows := c.Do(http.MethodGet, "/v3/os-services?host=vol1", nil); rows.At(t, "services", 0, "state") != "down" || rows.At(t, "services", 1) != nil {
		t.Errorf("got %s", rows.Body)
	}
}

// Schedulers and exporters read the space of a pool as a number, or as "unknown".
func TestPoolsShowTheSpaceThatTheNodeHasMeasured(t *testing.T) {
	t.Parallel()
	for want, space := range map[any]float64{"unknown": -1, 0.0: 0, 99.5: 99.504} {
		s := apitest.NewServer(t, apitest.NewNode(t), func(cfg *api.Config) {
			cfg.Space = func(string) (total, free float64) { return 200, space }
		})
		c := apitest.NewClient(t, s)
		got := c.Do(http.MethodGet, "/v3/scheduler-stats/get_pools?detail=true", nil)
		if got.At(t, "pools", 0, "capabilities", "free_capacity_gb") != want || got.At(t, "pools", 0, "capabilities", "total_capacity_gb") != 200.0 {
			t.Errorf("%v GiB: got %s", space, got.Body)
		}
	}
}

// A node asks the leader before it disables a service only if it has to resolve the name.
// The answers are the same either way.
func TestDisablingAKnownServiceNeedsNoRead(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		host    string
		removed bool // after the node has looked
		reads   int64
		status  int
	}{
		"known":             {host: "vol3@aa", status: http.StatusOK},
		"without a backend": {host: "vol3", reads: 1, status: http.StatusOK},
		"unknown":           {host: "vol4@aa", reads: 1, status: http.StatusNotFound},
		"just removed":      {host: "vol3@aa", removed: true, status: http.StatusNotFound},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := apitest.NewNode(t)
			if tt.removed {
				svc, _ := n.Known().Service(tt.host)
				n.BeforePropose = func() { n.Do(t, fsm.DeleteService{Host: tt.host, Term: 1, Registered: svc.Registered}) }
			}
			got := apitest.NewClient(t, apitest.NewServer(t, n)).Do(http.MethodPut, "/v3/os-services/disable", obj{"host": tt.host, "binary": fsm.Binary})
			apitest.WantStatus(t, got, tt.status)
			if want := "Service cinder-volume could not be found on host " + tt.host + "."; tt.status == http.StatusNotFound && got.Message(t) != want {
				t.Errorf("got %q, want %q", got.Message(t), want)
			}
			if reads := n.Linearized.Load(); reads != tt.reads {
				t.Errorf("%d linearizable reads, want %d", reads, tt.reads)
			}
		})
	}
}

// TestHeartbeats is about times that no log entry holds.
func TestHeartbeats(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	at := func(path string, place ...any) time.Time {
		t.Helper()
		text, _ := c.Do(http.MethodGet, path, nil).At(t, place...).(string)
		when, err := time.Parse("2006-01-02T15:04:05.000000", text)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		return when
	}
	clusterBeat := func() time.Time { return at("/v3/clusters/"+apitest.ClusterAA, "cluster", "last_heartbeat") }
	serviceBeat := func() time.Time { return at("/v3/os-services?host=vol1@aa", "services", 0, "updated_at") }
	clusterRow := func() time.Time { return at("/v3/clusters/"+apitest.ClusterAA, "cluster", "updated_at") }
	row, first := clusterRow(), time.Now().UTC().Truncate(time.Microsecond).Add(time.Hour)
	for host, after := range map[string]time.Duration{"vol1@aa": 0, "vol2@aa": time.Minute, "vol3@aa": time.Second} {
		n.Seen(host, first.Add(after))
	}
	if got := clusterBeat(); !got.Equal(first.Add(time.Minute)) {
		t.Errorf("the cluster's last heartbeat is %v, want that of the last member, %v", got, first.Add(time.Minute))
	}
	if got := serviceBeat(); !got.Equal(first) {
		t.Errorf("the service was updated at %v, want %v", got, first)
	}
	if got := clusterRow(); !got.Equal(row) {
		t.Errorf("a heartbeat has updated the cluster at %v", got)
	}
	n.Seen("vol1@aa", first.Add(-24*time.Hour))
	if got := serviceBeat(); got.Before(row.Add(-time.Hour)) {
		t.Errorf("the service was updated at %v, before it was registered", got)
	}
}
