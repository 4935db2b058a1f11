// Package encryption serves the encryption of volume types, and what a compute host must know to open a volume.
package encryption

import (
	"embed"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

//go:embed openapi schemas
var files embed.FS

// Resource returns what this package adds to the API.
func Resource() kit.Resource {
	const get, ofType, ofVolume = http.MethodGet, "volume_extension:volume_type_encryption:", "volume_extension:volume_encryption_metadata"
	return kit.Resource{Files: files, Routes: []kit.Route{
		{Method: get, Path: "/v3/types/:id/encryption", Access: web.Needs("volume_extension:type_get"), Handle: showOfType},
		{Method: http.MethodPost, Path: "/v3/types/:id/encryption", Access: web.Needs(ofType + "create"), Handle: create},
		{Method: get, Path: "/v3/types/:id/encryption/:key", Access: web.Needs(ofType + "get"), Handle: showOfType},
		{Method: http.MethodPut, Path: "/v3/types/:id/encryption/:key", Access: web.Needs(ofType + "update"), Handle: update},
		{Method: http.MethodDelete, Path: "/v3/types/:id/encryption/:key", Access: web.Needs(ofType + "delete"), Done: http.StatusAccepted, Handle: remove},
		{Method: get, Path: "/v3/volumes/:id/encryption", Access: web.Needs(ofVolume), Handle: showOfVolume},
		{Method: get, Path: "/v3/volumes/:id/encryption/:key", Access: web.Needs(ofVolume), Handle: showOfVolume},
	}}
}
