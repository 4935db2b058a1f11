package cli_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestADrillShowsItsTwinsAndWarnings(t *testing.T) {
	t.Parallel()
	r := runOf("done", "copy:done forecast:done boot:done clean:done")
	r.Drill = &client.Drill{
		Passed: true, Tested: 2, Drillable: 435, Warnings: []string{"the fence cannot start: mend it"}, Boot: &client.DrillBoot{Expect: "a,b"},
		Twins: []client.Twin{{ID: "t1", Name: "db", Host: "compute3", State: client.TwinReady, StartedAfter: "4s", ReadyAfter: "31s"}},
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		var answer any = r
		const want = `"boot":{"servers":["db","web"],"network":"n","expect":"a,b","timeout":"1m"}`
		if body, _ := io.ReadAll(req.Body); req.Method == http.MethodPost && !strings.Contains(string(body), want) {
			t.Errorf("it asks for %s", body)
		}
		if req.Method == http.MethodGet && req.URL.Path == "/v1/drills" {
			drills := []client.Run{r}
			if strings.HasPrefix(req.URL.Query().Get("since"), "299") { // centuries ahead, in any time zone
				drills = nil
			}
			answer = map[string]any{"drills": drills}
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	defer s.Close()
	for line, wants := range map[string][]string{
		"drill dev@files -y --wait --boot db,web --boot-network n --boot-expect a,b --boot-timeout 1m": {
			"t1 db compute3 ready 4s 31s", "Warning: the fence cannot start: mend it", "2 of 435 volumes, but the fence cannot start: mend it.", "All test instances, copies",
		},
		"drill dev@files -y --boot-expect a":                          {"name one with --boot"},
		"history drills export --cluster dev@files":                   {"# Drills of dev@files", "1 passed", "| passed with warnings | 2 of 435 |"},
		"history drills export --since 2999-01-01 --until 2999-01-01": {"from 2999-01-01 until 2999-01-01", "No drill of this period"},
		"history drills export latest --since 2026-01-01":             {"name either a DRILL"},
		"history drills list --since May":                             {"must be a day such as"},
		"history drills list --since 2026-02-01 --until 2026-01-31":   {"must not be before --since"},
		"history drills list":                                         {"passed with warnings", "the fence cannot start"},
	} {
		_, stdout, stderr := run(t, s.URL, strings.Fields(line)...)
		for _, want := range wants {
			if !strings.Contains(strings.Join(strings.Fields(stdout+stderr), " "), want) {
				t.Errorf("%s lacks %q:\n%s%s", line, want, stdout, stderr)
			}
		}
	}
}

func TestTheCancellationOfADrillIsConfirmed(t *testing.T) {
	t.Parallel()
	r := runOf("running", "copy:done keep:running clean:pending")
	r.Kind = client.KindDrill
	r.Drill = &client.Drill{Passed: true}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		var answer any = r
		if req.URL.Path == "/v1/drills" {
			answer = client.DrillPage{Drills: []client.Run{r}}
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	defer s.Close()
	code, stdout, stderr := run(t, s.URL, "history", "drills", "cancel", r.ID, "--yes")
	if code != 0 || !strings.HasPrefix(stdout, "cancelled drill "+r.ID) {
		t.Errorf("got the exit code %d, and %s%s", code, stdout, stderr)
	}
}

func TestOnlyTheTableOfDrillsIsCutUnasked(t *testing.T) {
	t.Parallel()
	r := runOf("done", "copy:done clean:done")
	r.Drill = &client.Drill{Passed: true}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(client.DrillPage{Drills: slices.Repeat([]client.Run{r}, 60)})
	}))
	defer s.Close()
	for flags, want := range map[string]int{"": 50, "-o json": 60, "--limit 60": 60, "-o json --limit 2": 2} {
		_, stdout, stderr := run(t, s.URL, strings.Fields("history drills list "+flags)...)
		if got := strings.Count(stdout, "passed"); got != want || strings.Contains(stderr, "older drills") != (want < 60) {
			t.Errorf("%q: got %d drills and %q, want %d", flags, got, stderr, want)
		}
	}
}
