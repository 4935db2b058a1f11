package openstack

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// withEditableTermination is the first microversion that can change delete_on_termination.
const withEditableTermination = "2.85"

var _ instances.Deleter = (*Nova)(nil)

// DeleteKeepingVolumes implements [instances.Deleter].
func (n *Nova) DeleteKeepingVolumes(ctx context.Context, server string) error {
	attachments, err := n.Attachments(ctx, server)
	if err != nil {
		return fmt.Errorf("list the instance's volumes: %w", err)
	}
	for volume := range attachments {
		keep := request{
			method:       http.MethodPut,
			path:         "/servers/" + url.PathEscape(server) + "/os-volume_attachments/" + url.PathEscape(volume),
			microversion: withEditableTermination,
			json:         map[string]any{"volumeAttachment": map[string]any{"volumeId": volume, "delete_on_termination": false}},
		}
		if err := n.service.ask(ctx, keep, nil); err != nil {
			return fmt.Errorf("clear delete_on_termination of volume %s: %w", volume, classify(err))
		}
	}
	return classify(n.Delete(ctx, server))
}
