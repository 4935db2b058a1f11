// Package cinder is the API of OpenStack's Cinder, under /v3: its microversions, lists and
// filters, and its faults in its own words, because scripts match them.
package cinder

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/google/uuid"
	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/internal/web"
)

//go:embed schemas/*.json
var schemaFiles embed.FS

// Config holds what the handlers need. All fields are required.
type Config struct {
	Log hclog.Logger

	// Local returns the host of this node's service in a cluster, or "" without one.
	Local func(cluster string) string

	// Manageable lists the volumes that could be adopted at the current site of a
	// cluster or a standalone service: the first ones after a reference, and at most
	// limit.
	Manageable func(ctx context.Context, cluster, after string, limit int) ([]Existing, error)

	// Connect makes the driver of a cluster connect a server to a volume, and returns how
	// to reach it: an object with "driver_volume_type" and "data". It returns nothing for a
	// connection that ends.
	Connect func(ctx context.Context, cluster string, c Connection) (json.RawMessage, error)

	// Space returns the size and the free space of the site in use in GiB, as this node's
	// service in a cluster last measured them. A value below zero is unknown.
	Space func(cluster string) (total, free float64)

	// LogLevel returns the log level of a node. It first changes the level to set, unless
	// set is [hclog.NoLevel].
	LogLevel func(ctx context.Context, node string, set hclog.Level) (hclog.Level, error)
}

// Handlers answer the requests of Cinder's API.
type Handlers struct {
	Config

	schemas *web.Schemas
}

// compiledSchemas compiles the schemas once for all servers of a process.
//
//nolint:gochecknoglobals // a table of constants, which Go cannot have
var compiledSchemas = sync.OnceValues(func() (*web.Schemas, error) { return web.CompileSchemas(Schemas(), formats()) })

// New returns the handlers. An error means a bug in the schemas of request bodies.
func New(cfg Config) (*Handlers, error) {
	schemas, err := compiledSchemas()
	if err != nil {
		return nil, fmt.Errorf("schemas of Cinder's API: %w", err)
	}
	return &Handlers{Config: cfg, schemas: schemas}, nil
}

// Schemas returns the JSON Schemas of the request bodies.
func Schemas() fs.FS {
	dir, err := fs.Sub(schemaFiles, "schemas")
	if err != nil {
		panic(err) // the name is valid
	}
	return dir
}

// formats returns Cinder's string formats.
func formats() map[string]web.Format {
	return map[string]web.Format{
		"uuid": {Check: uuid.Validate},
		"name": {Message: "An invalid 'name' value was provided. The 'name' can not be empty.", Check: func(text string) error {
			if text != "" && strings.TrimSpace(text) == "" {
				return errors.New("blank")
			}
			return nil
		}},
		"group_type": {Check: func(text string) error {
			if n := utf8.RuneCountInString(strings.TrimSpace(text)); n < 1 || n > 255 {
				return errors.New("not 1 to 255 characters")
			}
			return nil
		}},
		"disabled_reason": {Check: func(text string) error {
			if text != "" && strings.TrimSpace(text) == "" || utf8.RuneCountInString(text) > 255 {
				return errors.New("it is empty or too long")
			}
			return nil
		}},
	}
}

// Routes returns the routes of Cinder's API, and the versions at the root of the server.
func (h *Handlers) Routes() []web.Route {
	all := []web.Route{{Method: http.MethodGet, Path: "/", Access: web.Anyone(), Handle: h.rootVersions}}
	for _, rt := range h.table() {
		all = append(all, web.Route{
			Method: rt.method, Path: rt.path, Access: rt.access, Since: int(rt.since), Done: rt.done,
			Serve: func(x *web.Exchange) error { return h.exchange(x).serve(rt) },
		})
	}
	return all
}
