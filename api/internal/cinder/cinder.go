// Package cinder is the API of OpenStack's Cinder, under /v3. Its faults are in Cinder's own
// words, because scripts match them.
//
// This package reads paths and joins the resources. Each resource is a folder:
//
//	routes.go           its routes and actions, with their policies and microversions
//	schemas/            the JSON Schemas of its request bodies
//	openapi/            its part of the description
//	testdata/tour.yaml  requests that show each described answer
//
// A resource builds on [kit], and on [volume] or [snapshot] if it shows those. A new one needs a
// line in resources below. Package auth has the default roles of its policies.
package cinder

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/attachment"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/backup"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/encryption"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/group"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/manage"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/message"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/qos"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/quota"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/service"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/snapshot"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/transfer"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/types"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/unsupported"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/volume"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// resources returns all parts of the API.
func resources() []kit.Resource {
	return []kit.Resource{
		discovery(),
		attachment.Resource(),
		backup.Resource(),
		encryption.Resource(),
		group.Resource(),
		manage.Resource(),
		message.Resource(),
		qos.Resource(),
		quota.Resource(),
		service.Resource(),
		snapshot.Resource(),
		transfer.Resource(),
		types.Resource(),
		unsupported.Empty(),
		unsupported.Refused(),
		volume.Resource(),
	}
}

// Handlers answer the requests of Cinder's API.
type Handlers struct {
	cfg     kit.Config
	routes  []kit.Route
	schemas *web.Schemas
}

// New returns the handlers. An error means a bug in the schemas or actions of a resource.
func New(cfg kit.Config) (*Handlers, error) {
	schemas, err := compiledSchemas()
	if err != nil {
		return nil, fmt.Errorf("schemas of Cinder's API: %w", err)
	}
	routes, err := table(resources())
	if err != nil {
		return nil, fmt.Errorf("routes of Cinder's API: %w", err)
	}
	return &Handlers{cfg: cfg, routes: routes, schemas: schemas}, nil
}

// exchange returns x as an exchange of Cinder's API, before a microversion is agreed.
func (h *Handlers) exchange(x *web.Exchange) *kit.Exchange {
	return &kit.Exchange{Exchange: x, Config: &h.cfg, Schemas: h.schemas}
}
