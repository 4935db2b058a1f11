// Package quota serves quotas and limits.
package quota

import (
	"embed"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Microversions that change only this resource.
const withLimitsOfProject kit.Microversion = 39

//go:embed openapi schemas
var files embed.FS

// Resource returns what this package adds to the API.
func Resource() kit.Resource {
	const get, put, del = http.MethodGet, http.MethodPut, http.MethodDelete
	return kit.Resource{Files: files, Routes: []kit.Route{
		{Method: get, Path: "/v3/limits", Access: web.Needs("limits_extension:used_limits"), Handle: showLimits},
		{Method: get, Path: "/v3/os-quota-sets/:project", Access: web.Needs(auth.PolicyAny), Handle: showQuota},
		{Method: get, Path: "/v3/os-quota-sets/:project/defaults", Access: web.Needs(auth.PolicyAny), Handle: quotaDefaults},
		{Method: get, Path: "/v3/os-quota-class-sets/:class", Access: web.Needs("volume_extension:quota_classes:get"), Handle: showQuotaClass},
		{Method: put, Path: "/v3/os-quota-class-sets/:class", Access: web.Needs("volume_extension:quota_classes:update"), Handle: updateQuotaClass},
		{Method: put, Path: "/v3/os-quota-sets/:project", Access: web.Needs("volume_extension:quotas:update"), Handle: updateQuota},
		{Method: del, Path: "/v3/os-quota-sets/:project", Access: web.Needs("volume_extension:quotas:delete"), Handle: deleteQuota},
	}}
}
