package v1_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// withNova returns a node with two servers on the host c1. Only the volume of web is replicated.
func withNova(t *testing.T) (*apitest.Node, *api.Server) {
	t.Helper()
	n := apitest.NewNode(t)
	n.Offer(t)
	nova := novatest.New(func(cmd fsm.Command) error { n.Do(t, cmd); return nil }, "c1", "c2")
	for _, name := range []string{"cache", "web"} {
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: name, ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: name == "web"}})
		n.Locate(t)
		if err := nova.Add(instances.Server{ID: name + "-id", Name: name, Host: "c1", State: instances.Active, Volumes: []string{name}}); err != nil {
			t.Fatal(err)
		}
	}
	return n, apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Compute = nova })
}

func TestPlanAndRequestAgreeAboutServers(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ mode, leave, result, says string }{
		{client.Planned, "", "failed", "--leave cache-id"},
		{client.Planned, "cash", "failed", `"cash"`},
		{client.Planned, "cache", "warning", "may lose writes"},
		{client.Forced, "", "warning", `"cache" cannot be recovered`},
	} {
		n, s := withNova(t)
		c, r := goClient(t, s), toSiteB(tt.mode, client.RunOptions{Servers: true, Leave: strings.Fields(tt.leave)})
		p := must(c.PlanRun(t.Context(), r))
		if got := p.Checks[len(p.Checks)-1]; got.Result != tt.result || got.Value != "1 of 2 recoverable" || !strings.Contains(got.Message, tt.says) || len(p.Servers.Servers) != 2 {
			t.Errorf("%v: got the check %+v", tt, got)
		}
		r.PlanVersion = p.Version
		_, err := c.RequestRun(t.Context(), r, "")
		if _, open := n.Known().OpenRun(apitest.ClusterAA); open != p.Possible || open != (err == nil) || open == (tt.result == "failed") {
			t.Errorf("%v: possible %t, run open %t, error %v", tt, p.Possible, open, err)
		}
	}
}

func TestAnInstanceThatIsLeftBehindByNameNeedsConsent(t *testing.T) {
	t.Parallel()
	n, s := withNova(t)
	c := goClient(t, s)
	r := toSiteB(client.Planned, client.RunOptions{Servers: true, Leave: []string{"cache", "web"}})
	if p := must(c.PlanRun(t.Context(), r)); p.Possible || p.AttachedClients != 1 {
		t.Errorf("the plan is possible: %t, with %d attached clients", p.Possible, p.AttachedClients)
	}
	_, err := c.RequestRun(t.Context(), r, "")
	if _, open := n.Known().OpenRun(apitest.ClusterAA); open || !strings.Contains(fmt.Sprint(err), "--allow-attached") {
		t.Errorf("without consent: run open %t, error %v", open, err)
	}

	r.AllowAttached = true
	if _, err := c.RequestRun(t.Context(), r, ""); err != nil {
		t.Errorf("with consent: %v", err)
	}
}

// silentNova never answers.
type silentNova struct{ instances.Compute }

func (silentNova) Hosts(ctx context.Context) ([]instances.Host, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestOnlyAPlannedFailoverNeedsNova(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		n.Offer(t)
		c := goClient(t, apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Compute = silentNova{novatest.New(nil)} }))
		if _, err := c.PlanServers(t.Context(), client.FollowRequest{Cluster: apitest.ClusterAA}, "", ""); refusalIn(err).Code != client.CodeNova || client.Passing(err) {
			t.Errorf("plan: got %v, want a lasting error about Nova", err)
		}
		r := toSiteB(client.Planned, client.RunOptions{Servers: true})
		if _, err := c.RequestRun(t.Context(), r, ""); !refusesField(err, client.CodeConflict, "servers", "true") {
			t.Errorf("planned: got %v, want a refusal", err)
		}
		r.Mode, r.LostHosts = client.Forced, []string{"c1"}
		r.PlanVersion = must(c.PlanRun(t.Context(), r)).Version
		began := time.Now()
		if f, err := c.RequestRun(t.Context(), r, ""); f.Phase != client.PhaseDraining || time.Since(began) > 0 {
			t.Errorf("forced: got %q and %v after %s, want it draining at once", f.Phase, err, time.Since(began))
		}
	})
}

