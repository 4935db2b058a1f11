package ui_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
)

const (
	siteForm   = "/ui/sites/default/failover"
	forcedSite = "confirm=default&mode=forced&target=site-b"
)

// pools returns a node with further clusters at the site default.
func pools(t *testing.T, count int) *apitest.Node {
	t.Helper()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	for i := range count {
		n.Do(t, fsm.RegisterService{Host: fmt.Sprint("vol1@pool", i), Node: "vol1", Cluster: fmt.Sprint("prod@pool", i), Targets: []string{"site-b"}})
	}
	return n
}

// The browser hangs up after the first request, while most clusters still wait for their turn.
func TestAClosedTabLeavesNoSiteHalfRequested(t *testing.T) {
	t.Parallel()
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	tab, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	n, hangUp := pools(t, 28), sync.OnceFunc(func() { _ = tab.Close(); stop() })
	s := apitest.NewServer(t, n, func(c *api.Config) { c.Audit = func(api.Decision) { hangUp() } })
	body, before := newBrowser(t, s.Handler()).fill(siteForm+"?mode=forced", forcedSite).Encode(), n.Count()
	if _, err := fmt.Fprintf(tab, "POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", siteForm, len(body), body); err != nil {
		t.Fatal(err)
	}
	if err := s.Serve(ctx, connlimit.New(l, connlimit.Config{Total: 8, PerAddress: 8, Unproven: 8})); err != nil { // waits for the handler
		t.Fatal(err)
	}
	if got := n.Count() - before; got != 30 {
		t.Errorf("%d of 30 failovers were requested", got)
	}
}

func TestG20_ABrowserThatHasLeftRequestsNoSite(t *testing.T) {
	t.Parallel()
	n := pools(t, 0)
	b := newBrowser(t, apitest.NewServer(t, n).Handler())
	body, before, w := b.fill(siteForm, forcedSite).Encode(), n.Count(), httptest.NewRecorder()
	ctx, leave := context.WithCancel(t.Context())
	leave()
	b.h.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodPost, siteForm, strings.NewReader(body)))
	if w.Code != http.StatusRequestTimeout || n.Count() != before {
		t.Errorf("status %d, and %d commands", w.Code, n.Count()-before)
	}
}

func TestAnOldFormOfASiteMovesNothing(t *testing.T) {
	t.Parallel()
	n := pools(t, 0)
	b := newBrowser(t, apitest.NewServer(t, n).Handler())
	form := b.fill(siteForm, forcedSite)
	failOver(t, n, "away", "site-b")
	wantText(t, b.open("/ui/sites/default", nil), "1 of 2 clusters has left the primary site.", "solo@bb still uses the primary site.", siteForm)
	failOver(t, n, "back", "default")
	wantText(t, b.open(siteForm, form), apitest.ClusterAA+" is not as the plan showed it")
	if f, begun := n.Failover(); begun {
		t.Errorf("%+v has begun", f)
	}

	form = b.fill(siteForm, forcedSite+"&except=solo@bb")
	b.submit(siteForm, form)
	f, _ := n.Failover()
	n.Do(t, fsm.AbortFailover{ID: f.ID})
	wantText(t, b.submit(siteForm, form), "0 of 2 clusters have left", "was aborted")
}

func TestARefusedClusterHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	b := newBrowser(t, apitest.NewServer(t, pools(t, 2)).Handler())
	if plan := string(b.open(siteForm+"?target=site-c", nil).Body); strings.Count(plan, "it has no site site-c") != 1 {
		t.Errorf("want the cause of three refusals once: %s", plan)
	}
	page := b.open(siteForm, b.fill(siteForm, "confirm=default&mode=forced&target=site-c"))
	wantText(t, page, "Begun: 1 of 4 failovers.", "prod@pool0, prod@pool1, solo@bb: it has no site site-c", "is draining already")
}

func TestTheServersOfASiteFollow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, b := cloud(t)
		const asked = "mode=forced&target=site-b&except=solo@bb"
		first := b.open(siteForm+"?"+asked, nil)
		wantText(t, first, `name="servers" checked`, `name="enable" checked`, `name="hosts_off">`, "1 of 2 instances would be recovered")
		wantText(t, b.open(siteForm+"?chosen&servers&hosts_off&"+asked, nil), "must be powered off, or their instances run twice")
		wantText(t, b.submit(siteForm, b.fill(siteForm, asked+"&confirm=default&servers&enable&lost_hosts=c1")), "is leaving the primary site")
		if o := lastRun(n).Options; !o.Servers || !o.Enable || len(o.LostHosts) != 1 {
			t.Errorf("the run has the options %+v", o)
		}
	})
}

func TestTheFormOfASiteNeedsNoLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := pools(t, 0)
		n.LoseLeader()
		b := newBrowser(t, apitest.NewServer(t, n).Handler())
		page := b.open(siteForm, b.fill(siteForm, forcedSite+"&reason=fire"))
		apitest.WantStatus(t, page, http.StatusServiceUnavailable)
		wantText(t, page, "No leader", `value="fire"`, "unchecked")
	})
}
