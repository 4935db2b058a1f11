//go:build keystone

package auth_test

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/users"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

// pages is the web UI of a node that asks a real Keystone.
type pages struct {
	*realKeystone

	at string
}

func (k *realKeystone) pagesOn(keystoneURL string) pages {
	known := k.authenticator(keystoneURL, time.Second)
	at, _ := apitest.Listen(k.t, apitest.NewServer(k.t, apitest.NewNode(k.t), func(c *api.Config) { c.Authenticator = known }))
	return pages{k, at}
}

// send follows no redirect. A form makes the request a POST.
func (p pages) send(path string, cookie *http.Cookie, form url.Values) *http.Response {
	p.t.Helper()
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
	p.t.Cleanup(cancel)
	r := must[*http.Request](p.t)(http.NewRequestWithContext(ctx, method, p.at+path, strings.NewReader(form.Encode())))
	if cookie != nil {
		r.AddCookie(cookie)
	}
	resp := must[*http.Response](p.t)(http.DefaultTransport.RoundTrip(r))
	p.t.Cleanup(func() { _ = resp.Body.Close() })
	return resp
}

// want returns the cookies of an answer that has a status and a text.
func (p pages) want(status int, text, path string, cookie *http.Cookie, form url.Values) []*http.Cookie {
	p.t.Helper()
	resp := p.send(path, cookie, form)
	defer resp.Body.Close()
	page := string(must[[]byte](p.t)(io.ReadAll(resp.Body)))
	if resp.StatusCode != status || !strings.Contains(page, text) {
		p.t.Fatalf("%s: want %d with %q, got %d: %s", path, status, text, resp.StatusCode, page)
	}
	return resp.Cookies()
}

func loginForm(user, password, project string) url.Values {
	return url.Values{"user": {user}, "password": {password}, "project": {project}, "domain": {"Default"}}
}

func (p pages) logIn(user, project string) *http.Cookie {
	p.t.Helper()
	return p.want(http.StatusSeeOther, "", "/ui/login", nil, loginForm(user, user, project))[0]
}

// wantEndAfter checks that a session works, and that it ends with its live page after a deed.
func (p pages) wantEndAfter(cookie *http.Cookie, deed func()) {
	p.t.Helper()
	p.want(http.StatusOK, "Log out", "/ui", cookie, nil)
	live := p.send("/ui/live/nodes", cookie, nil)
	defer live.Body.Close()
	stream := bufio.NewReader(live.Body)
	if _, err := stream.ReadString('\n'); err != nil || live.StatusCode != http.StatusOK {
		p.t.Fatalf("the live page: %d, %v", live.StatusCode, err)
	}
	deed()
	if _, err := io.Copy(io.Discard, stream); err != nil {
		p.t.Fatalf("the live page has not ended: %v", err)
	}
	p.want(http.StatusUnauthorized, "Your session has ended.", "/ui", cookie, nil)
}

// opensPages logs in with passwords. A logout, a disabled user and an expired token each end a session.
func (k *realKeystone) opensPages() {
	p := k.pagesOn(k.url)
	p.want(http.StatusUnauthorized, "password or token is not valid", "/ui/login", nil, loginForm("dave", "wrong", "mine"))
	p.want(http.StatusOK, "erin", "/ui/volumes", p.logIn("erin", "mine"), nil)

	cookie := p.logIn("carol", "mine")
	p.wantEndAfter(cookie, func() { p.want(http.StatusSeeOther, "", "/ui/logout", cookie, url.Values{}) })

	leaver := k.user("frank", k.project("pages"), "lockstep_reader")
	p.wantEndAfter(p.logIn("frank", "pages"), func() {
		must[*users.User](k.t)(users.Update(k.t.Context(), k.admin, leaver, users.UpdateOpts{Enabled: new(false)}).Extract())
	})

	short := k.pagesOn(os.Getenv("KEYSTONE_SHORT_URL"))
	lifetime := time.Duration(must[int](k.t)(strconv.Atoi(os.Getenv("KEYSTONE_SHORT_SECONDS")))) * time.Second
	began := time.Now()
	short.wantEndAfter(short.logIn("dave", "mine"), func() {})
	if took := time.Since(began); took < lifetime-time.Second {
		k.t.Errorf("a session whose token lives %s has ended after %s", lifetime, took)
	}
}
