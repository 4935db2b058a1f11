// Package qos serves QoS specs, and their associations with volume types.
package qos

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
	const get, put, post, del = http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete
	may := func(verb string) web.Access { return web.Needs("volume_extension:qos_specs_manage:" + verb) }
	return kit.Resource{Files: files, Routes: []kit.Route{
		{Method: get, Path: "/v3/qos-specs", Access: may("get_all"), Handle: list},
		{Method: post, Path: "/v3/qos-specs", Access: may("create"), Done: http.StatusOK, Handle: create},
		{Method: get, Path: "/v3/qos-specs/:id", Access: may("get"), Handle: show},
		{Method: put, Path: "/v3/qos-specs/:id", Access: may("update"), Done: http.StatusOK, Handle: setKeys},
		{Method: del, Path: "/v3/qos-specs/:id", Access: may("delete"), Done: http.StatusAccepted, Handle: remove},
		{Method: put, Path: "/v3/qos-specs/:id/delete_keys", Access: may("delete"), Done: http.StatusAccepted, Handle: deleteKeys},
		{Method: get, Path: "/v3/qos-specs/:id/associations", Access: may("get_all"), Handle: associations},
		{Method: get, Path: "/v3/qos-specs/:id/associate", Access: may("update"), Acts: true, Handle: associate},
		{Method: get, Path: "/v3/qos-specs/:id/disassociate", Access: may("update"), Acts: true, Handle: disassociate},
		{Method: get, Path: "/v3/qos-specs/:id/disassociate_all", Access: may("update"), Acts: true, Handle: disassociateAll},
	}}
}
