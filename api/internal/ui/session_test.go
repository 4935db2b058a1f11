package ui_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/auth/session"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// twoNodes returns servers that share their sessions while isCut is false. They have no leader.
func twoNodes(t *testing.T, isCut *atomic.Bool, more ...func(*api.Config)) (servers [2]*api.Server) {
	t.Helper()
	var stores [2]*session.Store
	for i, other := range []string{"vol2", "vol1"} {
		ask := func(_ context.Context, question []byte) ([]byte, error) { return stores[1-i].Answer(question) }
		stores[i] = session.New(session.Config{Peers: func() []session.Peer { return []session.Peer{{ID: other, Alive: !isCut.Load(), Ask: ask}} }})
		n := apitest.NewNode(t)
		n.LoseLeader()
		servers[i] = apitest.NewServer(t, n, append(more, withRoles, func(c *api.Config) { c.Sessions = stores[i] })...)
	}
	return servers
}

func withRoles(c *api.Config) { c.Authenticator = apitest.EveryRole() }

func loggedInAs(t *testing.T, s *api.Server, token string) *browser {
	t.Helper()
	b := newBrowser(t, s.Handler())
	apitest.WantStatus(t, b.open("/ui/login", url.Values{"token": {token}}), http.StatusSeeOther)
	return b
}

// copyTo returns a browser that shows the same cookie to another server.
func (b *browser) copyTo(s *api.Server) *browser {
	other := newBrowser(b.t, s.Handler())
	other.cookies = b.cookies
	return other
}

// openStream returns a live page after its first event.
func openStream(t *testing.T, s *api.Server, cookie *http.Cookie) io.Reader {
	t.Helper()
	at, _ := apitest.Listen(t, s)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, at+"/ui/live/nodes", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.AddCookie(cookie)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = resp.Body.Close() })
	stream := bufio.NewReader(resp.Body)
	if line, err := stream.ReadString('\n'); err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("the stream begins with %d %q, %v", resp.StatusCode, line, err)
	}
	return stream
}

func TestLogOutEndsTheSessionOnEveryNode(t *testing.T) {
	t.Parallel()
	var last atomic.Pointer[api.Decision]
	nodes := twoNodes(t, new(atomic.Bool), func(c *api.Config) { c.Audit = func(d api.Decision) { last.Store(&d) } })
	b := loggedInAs(t, nodes[0], auth.RoleOperator)
	copies := []*browser{b.copyTo(nodes[0]), b.copyTo(nodes[1])}
	stream := openStream(t, nodes[1], b.cookies[0])

	if page := b.open("/ui/logout", url.Values{}); page.Header.Get("Location") != "/ui/login" {
		t.Errorf("the logout: %d %s", page.Status, page.Body)
	}
	if d := last.Load(); d.Path != "/ui/logout" || d.User != auth.RoleOperator {
		t.Errorf("the logout is recorded as %+v", d)
	}
	if _, err := io.Copy(io.Discard, stream); err != nil {
		t.Errorf("the live page of the other node has not ended: %v", err)
	}
	for _, thief := range copies {
		page := thief.open("/ui/nodes", nil)
		apitest.WantStatus(t, page, http.StatusUnauthorized)
		wantText(t, page, "Your session has ended.")
		apitest.WantStatus(t, thief.open("/ui/live", nil), http.StatusUnauthorized)
	}
}

func TestALogOutNamesTheNodesThatItHasNotReached(t *testing.T) {
	t.Parallel()
	var isCut atomic.Bool
	nodes := twoNodes(t, &isCut)
	b := loggedInAs(t, nodes[0], auth.RoleOperator)
	thief := b.copyTo(nodes[0])
	isCut.Store(true)
	wantText(t, b.open("/ui/logout", url.Values{}), "not yet on every node", "No answer came from vol2.", `name="token"`)
	apitest.WantStatus(t, thief.open("/ui", nil), http.StatusUnauthorized)
}

func TestALogOutAtANodeThatLacksTheSessionSaysSo(t *testing.T) {
	t.Parallel()
	var isCut atomic.Bool
	isCut.Store(true)
	nodes := twoNodes(t, &isCut)
	b := loggedInAs(t, nodes[0], auth.RoleOperator).copyTo(nodes[1])
	wantText(t, b.open("/ui/logout", url.Values{}), "in this browser only")
}

func TestASecondLoginEndsTheFirstSession(t *testing.T) {
	t.Parallel()
	s := apitest.NewServer(t, apitest.NewNode(t), withRoles)
	b := loggedInAs(t, s, auth.RoleAdmin)
	thief := b.copyTo(s)
	b.open("/ui/login", url.Values{"token": {"wrong"}})
	apitest.WantStatus(t, thief.open("/ui", nil), http.StatusOK)
	b.open("/ui/login", url.Values{"token": {auth.RoleReader}})
	apitest.WantStatus(t, thief.open("/ui", nil), http.StatusUnauthorized)
}

func TestTheCookieIsNoToken(t *testing.T) {
	t.Parallel()
	s := apitest.NewServer(t, apitest.NewNode(t), withRoles)
	b := loggedInAs(t, s, auth.RoleOperator)
	value := b.cookies[0].Value
	decoded, _ := base64.RawURLEncoding.DecodeString(value[strings.LastIndex(value, ".")+1:])
	if len(decoded) == 0 || bytes.Contains(decoded, []byte(auth.RoleOperator)) {
		t.Errorf("the cookie has %q", decoded)
	}
	apitest.WantStatus(t, apitest.NewClient(t, s).With("X-Auth-Token", value).Do(http.MethodGet, "/v1/status", nil), http.StatusUnauthorized)

	// Nor is a token a cookie.
	for _, forged := range []string{auth.RoleOperator, base64.RawURLEncoding.EncodeToString([]byte(auth.RoleOperator))} {
		b.cookies[0].Value = forged
		apitest.WantStatus(t, b.open("/ui", nil), http.StatusUnauthorized)
	}
}

