package openstack

import (
	"context"
	"net/http"
	"net/url"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// withMultiattach is the first microversion that attaches a shared volume.
const withMultiattach = "2.60"

var _ instances.VolumeChanger = (*Nova)(nil)

// ChangeVolume implements [instances.VolumeChanger].
func (n *Nova) ChangeVolume(ctx context.Context, server string, action instances.Action, volume string) error {
	path := "/servers/" + url.PathEscape(server) + "/os-volume_attachments"
	r := request{method: http.MethodDelete, path: path + "/" + url.PathEscape(volume), microversion: withMultiattach}
	if action == instances.Attach {
		r.method = http.MethodPost
		r.path = path
		r.json = map[string]any{"volumeAttachment": map[string]string{"volumeId": volume}}
	}
	return classify(n.service.ask(ctx, r, nil))
}
