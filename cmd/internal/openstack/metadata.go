package openstack

import (
	"context"
	"net/http"
	"net/url"

	"github.com/lockstep-storage/lockstep/api/instances"
)

var _ instances.PropertyRemover = (*Nova)(nil)

// RemoveProperty implements [instances.PropertyRemover].
func (n *Nova) RemoveProperty(ctx context.Context, server, key string) error {
	path := "/servers/" + url.PathEscape(server) + "/metadata/" + url.PathEscape(key)
	err := n.service.ask(ctx, request{method: http.MethodDelete, path: path, microversion: computeVersion}, nil)
	if unknownToNova(err) {
		return nil
	}
	return classify(err)
}
