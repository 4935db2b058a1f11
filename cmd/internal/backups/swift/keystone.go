package swift

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
)

// Keystone configures the user that works in Swift. A job outlives the token of its own user.
type Keystone struct {
	URL           string `yaml:"url"`
	Username      string `yaml:"username"`
	PasswordFile  string `yaml:"password_file"`
	Project       string `yaml:"project"`
	UserDomain    string `yaml:"user_domain"`    // empty: Default
	ProjectDomain string `yaml:"project_domain"` // empty: Default
}

type login struct {
	keystone gophercloud.ServiceClient
	user     tokens.AuthOptions
	current  atomic.Pointer[session]
}

// session is the result of a login.
type session struct {
	token      *tokens.Token
	accountURL string // may hold [Project]
}

func newLogin(k Keystone, client *gophercloud.ProviderClient) (*login, error) {
	password, err := secretfile.ReadText(k.PasswordFile)
	if err != nil {
		return nil, fmt.Errorf("keystone.password_file: %w", err)
	}
	if password == "" {
		return nil, fmt.Errorf("keystone.password_file: %s is empty", k.PasswordFile)
	}
	root := strings.TrimSuffix(strings.TrimSuffix(k.URL, "/"), "/v3")
	return &login{
		keystone: gophercloud.ServiceClient{ProviderClient: client, Endpoint: root + "/v3/"},
		user: tokens.AuthOptions{
			Username: k.Username, Password: password, DomainName: cmp.Or(k.UserDomain, "Default"),
			Scope: tokens.Scope{ProjectName: k.Project, DomainName: cmp.Or(k.ProjectDomain, "Default")},
		},
	}, nil
}

// session logs in again before the token expires, because a streamed request cannot be repeated.
func (l *login) session(ctx context.Context, cfg *Config) (*session, error) {
	if s := l.current.Load(); s != nil && time.Until(s.token.ExpiresAt) > time.Minute {
		return s, nil
	}
	answer := tokens.Create(ctx, &l.keystone, &l.user)
	token, err := answer.ExtractToken()
	if gophercloud.ResponseCodeIs(err, http.StatusNotFound) { // it must not pass for a missing object
		return nil, errors.New("404 Not Found")
	}
	if err != nil {
		return nil, classifyError(ctx, err)
	}
	s := &session{token: token, accountURL: cfg.URL}
	if cfg.URL == FromCatalog {
		if s.accountURL, err = cfg.accountInCatalog(answer); err != nil {
			return nil, err
		}
	}
	l.current.Store(s)
	return s, nil
}
