package openrc

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack"
	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"

	"github.com/lockstep-storage/lockstep/cmd/internal/network/outbound"
)

// LogIn returns the user's token. It is empty if the type of login needs none.
func (s *Settings) LogIn(ctx context.Context) (token string, err error) {
	switch kind := s.authType(); {
	case kind == "none" || strings.Contains(kind, "noauth"):
		return "", nil
	case kind == "admin_token" || kind == "token_endpoint":
		return s.token(), s.need("token", s.token())
	}
	session, err := s.Session(ctx)
	if err != nil {
		return "", err
	}
	return session.Token(), nil
}

// Region returns the region whose endpoints the user wants, or "".
func (s *Settings) Region() string { return s.value("region_name") }

// Interface returns the interface whose endpoints the user wants, as in "public".
func (s *Settings) Interface() string {
	return strings.TrimSuffix(cmp.Or(s.value("interface", "endpoint_type"), "public"), "URL")
}

// Session logs in to Keystone. The session has the catalog, and a transport with the user's TLS settings.
func (s *Settings) Session(ctx context.Context) (*gophercloud.ProviderClient, error) {
	options, err := s.options()
	if err != nil {
		return nil, err
	}
	if options.IdentityEndpoint, err = s.address(); err != nil {
		return nil, err
	}

	secure, err := s.keystoneTLS()
	if err != nil {
		return nil, err
	}

	provider, err := openstack.NewClient(options.IdentityEndpoint)
	if err != nil {
		return nil, s.explain(err)
	}
	provider.HTTPClient.Transport, err = outbound.NewTransport(outbound.Options{TLS: secure, DisableKeepAlives: true})
	if err != nil {
		return nil, err
	}

	if err := openstack.Authenticate(ctx, provider, options); err != nil {
		return nil, s.explain(err)
	}
	if options.Scope != nil && *options.Scope == (gophercloud.AuthScope{}) && !hasProject(provider) {
		return nil, fmt.Errorf("%w, and the user has no default project", s.missing("project_name"))
	}
	return provider, nil
}

// hasProject is false if Keystone has made a token that is for no project.
func hasProject(provider *gophercloud.ProviderClient) bool {
	created, ok := provider.GetAuthResult().(tokens.CreateResult)
	if !ok {
		return true
	}
	project, err := created.ExtractProject()
	return err == nil && project != nil
}

// explain says why a login failed. It leaves out the body of Keystone's answer, which may
// repeat the request.
func (s *Settings) explain(err error) error {
	answer, answered := errors.AsType[gophercloud.ErrUnexpectedResponseCode](err)
	_, untrusted := errors.AsType[x509.UnknownAuthorityError](err)
	switch {
	case answered && answer.Actual == http.StatusUnauthorized && strings.HasSuffix(s.value("password"), "\r"):
		return fmt.Errorf("the server at %s answered 401, and %s ends with a carriage return: save its file with Unix line ends", s.name("auth_url"), s.name("password"))
	case answered && answer.Actual == http.StatusUnauthorized:
		return fmt.Errorf("the server at %s answered 401: it refuses this login of type %s, or its scope", s.name("auth_url"), s.authType())
	case answered:
		return fmt.Errorf("the server at %s answered %d %s", s.name("auth_url"), answer.Actual, http.StatusText(answer.Actual))
	case untrusted:
		return fmt.Errorf("%w: name its CA in %s", err, s.name("cacert"))
	}
	return fmt.Errorf("%s: %w", s.name("auth_url"), err)
}
