package ui_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	confirmed = "confirm=" + apitest.ClusterAA
	markup    = `"><script>a&b=c</script>`
)

// fill opens a form, and returns its hidden fields together with what a user types.
func (b *browser) fill(path, typed string) url.Values {
	b.t.Helper()
	form := url.Values{}
	for _, m := range regexp.MustCompile(`type="hidden" name="(\w+)" value="([^"]*)"`).FindAllStringSubmatch(string(b.open(path, nil).Body), -1) {
		form.Add(m[1], m[2])
	}
	own, err := url.ParseQuery(typed)
	if err != nil {
		b.t.Fatal(err)
	}
	maps.Copy(form, own)
	return form
}

// submit sends a form that must be accepted, and returns the page to which it leads.
func (b *browser) submit(path string, form url.Values) apitest.Answer {
	b.t.Helper()
	sent := b.open(path, form)
	if sent.Status != http.StatusSeeOther {
		b.t.Fatalf("%s: %d %s", path, sent.Status, sent.Body)
	}
	return b.open(sent.Header.Get("Location"), nil)
}

func setAside(t *testing.T, n *apitest.Node, mark string) {
	t.Helper()
	n.Do(t, fsm.ReportSites{Host: "vol1@aa", Sites: []fsm.SiteReport{{BackendID: "site-c", Identity: "C", Aside: fsm.Aside{Copies: 1, Mark: mark, Note: markup}}}})
}

// returned gives an administrator's browser for a cluster whose site-c has lost writes. Their names look like HTML.
func returned(t *testing.T, change ...func(*api.Config)) (*apitest.Node, *browser) {
	t.Helper()
	n := apitest.NewNode(t)
	n.Drillable(t)
	n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: "db", Name: markup + "\u202e", ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa"}})
	n.Locate(t)
	setAside(t, n, "first")
	b := newBrowser(t, apitest.NewServer(t, n, func(c *api.Config) {
		c.Authenticator, c.LostWrites = apitest.EveryRole(), listing(api.LostCopy{Reference: markup, StorageID: "db", SizeGiB: 1})
		for _, apply := range change {
			apply(c)
		}
	}).Handler())
	b.open("/ui/login", url.Values{"token": {auth.RoleAdmin}})
	return n, b
}

// listing is a driver with one page of copies at site-c, and whose site-b is silent.
func listing(all ...api.LostCopy) func(context.Context, string, string, string, int) ([]api.LostCopy, error) {
	return func(_ context.Context, _, site, after string, _ int) ([]api.LostCopy, error) {
		if site == "site-b" {
			return nil, errors.New("no answer")
		}
		if site != "site-c" || after >= all[len(all)-1].Reference {
			return nil, nil
		}
		return all, nil
	}
}

var chosenCopy = "copy=" + url.QueryEscape("site=site-c&reference="+url.QueryEscape(markup))

func TestFormsRefuseBadInputAndKeepWhatWasTyped(t *testing.T) {
	t.Parallel()
	n, b := returned(t)
	for _, tc := range []struct{ path, typed, says string }{
		{siteForm, "mode=forced&target=site-b&" + confirmed, "Not confirmed"},
		{siteForm, "mode=planned&target=site-b&servers=on", "Not confirmed"},
		{siteForm, "confirm=default&target=site-b", "must be planned or forced"},
		{siteForm, forcedSite + "&except=god", `"god": must be a cluster`},
		{siteForm, "confirm=default&mode=forced&target=north", "it has no site north"},
		{clusterPage + "/reprotect", "confirm=site-c", "Not confirmed"},
		{clusterPage + "/drill", "site=site-b", "Not confirmed"},
		{clusterPage + "/drill", confirmed + "&site=site-b&sample=0", "must be a number from 1 on"},
		{clusterPage + "/drill", confirmed + "&site=site-b&boot_expect=login", "no instance to boot"},
		{clusterPage + "/promise", "max_loss=soon", `value="soon"`},
		{clusterPage + "/promise", "", "Nothing was filled in"},
		{clusterPage + "/lost-writes", "", "Choose the copy"},
		{clusterPage + "/lost-writes", chosenCopy + "x", "has no lost copy"},
	} {
		before := n.Count()
		page := b.open(tc.path, b.fill(tc.path, tc.typed+"&reason=fire"))
		wantText(t, page, tc.says, `value="fire"`, `class="problem" role="alert"`)
		if page.Status/100 != 4 || n.Count() != before {
			t.Errorf("%s with %s: status %d, and %d commands", tc.path, tc.typed, page.Status, n.Count()-before)
		}
	}
}

