package v1_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/postmortem"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func wantPhrases(t *testing.T, got any, phrases ...string) {
	t.Helper()
	text := fmt.Sprintf("%+v", got)
	for _, phrase := range phrases {
		if !strings.Contains(text, phrase) {
			t.Errorf("%q is missing from %s", phrase, text)
		}
	}
}

func TestEveryViewShowsBrokenReplicasAndSetupFaults(t *testing.T) {
	t.Parallel()
	n, _ := mixedCloud(t)
	n.Do(t, fsm.CreateGroupType{Type: fsm.GroupType{ID: "t", Name: "t", Specs: []fsm.KeyValue{{Key: fsm.ConsistentReplication, Value: "<is> True"}}}},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "vt", Name: "vt"}},
		fsm.CreateGroup{Group: fsm.Group{ID: "g", Name: "db", GroupType: "t", VolumeTypes: []string{"vt"}, Cluster: apitest.ClusterAA}})
	s := apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.Replication = func(string) []api.Replication {
			now := time.Now()
			return []api.Replication{{
				BackendID: "site-b", Host: "vol1@aa", At: now, Reachable: true, Healthy: true, Lag: time.Second,
				SetupFaults: []preflight.SetupFault{{Code: "peer", BackendID: "default", Message: "no peer", Remedy: "add a peer"}},
				Replicas: &preflight.ReplicaReport{At: now, Replicating: 1, Broken: 1, Lag: time.Second, WorstLag: -1, Worst: []preflight.Replica{
					{VolumeID: "vault", Problem: fsm.RecoveryBroken, Error: "split brain"},
					{VolumeID: "web", RecoveryPoint: now.Add(-time.Second)},
				}},
			}, {
				BackendID: "site-c", Host: "vol1@aa", At: now, Lag: -1, // unreachable, so it protects nothing
			}}
		}
	})
	c := goClient(t, s)
	wantPhrases(t, advice.Quorum{}.Next(must(c.Cluster(t.Context(), apitest.ClusterAA))), "add a peer", "lockstep protection mycluster@aa")
	wantPhrases(t, must(c.Protection(t.Context(), client.ProtectionQuery{All: true}, time.Minute)), "add a peer", "split brain", "Lag:1s", "group db demands")
	wantPhrases(t, must(c.PlanFailover(t.Context(), client.FailoverRequest{Cluster: apitest.ClusterAA, BackendID: "site-b"})), "add a peer", "volume vault", "group db demands")
	wantPhrases(t, string(apitest.NewClient(t, s).Do(http.MethodGet, "/metrics", nil).Body),
		`lockstep_cluster_setup_faults{cluster="`+apitest.ClusterAA+`"} 1`,
		`lockstep_replication_broken_volumes{backend_id="site-b",cluster="`+apitest.ClusterAA+`",host="vol1@aa"} 1`)
}

func TestEveryViewShowsJournalsAndFullPools(t *testing.T) {
	t.Parallel()
	s := apitest.NewServer(t, apitest.NewNode(t), func(cfg *api.Config) {
		cfg.Replication = func(string) []api.Replication {
			return []api.Replication{{
				BackendID: "site-b", Host: "vol1@aa", At: time.Now(), Reachable: true,
				SetupFaults: []preflight.SetupFault{{Code: preflight.SetupPoolFull, BackendID: "site-b", Message: "quota reached", Remedy: "make room"}},
				Journals:    []preflight.Journals{{BackendID: "default", Bytes: 3 << 29, FreeBytes: 1 << 40, UntilFull: 3 * time.Hour}},
			}}
		}
	})
	cl := must(goClient(t, s).Cluster(t.Context(), apitest.ClusterAA))
	wantPhrases(t, advice.Quorum{}.Next(cl), "make room")
	wantPhrases(t, advice.ReplicationFaults(cl)[0].Problem(), ": site-b is full", "quota reached")
	wantPhrases(t, advice.Journals(cl.Journals[0]), "take 1.5 GiB", "1.0 TiB free", "full in about 3 hours")
	wantPhrases(t, string(apitest.NewClient(t, s).Do(http.MethodGet, "/metrics", nil).Body),
		`lockstep_site_full{backend_id="site-b",cluster="`+apitest.ClusterAA+`"} 1`,
		`lockstep_site_full{backend_id="default",cluster="`+apitest.ClusterAA+`"} 0`,
		`lockstep_journal_bytes{backend_id="default",cluster="`+apitest.ClusterAA+`"} 1.610612736e+09`,
		`lockstep_journal_until_full_seconds{backend_id="default",cluster="`+apitest.ClusterAA+`"} 10800`)
}

func TestAFailoverTellsTheRecoveryPointOfEachVolume(t *testing.T) {
	t.Parallel()
	const id = "6f1d0b52-3c1e-4f0a-9d57-0a4c8e2b7a11"
	point := time.Date(2026, 1, 1, 3, 0, 0, 0, time.UTC)
	n := apitest.NewNode(t)
	n.Do(t, fsm.FinalizeFormat{Format: fsm.Format}, fsm.RequestFailover{ID: id, Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	n.Claim(t)
	claimed, _ := n.Failover()
	n.Do(t, fsm.FailoverCompleted{Failover: id, Attempt: claimed.Attempt, ClaimIndex: claimed.ClaimIndex, Recovery: &fsm.FailoverRecovery{
		RecoveryPoint: fsm.TimeOf(point), MeasuredAt: fsm.TimeOf(point.Add(2010 * time.Millisecond)), InconsistentServers: 1,
		ExceptionCount: 1, Exceptions: []fsm.RecoveryException{{VolumeID: "old", Cause: fsm.RecoveryRolledBack}},
	}})

	f := must(goClient(t, apitest.NewServer(t, n)).Failover(t.Context(), id))
	wantPhrases(t, postmortem.New(f).Lost, "old (rolled back, recovery point unknown)", "up to 2.1s apart")
	if got, known := f.RecoveryPointOf("good"); !known || !got.Equal(point) {
		t.Errorf("got %s, want %s", got, point)
	}
	if got, known := f.RecoveryPointOf("old"); known {
		t.Errorf("got %s for a volume that was rolled back", got)
	}
	f.Recovery.ExceptionCount++
	if got, known := f.RecoveryPointOf("good"); known {
		t.Errorf("got %s for a volume that may be the unnamed exception", got)
	}
}
