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

// DefaultType is the type of the volumes that are created without one, in projects without a default of their own.
type DefaultType struct {
	ID         string `json:"id" see:"all"`
	Name       string `json:"name" see:"all"`
	Replicated bool   `json:"replicated" see:"all"`
}

// DefaultTypeRequest chooses the [DefaultType]. Set exactly one field.
//
//openapi:request default_type_choice
type DefaultTypeRequest struct {
	VolumeType string `json:"volume_type,omitempty"` // an ID or a name
	Replicated bool   `json:"replicated,omitempty"`  // take a replicated copy of the present default type
}

const defaultTypePath = "/v1/default-type"

// DefaultType returns the deployment's default volume type.
func (c *Client) DefaultType(ctx context.Context) (DefaultType, error) {
	return ask[DefaultType](ctx, c, request{method: http.MethodGet, path: defaultTypePath})
}

// SetDefaultType changes the deployment's default volume type. Existing volumes keep their type.
func (c *Client) SetDefaultType(ctx context.Context, r DefaultTypeRequest) error {
	return c.do(ctx, request{method: http.MethodPut, path: defaultTypePath, body: r}, nil)
}