func TestEachFormIsGuardedRecordedAndSafeToRepeat(t *testing.T) {
	t.Parallel()
	for path, tc := range map[string]struct{ typed, request, says string }{
		siteForm:                      {forcedSite + "&except=solo@bb", "/v1/failovers", "solo@bb still uses the primary site"},
		clusterPage + "/enable":       {"", "/clusters/enable", "is active at the primary site"},
		"/ui/clusters/solo@bb/enable": {"", "/os-services/enable", "is active at the primary site"},
		clusterPage + "/lost-writes":  {chosenCopy + "&name=saved", "/sites/site-c/lost-writes", "Copying 1 GiB into saved"},
		clusterPage + "/reprotect":    {confirmed, "/reprotect", "is active at the primary site"},
		clusterPage + "/drill":        {confirmed + "&site=site-b&sample=3", "/v1/drills", "a sample of 3"},
		clusterPage + "/promise":      {"max_loss=5m", "/promise", "lose at most 5m"},
	} {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			var records []api.Decision
			n, b := returned(t, func(c *api.Config) { c.Audit = func(d api.Decision) { records = append(records, d) } })
			wantNoText(t, b.open(path, nil), "data-stream") // an update would empty the fields
			form, before := b.fill(path, tc.typed+"&reason=fire"), n.Count()
			stranger, reader := *b, *b
			stranger.site = "cross-site"
			reader.cookies = nil // its login would end the session
			reader.open("/ui/login", url.Values{"token": {auth.RoleReader}})
			apitest.WantStatus(t, stranger.open(path, form), http.StatusForbidden)
			apitest.WantStatus(t, reader.open(path, form), http.StatusForbidden)
			if n.Count() != before {
				t.Fatal("a refused form has changed something")
			}
			records = nil
			first := b.open(path, form).Header.Get("Location")
			if len(records) != 1 || !strings.HasPrefix(records[0].Path, "/v") || !strings.HasSuffix(records[0].Path, tc.request) || records[0].User != auth.RoleAdmin || records[0].Reason != "fire" {
				t.Errorf("the records are %+v", records)
			}
			if again := b.open(path, form); first == "" || again.Header.Get("Location") != first {
				t.Fatalf("the form led to %q, and then to %q: %s", first, again.Header.Get("Location"), again.Body)
			}
			wantText(t, b.open(first, nil), tc.says)
		})
	}
}

func TestAUserIsToldWhyAButtonIsDisabled(t *testing.T) {
	t.Parallel()
	_, b := returned(t)
	wantNoText(t, b.open(clusterPage, nil), "denied")
	b.open("/ui/login", url.Values{"token": {auth.RoleOperator}})
	wantText(t, b.open(clusterPage, nil), "lockstep:promises:set", `"denied">Set RPO target`, clusterPage+"/reprotect?site=site-c")
	b.open("/ui/login", url.Values{"token": {auth.RoleReader}})
	wantText(t, b.open(clusterPage, nil), "reader may not use", "lockstep:clusters:reprotect", `"denied">Reprotect site-c`)
}

