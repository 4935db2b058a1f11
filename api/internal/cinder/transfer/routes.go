// Package transfer serves the transfers of volumes between projects.
package transfer

import (
	"embed"
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Microversions that change only this resource.
const (
	withSnapshots kit.Microversion = 55
	withHistory   kit.Microversion = 57
	withPages     kit.Microversion = 59
)

// Cinder has two collections for the same transfers. Only the newer one has sorted lists, and can
// leave snapshots behind.
const (
	older                          = "os-volume-transfer"
	newer                          = "volume-transfers"
	withEncrypted kit.Microversion = 70
)

//go:embed openapi schemas
var files embed.FS

// Resource returns what this package adds to the API.
func Resource() kit.Resource {
	return kit.Resource{Files: files, Routes: append(routes("/v3/"+older), routes("/v3/"+newer)...)}
}

func routes(path string) []kit.Route {
	const get, post, del = http.MethodGet, http.MethodPost, http.MethodDelete
	return []kit.Route{
		{Method: get, Path: path, Access: web.Needs("volume:get_all_transfers"), Handle: func(x *kit.Exchange) error { return list(x, summary) }},
		{Method: post, Path: path, Access: web.Needs("volume:create_transfer"), Handle: create},
		{Method: get, Path: path + "/:id", Access: kit.RecordOr("volume:get_transfer", "volume:get_all_transfers"), Handle: show},
		{Method: del, Path: path + "/:id", Access: web.Needs("volume:delete_transfer"), Done: http.StatusAccepted, Handle: withdraw},
		{Method: post, Path: path + "/:id/accept", Access: web.Needs("volume:accept_transfer"), Done: http.StatusAccepted, Handle: accept},
	}
}

// inNewer reports whether a request is for the newer collection, from a microversion on.
func inNewer(x *kit.Exchange, since kit.Microversion) bool {
	return strings.HasPrefix(x.Route, "/v3/"+newer) && x.Version >= since
}
