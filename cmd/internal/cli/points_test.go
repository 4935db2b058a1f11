package cli_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestATimeSelectsTheLastPointUpToIt(t *testing.T) {
	t.Parallel()
	const path = "/v1/clusters/c/points/i1"
	first := time.Date(2026, 1, 31, 14, 5, 0, 300e6, time.UTC)
	pointAt := func(id string, at time.Time) client.Point {
		return client.Point{ID: id, At: at, Sites: []string{"default"}, Restores: []string{"v1"}}
	}
	kept := pointAt("kept-cccccccc-1", first.Add(time.Minute))
	kept.Kept = true
	renewed := pointAt("bbbbbbbb-1", first.Add(5*time.Hour))
	renewed.TakenAt = first.Add(time.Hour)
	ended := client.Rollback{Set: "i1", KeptAs: "kept-dddddddd-1"}
	selected := map[string]string{
		"2026-01-31T14:05:00Z": "aaaaaaaa-1", "2026-01-31T14:30:00Z": "aaaaaaaa-1", "2026-01-31T15:00:00Z": "aaaaaaaa-1", "2026-01-31T15:10:00Z": "bbbbbbbb-1",
	}
	s := newScreens(t, jsonObject{}, jsonObject{
		"/v1/points": http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			at := strings.Replace(r.URL.Query().Get("at"), ".999Z", "Z", 1) // a time means the end of its second
			_ = json.NewEncoder(w).Encode(client.PointHistories{Subject: "i1", Histories: []client.PointHistory{{
				Cluster: "c", Set: "i1", Site: "default", Selected: selected[at], InGap: at == "2026-01-31T14:30:00Z",
				Points: []client.Point{pointAt("aaaaaaaa-1", first), kept, renewed},
			}}})
		}),
		path + "/rollback": ended,
		path + "/unlock":   jsonObject{},
	})

	s.expect("points list db", 0, map[string]int{"2026-01-31 14:05:00Z": 1, "lockstep points discard i1 kept-cccccccc": 1})
	for typed, want := range map[string]string{
		"2026-01-31T14:05:00Z": "aaaaaaaa", "2026-01-31T15:00": "aaaaaaaa", "2026-01-31T16:10+01:00": "bbbbbbbb", "kept-cccccccc": "kept-cccccccc",
	} {
		s.expect("points restore db --yes "+typed, 0, map[string]int{"recovery point " + want: 1, "points discard i1 kept-dddddddd": 1})
	}
	s.expect("points restore db --yes 2026-01-31T14:04:59", term.ExitRefused, map[string]int{"lockstep points list db": 1})
	s.expect("points restore db --yes 2026-01-31T14:30", term.ExitRefused, map[string]int{"--allow-gap": 1, "has returned": 0})
	s.expect("points restore db --yes --allow-gap 2026-01-31T14:30", 0, map[string]int{"recovery point aaaaaaaa": 1})
	s.expect("points restore db aaaaaaaa", term.ExitUsage, map[string]int{"has returned": 0})
	s.expect("points restore db --yes 2200-01-01T00:00", term.ExitUsage, map[string]int{"in the future": 1})
	s.expect("points restore db --yes 14:05", term.ExitUsage, map[string]int{"must be a time in UTC": 1})
}

func TestARestoreOfAVolumeChangesNoFormerInstance(t *testing.T) {
	t.Parallel()
	point := client.Point{
		ID: "aaaaaaaa-1", At: time.Now().Add(-time.Hour), Sites: []string{"default"},
		Disks: []client.PointDisk{{VolumeID: "stayed"}, {VolumeID: "moved"}}, Restores: []string{"stayed"},
	}
	s := newScreens(t, jsonObject{}, jsonObject{"/v1/points": client.PointHistories{
		Subject: "moved", Histories: []client.PointHistory{{Cluster: "c", Set: "i1", Site: "default", Selected: point.ID, Points: []client.Point{point}}},
	}})
	for _, typed := range []string{"1m", "aaaaaaaa"} {
		s.expect("points restore moved --yes "+typed, term.ExitRefused, map[string]int{"lockstep points copy moved aaaaaaaa --volume moved": 1})
	}
}

