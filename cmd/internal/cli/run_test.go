package cli_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// runOf returns a run with steps such as "move:failed", and a server in each given state.
func runOf(state, steps string, servers ...string) client.Run {
	r := client.Run{
		ID: "f1", Failover: "f1", Cluster: "dev@files", Kind: client.KindFailover, State: state, Target: "site-b", Mode: client.Forced,
		Asked: client.RunOptions{Servers: true}, RequestedAt: at, Counts: map[string]int{},
	}
	for step := range strings.FieldsSeq(steps) {
		stage, outcome, _ := strings.Cut(step, ":")
		r.Steps = append(r.Steps, client.RunStep{Name: stage, Stage: stage, State: outcome, Executor: "node2@files", StartedAt: at, FinishedAt: at.Add(time.Second)})
	}
	for i, outcome := range servers {
		s := client.RunServer{ID: fmt.Sprint("s", i), Name: fmt.Sprint("web", i), Host: "compute1", State: outcome, Running: true, Way: "shelve"}
		if outcome == client.ServerBlocked {
			s.Name, s.Way, s.Problem, r.Error = s.Name+"\x1b[2J\n", "", "its host compute1 is down", "not all servers have followed"
		}
		r.Servers = append(r.Servers, s)
		r.Counts[outcome]++
	}
	return r
}

// nodeWithRun serves a cluster with one run. The channel gets each request for a change.
func nodeWithRun(t *testing.T, r client.Run) (string, chan string) {
	t.Helper()
	f, cl := done, atDefault("dev@files", "site-b")
	f.Run, f.Members, cl.Run = r.ID, nil, &r
	if r.Steps[0].Stage != client.StageFailover {
		f.Phase = client.PhasePreparing
	}
	memory := []client.ServerNote{{Message: "it boots again"}}
	plan := client.ServerPlan{Cluster: cl.Name, Target: "site-b", Mode: client.Planned, DownHosts: []string{"compute1"}, Servers: []client.PlannedServer{
		{ID: "s0", Name: "db", Host: "compute2", Status: "ACTIVE", Priority: 10, Outlook: client.ServerFollows, Way: "shelve", Losses: memory},
		{ID: "s1", Name: "web", Host: "compute2", Status: "ACTIVE", Outlook: client.ServerFollows, Way: "migrate", Losses: memory},
		{ID: "s2", Name: "x\x1b[2J", Host: "compute1", Status: "ACTIVE", Outlook: client.ServerBlocked, Obstacles: []client.ServerNote{{Message: "its host is down"}}},
	}}
	mux, changes := http.NewServeMux(), make(chan string, 16)
	for pattern, answer := range map[string]any{
		"POST /v1/failovers": f, "GET /v1/failovers/f1": f, "GET /v1/servers/plan": plan,
		"POST /v1/runs": r, "GET /v1/runs/f1": r, "POST /v1/runs/f1/{verb}": r, "GET /v1/runs": map[string]any{"runs": []client.Run{r}},
		"GET /v1/clusters/dev@files": cl, "GET /v1/clusters": map[string]any{"clusters": []client.Cluster{cl}},
		"GET /v1/status": client.Status{Leader: "node1"}, "GET /v1/peers": map[string]any{"peers": []client.Peer{}},
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, req *http.Request) {
			if body, _ := io.ReadAll(req.Body); req.Method == http.MethodPost && !req.URL.Query().Has("dry_run") {
				changes <- req.URL.Path + " " + string(body)
			}
			_ = json.NewEncoder(w).Encode(answer)
		})
	}
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL, changes
}

func TestTheExitCodeCoversTheWholeRun(t *testing.T) {
	t.Parallel()
	for _, try := range []struct {
		run  client.Run
		code int
	}{
		{runOf("done", "failover:done move:done", "followed", "left", "current"), term.ExitDone},
		{runOf("done", "failover:done move:skipped", "followed", "blocked"), term.ExitPartly},
		{runOf("done", "failover:done list:skipped move:skipped"), term.ExitPartly},
		{runOf("stopped", "failover:done after:failed"), term.ExitPartly},
		{runOf("stopped", "before:failed failover:waiting"), term.ExitError},
		{runOf("failed", "stop:done failover:failed start:done", "restarted"), term.ExitError},
		{runOf("cancelled", "stop:failed failover:cancelled"), term.ExitError},
		{runOf("superseded", "failover:done move:cancelled"), term.ExitError},
	} {
		addr, _ := nodeWithRun(t, try.run)
		for _, line := range []string{"failover dev@files -y --wait", "failback dev@files --instances --wait", "failover --site default --instances -y --wait", "history runs watch latest"} {
			if code, stdout, stderr := run(t, addr, strings.Fields(line)...); code != try.code {
				t.Errorf("%s: exit code %d, want %d\n%s%s", line, code, try.code, stdout, stderr)
			}
		}
	}
}