func TestG17_ReprotectDiscardsOnlyWhatWasShown(t *testing.T) {
	t.Parallel()
	n, b := returned(t)
	const aside, old = clusterPage + "/reprotect?site=site-c", clusterPage + "/reprotect?site=default"
	wantText(t, b.open(aside, nil), "No other site has these data", "not rescued")
	form := b.fill(aside, confirmed)
	setAside(t, n, "second")
	wantText(t, b.open(aside, form), "have changed since the page showed them")

	wantText(t, b.open(old, nil), "is not known to have anything to discard at the primary site")
	failOver(t, n, "f1", "site-b")
	form = b.fill(old, confirmed)
	failOver(t, n, "f2", "default")
	failOver(t, n, "f3", "site-b")
	wantText(t, b.open(old, form), "has failed over in the meantime", "discards what only the primary site has")
	wantFacts(t, b.submit(old, b.fill(old, confirmed)), map[string]string{"site default": "resyncing"})
}

func failOver(t *testing.T, n *apitest.Node, id, target string) {
	t.Helper()
	n.Do(t, fsm.RequestFailover{ID: id, Cluster: apitest.ClusterAA, Target: target, Mode: fsm.Forced})
	n.Finish(t, fsm.OldSiteClosed)
}

func TestNamesInFormsStayText(t *testing.T) {
	t.Parallel()
	n, b := returned(t)
	n.Do(t, fsm.RegisterService{Host: "vol1@odd", Node: "vol1", Cluster: "odd@odd", Targets: []string{"<script>?#%"}})
	typed := url.QueryEscape(markup)
	for _, path := range []string{
		clusterPage + "/lost-writes", clusterPage + "/lost-writes?find=" + typed, clusterPage + "/reprotect", clusterPage + "/reprotect?site=" + typed,
		clusterPage + "/drill?keep=" + typed, siteForm + "?priority=" + typed, "/ui/sites/%3Cscript%3E%3F%23%25/failover", "/ui/sites/%3Cscript%3E",
	} {
		r, w := httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil), httptest.NewRecorder()
		r.AddCookie(b.cookies[0])
		b.h.ServeHTTP(w, r)
		if text := w.Body.String(); !strings.Contains(text, "&lt;script&gt;") || strings.Contains(text, "<script>") || strings.Contains(text, "\u202e") {
			t.Errorf("%s: %d %s", path, w.Code, text)
		}
	}
}

func TestManyLostCopiesCanBeSearched(t *testing.T) {
	t.Parallel()
	var all []api.LostCopy
	for i := range 250 {
		all = append(all, api.LostCopy{Reference: fmt.Sprintf("%03d", i), StorageID: fmt.Sprint("volume", i), SizeGiB: 1})
	}
	_, b := returned(t, func(c *api.Config) { c.LostWrites = listing(all...) })
	wantText(t, b.open(clusterPage+"/lost-writes", nil), "And 50 more", `name="project"`, "Site site-b cannot be listed now")
	wantText(t, b.open(clusterPage+"/lost-writes?find=VOLUME249", nil), "<b>volume249</b>")
	wantNoText(t, b.open(clusterPage+"/lost-writes?site=site-b", nil), "No copy")
}

func TestNewFormsRespectWhatOperatorsHaveSet(t *testing.T) {
	t.Parallel()
	n, b := returned(t)
	b.submit(clusterPage+"/promise", b.fill(clusterPage+"/promise", "drill_every=24h&sample=50"))
	wantText(t, b.open(clusterPage+"/drill", nil), `name="sample" value="50"`)
	wantText(t, b.open(clusterPage+"/drill?sample=", nil), "all replicated volumes")
	admin := apitest.NewClient(t, apitest.NewServer(t, n))
	apitest.WantStatus(t, admin.Do(http.MethodPut, "/v3/os-services/disable", map[string]any{"host": "solo@bb", "binary": "cinder-volume"}), http.StatusOK)
	wantText(t, b.open(siteForm, nil), `name="enable">`)
}
