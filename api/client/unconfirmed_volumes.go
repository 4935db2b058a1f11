package client

import (
	"context"
	"net/http"
)

// UnconfirmedVolume is closed, because its record comes from a state backup or a quorum recovery, and may be outdated.
type UnconfirmedVolume struct {
	ID        string   `json:"id" see:"id"`
	Name      string   `json:"name,omitempty" see:"owner"`
	ProjectID string   `json:"project_id" see:"owner" owner:"project"` // its owner on record
	Instances []string `json:"instances,omitempty" see:"owner"`        // those of its attachments

	OwnerInDoubt bool `json:"owner_in_doubt" see:"all"` // another project may have accepted it
	UseInDoubt   bool `json:"use_in_doubt" see:"all"`   // an instance may have attached it

	// UsedBy is another project, if one of its instances has the volume. A confirmation of all volumes leaves it closed.
	UsedBy string `json:"used_by,omitempty" see:"owner"`

	// NovaInstance has the volume in Nova, but not on record. A confirmation of all volumes leaves it closed too.
	NovaInstance string `json:"nova_instance,omitempty" see:"owner"`

	// NovaMayBeOlder says that the record comes from a quorum recovery. Where the two differ, either may be the older one.
	NovaMayBeOlder bool `json:"nova_may_be_older,omitempty" see:"all"`
}

// UnconfirmedVolumes are those of the whole deployment.
type UnconfirmedVolumes struct {
	Count   int                 `json:"count" see:"all"`
	Volumes []UnconfirmedVolume `json:"volumes" see:"all"` // the first 1,000, by ID
}

// UnconfirmedVolumes returns the volumes that are closed since a state restore or a quorum recovery.
func (c *Client) UnconfirmedVolumes(ctx context.Context) (UnconfirmedVolumes, error) {
	return ask[UnconfirmedVolumes](ctx, c, request{method: http.MethodGet, path: "/v1/unconfirmed-volumes"})
}

// Confirmation is an operator's word on unconfirmed volumes. It has either Volumes or All.
//
//openapi:request volumes_confirm
type Confirmation struct {
	Volumes []string `json:"volumes,omitempty" request:"maxItems=1000"` // IDs
	All     bool     `json:"all,omitempty"`

	// ProjectID gives Volumes to their true owner. A volume that changes hands stays closed until its use is confirmed.
	ProjectID string `json:"project_id,omitempty"`

	// FromNova has Nova's attachments replace those on record. Each of Volumes needs an
	// [UnconfirmedVolume].NovaInstance of its owner.
	FromNova bool `json:"from_nova,omitempty"`
}

// ConfirmVolumes opens unconfirmed volumes.
func (c *Client) ConfirmVolumes(ctx context.Context, confirmation Confirmation) error {
	return c.do(ctx, request{method: http.MethodPost, path: "/v1/unconfirmed-volumes/confirm", body: confirmation}, nil)
}
