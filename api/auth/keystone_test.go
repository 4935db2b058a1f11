package auth_test

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
)

// fakeKeystone implements the part of Keystone's API that this package uses, and counts
// requests.
type fakeKeystone struct {
	mu       sync.Mutex
	password string
	service  int             // logins; the service account's token is the last
	known    map[string]bool // tokens
	status   int             // instead of an answer
	asked    int
	expires  time.Time
	nobody   bool   // tokens are good, and of no user
	scope    string // of tokens; default project p1
	slow     time.Duration
}

func (k *fakeKeystone) RoundTrip(r *http.Request) (*http.Response, error) {
	k.mu.Lock()
	slow := k.slow
	k.mu.Unlock()
	select {
	case <-time.After(slow):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	w := httptest.NewRecorder()
	switch {
	case k.status < 0:
		return nil, errors.New("no route to host")
	case k.status > 0:
		http.Error(w, `{"error":{"message":"`+r.Header.Get("X-Subject-Token")+`"}}`, k.status)
	case r.Method == http.MethodPost:
		body := make([]byte, 4096)
		n, _ := r.Body.Read(body)
		if !strings.Contains(string(body[:n]), `"password":"`+k.password+`"`) {
			http.Error(w, "{}", http.StatusUnauthorized)
			break
		}
		k.service++
		w.Header().Set("X-Subject-Token", fmt.Sprint("service", k.service))
		w.WriteHeader(http.StatusCreated)
		_, _ = fmt.Fprintf(w, `{"token":{"expires_at":%q}}`, time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	case r.Header.Get("X-Auth-Token") != fmt.Sprint("service", k.service):
		http.Error(w, "{}", http.StatusUnauthorized)
	default:
		k.asked++
		if !k.known[r.Header.Get("X-Subject-Token")] {
			http.Error(w, "{}", http.StatusNotFound)
			break
		}
		user := `"user":{"id":"u1"},`
		if k.nobody {
			user = ""
		}
		_, _ = fmt.Fprintf(w, `{"token":{"expires_at":%q,%s%s"roles":[{"name":"member"},{"name":"admin"},{"name":"x"}]}}`,
			k.expires.UTC().Format(time.RFC3339Nano), user, cmp.Or(k.scope, `"project":{"id":"p1"},`))
	}
	return w.Result(), nil
}

func (k *fakeKeystone) set(change func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	change()
}

func (k *fakeKeystone) looks() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.asked
}

// keystone returns an authenticator and the fake Keystone that it asks.
func keystone(t *testing.T, size int) (*auth.Keystone, *fakeKeystone) {
	t.Helper()
	fake := &fakeKeystone{password: "one", known: map[string]bool{"gAAAA1": true}, expires: time.Now().Add(24 * time.Hour)}
	k, err := auth.NewKeystone(auth.KeystoneConfig{
		AuthURL: "http://keystone:5000/v3", Username: "lockstep", UserDomain: "Default", Project: "service", ProjectDomain: "Default",
		Password: func() (string, error) { fake.mu.Lock(); defer fake.mu.Unlock(); return fake.password, nil },
		TTL:      time.Minute, Size: size, HTTP: &http.Client{Transport: fake},
	})
	if err != nil {
		t.Fatal(err)
	}
	return k, fake
}

func TestKeystone(t *testing.T) {
	t.Parallel()
	is := func(t *testing.T, k *auth.Keystone, token string, want error) {
		t.Helper()
		caller, err := k.Authenticate(t.Context(), token)
		if !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", token, err, want)
		}
		if err != nil && strings.Contains(err.Error(), token) {
			t.Errorf("the error tells the token: %v", err)
		}
		if want == nil && (caller.User != "u1" || caller.Project != "p1" || strings.Join(caller.Roles, " ") != "member admin") {
			t.Errorf("%q: %+v", token, caller)
		}
	}
	for name, story := range map[string]func(*testing.T, *auth.Keystone, *fakeKeystone){
		"an answer is believed for a time": func(t *testing.T, k *auth.Keystone, fake *fakeKeystone) {
			for range 5 {
				is(t, k, "gAAAA1", nil)
				is(t, k, "gAAAA2", auth.ErrUnauthorized)
			}
			if n := fake.looks(); n != 2 {
				t.Errorf("asked %d times", n)
			}
			fake.set(func() { fake.known["gAAAA1"] = false }) // revoked
			<-time.After(59 * time.Second)
			is(t, k, "gAAAA1", nil)
			<-time.After(time.Second)
			is(t, k, "gAAAA1", auth.ErrUnauthorized)
		},
		"but not longer than the token is good": func(t *testing.T, k *auth.Keystone, fake *fakeKeystone) {
			fake.set(func() { fake.expires = time.Now().Add(10 * time.Second) })
			is(t, k, "gAAAA1", nil)
			<-time.After(10 * time.Second)
			is(t, k, "gAAAA1", auth.ErrUnauthorized)
		},
		"a token without a user is rejected": func(t *testing.T, k *auth.Keystone, fake *fakeKeystone) {
			fake.set(func() { fake.nobody = true })
			is(t, k, "gAAAA1", auth.ErrUnauthorized)
		},
		"Keystone is down": func(t *testing.T, k *auth.Keystone, fake *fakeKeystone) {
			is(t, k, "gAAAA1", nil)
			for _, status := range []int{-1, 500, 503, 403} {
				fake.set(func() { fake.status = status })
				is(t, k, "gAAAA1", nil)
				is(t, k, "gAAAA3", auth.ErrUnavailable)
			}
			fake.set(func() { fake.status = 0 })
			is(t, k, "gAAAA3", auth.ErrUnauthorized)
		},
		"Keystone is slow": func(t *testing.T, k *auth.Keystone, fake *fakeKeystone) {
			fake.set(func() { fake.slow = 9 * time.Second })
			is(t, k, "gAAAA1", nil)
			fake.set(func() { fake.slow = 21 * time.Second })
			is(t, k, "gAAAA2", auth.ErrUnavailable)
			fake.set(func() { fake.slow = 0 })
			is(t, k, "gAAAA2", auth.ErrUnauthorized)
			fake.set(func() {
				if fake.service != 1 {
					t.Errorf("logged in %d times", fake.service)
				}
			})
		},
		"a hurried caller gets in with a repeat": func(t *testing.T, k *auth.Keystone, fake *fakeKeystone) {
			fake.set(func() { fake.slow = 6 * time.Second })
			hurried, began := auth.Request{Token: "gAAAA1", Hurried: true}, time.Now()
			if _, err := auth.Identify(t.Context(), k, hurried); !errors.Is(err, auth.ErrUnavailable) || time.Since(began) >= 5*time.Second {
				t.Errorf("got %v after %v", err, time.Since(began))
			}
			<-time.After(9 * time.Second)
			if _, err := auth.Identify(t.Context(), k, hurried); err != nil {
				t.Error(err)
			}
		},
		"the service account's token ends": func(t *testing.T, k *auth.Keystone, fake *fakeKeystone) {
			is(t, k, "gAAAA2", auth.ErrUnauthorized)
			fake.set(func() { fake.service = 7 })
			is(t, k, "gAAAA1", nil)
		},
		"the service account's password changes": func(t *testing.T, k *auth.Keystone, fake *fakeKeystone) {
			is(t, k, "gAAAA2", auth.ErrUnauthorized)
			fake.set(func() { fake.password, fake.service = "two", 7 })
			is(t, k, "gAAAA1", auth.ErrUnavailable) // still logged in with the old password until now
			is(t, k, "gAAAA1", nil)
		},
		"no more answers are kept than there is room for": func(t *testing.T, k *auth.Keystone, fake *fakeKeystone) {
			for i := range 20 {
				is(t, k, fmt.Sprint("gAAAA2", i), auth.ErrUnauthorized)
			}
			for i := range 20 {
				is(t, k, fmt.Sprint("gAAAA2", i), auth.ErrUnauthorized)
			}
			if n := fake.looks(); n < 36 || n > 40 {
				t.Errorf("asked %d times with room for 4", n)
			}
		},
		"what cannot be a token is not asked for": func(t *testing.T, k *auth.Keystone, fake *fakeKeystone) {
			for _, token := range []string{"", "a b", "a\nb", "é", strings.Repeat("x", 20<<10)} {
				if _, err := k.Authenticate(t.Context(), token); !errors.Is(err, auth.ErrUnauthorized) {
					t.Errorf("%q: %v", token, err)
				}
			}
			if n := fake.looks(); n != 0 {
				t.Errorf("asked %d times", n)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				k, fake := keystone(t, 4)
				story(t, k, fake)
			})
		})
	}
}

