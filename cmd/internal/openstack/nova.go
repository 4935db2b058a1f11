package openstack

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// errUnwanted means that Nova will never take an event.
var errUnwanted = errors.New("the event is of no use to Nova")

// Nova is the compute service, with the services on which its servers depend.
type Nova struct {
	service, placement, neutron, glance service

	images            imageCache
	securityGroupTurn chan struct{} // held while the security group of drills is prepared
}

// NewNova returns a client of the Nova at endpoint, or of the catalog's if that is empty.
func NewNova(cloud Cloud, endpoint string) *Nova {
	return &Nova{
		service:   service{Cloud: cloud, name: "Nova", kind: "compute", version: "/v2.1", url: endpoint},
		placement: service{Cloud: cloud, name: "Placement", kind: "placement", url: cloud.Placement},
		neutron:   service{Cloud: cloud, name: "Neutron", kind: "network", version: "/v2.0", url: cloud.Neutron},
		glance:    service{Cloud: cloud, name: "Glance", kind: "image", version: "/v2", url: cloud.Glance},

		securityGroupTurn: make(chan struct{}, 1),
	}
}

// NovaDisks implements [instances.DiskLocator].
func (n *Nova) NovaDisks() instances.NovaDisks { return n.service.NovaDisks }

// PriorityProjects implements [instances.ProjectRanker].
func (n *Nova) PriorityProjects() []string { return n.service.PriorityProjects }

// Attachment returns the id of the attachment by which a server uses a volume, or "" if the Nova of
// each region itself denies that it does. It asks in the name of the token's user.
func (n *Nova) Attachment(ctx context.Context, token, server, volume string) (string, error) {
	ask := func(nova *service) (string, error) { return attachmentAt(ctx, nova, token, server, volume) }
	id, err := ask(&n.service)
	if id != "" || err != nil {
		return id, err
	}
	return n.askOtherRegions(ctx, ask)
}

func attachmentAt(ctx context.Context, nova *service, token, server, volume string) (string, error) {
	var found struct {
		Attachment struct {
			ID string `json:"attachment_id"`
		} `json:"volumeAttachment"`
	}
	path := "/servers/" + url.PathEscape(server) + "/os-volume_attachments/" + url.PathEscape(volume)
	err := nova.ask(ctx, request{method: http.MethodGet, path: path, microversion: "2.89", user: &token}, &found)
	switch {
	case unknownToNova(err): //mutant:any-404-frees-an-attachment
		return "", nil
	case err == nil && found.Attachment.ID == "":
		return "", errors.New("the answer of Nova names no attachment: detach the volume through Nova")
	}
	return found.Attachment.ID, err
}

// unknownToNova tells Nova's own 404 from that of a proxy or a wrong URL.
func unknownToNova(err error) bool {
	refused, ok := errors.AsType[*Refusal](err)
	return ok && refused.status == http.StatusNotFound && refused.fault == "itemNotFound"
}

// tell sends one event, because Nova refuses a whole list for one that is malformed.
func (n *Nova) tell(ctx context.Context, e fsm.ServerEvent) error {
	event := map[string]string{"name": e.Name, "server_uuid": e.Server, "tag": e.VolumeID, "status": "completed"}
	if e.Failed {
		event["status"] = "failed"
	}
	r := request{method: http.MethodPost, path: "/os-server-external-events", microversion: "2.51", json: map[string]any{"events": []any{event}}}
	if e.Name == "volume-reimaged" {
		r.microversion = "2.93"
	}

	var answer struct {
		Events [1]struct {
			Code int `json:"code"`
		} `json:"events"`
	}
	err := n.service.ask(ctx, r, &answer)
	switch status, code := Status(err), answer.Events[0].Code; {
	case status == http.StatusBadRequest, status == http.StatusNotAcceptable, unknownToNova(err):
		return fmt.Errorf("%w: %w", errUnwanted, err)
	case status == http.StatusForbidden:
		return fmt.Errorf("%w: give the account of auth.keystone the roles admin and service", err)
	case err != nil, code == http.StatusOK:
		return err
	case code == 0:
		return errors.New("the answer of Nova names no event: check openstack.nova")
	default:
		return fmt.Errorf("%w: the server is gone, or on no host (code %d)", errUnwanted, code)
	}
}

// swap asks Nova to copy a server's volume into another, and to attach that in its place.
func (n *Nova) swap(ctx context.Context, e fsm.ServerEvent) error {
	path := "/servers/" + url.PathEscape(e.Server) + "/os-volume_attachments/" + url.PathEscape(e.VolumeID)
	return n.service.ask(ctx, request{method: http.MethodPut, path: path, json: map[string]any{"volumeAttachment": map[string]string{"volumeId": e.CopyID}}}, nil)
}
