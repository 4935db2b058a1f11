package cli_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// restarting serves the API of a node that restarts after each answer to a write: it then
// drops the next requests.
func restarting(t *testing.T, drops int64) string {
	t.Helper()
	var down, looks atomic.Int64
	says := func(w http.ResponseWriter, status int, body any) {
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body)
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Add(-1) >= 0 {
			panic(http.ErrAbortHandler)
		}
		creating, snapshot := volume, client.Snapshot{ID: "s1", Status: "creating"}
		creating.Status = "creating"
		switch changes := r.Method != http.MethodGet; {
		case changes && r.URL.Path == "/v1/failovers":
			down.Store(drops)
			says(w, http.StatusAccepted, running)
		case changes && r.URL.Path == "/v3/snapshots":
			down.Store(drops)
			says(w, http.StatusAccepted, map[string]any{"snapshot": snapshot})
		case changes:
			down.Store(drops)
			says(w, http.StatusAccepted, map[string]any{"volume": creating})
		case r.URL.Path == "/v1/failovers/f4":
			ended := running
			ended.Phase, ended.Index, ended.Members = client.PhaseDone, 9, nil
			if looks.Add(1) == 1 {
				down.Store(drops)
				ended = running
			}
			says(w, http.StatusOK, ended)
		case strings.HasPrefix(r.URL.Path, "/v3/volumes"):
			says(w, http.StatusOK, map[string]any{"volume": volume, "volumes": []client.Volume{volume}})
		default:
			snapshot.Status = "available"
			says(w, http.StatusOK, map[string]any{"snapshot": snapshot})
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// Commands with --wait survive a restart of the only node that they know. At their timeout
// they say what they were waiting for.
func TestWaitingContinuesThroughARestart(t *testing.T) {
	t.Parallel()
	for command, tc := range map[string]struct{ name string }{
		"failover dev@files site-b -y --wait": {"failover f4"},
		"history failovers watch f4":          {"failover f4"},
		"volume create --size 1 --wait":       {"volume " + volume.ID},
		"volume extend db 2 --wait":           {""},
		"volume snapshot create db --wait":    {"snapshot s1"},
	} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			if code, out, errs := run(t, restarting(t, 5), strings.Fields(command+" --timeout 1m")...); code != term.ExitDone {
				t.Errorf("exit code %d\n%s%s", code, out, errs)
			}
			if tc.name == "" || strings.HasPrefix(command, "history") {
				return
			}
			code, out, errs := run(t, restarting(t, 1<<30), strings.Fields(command+" --timeout 1s")...)
			if code != term.ExitRunning || !strings.Contains(errs, tc.name) {
				t.Errorf("with a node that does not return: exit code %d, want the name %s\n%s%s", code, tc.name, out, errs)
			}
		})
	}
}

func TestWatchOutlastsASlowKeystone(t *testing.T) {
	t.Parallel()
	var probes atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		r := client.Run{ID: "r1", Cluster: "dev@files", Kind: client.KindDrill, Drill: &client.Drill{}, State: client.RunRunning}
		switch {
		case req.URL.Path == "/readyz":
			probes.Add(1)
		case req.URL.Path == "/v1/status":
			<-req.Context().Done()
		case probes.Load() > 1:
			r.State = client.RunDone
			r.Steps = []client.RunStep{{Name: "clean", State: client.StepDone}}
		case req.URL.Query().Has("index"):
			w.WriteHeader(http.StatusServiceUnavailable)
			_ = json.NewEncoder(w).Encode(map[string]string{"code": client.CodeIdentity, "detail": "Keystone is slow."})
			return
		}
		_ = json.NewEncoder(w).Encode(r)
	}))
	defer s.Close()
	code, _, errs := run(t, s.URL, "history", "drills", "watch", "r1")
	if !strings.Contains(errs, "step clean: done") || !strings.Contains(errs, "emergency token") {
		t.Errorf("exit code %d\n%s", code, errs)
	}
}

func TestATimeoutOfARunBlamesNoNode(t *testing.T) {
	t.Parallel()
	for command, kind := range map[string]string{"history runs watch r1": "run", "history drills watch r1": "drill"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			r := client.Run{ID: "r1", Cluster: "dev@files", State: client.RunRunning}
			if kind == "drill" {
				r.Kind, r.Drill = client.KindDrill, &client.Drill{}
			}
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
				if req.URL.Query().Has("index") {
					<-req.Context().Done()
				}
				_ = json.NewEncoder(w).Encode(r)
			}))
			defer s.Close()
			code, _, errs := run(t, s.URL, strings.Fields(command+" --timeout 2s")...)
			want := kind + " r1 continues without this command (--timeout has passed): watch it with lockstep " + command
			if code != term.ExitRunning || !strings.Contains(errs, want) {
				t.Errorf("exit code %d\n%s", code, errs)
			}
		})
	}
}

// After a failover with an unknown outcome no member serves. The command says so, and how to
// end it. Storage that is ahead of the log refuses every failover until it is adopted.
func TestFailedFailoverSaysWhatToDo(t *testing.T) {
	t.Parallel()
	const again, adopt = "to use the primary site again, type: lockstep failover dev@files default", "next: lockstep cluster adopt dev@files"
	for _, tc := range []struct {
		held         bool
		shown        string
		says, silent string
	}{
		{held: true, says: again, silent: adopt},
		{held: true, shown: "site-b 7 1", says: adopt, silent: again},
		{says: "is still active at the primary site", silent: again},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var body any = client.Cluster{Name: "dev@files", ActiveBackendID: "default", Held: tc.held, Shown: tc.shown}
			if strings.HasPrefix(r.URL.Path, "/v1/failovers") {
				body = client.Failover{ID: "f5", Cluster: "dev@files", From: "default", Target: "site-b", Phase: client.PhaseFailed}
			}
			_ = json.NewEncoder(w).Encode(body)
		}))
		code, _, errs := run(t, s.URL, "history", "failovers", "watch", "f5")
		if s.Close(); code != term.ExitError || !strings.Contains(errs, tc.says) || strings.Contains(errs, tc.silent) {
			t.Errorf("%+v: exit code %d\n%s", tc, code, errs)
		}
	}
}

// The site in use may be the one that no member reaches. Its data would be lost if the
// operator adopted another site without knowing that.
func TestAdoptionWarnsOfSitesThatNoMemberReaches(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(client.Cluster{
			Name: "dev@files", Error: "ahead", Shown: "default 7 1", Unreached: []string{"site-b"}, Volumes: 3, Sites: []client.StorageSite{{Volumes: 4}},
		})
	}))
	defer s.Close()
	code, _, errs := run(t, s.URL, "cluster", "adopt", "dev@files", "--yes")
	if code != 0 || !strings.Contains(errs, "warning: no live member has found site-b") || !strings.Contains(errs, "a newer backup") {
		t.Errorf("exit code %d\n%s", code, errs)
	}
}
