package openstack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"
)

// versioned matches the version at the end of an endpoint, and the project that older catalogs
// put after it. That is the node's project, and Nova would refuse a user of another.
var versioned = regexp.MustCompile(`/v2(\.\d+)?(/[^/]+)?$|/v1$`)

var errLogin = errors.New("the node cannot log in to Keystone again: check that it runs, and the account of auth.keystone")

// login returns the node's session, and the root of the service's API.
func (s *service) login(ctx context.Context) (session *gophercloud.ProviderClient, root string, err error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if session, err = s.Session(ctx); err != nil {
		return nil, "", err
	}
	found := s.endpoints(session)
	if len(found) != 1 { // the catalog is as old as the token, and may have been mended since
		if err := renew(ctx, session, session.Token()); err != nil {
			return nil, "", err
		}
		found = s.endpoints(session)
	}
	if len(found) != 1 {
		settings := cmp.Or(s.Settings, "openstack.region and openstack.interface, or put a URL into "+s.key())
		return nil, "", fmt.Errorf("the catalog has %d %s endpoints of the type %s: check %s", len(found), s.Interface, s.kind, settings)
	}
	return session, versioned.ReplaceAllString(strings.TrimRight(found[0], "/"), "") + s.version, nil
}

// isKnown reports false if the cloud lacks an optional service. Unlike login, it does not renew the catalog.
func (s *service) isKnown(ctx context.Context) bool {
	session, err := s.Session(ctx)
	return err != nil || len(s.endpoints(session)) > 0 // the request then reports the error
}

// ownProject returns the id of the project to which the node is logged in.
func (s *service) ownProject(ctx context.Context) (string, error) {
	session, _, err := s.login(ctx)
	if err != nil {
		return "", err
	}
	token, _ := session.GetAuthResult().(tokens.CreateResult)
	project, err := token.ExtractProject()
	if err != nil || project == nil {
		return "", errors.New("the node's token names no project: set auth.keystone.project")
	}
	return project.ID, nil
}

// endpoints returns the URLs that fit the configuration.
func (s *service) endpoints(session *gophercloud.ProviderClient) (urls []string) {
	if s.url != "" {
		return []string{s.url}
	}
	token, ok := session.GetAuthResult().(tokens.CreateResult)
	if !ok {
		return nil
	}
	catalog, err := token.ExtractServiceCatalog()
	if err != nil {
		return nil
	}
	for _, entry := range catalog.Entries {
		for _, e := range entry.Endpoints {
			if entry.Type == s.kind && e.Interface == s.Interface && s.inRegion(e) {
				urls = append(urls, e.URL)
			}
		}
	}
	return slices.Compact(urls)
}

func (c Cloud) inRegion(e tokens.Endpoint) bool {
	return slices.Contains([]string{"", e.Region, e.RegionID}, c.Region)
}

// renew replaces a token of the node. Its error lacks Keystone's answer, which may repeat the password.
func renew(ctx context.Context, session *gophercloud.ProviderClient, token string) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if session.Reauthenticate(ctx, token) != nil {
		return errLogin
	}
	return nil
}