func TestThePlanOfServersAnswersItsQuestion(t *testing.T) {
	t.Parallel()
	n, s := withNova(t)
	c := goClient(t, s)
	want := func(target, lost, outlook string) {
		t.Helper()
		p := must(c.PlanServers(t.Context(), client.FollowRequest{Cluster: apitest.ClusterAA, LostHosts: strings.Fields(lost)}, target, ""))
		if web := p.Servers[1]; web.Outlook+" "+web.Way != outlook {
			t.Errorf("to %q without %q: got %+v, want %q", target, lost, web, outlook)
		}
	}
	want("", "", "current ")
	want("site-b", "c1", "follows evacuate")
	id := must(c.RequestRun(t.Context(), toSiteB(client.Forced, client.RunOptions{Enable: true}), "")).Run
	want("site-b", "", "follows shelve") // although a second failover would be refused
	n.Finish(t, "")
	want("", "", "follows shelve")
	got := apitest.NewClient(t, s).Do(http.MethodGet, "/v1/clusters/mycluster@aa?outlook=true", nil)
	if got.At(t, "stale_attachments") != 1.0 || got.At(t, "run", "id") != id || got.At(t, "nova") != true || got.At(t, "previous_site") != "default" {
		t.Errorf("got %s, want Nova, the run and one stale attachment", got.Body)
	}
}

func TestMistakesAboutServersAreRefusedByName(t *testing.T) {
	t.Parallel()
	_, s := withNova(t)
	c := apitest.NewClient(t, s)
	for _, tt := range []struct {
		request string
		body    any
		status  int
	}{
		{"GET /v1/servers/plan?cluster=typo", nil, 404},
		{"GET /v1/servers/plan?cluster=mycluster@aa&backend_id=typo", nil, 400},
		{"GET /v1/servers/plan?cluster=mycluster@aa&backend_id=site-b&mode=typo", nil, 400},
		{"GET /v1/servers/plan?cluster=mycluster@aa&hosts_off=typo", nil, 400},
		{"POST /v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "servers": true, "with": []string{"typo"}}, 404},
		{"GET /v1/runs/typo", nil, 404},
		{"POST /v1/runs/typo/retry", nil, 404},
		{"POST /v1/runs", obj{"cluster": "typo"}, 404},
		{"POST /v1/runs", obj{"cluster": apitest.ClusterAA, "lost_hosts": []string{"typo"}}, 400},
		{"POST /v1/runs", obj{"cluster": apitest.ClusterAA, "leave": []string{"typo"}}, 400},
	} {
		method, path, _ := strings.Cut(tt.request, " ")
		if got := c.Do(method, path, tt.body); got.Status != tt.status || !strings.Contains(string(got.Body), "typo") {
			t.Errorf("%v: got %d %s", tt, got.Status, got.Body)
		}
	}
}

// vastNova answers, but never ends its list of servers.
type vastNova struct{ instances.Compute }

func (vastNova) Servers(ctx context.Context, since time.Time) ([]instances.Server, time.Time, error) {
	<-ctx.Done()
	return nil, since, ctx.Err()
}

func TestALongListOfServersIsLeftToTheRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		n.Offer(t)
		c := goClient(t, apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Compute = vastNova{novatest.New(nil)} }))
		r := toSiteB(client.Planned, client.RunOptions{Servers: true})
		began := time.Now()
		if _, err := c.PlanServers(t.Context(), client.FollowRequest{Cluster: apitest.ClusterAA}, "", ""); time.Since(began) != client.ServerListTime {
			t.Errorf("the list has ended after %s with %v", time.Since(began), err)
		}
		checks := must(c.PlanRun(t.Context(), r)).Checks
		if got := checks[len(checks)-1]; got.Result != "warning" || got.Value != "unknown" || !strings.Contains(got.Message, "instances list") {
			t.Errorf("got the check %+v", got)
		}
		if f, err := c.RequestRun(t.Context(), r, ""); f.Phase != client.PhasePreparing {
			t.Errorf("got %q, %v; want a run that lists first", f.Phase, err)
		}
	})
}
