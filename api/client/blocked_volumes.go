package client

import (
	"context"
	"net/http"
)

// BlockedVolume is a volume that a failover has promoted from a damaged replica, or from one that may lack a
// transfer, a restore or a similar change. It is in error until an operator accepts it.
type BlockedVolume struct {
	ID     string   `json:"id" see:"id" owner:"record"`
	Name   string   `json:"name,omitempty" see:"owner"`
	Causes []string `json:"causes" see:"all" enum:"transfer,offer,damage,restore,reimage,revert,new_key,first_copy,rollback,superseded,storage_transfer"`
}

// BlockedVolumes are those of a cluster, or of a failover.
type BlockedVolumes struct {
	Count   uint64          `json:"count" see:"all"`
	Volumes []BlockedVolume `json:"volumes" see:"all"` // the first 50
}

// VolumeBlock says why a volume is blocked, and what accepting it would do.
type VolumeBlock struct {
	BlockedVolume

	Cluster   string `json:"cluster" see:"all"`
	Site      string `json:"site" see:"all"`
	ProjectID string `json:"project_id" see:"owner" owner:"project"` // its present owner

	// Acceptable is false if the volume may have the data of two projects. Otherwise Recipient is the project that
	// has the volume once it is accepted: the former owner of a transferred volume, and else the present one.
	Acceptable bool   `json:"acceptable" see:"all"`
	Recipient  string `json:"recipient" see:"owner"` // the project that has the volume once it is accepted

	IntactAt string `json:"intact_at,omitempty" see:"owner"` // a former primary that still has the volume as it was before the failover
}

// VolumeBlock returns why a volume or a disk of Nova is blocked. The error has [CodeNotFound] if it is not.
func (c *Client) VolumeBlock(ctx context.Context, id string) (VolumeBlock, error) {
	return ask[VolumeBlock](ctx, c, request{method: http.MethodGet, path: "/v1/volumes/" + segment(id) + "/block"})
}

// VolumeAcceptance repeats what an operator has seen of a [VolumeBlock].
//
//openapi:request volume_accept
type VolumeAcceptance struct {
	Causes    []string `json:"causes" request:"required,minItems=1,maxItems=16,maxLength=32"`
	ProjectID string   `json:"project_id" request:"required"` // the recipient
}

// AcceptVolume makes a blocked volume usable as it is. It is refused if the causes or the recipient have changed.
func (c *Client) AcceptVolume(ctx context.Context, shown VolumeBlock) error {
	body := VolumeAcceptance{Causes: shown.Causes, ProjectID: shown.Recipient}
	return c.do(ctx, request{method: http.MethodPost, path: "/v1/volumes/" + segment(shown.ID) + "/accept", body: body}, nil)
}
