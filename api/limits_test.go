package api_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

// paced bounds the writes of projects, and has one administrator.
func paced(c *api.Config) {
	c.WritesPerSecond, c.WriteBurst = 1, 3
	c.Admin = func(user string) bool { return user == "root" }
}

// A project that exceeds its write rate learns when to retry. Other projects are not
// affected.
func TestAProjectThatWritesTooOften(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		c := apitest.NewClient(t, apitest.NewServer(t, n, paced))
		alice := c.With("X-Auth-Token", "alice:aaaa")
		create := func(c *apitest.Client) apitest.Answer {
			return c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}})
		}
		for range 3 {
			apitest.WantStatus(t, create(alice), http.StatusAccepted)
		}
		before := n.Count()
		for range 3 {
			got := create(alice)
			apitest.WantStatus(t, got, http.StatusTooManyRequests)
			if got.At(t, "overLimit", "retryAfter") != "1" || got.Header.Get("Retry-After") != "1" {
				t.Errorf("got %s, Retry-After %q", got.Body, got.Header.Get("Retry-After"))
			}
		}
		if n.Count() != before {
			t.Error("something changed")
		}
		apitest.WantStatus(t, alice.Do(http.MethodGet, "/v3/volumes", nil), http.StatusOK)
		apitest.WantStatus(t, create(c.With("X-Auth-Token", "bob:bbbb")), http.StatusAccepted)
		for range 10 {
			if got := create(c.With("X-Auth-Token", "root:cccc")); got.Status == http.StatusTooManyRequests {
				t.Fatal("an administrator is paced")
			}
		}
		time.Sleep(time.Second)
		apitest.WantStatus(t, create(alice), http.StatusAccepted)
		apitest.WantStatus(t, create(alice), http.StatusTooManyRequests)
	})
}

// Traffic between nodes has no write limit and a budget of its own. A late lease renewal
// would cost a node its services.
//
//race:slow It sends a flood of requests.
func TestNodesAreNotPaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		n.OnAnswer = func(_ string, body []byte) ([]byte, error) { return body, nil }
		h := apitest.NewServer(t, n, paced).Handler()
		rest, none := make(chan struct{}), make(chan struct{})
		close(none)
		ask := func(node string) int {
			body := &slowBody{sent: 1, rest: none}
			r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/internal/v1/echo", body)
			r.Header.Set("X-Lockstep-Deployment", apitest.Deployment)
			if node == "" {
				r.Header.Set("Idempotency-Key", "k")
				defer func() {
					if body.sent == 0 {
						t.Error("the body of somebody who is no node was read")
					}
				}()
			}
			if node != "" {
				r.Header.Set("X-Lockstep-Node", node)
			}
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			return w.Code
		}
		for range 100 {
			if got := ask(""); got != http.StatusForbidden {
				t.Fatalf("somebody who is no node got %d", got)
			}
		}
		var all sync.WaitGroup
		floodWithBodies(t, h, &all, rest, "alice")
		floodWithBodies(t, h, &all, rest, "root")
		for range 100 {
			if got := ask("node2"); got != http.StatusOK {
				t.Fatalf("a node got %d", got)
			}
		}
		close(rest)
		all.Wait()
	})
}

// floodWithBodies uses up the budget of strangers and that of a user's kind with bodies that wait for rest.
func floodWithBodies(t *testing.T, h http.Handler, all *sync.WaitGroup, rest <-chan struct{}, user string) {
	t.Helper()
	for i := range 1500 {
		all.Go(func() {
			r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/ui/login", &slowBody{sent: 16_000, rest: rest, cut: true})
			r.Header.Set("X-Auth-Token", fmt.Sprintf("unchecked:s%d", i)) // so that no limit for one caller applies
			h.ServeHTTP(httptest.NewRecorder(), r)
		})
		all.Go(func() {
			r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v3/volumes", &slowBody{sent: 110_000, rest: rest, cut: true})
			r.Header.Set("Content-Type", "application/json")
			r.Header.Set("X-Auth-Token", fmt.Sprintf("%s:%d", user, i))
			h.ServeHTTP(httptest.NewRecorder(), r)
		})
		synctest.Wait()
	}
}

