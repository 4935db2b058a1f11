package ui_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const clusterPage = "/ui/clusters/" + apitest.ClusterAA

// cloud returns an operator's browser for a cluster with two servers, one of them blocked.
func cloud(t *testing.T, programs ...fsm.StepOffer) (*apitest.Node, *browser) {
	t.Helper()
	n := apitest.NewNode(t)
	n.Offer(t, programs...)
	nova := novatest.New(func(cmd fsm.Command) error { n.Do(t, cmd); return nil }, "c1", "c2")
	for _, name := range []string{"web", "db"} {
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: name, ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true}})
		n.Locate(t)
		if err := nova.Add(instances.Server{ID: "id-" + name, Name: name, Host: "c1", State: instances.Active, Volumes: []string{name}, TPM: name == "db"}); err != nil {
			t.Fatal(err)
		}
	}
	b := newBrowser(t, apitest.NewServer(t, n, func(c *api.Config) { c.Authenticator, c.Compute = apitest.EveryRole(), nova }).Handler())
	b.open("/ui/login", url.Values{"token": {auth.RoleOperator}})
	return n, b
}

func lastRun(n *apitest.Node) fsm.Run {
	r, _ := n.Known().LastRun(apitest.ClusterAA)
	return r
}

func wantNoText(t *testing.T, a apitest.Answer, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if a.Status != http.StatusOK || bytes.Contains(a.Body, []byte(text)) {
			t.Errorf("want a page without %q, got %d:\n%s", text, a.Status, a.Body)
		}
	}
}

func TestServersFollowFromThePage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, b := cloud(t)
		wantText(t, b.open(clusterPage+"/failover?mode=forced", nil), `name="servers" checked`, `name="enable" checked`, "1 of 2 instances would be recovered", "id-db")
		wantNoText(t, b.open(clusterPage+"/failover?mode=forced&chosen=yes", nil), "id-db")
		wantText(t, b.open(clusterPage+"/servers?mode=forced&lost_hosts=c9", nil), "a failover to site-b", `"c9" is not a compute host`)

		wantText(t, b.open(clusterPage+"/failover", url.Values{"target": {"site-b"}, "mode": {"planned"}, "servers": {"on"}, "leave": {"db"}}), "Not confirmed")
		form := b.fill(clusterPage+"/failover", "target=site-b&mode=forced&servers=on&lost_hosts=+c1,+c2,&leave=my+db")
		wantText(t, b.open(clusterPage+"/failover", form), "Not confirmed", `value="c1, c2"`, `name="enable">`)
		form.Set("confirm", apitest.ClusterAA)
		page := b.open(clusterPage+"/failover", form).Header.Get("Location")
		r := lastRun(n)
		if want := (fsm.RunOptions{Servers: true, LostHosts: []string{"c1", "c2"}, Leave: []string{"my db"}}); page != "/ui/runs/"+r.ID || !reflect.DeepEqual(r.Options, want) {
			t.Fatalf("got %+v at %q, want %+v", r.Options, page, want)
		}
		n.Finish(t, fsm.OldSiteClosed)
		all := []fsm.RunServer{{ID: "z", Name: "z\u202e", Host: "c1", State: fsm.ServerBlocked, Problem: "it is locked"}}
		for i := range 201 {
			all = append(all, fsm.RunServer{ID: fmt.Sprint(i), Name: "web", Host: "c1", NewHost: "c3", Way: fsm.WayEvacuate, Running: true, State: fsm.ServerFollowed})
		}
		list := n.ClaimStep(t)
		n.Do(t, fsm.ReportServers{Task: list, Servers: all[:100]}, fsm.ReportServers{Task: list, Servers: all[100:]}, fsm.EndStep{Task: list})
		n.Do(t, fsm.EndStep{Task: n.ClaimStep(t)})
		wantText(t, b.open(page, nil), "has stopped at step move", "201 followed, 1 blocked", `z\u202e`, "it is locked", "runs on c3", "And 2 more")
		wantText(t, b.open(page, nil), "Problems by cause", "1 instance blocked")
		wantText(t, b.open("/ui/attachments", nil), clusterPage+"/servers")
		for _, path := range []string{"/ui", clusterPage, "/ui/failovers/" + r.ID} {
			wantText(t, b.open(path, nil), `href="`+page+`"`)
		}
		wantText(t, newBrowser(t, apitest.NewServer(t, n).Handler()).open("/metrics", nil),
			`lockstep_run{cluster="`+r.Cluster+`",state="stopped"} 1`, `lockstep_run_servers{cluster="`+r.Cluster+`",state="followed"} 201`)

		form = b.fill(clusterPage+"/servers", "leave=db")
		wantText(t, b.open(clusterPage+"/servers", form), "Not confirmed", `value="db"`)
		form.Set("confirm", apitest.ClusterAA)
		for range 2 {
			got := b.open(clusterPage+"/servers", form)
			if r := lastRun(n); r.Kind != fsm.RunFollow || len(r.Options.Leave) != 1 || got.Header.Get("Location") != "/ui/runs/"+r.ID {
				t.Errorf("got the run %+v, and %d %s", r, got.Status, got.Body)
			}
		}
	})
}