func TestTheLongestTokenFitsIntoACookie(t *testing.T) {
	t.Parallel()
	token := strings.Repeat("t", 2900)
	people := apitest.People{token: {User: strings.Repeat("u", 64), Roles: []string{auth.RoleReader}}}
	b := loggedInAs(t, apitest.NewServer(t, apitest.NewNode(t), func(c *api.Config) { c.Authenticator = people }), token)
	if size := len(b.cookies[0].Name + "=" + b.cookies[0].Value); size > 4096 {
		t.Errorf("the cookie has %d bytes", size)
	}
}

// revocable knows every role until its answer is replaced by that for another token.
type revocable struct {
	apitest.People

	instead atomic.Pointer[string]
}

func (r *revocable) Authenticate(ctx context.Context, token string) (auth.Caller, error) {
	if other := r.instead.Load(); other != nil {
		token = *other
	}
	return r.People.Authenticate(ctx, token)
}

func TestASessionEndsWithItsToken(t *testing.T) {
	t.Parallel()
	people := &revocable{People: apitest.EveryRole()}
	s := apitest.NewServer(t, apitest.NewNode(t), func(c *api.Config) { c.Authenticator = people })
	b := loggedInAs(t, s, auth.RoleReader)
	people.instead.Store(new("revoked"))
	wantText(t, b.open("/ui", nil), "Your session has ended.")

	// A logout needs no Keystone.
	people.instead.Store(new("down"))
	thief := b.copyTo(s)
	wantText(t, b.open("/ui", nil), "Keystone is temporarily unavailable.", "Log out", `name="token"`)
	apitest.WantStatus(t, b.open("/ui/logout", url.Values{}), http.StatusSeeOther)
	people.instead.Store(nil)
	apitest.WantStatus(t, thief.open("/ui", nil), http.StatusUnauthorized)
}

func TestATenantUsesThePagesOfItsVolumes(t *testing.T) {
	t.Parallel()
	const id = "1218fb84-e06d-4229-80e3-cede4a9791f3"
	n := apitest.NewNode(t)
	n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: id, Name: "shop-db", ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa"}})
	s := apitest.NewServer(t, n, withRoles)
	for _, role := range []string{auth.RoleViewer, auth.RoleMember} {
		b := loggedInAs(t, s, role)
		if page := b.open("/ui", nil); page.Header.Get("Location") != "/ui/volumes" {
			t.Errorf("the first page of a %s: %d %s", role, page.Status, page.Body)
		}

		// Every link leads to a page that the role may open.
		paths := []string{"/ui/volumes"}
		for i := 0; i < len(paths); i++ {
			page := b.open(paths[i], nil)
			if page.Status != http.StatusOK || bytes.Contains(page.Body, []byte(apitest.ClusterAA)) {
				t.Errorf("%s by a %s: %d %s", paths[i], role, page.Status, page.Body)
			}
			wantText(t, page, "Log out")
			for _, link := range strings.Split(string(page.Body), ` href="`)[1:] {
				link, _, _ = strings.Cut(link, `"`)
				if strings.HasPrefix(link, "/ui/") && !strings.HasPrefix(link, "/ui/assets/") && !slices.Contains(paths, link) {
					paths = append(paths, link)
				}
			}
		}
		if !slices.Contains(paths, "/ui/volumes/"+id) {
			t.Errorf("a %s finds only %q", role, paths)
		}
	}
}

func TestEveryRefusalOfAUserHasNavigationAndLogOut(t *testing.T) {
	t.Parallel()
	s := apitest.NewServer(t, apitest.NewNode(t), withRoles)
	for _, role := range []string{auth.RoleViewer, auth.RoleReader} {
		b := loggedInAs(t, s, role)
		for path, status := range map[string]int{
			"/ui/clusters/" + apitest.ClusterAA + "/failover": http.StatusForbidden,
			"/ui/volumes/none": http.StatusNotFound,
			"/ui/none":         http.StatusNotFound,
			"/ui/logout":       http.StatusMethodNotAllowed,
		} {
			page := b.open(path, nil)
			apitest.WantStatus(t, page, status)
			wantText(t, page, `<nav aria-label="Pages">`, `href="/ui/volumes"`, "Log out", role)
			if offered := bytes.Contains(page.Body, []byte(`href="/ui/nodes"`)); offered != (role == auth.RoleReader) {
				t.Errorf("%s offers a %s the nodes: %t", path, role, offered)
			}
		}
	}
}

func TestTypedAddressesLeadToPages(t *testing.T) {
	t.Parallel()
	b := newBrowser(t, apitest.NewServer(t, apitest.NewNode(t), withRoles).Handler())
	for path, want := range map[string]string{"/ui/": "/ui", "/ui/login/": "/ui/login", "/ui/volumes/?search=db": "/ui/volumes?search=db"} {
		if got := b.open(path, nil).Header.Get("Location"); got != want {
			t.Errorf("%s leads to %q, want %q", path, got, want)
		}
	}
	page := b.open("/ui/login?next=/ui/nodes", nil)
	apitest.WantStatus(t, page, http.StatusOK)
	wantText(t, page, "<h1>Log in</h1>", `action="/ui/login?next=%2fui%2fnodes"`)
}
