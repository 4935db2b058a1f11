package auth_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
)

// issued is a Keystone that knows tokens by name.
type issued map[string]struct {
	role, rules string
	expired     bool
}

func (all issued) RoundTrip(r *http.Request) (*http.Response, error) {
	w, name := httptest.NewRecorder(), r.Header.Get("X-Subject-Token")
	token, known := all[name]
	switch {
	case r.Method == http.MethodPost:
		w.Header().Set("X-Subject-Token", "own")
		w.WriteHeader(http.StatusCreated)
	case !known, token.expired && !r.URL.Query().Has("allow_expired"), token.rules != "" && r.Header.Get("Openstack-Identity-Access-Rules") == "":
		w.WriteHeader(http.StatusNotFound)
	}
	year, credential := 2999, "{}"
	if token.expired {
		year = 1999
	}
	if token.rules != "" {
		credential = `{"access_rules":` + token.rules + `}`
	}
	_, _ = fmt.Fprintf(w, `{"token":{"expires_at":"%d-01-01T00:00:00Z","user":{"id":%q},"project":{"id":"p"},"roles":[{"name":%q}],"application_credential":%s}}`,
		year, name, token.role, credential)
	return w.Result(), nil
}

func (all issued) keystone(t *testing.T, cfg auth.KeystoneConfig) *auth.Keystone {
	t.Helper()
	cfg.AuthURL, cfg.CredentialID, cfg.TTL, cfg.HTTP = "http://keystone/v3", "c", time.Hour, &http.Client{Transport: all}
	cfg.Password = func() (string, error) { return "secret", nil }
	k, err := auth.NewKeystone(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func TestServiceTokens(t *testing.T) {
	t.Parallel()
	k := issued{
		"user": {role: "member"}, "old": {role: "member", expired: true}, "narrow": {role: "member", rules: "[]"}, "admin": {role: "admin"},
		"nova": {role: "Service"}, "old-nova": {role: "service", expired: true}, "narrow-nova": {role: "service", rules: "[]"},
	}.keystone(t, auth.KeystoneConfig{})
	for range 2 { // the second round meets every answer of the first in the cache
		for _, tt := range []struct {
			user, service    string
			valid, byService bool
		}{
			{"user", "", true, false},
			{"user", "nova", true, true},
			{"user", "admin", true, false},
			{"user", "narrow-nova", true, false},
			{"user", "unknown", false, false},
			{"user", "old-nova", false, false},
			{"old", "nova", true, true},
			{"old", "", false, false},
			{"old", "user", false, false},
			{"narrow", "nova", true, true},
			{"narrow", "narrow", false, false},
			{"unknown", "nova", false, false},
			{"", "nova", false, false},
		} {
			got, err := auth.Identify(t.Context(), k, auth.Request{Token: tt.user, ServiceToken: tt.service, Method: http.MethodGet, Path: "/v3/volumes"})
			if errors.Is(err, auth.ErrUnauthorized) == tt.valid || got.ByService != tt.byService {
				t.Errorf("%+v: got %+v, %v", tt, got, err)
			}
			if tt.valid && (got.User != tt.user || strings.Join(got.Roles, " ") != auth.RoleMember || got.Until.Before(time.Now())) {
				t.Errorf("%+v: the caller is %+v", tt, got)
			}
		}
	}
}

func TestConfiguredServiceRolesReplaceTheDefault(t *testing.T) {
	t.Parallel()
	k := issued{"a": {role: "service"}, "b": {role: "compute"}}.keystone(t, auth.KeystoneConfig{ServiceRoles: []string{"Compute"}})
	for token, want := range map[string]bool{"a": false, "b": true} {
		if got, err := auth.Identify(t.Context(), k, auth.Request{Token: "a", ServiceToken: token}); err != nil || got.ByService != want {
			t.Errorf("%s: got %+v, %v", token, got, err)
		}
	}
}

func TestRolesOfKeystoneIgnoreLetterCase(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		role, want string
		mapping    map[string][]string
	}{
		{"Member", auth.RoleMember, nil},
		{"ADMIN", auth.RoleAdmin, nil},
		{"reader", auth.RoleViewer, nil},
		{"oNcall", auth.RoleOperator, map[string][]string{"OnCall": {auth.RoleOperator}}},
	} {
		got, err := issued{"t": {role: tt.role}}.keystone(t, auth.KeystoneConfig{Roles: tt.mapping}).Authenticate(t.Context(), "t")
		if err != nil || strings.Join(got.Roles, " ") != tt.want {
			t.Errorf("%s: got %v, %v; want %s", tt.role, got.Roles, err, tt.want)
		}
	}
}

func TestAccessRules(t *testing.T) {
	t.Parallel()
	for rule, allows := range map[string]bool{
		"block-storage GET /v3/p/volumes/v":    true,
		"volumev3 GET /v3/**":                  true,
		"volumev3 GET /v3/{project}/volumes/*": true,
		"volumev3 POST /v3/**":                 false,
		"compute GET /v3/**":                   false,
		"volumev3 GET /v3/*":                   false,
		"volumev3 GET /v3/{a}{b}":              false,
		"volumev3 GET /v3/p/volumes":           false,
		"volumev3 GET /volumes/v":              false,
		"volumev3 GET /v3/./volumes/v":         false,
	} {
		parts := strings.Fields(rule)
		rules := fmt.Sprintf(`[{"service":%q,"method":%q,"path":%q}]`, parts[0], parts[1], parts[2])
		k := issued{"t": {role: "member", rules: rules}}.keystone(t, auth.KeystoneConfig{})
		if _, err := auth.Identify(t.Context(), k, auth.Request{Token: "t", Method: http.MethodGet, Path: "/v3/p/volumes/v"}); (err == nil) != allows {
			t.Errorf("%s: got %v", rule, err)
		}
		if _, err := k.Authenticate(t.Context(), "t"); !errors.Is(err, auth.ErrUnauthorized) {
			t.Errorf("%s: without a request: %v", rule, err)
		}
	}
}
