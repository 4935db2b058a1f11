// Package message serves the messages that tell users about failed operations.
package message

import (
	"embed"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Microversions that change only this resource.
const (
	withMessages     kit.Microversion = 3
	withMessagePages kit.Microversion = 5
)

//go:embed openapi
var files embed.FS

// Resource returns what this package adds to the API.
func Resource() kit.Resource {
	const get, del = http.MethodGet, http.MethodDelete
	return kit.Resource{Files: files, Routes: []kit.Route{
		{Method: get, Path: "/v3/messages", Since: withMessages, Access: web.Needs("message:get_all"), Handle: listMessages},
		{Method: get, Path: "/v3/messages/:id", Since: withMessages, Access: web.Needs("message:get"), Handle: showMessage},
		{Method: del, Path: "/v3/messages/:id", Since: withMessages, Access: web.Needs("message:delete"), Done: http.StatusNoContent, Handle: deleteMessage},
	}}
}