// Users of different domains must not share a project. Only a system-scoped token may
// lack a project, and only if the configuration maps its roles.
func TestKeystoneTokensWithoutAProject(t *testing.T) {
	t.Parallel()
	for scope, of := range map[string]struct{ without, with string }{
		`"domain":{"id":"default"},`:                   {},
		`"domain":{"id":"d"},"project":null,`:          {},
		`"is_domain":false,`:                           {},
		`"project":{"id":"","name":"p"},`:              {},
		`"system":{"all":false},`:                      {},
		`"system":{"all":true},`:                       {with: "operator"},
		`"project":{"id":"p1"},"domain":{"id":"d"},`:   {"member admin", "member admin"},
		`"project":{"id":"p1"},"system":{"all":true},`: {"member admin", "member admin"},
	} {
		for system, want := range map[string]string{"": of.without, "admin": of.with, "auditor": of.without} {
			fake := &fakeKeystone{password: "one", known: map[string]bool{"gAAAA1": true}, expires: time.Now().Add(time.Hour), scope: scope}
			cfg := auth.KeystoneConfig{
				AuthURL: "http://keystone:5000/v3", Username: "lockstep", UserDomain: "Default", Project: "service", ProjectDomain: "Default",
				Password: func() (string, error) { return "one", nil }, TTL: time.Minute, HTTP: &http.Client{Transport: fake},
			}
			if system != "" {
				cfg.SystemRoles = map[string][]string{system: {auth.RoleOperator}}
			}
			k, err := auth.NewKeystone(cfg)
			if err != nil {
				t.Fatal(err)
			}
			for range 2 { // the second answer comes from the cache
				caller, err := k.Authenticate(t.Context(), "gAAAA1")
				if got := strings.Join(caller.Roles, " "); got != want || errors.Is(err, auth.ErrUnauthorized) != (want == "") {
					t.Errorf("%s with system role %q: roles %q, %v; want %q", scope, system, got, err, want)
				}
			}
		}
	}
}