func TestARunIsSteeredFromThePage(t *testing.T) {
	t.Parallel()
	n, b := cloud(t, fsm.StepOffer{Name: "flush", Kind: fsm.StepBefore}, fsm.StepOffer{Name: "mail", Kind: fsm.StepBefore})
	n.Do(t, fsm.RequestFailover{ID: "r1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Planned, Attached: true})
	const page = "/ui/runs/r1"
	wantNoText(t, b.open(page, nil), "/retry")
	wantText(t, b.open("/ui/failovers/r1", nil), `href="`+page+`"`)
	n.Do(t, fsm.EndStep{Task: n.ClaimStep(t), Failed: true, Message: "disk full"})
	apitest.WantStatus(t, b.open(page+"/retry", url.Values{}), http.StatusSeeOther)
	n.FailStep(t)
	shown := b.open(page, nil)
	wantText(t, shown, "attempt 1 on vol1@aa: failed", "disk full", "no luck", "Skip flush")

	reader := newBrowser(t, b.h)
	reader.open("/ui/login", url.Values{"token": {auth.RoleReader}})
	wantNoText(t, reader.open(page, nil), `action="`+page)

	skip := url.Values{"index": {string(regexp.MustCompile(`name="index" value="(\d+)"`).FindSubmatch(shown.Body)[1])}}
	apitest.WantStatus(t, b.open(page+"/skip", skip), http.StatusSeeOther)
	n.FailStep(t)
	apitest.WantStatus(t, b.open(page+"/skip", skip), http.StatusConflict) // it would skip mail, and fail over
	apitest.WantStatus(t, b.open(page+"/cancel", url.Values{}), http.StatusSeeOther)
	wantText(t, b.open(page, nil), "was cancelled", "Cancelled by operator")
}

type hangingNova struct{ instances.Compute }

func (hangingNova) Hosts(ctx context.Context) ([]instances.Host, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestTheFormHasItsChecksWhileNovaHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, _ := cloud(t)
		b := newBrowser(t, apitest.NewServer(t, n, func(c *api.Config) { c.Compute = hangingNova{} }).Handler())
		wantText(t, b.open(clusterPage+"/failover?mode=forced", nil), "<b>quorum</b>", "This plan lacks the instances")
		wantText(t, b.open(clusterPage+"/servers", nil), "check Nova")
	})
}

func TestTheFormWaitsForASlowPlannedPreflight(t *testing.T) {
	t.Parallel()
	for _, query := range []string{"", "&servers=on"} {
		synctest.Test(t, func(t *testing.T) {
			n, _ := cloud(t)
			b := newBrowser(t, apitest.NewServer(t, n, func(c *api.Config) {
				c.RequestTimeout = 0 // the default
				c.Reaches = func(ctx context.Context, _, _, _ string) error {
					select {
					case <-time.After(15 * time.Second):
						return errors.New("the late answer")
					case <-ctx.Done():
						return ctx.Err()
					}
				}
			}).Handler())
			wantText(t, b.open(clusterPage+"/failover?mode=planned&chosen=1"+query, nil), "<b>quorum</b>", "the late answer")
		})
	}
}
