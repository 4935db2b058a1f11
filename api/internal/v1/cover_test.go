package v1_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/servers"
	"github.com/lockstep-storage/lockstep/api/servers/novatest"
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
		s := servers.Server{ID: name, Name: name, Project: "shop", Host: "c1", State: servers.Active, Locked: name == "vault", TPM: name == "vault"}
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

func wantServers(t *testing.T, p client.Protection, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	for _, s := range p.Servers {
		got[s.ID] += s.Verdict
		for _, c := range s.Causes {
			got[s.ID] += " " + c.Code
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("got the servers %q, want %q", got, want)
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
	wantServers(t, p, map[string]string{"web": "protected", "cache": "unprotected unreplicated", "vault": "unprotected vtpm", "bare": "unprotected no_volumes"})
	want := advice.Sentence{Level: advice.Bad, Text: "2 volumes and 3 instances are not protected.", More: "2 volumes and 1 instance are protected. 1 volume is without data."}
	if got := advice.Protection(p); got != want || len(p.Volumes) != 5 {
		t.Errorf("got %+v and %d volumes, want %+v and 5", got, len(p.Volumes), want)
	}
	if first := p.Causes[0]; first.Volumes != 1 || first.Servers != 1 || !strings.Contains(first.Remedy, "--type") || p.Causes[1].Code != "no_target" {
		t.Errorf("got the causes %+v", p.Causes)
	}
	for q, want := range map[client.ProtectionQuery]string{
		{Cluster: apitest.ClusterAA}: "1 2, 1 2", {Project: "lab"}: "1 0, 1 0", {Cause: "vtpm"}: "2 3, 0 1", {Search: "CACH"}: "2 3, 1 1",
	} {
		p := must(c.Protection(t.Context(), q, time.Minute))
		if got := fmt.Sprintf("%d %d, %d %d", p.VolumeCounts.Unprotected, p.ServerCounts.Unprotected, len(p.Volumes), len(p.Servers)); got != want {
			t.Errorf("%+v: counted and listed %s, want %s", q, got, want)
		}
	}
	n.Do(t, fsm.RequestFailover{ID: "f", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	n.Finish(t, "")
	wantServers(t, must(c.Protection(t.Context(), client.ProtectionQuery{Search: "web"}, time.Minute)), map[string]string{"web": "unprotected not_measured old_connection"})
}

func TestAnInstanceOnADeadComputeHostIsAtRisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, nova := mixedCloud(t)
		nova.Kill("c1")
		<-time.After(5 * time.Minute)
		c := goClient(t, apitest.NewServer(t, n, inSync, func(cfg *api.Config) { cfg.Compute = nova }))
		p := must(c.Protection(t.Context(), client.ProtectionQuery{Search: "web"}, time.Minute))
		wantServers(t, p, map[string]string{"web": "unprotected host_down compute_host_down"})
		if !strings.Contains(fmt.Sprint(p.Warnings), "1 compute host down: c1") {
			t.Errorf("got the warnings %q", p.Warnings)
		}
	})
}

func TestAServerThatWasNotCheckedIsNeverProtected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, _ := mixedCloud(t)
		for cause, nova := range map[string]servers.Compute{"no_nova": nil, "nova_silent": silentNova{}, "not_in_nova": novatest.New(nil)} {
			c := goClient(t, apitest.NewServer(t, n, inSync, func(cfg *api.Config) { cfg.Compute = nova }))
			p := must(c.Protection(t.Context(), client.ProtectionQuery{}, time.Minute))
			wantServers(t, p, map[string]string{"web": "unknown " + cause, "vault": "unknown " + cause, "cache": "unprotected unreplicated " + cause})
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
		for _, want := range []string{"There are no volumes to protect.", "It is unknown whether anything is protected."} {
			if got := advice.Protection(must(c.Protection(t.Context(), client.ProtectionQuery{}, time.Minute))); got.Text != want {
				t.Errorf("got %+v, want %q", got, want)
			}
			n.LoseLeader()
			c = c.Stale()
		}
	})
}
