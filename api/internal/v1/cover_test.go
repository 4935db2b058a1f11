package v1_test

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

// inSync lets site-b have all writes.
func inSync(cfg *api.Config) {
	cfg.Replication = func(string) []api.Replication {
		return []api.Replication{{BackendID: "site-b", At: time.Now(), Reachable: true, Healthy: true}}
	}
}

func volumeOf(id, project string, replicated bool) fsm.Command {
	return fsm.CreateVolume{Volume: fsm.Volume{ID: id, Name: id, ProjectID: project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: replicated}}
}

// mixedCloud has a server for each verdict. Only the volume of cache is not replicated.
func mixedCloud(t *testing.T) (*apitest.Node, *novatest.Nova) {
	t.Helper()
	n := apitest.NewNode(t)
	n.Offer(t)
	nova := novatest.New(func(cmd fsm.Command) error { n.Do(t, cmd); return nil }, "c1", "c2")
	for _, name := range []string{"web", "cache", "vault", "bare"} {
		s := instances.Server{ID: name, Name: name, Project: "shop", Host: "c1", State: instances.Active, Locked: name == "vault", TPM: name == "vault"}
		if name != "bare" {
			s.Volumes = []string{name}
			n.Do(t, volumeOf(name, "shop", name != "cache"))
			n.Locate(t)
		}
		if err := nova.Add(s); err != nil {
			t.Fatal(err)
		}
	}
	return n, nova
}

// judged is the verdict on a server, with the codes of its causes.
type judged struct {
	verdict string
	causes  []string
}

func wantServers(t *testing.T, p client.Protection, want map[string]judged) {
	t.Helper()
	got := map[string]judged{}
	for _, s := range p.Servers {
		one := judged{verdict: s.Verdict}
		for _, c := range s.Causes {
			one.causes = append(one.causes, c.Code)
		}
		got[s.ID] = one
	}
	if len(p.Servers) != len(want) || !reflect.DeepEqual(got, want) {
		t.Errorf("got %d servers, %+v, want %+v", len(p.Servers), got, want)
	}
}

func TestProtectionJoinsTheVerdictsOnVolumesAndServers(t *testing.T) {
	t.Parallel()
	n, nova := mixedCloud(t)
	n.Do(t, fsm.RegisterService{Host: "solo@local", Node: "solo"}, fsm.CreateVolume{Volume: fsm.Volume{ID: "local", ProjectID: "lab", Size: 1, Host: "solo@local"}})
	n.Locate(t)
	n.Do(t, volumeOf("new", "lab", true))
	c := goClient(t, apitest.NewServer(t, n, inSync, func(cfg *api.Config) { cfg.Compute = nova }))
	p := must(c.WholeProtection(t.Context(), client.ProtectionQuery{All: true, Limit: 1}, time.Minute))
	wantServers(t, p, map[string]judged{
		"web":   {verdict: "protected"},
		"cache": {verdict: "unprotected", causes: []string{"unreplicated"}},
		"vault": {verdict: "unprotected", causes: []string{"vtpm"}},
		"bare":  {verdict: "unprotected", causes: []string{"no_volumes"}},
	})
	want := advice.Sentence{Level: advice.Bad, Text: "2 volumes and 3 instances are not protected.", More: "2 volumes and 1 instance are protected. 1 volume is without data."}
	if got := advice.Protection(p); got != want || len(p.Volumes) != 5 {
		t.Errorf("got %+v and %d volumes, want %+v and 5", got, len(p.Volumes), want)
	}
	if first := p.Causes[0]; first.Volumes != 1 || first.Servers != 1 || !strings.Contains(first.Remedy, "volume retype") || p.Causes[1].Code != "no_target" {
		t.Errorf("got the causes %+v", p.Causes)
	}

	// A cluster or a project narrows what is counted. A cause or a search only narrows what is listed.
	type totals struct{ unprotectedVolumes, unprotectedServers, listedVolumes, listedServers int }
	for q, want := range map[client.ProtectionQuery]totals{
		{Cluster: apitest.ClusterAA}: {unprotectedVolumes: 1, unprotectedServers: 2, listedVolumes: 1, listedServers: 2},
		{Project: "lab"}:             {unprotectedVolumes: 1, unprotectedServers: 0, listedVolumes: 1, listedServers: 0},
		{Cause: "vtpm"}:              {unprotectedVolumes: 2, unprotectedServers: 3, listedVolumes: 0, listedServers: 1},
		{Search: "CACH"}:             {unprotectedVolumes: 2, unprotectedServers: 3, listedVolumes: 1, listedServers: 1},
	} {
		p := must(c.Protection(t.Context(), q, time.Minute))
		got := totals{
			unprotectedVolumes: p.VolumeCounts.Unprotected,
			unprotectedServers: p.ServerCounts.Unprotected,
			listedVolumes:      len(p.Volumes),
			listedServers:      len(p.Servers),
		}
		if got != want {
			t.Errorf("%+v: got %+v, want %+v", q, got, want)
		}
	}

	n.Do(t, fsm.RequestFailover{ID: "f", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	n.Finish(t, "")
	p = must(c.Protection(t.Context(), client.ProtectionQuery{Search: "web"}, time.Minute))
	wantServers(t, p, map[string]judged{
		"web": {verdict: "unprotected", causes: []string{"not_measured", "old_connection"}},
	})
}

func TestAnInstanceOnADeadComputeHostIsAtRisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, nova := mixedCloud(t)
		nova.Kill("c1")
		<-time.After(5 * time.Minute)
		c := goClient(t, apitest.NewServer(t, n, inSync, func(cfg *api.Config) { cfg.Compute = nova }))
		p := must(c.Protection(t.Context(), client.ProtectionQuery{Search: "web"}, time.Minute))
		wantServers(t, p, map[string]judged{
			"web": {verdict: "unprotected", causes: []string{"host_down", "compute_host_down"}},
		})
		if !strings.Contains(fmt.Sprint(p.Warnings), "1 compute host down: c1") {
			t.Errorf("got the warnings %q", p.Warnings)
		}
	})
}

