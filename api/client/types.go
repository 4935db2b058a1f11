package client

import (
	"context"
	"iter"
	"net/http"
)

// VolumeType is a volume type in Cinder's format.
type VolumeType struct {
	ID          string            `json:"id"`
	Name        string            `json:"name"`
	Description string            `json:"description"`
	Public      bool              `json:"is_public"`
	ExtraSpecs  map[string]string `json:"extra_specs"`
}

// VolumeTypeRequest describes a new volume type.
type VolumeTypeRequest struct {
	Name        string            `json:"name"`
	Description string            `json:"description,omitempty"`
	ExtraSpecs  map[string]string `json:"extra_specs,omitempty"`
}

// The extra spec, and its value, that makes a type's volumes replicated.
const (
	SpecReplicated = "replication_enabled"
	SpecYes        = "<is> True"
)

// SpecUnprotected makes a type's unreplicated volumes [ProtectionExempt], if its value is [SpecYes].
const SpecUnprotected = "lockstep:unprotected"

// CreateVolumeType creates a volume type.
func (c *Client) CreateVolumeType(ctx context.Context, r VolumeTypeRequest) (VolumeType, error) {
	return askField[VolumeType](ctx, c, "volume_type", request{
		method: http.MethodPost, path: "/v3/types", body: map[string]any{"volume_type": r},
	})
}

// VolumeTypes yields all public volume types, newest first. An error is the last value
// that it yields.
func (c *Client) VolumeTypes(ctx context.Context) iter.Seq2[VolumeType, error] {
	return cinderList(ctx, c, "/v3/types", "volume_types", "volume_type_links", func(r VolumeType) string { return r.ID })
}
