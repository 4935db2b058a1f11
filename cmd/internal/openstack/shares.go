package openstack

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"

	"github.com/gophercloud/gophercloud/v2"
)

// HasShares implements [instances.ShareChecker].
func (n *Nova) HasShares(ctx context.Context, server string) (bool, error) {
	session, _, err := n.service.login(ctx)
	if err != nil {
		return false, err
	}
	if n.lacksManila(session) {
		return false, errors.ErrUnsupported
	}
	var found struct{ Shares []struct{} }
	list := request{method: http.MethodGet, path: "/servers/" + url.PathEscape(server) + "/shares", microversion: "2.97"}
	err = n.service.ask(ctx, list, &found)
	switch status := Status(err); {
	case unknownToNova(err):
		return false, nil
	case status == http.StatusNotAcceptable, status == http.StatusNotFound: // this Nova is too old for shares
		return false, errors.ErrUnsupported
	}
	return len(found.Shares) > 0, err
}

// lacksManila reports whether the catalog lists Nova, but not Manila. That saves a request for each server.
func (n *Nova) lacksManila(session *gophercloud.ProviderClient) bool {
	listed := func(kind string) bool {
		s := service{Cloud: n.service.Cloud, kind: kind}
		return len(s.endpoints(session)) > 0
	}
	return listed(n.service.kind) && !slices.ContainsFunc([]string{"shared-file-system", "sharev2", "share"}, listed)
}