func TestKeystoneConfigurationIsChecked(t *testing.T) {
	t.Parallel()
	_, err := auth.NewKeystone(auth.KeystoneConfig{Username: "u"})
	for _, want := range []string{"auth_url", "user_domain", "project_domain", "password"} {
		if err == nil || !strings.Contains(err.Error(), want+" is missing") {
			t.Errorf("want %q in %v", want, err)
		}
	}
	k, _ := keystone(t, 0)
	if got := k.Challenge(); got != `Keystone uri="http://keystone:5000/v3"` {
		t.Errorf("challenge %s", got)
	}
}

func TestLogInWithAPassword(t *testing.T) {
	t.Parallel()
	k, fake := keystone(t, 10)
	login := auth.Login{User: "alice", UserDomain: "Default", Project: "storage", ProjectDomain: "Default", Password: "one"}
	if token, err := k.LogIn(t.Context(), login); err != nil || token != "service1" {
		t.Errorf("the right password: got token %q, %v", token, err)
	}
	login.Password = "two"
	if token, err := k.LogIn(t.Context(), login); !errors.Is(err, auth.ErrUnauthorized) || token != "" {
		t.Errorf("a wrong password: got token %q, %v", token, err)
	}
	for _, status := range []int{-1, http.StatusInternalServerError} {
		fake.set(func() { fake.status = status })
		_, err := k.LogIn(t.Context(), login)
		if !errors.Is(err, auth.ErrUnavailable) || strings.Contains(err.Error(), login.Password) {
			t.Errorf("Keystone answers %d: %v", status, err)
		}
	}
}

func TestInventedTokensDisplaceNoValidOne(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 3} {
		k, fake := keystone(t, size)
		_, first := k.Authenticate(t.Context(), "gAAAA1")
		for i := range 100 {
			_, _ = k.Authenticate(t.Context(), fmt.Sprint("invented", i))
		}
		fake.set(func() { fake.status = -1 })
		if _, err := k.Authenticate(t.Context(), "gAAAA1"); first != nil || err != nil {
			t.Errorf("a cache of %d: got %v, then %v while Keystone is down", size, first, err)
		}
	}
}

func TestTokenThatIsTooLongForcesNoLogin(t *testing.T) {
	t.Parallel()
	for status, logins := range map[int]int{http.StatusBadRequest: 1, http.StatusRequestHeaderFieldsTooLarge: 1, http.StatusForbidden: 2} {
		k, fake := keystone(t, 10)
		_, _ = k.Authenticate(t.Context(), "first")
		fake.set(func() { fake.status = status })
		_, _ = k.Authenticate(t.Context(), "refused")
		fake.set(func() { fake.status = 0 })
		if _, err := k.Authenticate(t.Context(), "gAAAA1"); err != nil || fake.service != logins {
			t.Errorf("after status %d: %d logins, %v; want %d", status, fake.service, err, logins)
		}
	}
}
