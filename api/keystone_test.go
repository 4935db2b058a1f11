package api_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

// inMemory carries requests to a handler. Like a network, it loses an answer that comes late.
type inMemory http.HandlerFunc

func (serve inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	serve(w, r)
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

func serverWithKeystone(t *testing.T, keystone inMemory) *api.Server {
	t.Helper()
	k, err := auth.NewKeystone(auth.KeystoneConfig{
		AuthURL: "http://keystone/v3", CredentialID: "c", Password: func() (string, error) { return "secret", nil }, HTTP: &http.Client{Transport: keystone},
	})
	if err != nil {
		t.Fatal(err)
	}
	return apitest.NewServer(t, apitest.NewNode(t), behindProxies, func(c *api.Config) { c.Authenticator = k })
}

func TestSlowKeystoneIsNamedBeforeTheClientGivesUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := serverWithKeystone(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		c, err := client.New(nil, client.Options{Token: "t", HTTP: &http.Client{Transport: inMemory(s.Handler().ServeHTTP)}})
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.Connection(t.Context(), ourVolume)
		if refused, ok := errors.AsType[*client.Error](err); !ok || refused.Code != client.CodeIdentity || !strings.Contains(refused.Message, "Keystone") {
			t.Errorf("got %#v", err)
		}
		<-time.After(time.Minute) // for the questions that are still open
	})
}

func TestOpenStacksClientsWaitForASlowKeystone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := serverWithKeystone(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		r, began := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v3/volumes", http.NoBody), time.Now()
		r.Header.Set("X-Auth-Token", "t")
		w := httptest.NewRecorder()
		s.Handler().ServeHTTP(w, r)
		if waited := time.Since(began); w.Code != http.StatusServiceUnavailable || waited != 20*time.Second {
			t.Errorf("got %d after %v", w.Code, waited)
		}
	})
}

func TestAccessRulesSeeThePathAsItArrives(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, serverWithKeystone(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			w.WriteHeader(http.StatusCreated)
		}
		_, _ = io.WriteString(w, `{"token": {"expires_at": "2999-01-01T00:00:00Z", "user": {"id": "u"}, "project": {"id": "abc"}, "roles": [{"name": "admin"}],
			"application_credential": {"access_rules": [{"service": "volumev3", "method": "GET", "path": "/v3/*/volumes/**"}]}}}`)
	}))
	apitest.WantAnswers(t, []apitest.Answered{
		{"allowed", c.Do(http.MethodGet, "/v3/abc/volumes/detail", nil), 200, ""},
		{"another method", c.Do(http.MethodDelete, "/v3/abc/volumes/"+ourVolume, nil), 401, ""},
		{"another surface", c.Do(http.MethodGet, "/v1/status", nil), 401, ""},
		{"a chosen prefix", c.With("X-Forwarded-Prefix", "/v3/abc/volumes").Do(http.MethodGet, "/v1/status", nil), 401, ""},
	})
}

func TestPageLogsInAUserOfAnotherDomain(t *testing.T) {
	t.Parallel()
	var login []byte
	c := &apitest.Client{T: t, Handler: serverWithKeystone(t, func(w http.ResponseWriter, r *http.Request) {
		login, _ = io.ReadAll(r.Body)
		w.WriteHeader(http.StatusUnauthorized)
	}).Handler()}
	for given, want := range map[string]string{"Default": "Default", "": "corp"} {
		page := c.Do(http.MethodPost, "/ui/login", "user=dana&password=p&project=shop&domain=corp&project_domain="+given)
		apitest.WantAnswers(t, []apitest.Answered{{"the form", page, 401, `name="project_domain"`}})
		for _, part := range []string{`{"name":"corp"},"name":"dana"`, `{"name":"` + want + `"},"name":"shop"`} {
			if !strings.Contains(string(login), part) {
				t.Errorf("Keystone got %s, want %s in it", login, part)
			}
		}
	}
}
