package ui_test

import (
	"bufio"
	"bytes"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// browser keeps cookies and sends forms, as a browser of the same site does.
type browser struct {
	t       *testing.T
	h       http.Handler
	cookies []*http.Cookie
	site    string // Sec-Fetch-Site
}

func newBrowser(t *testing.T, h http.Handler) *browser {
	t.Helper()
	return &browser{t: t, h: h, site: "same-origin"}
}

// open requests a page and returns its text. A form makes it a POST.
func (b *browser) open(path string, form url.Values) apitest.Answer {
	b.t.Helper()
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	r := httptest.NewRequestWithContext(b.t.Context(), method, path, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Sec-Fetch-Site", b.site)
	for _, c := range b.cookies {
		r.AddCookie(c)
	}
	w := httptest.NewRecorder()
	b.h.ServeHTTP(w, r)
	if set := w.Result().Cookies(); len(set) > 0 {
		b.cookies = set
	}
	text := strings.ReplaceAll(html.UnescapeString(w.Body.String()), "\u2060", "")
	return apitest.Answer{Status: w.Code, Header: w.Result().Header, Body: []byte(strings.ReplaceAll(text, "\u00a0", " "))}
}

func wantText(t *testing.T, a apitest.Answer, all ...string) {
	t.Helper()
	for _, text := range all {
		if !bytes.Contains(a.Body, []byte(text)) {
			t.Errorf("the page (%d) lacks %q:\n%s", a.Status, text, a.Body)
		}
	}
}

// A reason is the text of a user. It may look like a script, and must stay a text.
func TestPagesShowWhatIsTrue(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	s := apitest.NewServer(t, n, func(c *api.Config) {
		c.Replication = func(string) []api.Replication {
			return []api.Replication{{BackendID: "site-b", Host: "vol2@aa", At: time.Now().Add(-3 * time.Second), Reachable: true, Healthy: true, Lag: 900 * time.Millisecond}}
		}
	})
	b := newBrowser(t, s.Handler())
	wantText(t, b.open("/ui", nil), "All 2 clusters are up", apitest.ClusterAA, "0.9 s behind", " s ago by vol2@aa")
	n.SetUp("vol3@aa", false)
	wantText(t, b.open("/ui/clusters/"+apitest.ClusterAA, nil), "Empty the data directory of vol3") // it is no peer, as after a recovery
	n.PeerList = []api.Peer{{ID: "vol1", Voter: true, Leader: true, Alive: true}, {ID: "vol2"}, {ID: "vol3"}}
	wantText(t, b.open("/ui/clusters/"+apitest.ClusterAA, nil), apitest.ClusterAA+" is active at the primary site, with 2 of 3 members.", "Start the agent of vol3")

	const hostile = `<script>alert("1")</script>`
	n.Do(t, fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced, Reason: hostile})
	wantText(t, b.open("/ui/clusters/"+apitest.ClusterAA, nil), "is leaving the primary site", "draining")
	n.Claim(t)
	wantText(t, b.open("/ui/failovers/f1", nil), "vol1@aa makes site-b writable", "Too late to abort")
	n.Finish(t, fsm.OldSiteClosed)
	wantText(t, b.open("/ui/failovers/f1", nil), apitest.ClusterAA+" switched to site-b in", "active at site-b after", "lockstep cluster enable")
	wantText(t, b.open("/ui/failovers/f1/postmortem.md", nil), "# Failover of "+apitest.ClusterAA, "## Timeline")

	inline := regexp.MustCompile(`(?i)<script>|<script [^>]*>[^<]|<style| style=| on[a-z]+=|https?://`)
	for _, path := range []string{"/ui", "/ui/clusters/" + apitest.ClusterAA, "/ui/clusters/" + apitest.ClusterAA + "/failover", "/ui/failovers", "/ui/failovers/f1", "/ui/nodes", "/ui/auto", "/ui/attachments", "/ui/protection", "/ui/volumes"} {
		r := httptest.NewRecorder()
		s.Handler().ServeHTTP(r, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
		policy := r.Header().Get("Content-Security-Policy")
		if r.Code != http.StatusOK || !strings.Contains(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") {
			t.Errorf("%s: %d with the policy %q", path, r.Code, policy)
		}
		if found := inline.FindString(r.Body.String()); found != "" {
			t.Errorf("%s has %q, which the policy forbids or which leads elsewhere", path, found)
		}
	}
}

// Of many clusters, only those that need a look have a picture.
func TestManyClustersFitOnAPage(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	for i := range 20 {
		n.Do(t, fsm.RegisterService{Host: fmt.Sprintf("vol1@pool%d", i), Node: "vol1", Cluster: fmt.Sprintf("prod@pool%d", i), Targets: []string{"west"}})
	}
	b := newBrowser(t, apitest.NewServer(t, n).Handler())
	pictures := func() int { return bytes.Count(b.open("/ui", nil).Body, []byte(`class="sites"`)) }
	if got := pictures(); got != 0 {
		t.Errorf("22 clusters that work have %d pictures", got)
	}
	n.Do(t, fsm.RequestFailover{ID: "f1", Cluster: "prod@pool7", Target: "west", Mode: fsm.Forced}, fsm.RequestFailover{ID: "f2", Cluster: "prod@pool8", Target: "west", Mode: fsm.Forced})
	n.SetUp("vol2@aa", false)
	if got := pictures(); got != 3 {
		t.Errorf("3 clusters that need a look have %d pictures", got)
	}
	wantText(t, b.open("/ui", nil), "3 of 22 clusters need attention.", "Other clusters", "is active at the primary site, with 2 of 3 members")
	n.Do(t, fsm.AbortFailover{ID: "f2"})
	wantText(t, b.open("/ui", nil), "prod@pool7 is leaving the primary site", "1 other cluster of 22 needs a look, too.")
	for i := range 20 {
		n.SetUp(fmt.Sprintf("vol1@pool%d", i), false)
	}
	if got := pictures(); got != 6 {
		t.Errorf("many clusters that are down have %d pictures", got)
	}
}

// Every bar must be inside its timeline, however short its step was.
func TestTimelineFits(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	n.Finish(t, fsm.OldSiteClosed)
	page := newBrowser(t, apitest.NewServer(t, n).Handler()).open("/ui/failovers/f1", nil)
	bars := regexp.MustCompile(`x="([0-9.]+)%" width="([0-9.]+)%"`).FindAllStringSubmatch(string(page.Body), -1)
	if len(bars) < 9 { // drained, switched and serving, for three members
		t.Errorf("the timeline has only %d bars", len(bars))
	}
	for _, bar := range bars {
		at, errAt := strconv.ParseFloat(bar[1], 64)
		wide, errWide := strconv.ParseFloat(bar[2], 64)
		if errAt != nil || errWide != nil || wide <= 0 || at+wide > 100.02 {
			t.Errorf("a bar is outside of the timeline: %s", bar[0])
		}
	}
}

func TestPagesWithoutALeader(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.LoseLeader()
	b := newBrowser(t, apitest.NewServer(t, n).Handler())
	wantText(t, b.open("/ui", nil), "There is no leader yet", "This page shows what vol1 knew at", " s ago", apitest.ClusterAA+"</a>", "was active at the primary site")
	wantText(t, b.open("/ui/nodes", nil), "There is no leader yet", "north", "south")
}

func TestLogIn(t *testing.T) {
	t.Parallel()
	tokens, secret := apitest.TokensOf(t, apitest.EveryRole())
	var log bytes.Buffer
	var decisions []api.Decision
	n := apitest.NewNode(t)
	s := apitest.NewServer(t, n, func(c *api.Config) {
		c.Authenticator, c.Logger = tokens, hclog.New(&hclog.LoggerOptions{Level: hclog.Trace, Output: &log})
		c.Audit = func(d api.Decision) { decisions = append(decisions, d) }
	})
	b := newBrowser(t, s.Handler())
	if page := b.open("/ui/nodes", nil); page.Status != http.StatusUnauthorized {
		t.Errorf("without a session: %d", page.Status)
	} else {
		wantText(t, page, "Log in", `action="/ui/login?next=%2fui%2fnodes"`)
	}
	if page := b.open("/ui/login?next=/ui/nodes", url.Values{"token": {"lockstep_0011223344556677_00"}}); page.Status != http.StatusUnauthorized || b.cookies != nil {
		t.Errorf("a wrong token: %d, cookies %v", page.Status, b.cookies)
	} else {
		wantText(t, page, "This token is unknown, revoked or expired.", `action="/ui/login?next=%2fui%2fnodes"`)
	}
	for next, want := range map[string]string{"/ui/nodes": "/ui/nodes", "//evil.example.org/ui": "/ui", "https://evil.example.org/ui": "/ui", `/ui/\evil`: "/ui", "": "/ui"} {
		page := b.open("/ui/login?next="+url.QueryEscape(next), url.Values{"token": {secret[auth.RoleReader]}})
		if got := page.Header.Get("Location"); page.Status != http.StatusSeeOther || got != want {
			t.Errorf("next %q: %d to %q, want %q", next, page.Status, got, want)
		}
	}
	session := b.cookies[0]
	if !session.HttpOnly || session.SameSite != http.SameSiteStrictMode || session.Path != "/ui" {
		t.Errorf("the session's cookie: %v", session)
	}
	wantText(t, b.open("/ui", nil), "reader", "may only look")
	if page := b.open("/v1/status", nil); page.Status != http.StatusUnauthorized {
		t.Errorf("the cookie of the pages opens the API: %d", page.Status)
	}
	b.open("/ui/logout", url.Values{})
	if b.cookies[0].MaxAge >= 0 || b.cookies[0].Value != "" {
		t.Errorf("logging out leaves the cookie %v", b.cookies[0])
	}
	if strings.Contains(log.String(), secret[auth.RoleReader]) || strings.Contains(log.String(), session.Value) {
		t.Error("the log has the token")
	}
	recorded := func(d api.Decision) bool {
		return d.Path == "/ui/login" && d.User == auth.RoleReader && d.Status == http.StatusSeeOther
	}
	if !slices.ContainsFunc(decisions, recorded) {
		t.Errorf("the login has no record among %+v", decisions)
	}
}

func TestLogInWithKeystone(t *testing.T) {
	t.Parallel()
	keystone, _ := apitest.FakeKeystone(t, apitest.EveryRole())
	b := newBrowser(t, apitest.NewServer(t, apitest.NewNode(t), func(c *api.Config) { c.Authenticator = keystone }).Handler())
	wantText(t, b.open("/ui", nil), `name="password"`, `name="project"`, "or a Keystone token")
	form := url.Values{"user": {"reader"}, "password": {"wrong"}, "project": {"storage"}, "domain": {"Default"}}
	if page := b.open("/ui/login", form); page.Status != http.StatusUnauthorized || b.cookies != nil {
		t.Errorf("a wrong password: %d, cookies %v", page.Status, b.cookies)
	}
	form.Set("password", "password of reader")
	if page := b.open("/ui/login", form); page.Status != http.StatusSeeOther {
		t.Errorf("the right password: %d %s", page.Status, page.Body)
	}
	wantText(t, b.open("/ui", nil), "reader (may only look)", "All 2 clusters are up")
}

func TestFailoverFromThePage(t *testing.T) {
	t.Parallel()
	var decisions []api.Decision
	n := apitest.NewNode(t)
	s := apitest.NewServer(t, n, func(c *api.Config) {
		c.Authenticator, c.Audit = apitest.EveryRole(), func(d api.Decision) { decisions = append(decisions, d) }
	})
	b := newBrowser(t, s.Handler())
	b.open("/ui/login", url.Values{"token": {auth.RoleOperator}})
	const form = "/ui/clusters/" + apitest.ClusterAA + "/failover"
	asked := b.fill(form, "target=site-b&mode=forced&reason=fire")

	wantText(t, b.open(form+"?target=site-c&mode=forced", nil), "the primary site → site-c", "<b>quorum</b>", "<b>attachments</b>", `name="enable" checked`)

	before := n.Count()
	for _, confirm := range []string{"", "mycluster"} {
		asked.Set("confirm", confirm)
		if page := b.open(form, asked); page.Status != http.StatusBadRequest {
			t.Errorf("confirmed with %q: %d", confirm, page.Status)
		} else {
			wantText(t, page, "Not confirmed, so nothing was done", `value="fire"`)
		}
	}
	asked.Set("confirm", apitest.ClusterAA)
	b.site = "cross-site"
	if page := b.open(form, asked); page.Status != http.StatusForbidden {
		t.Errorf("a form of another site: %d", page.Status)
	}
	b.site = "same-origin"
	if n.Count() != before {
		t.Fatal("a refused form has changed something")
	}

	decisions = nil
	first := b.open(form, asked)
	f, _ := n.Failover()
	if first.Header.Get("Location") != "/ui/failovers/"+f.ID || f.RequestedBy != auth.RoleOperator || f.Reason != "fire" {
		t.Fatalf("got %d to %q, with the failover %+v", first.Status, first.Header.Get("Location"), f)
	}
	if len(decisions) != 1 || decisions[0].Path != "/v1/failovers" || decisions[0].Failover != f.ID || decisions[0].User != auth.RoleOperator {
		t.Errorf("the request has the records %+v", decisions)
	}
	if again := b.open(form, asked); again.Header.Get("Location") != first.Header.Get("Location") {
		t.Errorf("the same form again: %d %s", again.Status, again.Body)
	}
	asked.Set("key", "another")
	if page := b.open(form, asked); page.Status != http.StatusConflict {
		t.Errorf("a second failover: %d", page.Status)
	}
	if page := b.open("/ui/failovers/"+f.ID+"/abort", url.Values{}); page.Status != http.StatusSeeOther {
		t.Errorf("abort: %d %s", page.Status, page.Body)
	}
	wantText(t, b.open("/ui/failovers/"+f.ID, nil), "was aborted: "+apitest.ClusterAA+" stayed at the primary site")
}

// event reads the next server-sent event.
func event(t *testing.T, r *bufio.Reader) string {
	t.Helper()
	var text strings.Builder
	for {
		line, err := r.ReadString('\n')
		if err != nil {
			t.Fatalf("the stream ended with %v after %q", err, text.String())
		}
		if line == "\n" {
			return text.String()
		}
		text.WriteString(line)
	}
}

// A browser ends a line of the stream at a carriage return, too, and an event at two of them.
func TestUsersTextStaysText(t *testing.T) {
	t.Parallel()
	const reason, shown = "a\r\rdata: b\n\x1b[2J\u202ec", `a\r\rdata: b\n\x1b[2J\u202ec`
	n := apitest.NewNode(t)
	n.Do(t, fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced, Reason: reason})
	s := apitest.NewServer(t, n)
	b := newBrowser(t, s.Handler())
	wantText(t, b.open("/ui/failovers", nil), shown)
	wantText(t, b.open("/ui/clusters/"+url.PathEscape("a\u202eb"), nil), `There is no cluster a\u202eb`)

	at, _ := apitest.Listen(t, s)
	_, body := apitest.Get(t, at+"/ui/live/failovers")
	text := strings.TrimSpace(event(t, bufio.NewReader(body)))
	if strings.ContainsAny(text, "\r\n\x1b\u202e") || !strings.Contains(text, shown) || strings.Count(text, `\n`) != 1 || !strings.HasSuffix(text, "</footer>") {
		t.Errorf("got the event %q, want the whole content in one line, with %s", text, shown)
	}
}

// A live page shows each change, and holds up the end of the server as little as its number
// can use up the node.
func TestLivePages(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	at, stop := apitest.Listen(t, apitest.NewServer(t, n))
	_, body := apitest.Get(t, at+"/ui/live/clusters/"+apitest.ClusterAA)
	page := bufio.NewReader(body)
	if text := event(t, page); !strings.Contains(text, "is active at the primary site") {
		t.Errorf("first: %s", text)
	}
	n.Do(t, fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	for !strings.Contains(event(t, page), "is leaving the primary site") { // a look may have begun before the change
		continue
	}
	if head := apitest.NewClient(t, apitest.NewServer(t, n)).Do(http.MethodHead, "/ui/live", nil); head.Status != http.StatusOK || len(head.Body) > 0 {
		t.Errorf("HEAD: %d %s", head.Status, head.Body)
	}
	statuses := map[int]int{}
	for range 16 {
		status, _ := apitest.Get(t, at+"/ui/live")
		statuses[status]++
	}
	if statuses[http.StatusOK] != 15 || statuses[http.StatusTooManyRequests] != 1 {
		t.Errorf("17 live pages of one user have the statuses %v", statuses)
	}
	start := time.Now()
	if err := stop(); err != nil {
		t.Errorf("stop: %v", err)
	}
	if took := time.Since(start); took > 5*time.Second {
		t.Errorf("the shutdown took %s", took)
	}
	if _, err := io.ReadAll(page); err != nil {
		t.Errorf("the stream ended with %v", err)
	}
}

// Whoever looks at a plan has asked for no change, so no record says that.
func TestALookAtAPlanIsNoRequest(t *testing.T) {
	t.Parallel()
	var recorded []string
	s := apitest.NewServer(t, apitest.NewNode(t), func(cfg *api.Config) {
		cfg.Authenticator = apitest.EveryRole()
		cfg.Audit = func(d api.Decision) { recorded = append(recorded, d.Method+" "+d.Path+" "+strconv.Itoa(d.Status)) }
	})
	b := newBrowser(t, s.Handler())
	b.open("/ui/login", url.Values{"token": {auth.RoleOperator}})
	recorded = nil
	path := "/ui/clusters/" + apitest.ClusterAA + "/failover"
	b.open(path+"?mode=forced&target=site-b", nil)
	if len(recorded) > 0 {
		t.Errorf("the form left %v", recorded)
	}
	b.open(path, url.Values{"mode": {"forced"}, "target": {"site-b"}, "confirm": {"no"}})
	if want := []string{"POST " + path + " 400"}; !slices.Equal(recorded, want) {
		t.Errorf("the unconfirmed request left %v, want %v", recorded, want)
	}
}