func TestAllKeptWritesAreDiscardedWithOneConsent(t *testing.T) {
	t.Parallel()
	const path = "/v1/clusters/c/points"
	kept := client.KeptWrites{Count: 2, Points: []client.KeptPoint{{Set: "i1", ID: "kept-1"}, {Set: "i2", ID: "kept-2"}}}
	var discarded atomic.Int32
	mux := cannedAPI{http.NewServeMux()}
	mux.says(path, http.StatusOK, client.PointStatus{Cluster: "c", Kept: kept})
	mux.says(path+"/i1/kept/kept-1", http.StatusConflict, jsonObject{"code": "conflict", "detail": "it is being copied"})
	mux.HandleFunc("DELETE "+path+"/i2/kept/kept-2", func(w http.ResponseWriter, _ *http.Request) {
		discarded.Add(1)
		w.WriteHeader(http.StatusNoContent)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)

	s := screens{t, server.URL}
	s.expect("points discard --all-in c", term.ExitUsage, nil)
	s.expect("points discard --all-in c --yes", term.ExitRefused, map[string]int{"1 of 2 rollbacks are still kept": 1})
	if got := discarded.Load(); got != 1 {
		t.Errorf("the second point was discarded %d times, want once", got)
	}
}

func TestOnlyAShorterHistoryNeedsConsent(t *testing.T) {
	t.Parallel()
	s := newScreens(t, jsonObject{}, jsonObject{
		"/v1/clusters/c/points": client.PointStatus{Cluster: "c", Policy: client.PointPolicy{History: "168h", Hold: new(true)}},
		"/v1/retention/changes": jsonObject{"changes": []client.DelayedChange{}},
	})
	for flags, code := range map[string]int{
		"--history 8d": 0, "--rate 5": 0, "--history 1d --yes": 0,
		"--history 1d": term.ExitUsage, "--history off": term.ExitUsage, "--hold=false": term.ExitUsage,
	} {
		s.expect("points set c "+flags, code, nil)
	}
}

func TestAFailoverIsWatchedUntilItsVolumesAreUsable(t *testing.T) {
	t.Parallel()
	stuck := client.Rollback{Set: "i2", Remaining: []string{"v"}, Problem: "the pool is full"}
	for name, test := range map[string]struct {
		last   client.Returning
		points client.FailoverPoints
		code   int
		want   map[string]int
	}{
		"all return": {points: client.FailoverPoints{Returned: 2}, want: map[string]int{"2 instances returned to a recovery point": 1}},
		"one is stuck": {
			last: client.Returning{Count: 1, Stuck: 1, Rollbacks: []client.Rollback{stuck}}, points: client.FailoverPoints{Returned: 1, Unfinished: 1},
			code: term.ExitPartly, want: map[string]int{"i2 cannot return": 1, "pool": 1, "(i2)": 1},
		},
		"one lacks its point": {
			points: client.FailoverPoints{Returned: 1, Abandoned: 1, NamedAbandoned: []string{"i2"}},
			code:   term.ExitPartly, want: map[string]int{"(i2)": 1},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var reads atomic.Uint64
			mux := http.NewServeMux()
			mux.HandleFunc("GET /v1/failovers/f1", func(w http.ResponseWriter, _ *http.Request) {
				f := client.Failover{
					ID: "f1", Cluster: "c", From: "default", Target: "site-b", Mode: client.Forced, Phase: client.PhaseDone, Attempt: 1,
					Index: reads.Add(1), Returning: test.last, Recovery: &client.FailoverRecovery{Points: test.points},
				}
				if f.Index < 4 {
					f.Returning = client.Returning{Count: 2}
					f.Recovery.Points = client.FailoverPoints{Unfinished: 2}
				}
				w.Header().Set("Content-Type", "application/json")
				_ = json.NewEncoder(w).Encode(f)
			})
			server := httptest.NewServer(mux)
			t.Cleanup(server.Close)

			test.want["0 of 2 instances back at their recovery points"] = 1
			screens{t, server.URL}.expect("history failovers watch f1", test.code, test.want)
		})
	}
}