func TestAServerThatWasNotCheckedIsNeverProtected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, _ := mixedCloud(t)
		for cause, nova := range map[string]instances.Compute{"no_nova": nil, "nova_silent": silentNova{}, "not_in_nova": novatest.New(nil)} {
			c := goClient(t, apitest.NewServer(t, n, inSync, func(cfg *api.Config) { cfg.Compute = nova }))
			p := must(c.Protection(t.Context(), client.ProtectionQuery{}, time.Minute))
			wantServers(t, p, map[string]judged{
				"web":   {verdict: "unknown", causes: []string{cause}},
				"vault": {verdict: "unknown", causes: []string{cause}},
				"cache": {verdict: "unprotected", causes: []string{"unreplicated", cause}},
			})
			p = must(c.Protection(t.Context(), client.ProtectionQuery{Project: "without volumes"}, time.Minute))
			if p.Verdict != client.ProtectionUnknown || p.Causes[0].Code != client.CauseEmptyProject {
				t.Errorf("%s: a project without volumes is %s", cause, p.Verdict)
			}
		}
	})
}

func TestADrillsFindingCountsForItsVolumeAlone(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Drillable(t)
	n.Do(t, volumeOf("torn", "shop", true), volumeOf("sound", "shop", true))
	n.Locate(t)
	n.Do(t, fsm.RequestDrill{ID: "d", Cluster: apitest.ClusterAA, Target: "site-b"})
	n.TestDrill(t, fsm.DrilledVolume{ID: "torn", Problem: "no replica"})
	c := goClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.Replication = func(string) []api.Replication {
			return []api.Replication{{BackendID: "site-b", At: time.Now(), Reachable: true, Healthy: true}, {BackendID: "site-c", At: time.Now()}}
		}
	}))
	got := must(c.VolumeProtections(t.Context(), client.ProtectionQuery{})).Volumes
	if len(got) != 1 || got[0].Cause.Code != "replica_faulty" || got[0].Cause.Detail != "no replica" {
		t.Errorf("got %+v, want only the faulty replica", got)
	}
}

func TestProtectionNamesOnlyTheVolumesThatTheCallerMayList(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, volumeOf("own-disk", apitest.Project, false), volumeOf("secret", "other", false))
	n.Locate(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Authenticator = apitest.EveryRole() }))
	for _, path := range []string{"/v1/protection", "/v1/protection/volumes"} {
		for role, sees := range map[string]bool{"operator": true, "reader": false} {
			got := string(c.With("X-Auth-Token", role).Do(http.MethodGet, path, nil).Body)
			if !strings.Contains(got, "own-disk") || strings.Contains(got, "secret") != sees || strings.Contains(got, "own_only") == sees {
				t.Errorf("%s as %s: %s", path, role, got)
			}
		}
	}
}

func TestMistakesAboutProtectionAreRefusedByName(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t)))
	for _, path := range []string{"?cluster=typo", "?nova_wait=5m", "?nova_wait=soon", "?all=typo", "?limit=-1", "/volumes?marker=typo"} {
		field := path[strings.Index(path, "?")+1 : strings.Index(path, "=")]
		if got := c.Do(http.MethodGet, "/v1/protection"+path, nil); got.Status/100 != 4 || !strings.Contains(string(got.Body), field) {
			t.Errorf("%s: %d %s", path, got.Status, got.Body)
		}
	}
}

func TestOnlyALeaderKnowsThatThereIsNothingToProtect(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		c := goClient(t, apitest.NewServer(t, n))
		for _, want := range []advice.Level{advice.Good, advice.Warn} {
			p := must(c.Protection(t.Context(), client.ProtectionQuery{}, time.Minute))
			if got := advice.Protection(p); got.Level != want || p.VolumeCounts != (client.ProtectionCount{}) {
				t.Errorf("got %+v with %+v, want the level %q", got, p.VolumeCounts, want)
			}
			n.LoseLeader()
			c = c.Stale()
		}
	})
}