//race:slow It sends a flood of requests.
func TestBodiesOfOthersDoNotHoldUpAnOperator(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := apitest.NewServer(t, apitest.NewNode(t), paced).Handler()
		rest := make(chan struct{})
		var all sync.WaitGroup
		floodWithBodies(t, h, &all, rest, "alice")
		for token, want := range map[string]int{"alice:aaaa": http.StatusServiceUnavailable, "root:aaaa": http.StatusAccepted} {
			r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v3/volumes", strings.NewReader(`{"volume": {"size": 1}}`))
			r.Header.Set("Content-Type", "application/json")
			r.Header.Set("X-Auth-Token", token)
			w := httptest.NewRecorder()
			if h.ServeHTTP(w, r); w.Code != want {
				t.Errorf("%s got %d %s, want %d", token, w.Code, w.Body, want)
			}
		}
		close(rest)
		all.Wait()
	})
}

// slowBody is a body that arrives as far as it goes, and then waits.
type slowBody struct {
	sent int
	rest <-chan struct{}
	cut  bool // after the wait, the client leaves without ending the body
}

func (b *slowBody) Read(p []byte) (int, error) {
	if b.sent == 0 {
		<-b.rest
		if b.cut {
			return 0, io.ErrUnexpectedEOF
		}
		return 0, io.EOF
	}
	n := copy(p, strings.Repeat(" ", min(len(p), b.sent))) // the race detector would look at each byte of a loop
	b.sent -= n
	return n, nil
}

// One caller's unfinished bodies are bounded, and other callers can still write.
func TestBodiesUnderWayAreBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := apitest.NewServer(t, apitest.NewNode(t)).Handler()
		rest := make(chan struct{})
		var all sync.WaitGroup
		var mu sync.Mutex
		statuses := map[int]int{}
		for range 300 {
			all.Go(func() {
				r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v3/volumes", &slowBody{sent: 110_000, rest: rest})
				r.Header.Set("Content-Type", "application/json")
				r.Header.Set("X-Auth-Token", "alice:aaaa")
				w := httptest.NewRecorder()
				h.ServeHTTP(w, r)
				mu.Lock()
				defer mu.Unlock()
				statuses[w.Code]++
			})
			synctest.Wait() // bodies that arrive together take each other's room before they are refused
		}
		mu.Lock()
		refused := statuses[http.StatusTooManyRequests]
		mu.Unlock()
		if refused < 150 || refused > 200 {
			t.Errorf("%d of 300 bodies of 110 KB are refused", refused)
		}
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v3/volumes", strings.NewReader(`{"volume": {"size": 1}}`))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("X-Auth-Token", "bob:bbbb")
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != http.StatusAccepted {
			t.Errorf("another caller got %d", w.Code)
		}
		close(rest)
		all.Wait()
	})
}

// Each caller has a limited number of streams. Closing one makes room for another.
func TestEventStreamsOfOneCallerAreBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := apitest.NewServer(t, apitest.NewNode(t)).Handler()
		ask := func(ctx context.Context, user string) int {
			r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/v1/events", nil)
			r.Header.Set("X-Auth-Token", user+":aaaa")
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			return w.Code
		}
		ctx, end := context.WithCancel(t.Context())
		var all sync.WaitGroup
		for range 128 {
			all.Go(func() { ask(ctx, "alice") })
		}
		synctest.Wait()
		brief, stop := context.WithTimeout(ctx, time.Second)
		defer stop()
		if got := ask(brief, "alice"); got != http.StatusTooManyRequests {
			t.Errorf("one more stream got %d", got)
		}
		if got := ask(brief, "bob"); got != http.StatusOK {
			t.Errorf("another caller got %d", got)
		}
		end()
		all.Wait()
		brief, stop = context.WithTimeout(t.Context(), time.Second)
		defer stop()
		if got := ask(brief, "alice"); got != http.StatusOK {
			t.Errorf("after all have ended: %d", got)
		}
	})
}