func TestCommandsAskForWhatWasTypedAndConfirmed(t *testing.T) {
	t.Parallel()
	ended, stopped, unswitched := runOf("done", "failover:done"), runOf("stopped", "failover:done after:failed"), runOf("stopped", "before:failed failover:waiting")
	for _, try := range []struct {
		run              client.Run
		line, asks, says string // asks is empty if nothing may change
		code             int
	}{
		{ended, "failover dev@files -y --instances --enable --lost-host a,b --lost-host c --leave s -o json", `"servers":true,"enable":true,"lost_hosts":["a","b","c"],"leave":["s"]`, `"steps"`, 0},
		{ended, "failover dev@files -y --wait -o json", "/v1/failovers", `"phase": "done"`, 0},
		{ended, "failover dev@files -y --lost-host a", "", "need --instances", term.ExitUsage},
		{ended, "instances recover dev@files", "", "needs --yes", term.ExitUsage},
		{ended, "instances recover dev@files -y --lost-host a --leave s", `"lost_hosts":["a"],"leave":["s"]`, "finished in", 0},
		{stopped, "status", "", "next: fix the cause, then try again: lockstep history runs retry f1 --wait", 0},
		{runOf("running", "failover:done move:running"), "status", "", "is at step move\nnext: lockstep history runs watch f1", 0},
		{stopped, "history runs retry f1", "/f1/retry", "", 0},
		{stopped, "history runs skip f1", "", "needs --yes", term.ExitUsage},
		{stopped, "history runs skip f1 -y", "/f1/skip", "", 0},
		{stopped, "history runs cancel f1", "", "needs --yes", term.ExitUsage},
		{stopped, "history runs cancel latest -y", "", "needs the id", term.ExitUsage},
		{runOf("cancelled", "stop:failed failover:cancelled", "restarted"), "history runs cancel f1 -y --wait", "/f1/cancel", "was cancelled", 0},
		{runOf("cancelled", "stop:failed failover:cancelled", "stopped"), "history runs cancel f1 -y --wait", "/f1/cancel", "1 instance may not work", term.ExitError},
		{unswitched, "history failovers watch f1", "", "without a switch to site-b", term.ExitError},
		{stopped, "failover --site default -y --instances --wait", "", "lockstep history runs show f1", term.ExitPartly},
		{runOf("running", "failover:done move:running"), "failover --site default -y --instances --hosts-off", "", "keeps its own flags", 0},
		{stopped, "failover --site default -y", "", "only shows why; to try again: lockstep history runs retry f1", 0},
		{ended, "failback --site default", "", "must be the site to leave", term.ExitUsage},
		{ended, "failover --site site-b -y --enable", "", "--enable has had no effect", 0},
		{unswitched, "failover --site default -y --instances --lost-host a", `"servers":true,"lost_hosts":["a"]`, "lockstep history runs watch f1", 0},
	} {
		addr, changes := nodeWithRun(t, try.run)
		code, stdout, stderr := run(t, addr, strings.Fields(try.line)...)
		asked := ""
		for len(changes) > 0 {
			asked += <-changes
		}
		if code != try.code || !strings.Contains(asked, try.asks) || try.asks == "" && asked != "" || !strings.Contains(stdout+stderr, try.says) {
			t.Errorf("%s: exit code %d after the request %q; want %d, %q and %q\n%s%s", try.line, code, asked, try.code, try.asks, try.says, stdout, stderr)
		}
	}
}

func TestGoldenScreensOfAStoppedRun(t *testing.T) {
	t.Parallel()
	r := runOf("stopped", "failover:done list:done move:failed", "followed", "blocked", "blocked", "left")
	r.Asked.Leave = []string{"web3", "it's $(mine)"}
	addr, _ := nodeWithRun(t, r)
	for _, line := range []string{"history runs list", "history runs show f1", "history runs watch f1", "instances list dev@files site-b"} {
		_, stdout, stderr := run(t, addr, strings.Fields(line)...)
		golden(t, line, stdout+progressOnly(stderr))
	}
}
