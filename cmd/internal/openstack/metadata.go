package openstack

import (
	"context"
	"net/http"
	"net/url"

	"github.com/lockstep-storage/lockstep/api/servers"
)

var _ servers.PropertyRemover = (*Nova)(nil)

// RemoveProperty implements [servers.PropertyRemover].
func (n *Nova) RemoveProperty(ctx context.Context, server, key string) error {
	path := "/servers/" + url.PathEscape(server) + "/metadata/" + url.PathEscape(key)
	err := n.service.ask(ctx, request{method: http.MethodDelete, path: path, microversion: computeVersion}, nil)
	if unknownToNova(err) {
		return nil
	}
	return classify(err)
}