// While Keystone is slow, invented tokens from one address keep out no user at another.
func TestChecksOfInventedTokensAreBoundedByAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		answers := make(chan struct{})
		keystone, err := auth.NewKeystone(auth.KeystoneConfig{
			AuthURL: "http://127.0.0.1:9/v3", Username: "u", UserDomain: "d", Project: "p", ProjectDomain: "d",
			Password: func() (string, error) { <-answers; return "", io.EOF },
		})
		if err != nil {
			t.Fatal(err)
		}
		h := apitest.NewServer(t, apitest.NewNode(t), func(c *api.Config) { c.Authenticator = keystone }).Handler()
		var answered atomic.Int64
		var all sync.WaitGroup
		ask := func(from, token string) {
			all.Go(func() {
				r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/clusters", http.NoBody)
				r.RemoteAddr = from
				r.Header.Set("X-Auth-Token", token)
				h.ServeHTTP(httptest.NewRecorder(), r)
				answered.Add(1)
			})
		}
		for i := range 1000 {
			ask(fmt.Sprintf("192.0.2.1:%d", i+1), fmt.Sprint("invented", i))
		}
		synctest.Wait()
		refused := answered.Load()
		ask("192.0.2.2:1", "token")
		synctest.Wait()
		if refused < 900 || answered.Load() != refused {
			t.Errorf("%d of 1000 requests from one address are refused, and %d from another", refused, answered.Load()-refused)
		}
		close(answers)
		all.Wait()
	})
}

// byToken takes the token for the name and the role of the caller.
type byToken struct{}

func (byToken) Authenticate(_ context.Context, token string) (auth.Caller, error) {
	role, _, _ := strings.Cut(token, "-")
	return auth.Caller{User: token, Project: token, Roles: []string{role}}, nil
}

func (byToken) Challenge() string { return "Bearer" }

// Ordinary users leave half of the connections to operators, and one user leaves room
// for others.
func TestRequestsUnderWayAreBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := apitest.NewServer(t, apitest.NewNode(t), func(c *api.Config) { c.Authenticator, c.Connections = byToken{}, 80 }).Handler()
		rest := make(chan struct{})
		var all sync.WaitGroup
		ask := func(token string, body io.Reader) int {
			r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v3/volumes", body)
			r.Header.Set("Content-Type", "application/json")
			r.Header.Set("X-Auth-Token", token)
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			return w.Code
		}
		hold := func(token string, count int) {
			for range count {
				all.Go(func() { ask(token, &slowBody{sent: 1, rest: rest}) })
			}
			synctest.Wait()
		}
		want := func(token string, status int) {
			t.Helper()
			if got := ask(token, strings.NewReader(`{"volume": {"size": 1}}`)); got != status {
				t.Errorf("%s gets %d, want %d", token, got, status)
			}
		}
		hold("member-1", 10)
		want("member-1", http.StatusTooManyRequests)
		want("member-2", http.StatusAccepted)
		for i := range 3 {
			hold(fmt.Sprint("member-", i+2), 10)
		}
		want("member-9", http.StatusServiceUnavailable)
		hold("admin-1", 40)
		want("admin-1", http.StatusAccepted)
		close(rest)
		all.Wait()
		want("member-1", http.StatusAccepted)
	})
}

// Headers have room for a long Keystone token. The server rejects longer ones before
// they take memory.
func TestHeadersAreBounded(t *testing.T) {
	t.Parallel()
	address, _ := apitest.Listen(t, apitest.NewServer(t, apitest.NewNode(t)))
	for length, want := range map[int]int{16 << 10: http.StatusOK, 30 << 10: http.StatusRequestHeaderFieldsTooLarge} {
		request := "GET /v3/volumes HTTP/1.1\r\nHost: x\r\nX-Auth-Token: admin:" + strings.Repeat("x", length) + "\r\n\r\n"
		if got := exchangeRaw(t, strings.TrimPrefix(address, "http://"), request); got != want {
			t.Errorf("headers of %d bytes get %d, want %d", length, got, want)
		}
	}
}

// A connection becomes free soon after the response, even if the client never sends the
// body.
func TestBodyThatNoHandlerWantsHoldsNoConnection(t *testing.T) {
	t.Parallel()
	address, _ := apitest.Listen(t, apitest.NewServer(t, apitest.NewNode(t), func(c *api.Config) { c.RequestTimeout = time.Hour }))
	request := "POST /nowhere HTTP/1.1\r\nHost: x\r\nContent-Length: 23\r\n\r\n"
	if status := exchangeRaw(t, strings.TrimPrefix(address, "http://"), request); status != http.StatusNotFound {
		t.Errorf("got %d", status)
	}
}
