// Package types serves volume types and group types, with their specs, their projects and defaults.
package types

import (
	"embed"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Microversions that change only this resource.
const (
	withGroupTypes kit.Microversion = 11
	withDefaults   kit.Microversion = 62
)

//go:embed openapi schemas
var files embed.FS

// Resource returns what this package adds to the API.
func Resource() kit.Resource {
	const get, put, post, del = http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete
	extra, group := extraSpecs(), groupSpecs()

	return kit.Resource{Files: files, Routes: []kit.Route{
		{Method: get, Path: "/v3/group_types", Since: withGroupTypes, Access: web.Needs("group:group_types:get"), Handle: listGroupTypes},
		{Method: post, Path: "/v3/group_types", Since: withGroupTypes, Access: web.Needs("group:group_types:create"), Handle: createGroupType},
		{Method: get, Path: "/v3/group_types/:id", Since: withGroupTypes, Access: web.Needs("group:group_types:get"), Handle: showGroupType},
		{Method: put, Path: "/v3/group_types/:id", Since: withGroupTypes, Access: web.Needs("group:group_types:update"), Handle: updateGroupType},
		{Method: del, Path: "/v3/group_types/:id", Since: withGroupTypes, Access: web.Needs("group:group_types:delete"), Done: http.StatusAccepted, Handle: deleteGroupType},
		{Method: get, Path: "/v3/group_types/:id/group_specs", Since: withGroupTypes, Access: web.Needs("group:group_types_specs:get_all"), Handle: group.list},
		{Method: post, Path: "/v3/group_types/:id/group_specs", Since: withGroupTypes, Access: web.Needs("group:group_types_specs:create"), Handle: group.add},
		{Method: get, Path: "/v3/group_types/:id/group_specs/:key", Since: withGroupTypes, Access: web.Needs("group:group_types_specs:get"), Handle: group.show},
		{Method: put, Path: "/v3/group_types/:id/group_specs/:key", Since: withGroupTypes, Access: web.Needs("group:group_types_specs:update"), Handle: group.set},
		{Method: del, Path: "/v3/group_types/:id/group_specs/:key", Since: withGroupTypes, Access: web.Needs("group:group_types_specs:delete"), Done: http.StatusAccepted, Handle: group.drop},
		{Method: get, Path: "/v3/types", Access: web.Needs("volume_extension:type_get_all"), Handle: listTypes},
		{Method: post, Path: "/v3/types", Access: web.Needs("volume_extension:type_create"), Handle: createType},
		{Method: get, Path: "/v3/types/:id", Access: web.Needs("volume_extension:type_get"), Handle: showType},
		{Method: put, Path: "/v3/types/:id", Access: web.Needs("volume_extension:type_update"), Handle: updateType},
		{Method: del, Path: "/v3/types/:id", Access: web.Needs("volume_extension:type_delete"), Done: http.StatusAccepted, Handle: deleteType},
		{Method: get, Path: "/v3/types/:id/extra_specs", Access: web.Needs("volume_extension:types_extra_specs:index"), Handle: extra.list},
		{Method: post, Path: "/v3/types/:id/extra_specs", Access: web.Needs("volume_extension:types_extra_specs:create"), Handle: extra.add},
		{Method: get, Path: "/v3/types/:id/extra_specs/:key", Access: web.Needs("volume_extension:types_extra_specs:show"), Handle: extra.show},
		{Method: put, Path: "/v3/types/:id/extra_specs/:key", Access: web.Needs("volume_extension:types_extra_specs:update"), Handle: extra.set},
		{Method: del, Path: "/v3/types/:id/extra_specs/:key", Access: web.Needs("volume_extension:types_extra_specs:delete"), Done: http.StatusAccepted, Handle: extra.drop},
		{Method: get, Path: "/v3/types/:id/os-volume-type-access", Access: web.Needs("volume_extension:volume_type_access:get_all_for_type"), Handle: listAccess},
		{Method: post, Path: "/v3/types/:id/action"},
		{Method: get, Path: "/v3/default-types", Since: withDefaults, Access: web.Needs("volume_extension:default_get_all"), Handle: listDefaults},
		{Method: get, Path: "/v3/default-types/:project", Since: withDefaults, Access: web.Needs("volume_extension:default_get"), Handle: showDefault},
		{Method: put, Path: "/v3/default-types/:project", Since: withDefaults, Access: web.Needs("volume_extension:default_set_or_update"), Done: http.StatusOK, Handle: setDefault},
		{Method: del, Path: "/v3/default-types/:project", Since: withDefaults, Access: web.Needs("volume_extension:default_unset"), Handle: unsetDefault},
	}, Actions: []kit.Action{
		{Of: "types", Name: "addProjectAccess", Policy: "volume_extension:volume_type_access:addProjectAccess", Schema: "type_access_add", Handle: setAccess(true)},
		{Of: "types", Name: "removeProjectAccess", Policy: "volume_extension:volume_type_access:removeProjectAccess", Schema: "type_access_remove", Handle: setAccess(false)},
	}}
}
