// Package manage adopts volumes and snapshots that exist on the storage, and releases them.
package manage

import (
	"embed"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Microversions that change only this resource.
const (
	withManageable        kit.Microversion = 8
	withManageCluster     kit.Microversion = 16
	withManageableCluster kit.Microversion = 17
)

//go:embed openapi schemas
var files embed.FS

// Resource returns what this package adds to the API.
func Resource() kit.Resource {
	const get, post = http.MethodGet, http.MethodPost
	listVolumes, detailVolumes := lists("volumes", findVolumes)
	listSnapshots, detailSnapshots := lists("snapshots", findSnapshots)

	return kit.Resource{Files: files, Routes: []kit.Route{
		{Method: get, Path: "/v3/manageable_volumes", Since: withManageable, Access: web.Needs("volume_extension:list_manageable"), Handle: listVolumes},
		{Method: post, Path: "/v3/manageable_volumes", Since: withManageable, Access: web.Needs("volume_extension:volume_manage"), Handle: manageVolume},
		{Method: get, Path: "/v3/manageable_volumes/detail", Since: withManageable, Access: web.Needs("volume_extension:list_manageable"), Handle: detailVolumes},
		{Method: get, Path: "/v3/os-volume-manage", Access: web.Needs("volume_extension:list_manageable"), Handle: listVolumes},
		{Method: post, Path: "/v3/os-volume-manage", Access: web.Needs("volume_extension:volume_manage"), Handle: manageVolume},
		{Method: get, Path: "/v3/os-volume-manage/detail", Access: web.Needs("volume_extension:list_manageable"), Handle: detailVolumes},
		{Method: get, Path: "/v3/manageable_snapshots", Since: withManageable, Access: web.Needs("snapshot_extension:list_manageable"), Handle: listSnapshots},
		{Method: post, Path: "/v3/manageable_snapshots", Since: withManageable, Access: web.Needs("snapshot_extension:snapshot_manage"), Handle: manageSnapshot},
		{Method: get, Path: "/v3/manageable_snapshots/detail", Since: withManageable, Access: web.Needs("snapshot_extension:list_manageable"), Handle: detailSnapshots},
		{Method: get, Path: "/v3/os-snapshot-manage", Access: web.Needs("snapshot_extension:list_manageable"), Handle: listSnapshots},
		{Method: post, Path: "/v3/os-snapshot-manage", Access: web.Needs("snapshot_extension:snapshot_manage"), Handle: manageSnapshot},
		{Method: get, Path: "/v3/os-snapshot-manage/detail", Access: web.Needs("snapshot_extension:list_manageable"), Handle: detailSnapshots},
	}, Actions: []kit.Action{
		{Of: "volumes", Name: "os-unmanage", Policy: "volume_extension:volume_unmanage", Handle: kit.OnVolume(unmanageVolume)},
		{Of: "snapshots", Name: "os-unmanage", Policy: "snapshot_extension:snapshot_unmanage", Handle: unmanageSnapshot},
	}}
}
