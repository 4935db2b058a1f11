package api_test

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

// keystoneWithEmergencyToken returns an authenticator, and the emergency token of the user "rescue".
func keystoneWithEmergencyToken(t *testing.T, role string, keystone inMemory) (*auth.Keystone, string) {
	t.Helper()
	file, tokens := apitest.TokensOf(t, apitest.People{role: {User: "rescue", Project: "admin", Roles: []string{role}}})
	k, err := auth.NewKeystone(auth.KeystoneConfig{
		AuthURL:         "http://keystone/v3",
		CredentialID:    "c",
		Password:        func() (string, error) { return "secret", nil },
		HTTP:            &http.Client{Transport: keystone},
		EmergencyTokens: file,
	})
	if err != nil {
		t.Fatal(err)
	}
	return k, tokens[role]
}

func TestAnEmergencyTokenWorksAtOnceWhileKeystoneHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		hang := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
		k, token := keystoneWithEmergencyToken(t, auth.RoleOperator, hang)
		var audited api.Decision
		server := apitest.NewServer(t, apitest.NewNode(t), func(cfg *api.Config) {
			cfg.Authenticator = k
			cfg.Audit = func(d api.Decision) { audited = d }
		})
		c := apitest.NewClient(t, server)
		browser := &apitest.Client{T: t, Handler: server.Handler()}
		page := browser.With("X-Auth-Token", "of-keystone").Do(http.MethodGet, "/ui", nil)

		// Other users fill the queue for Keystone.
		var users sync.WaitGroup
		for i := range 400 {
			users.Go(func() { _, _ = k.Authenticate(t.Context(), strings.Repeat("t", i+1)) })
		}
		synctest.Wait()

		began := time.Now()
		operator := c.With("X-Auth-Token", token)
		apitest.WantAnswers(t, []apitest.Answered{
			{"a Keystone session", page, 503, "emergency token"},
			{"a wrong token", c.With("X-Auth-Token", token+"0").Do(http.MethodGet, "/v1/status", nil), 401, ""},
			{"status", operator.Do(http.MethodGet, "/v1/status", nil), 200, ""},
			{"metrics", operator.Do(http.MethodGet, "/metrics", nil), 200, ""},
			{"web UI", browser.Do(http.MethodPost, "/ui/login", "token="+token), 303, ""},
		})
		operator.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
		if waited := time.Since(began); waited > 0 || audited.User != "local:rescue" || audited.Failover == "" {
			t.Errorf("waited %v, and audited %+v", waited, audited)
		}
		users.Wait()
		<-time.After(time.Minute) // for the requests to Keystone that are still open
	})
}

func TestALocalTokenIsNeverSentToKeystone(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, serverWithKeystone(t, func(http.ResponseWriter, *http.Request) { t.Error("Keystone was asked") }))
	for _, header := range []string{"X-Auth-Token", "X-Service-Token"} {
		apitest.WantStatus(t, c.With(header, "lockstep_0_0").Do(http.MethodGet, "/v1/status", nil), http.StatusUnauthorized)
	}
}

func TestTheRoleOfAnEmergencyTokenCountsDespiteCindersRules(t *testing.T) {
	t.Parallel()
	const policy = "volume:failover_host"
	policies, err := auth.LoadPolicies(auth.PolicyFiles{File: "policy.yaml"}, func(string) ([]byte, error) {
		return []byte(`"` + policy + `": "role:cloud_admin"`), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for role, want := range map[string]bool{auth.RoleOperator: true, auth.RoleReader: false} {
		k, token := keystoneWithEmergencyToken(t, role, nil)
		caller, err := k.Authenticate(t.Context(), token)
		if err != nil || policies.RightsOf(caller).Allows(policy, auth.Target{}) != want || k.HasEmergencyAccess() != want {
			t.Errorf("%s: got %+v and %v, want access: %v", role, caller, err, want)
		}
	}
}

func TestARejectedServiceAccountIsNotCalledAnOutage(t *testing.T) {
	t.Parallel()
	var statusByMethod map[string]int
	k, _ := keystoneWithEmergencyToken(t, auth.RoleAdmin, func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(statusByMethod[r.Method])
		_, _ = io.WriteString(w, `{"token": {}}`)
	})
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), func(cfg *api.Config) { cfg.Authenticator = k }))
	const rejected = "service account"
	for _, step := range []struct {
		name              string
		login, validation int
		want              string
	}{
		{"an outage", 500, 500, "temporarily unavailable"},
		{"a wrong password", 401, 401, rejected},
		{"a missing role", 201, 403, rejected},
		{"a repaired account", 201, 404, `"code":"unauthorized"`},
		{"a password that changes later", 401, 401, rejected},
	} {
		statusByMethod = map[string]int{http.MethodPost: step.login, http.MethodGet: step.validation}
		body := string(c.Do(http.MethodGet, "/v1/status", nil).Body)
		if !strings.Contains(body, step.want) || (k.AccountError() != nil) != (step.want == rejected) {
			t.Errorf("%s: got %s and %v", step.name, body, k.AccountError())
		}
	}
}

func TestAProbeFindsAKeystoneOutageAndItsEnd(t *testing.T) {
	t.Parallel()
	var statusByMethod map[string]int
	k, _ := keystoneWithEmergencyToken(t, auth.RoleAdmin, func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(statusByMethod[r.Method])
		_, _ = io.WriteString(w, `{"token": {}}`)
	})
	for _, step := range []struct {
		name              string
		login, validation int
		isOutage          bool
	}{
		{"an outage at the start", 503, 503, true},
		{"its end", 201, 200, false},
		{"an outage after the login", 201, 500, true},
		{"a wrong password", 401, 401, false},
		{"no further login with that password", 503, 503, false},
	} {
		statusByMethod = map[string]int{http.MethodPost: step.login, http.MethodGet: step.validation}
		k.Probe(t.Context())
		if err := k.OutageError(); (err != nil) != step.isOutage {
			t.Errorf("%s: got %v", step.name, err)
		}
	}
}
