package openstack

import (
	"context"
	"net/http"
	"net/url"

	"github.com/lockstep-storage/lockstep/api/instances"
)

var _ instances.DeletionFinisher = (*Nova)(nil)

// FinishDeletion implements [instances.DeletionFinisher]. Nova's API does the work itself if the host is down.
func (n *Nova) FinishDeletion(ctx context.Context, server string) error {
	deletion := request{method: http.MethodDelete, path: "/servers/" + url.PathEscape(server), microversion: computeVersion}
	if err := n.service.ask(ctx, deletion, nil); !unknownToNova(err) {
		return classify(err)
	}
	return nil
}
