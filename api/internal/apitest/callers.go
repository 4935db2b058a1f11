package apitest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
)

// People is an authenticator that maps tokens to callers.
type People map[string]auth.Caller

// Authenticate implements [auth.Authenticator].
func (p People) Authenticate(_ context.Context, token string) (auth.Caller, error) {
	if token == "busy" {
		return auth.Caller{}, fmt.Errorf("%w: %w", auth.ErrBusy, auth.ErrUnavailable)
	}
	if token == "down" {
		return auth.Caller{}, auth.ErrUnavailable
	}
	caller, ok := p[token]
	if !ok {
		return auth.Caller{}, fmt.Errorf("look: %w", auth.ErrUnauthorized)
	}
	return caller, nil
}

// Challenge implements [auth.Authenticator].
func (People) Challenge() string { return `Keystone uri="http://keystone:5000/v3"` }

// EveryRole returns one caller per role, with the role as its name, and one without a
// role.
func EveryRole() People {
	p := People{"none": {User: "none", Project: Project}}
	for _, role := range auth.Roles() {
		p[role] = auth.Caller{User: role, Project: Project, Roles: []string{role}}
	}
	return p
}

// TokensOf writes the callers to a token file and returns their tokens by role.
func TokensOf(t *testing.T, p People) (*auth.Tokens, map[string]string) {
	t.Helper()
	var file strings.Builder
	file.WriteString("tokens:\n")
	tokens := map[string]string{}
	for role, caller := range p {
		if role == "none" {
			continue // the file format requires a role
		}
		token, e, err := auth.NewToken(caller.User, caller.Project, caller.Roles, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		tokens[role] = token
		fmt.Fprintf(&file, "- {id: %q, user: %q, project: %q, roles: [%s], hash: %q}\n", e.ID, e.User, e.Project, role, e.Hash)
	}
	path := filepath.Join(t.TempDir(), "tokens.yaml")
	if err := os.WriteFile(path, []byte(file.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	known, err := auth.OpenTokens(path, os.ReadFile)
	if err != nil {
		t.Fatal(err)
	}
	return known, tokens
}

// FakeKeystone returns an authenticator on a fake Keystone that knows one service
// account and these callers. The password of a caller is "password of" and the name. A
// caller named "service" has that role in Keystone.
func FakeKeystone(t *testing.T, p People) (*auth.Keystone, map[string]string) {
	t.Helper()
	tokens, roles := map[string]string{}, auth.KeystoneRoles()
	for role := range p {
		tokens[role] = "gAAAA-" + role
	}
	named := map[string]string{"service": "service"}
	for theirs, ours := range roles {
		named[ours[0]] = theirs
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v3/auth/tokens", func(w http.ResponseWriter, r *http.Request) {
		var asked struct {
			Auth struct {
				Identity struct {
					Password struct {
						User struct{ Name, Password string }
					}
				}
			}
		}
		_ = json.NewDecoder(r.Body).Decode(&asked)
		token := "service"
		if user := asked.Auth.Identity.Password.User; user.Name != "lockstep" {
			token = "gAAAA-" + user.Name
			if user.Password != "password of "+user.Name {
				http.Error(w, "{}", http.StatusUnauthorized)
				return
			}
		}
		w.Header().Set("X-Subject-Token", token)
		w.WriteHeader(http.StatusCreated)
		_, _ = fmt.Fprint(w, `{"token":{"expires_at":"2999-01-01T00:00:00.000000Z"}}`)
	})
	mux.HandleFunc("GET /v3/auth/tokens", func(w http.ResponseWriter, r *http.Request) {
		role := strings.TrimPrefix(r.Header.Get("X-Subject-Token"), "gAAAA-")
		caller, ok := p[role]
		if !ok || r.Header.Get("X-Auth-Token") != "service" {
			http.Error(w, "{}", http.StatusNotFound)
			return
		}
		_, _ = fmt.Fprintf(w, `{"token":{"expires_at":"2999-01-01T00:00:00.000000Z","user":{"id":%q,"name":%q},"project":{"id":%q},"roles":[{"name":"other"},{"name":%q}]}}`,
			caller.User, "the "+role, caller.Project, named[role])
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	k, err := auth.NewKeystone(auth.KeystoneConfig{
		AuthURL: server.URL + "/v3", Username: "lockstep", UserDomain: "Default", Project: "service", ProjectDomain: "Default",
		Password: func() (string, error) { return "secret", nil }, TTL: time.Minute,
	})
	if err != nil {
		t.Fatal(err)
	}
	return k, tokens
}
