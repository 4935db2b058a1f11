package auth

import (
	"context"
	"fmt"
	"net/http"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack"
)

// Login identifies a user by a password, for one project.
type Login struct {
	User, UserDomain, Project, ProjectDomain string

	Password string
}

// LogIn returns a token of Keystone for a user with a password. The error wraps
// [ErrUnauthorized] if Keystone refuses them, and [ErrUnavailable] if it does not answer.
func (k *Keystone) LogIn(ctx context.Context, l Login) (token string, err error) {
	ctx, cancel := context.WithTimeout(ctx, keystoneTimeout)
	defer cancel()
	leave, err := k.asks.enter(ctx, "password of "+l.UserDomain+"/"+l.User)
	if err != nil {
		return "", err
	}
	defer leave()

	provider, err := openstack.NewClient(k.cfg.AuthURL)
	if err != nil {
		return "", fmt.Errorf("%w: keystone at %s: %w", ErrUnavailable, k.cfg.AuthURL, err)
	}
	provider.HTTPClient = *k.cfg.HTTP
	err = openstack.Authenticate(ctx, provider, gophercloud.AuthOptions{
		IdentityEndpoint: k.cfg.AuthURL, Username: l.User, Password: l.Password, DomainName: l.UserDomain,
		Scope: &gophercloud.AuthScope{ProjectName: l.Project, DomainName: l.ProjectDomain},
	})
	if gophercloud.ResponseCodeIs(err, http.StatusUnauthorized) {
		return "", ErrUnauthorized
	}
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrUnavailable, unsaid(err))
	}
	return provider.Token(), nil
}

// Session returns the login of the service account, for requests to other services. It renews
// its own token. Callers share it, and must not change it.
func (k *Keystone) Session(ctx context.Context) (*gophercloud.ProviderClient, error) {
	service, err := k.login(ctx)
	if err != nil {
		return nil, err
	}
	return service.ProviderClient, nil
}
