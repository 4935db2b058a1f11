// Package snapshot serves snapshots of volumes.
package snapshot

import (
	"embed"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/metadata"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Microversions that change only this resource.
const (
	withSnapshotGroup     kit.Microversion = 14
	withSnapshotMetadata  kit.Microversion = 22
	withSnapshotNameSort  kit.Microversion = 30
	withSnapshotUser      kit.Microversion = 41
	withoutForcedSnapshot kit.Microversion = 66
)

//go:embed openapi schemas
var files embed.FS

// Resource returns what this package adds to the API.
func Resource() kit.Resource {
	const get, put, post, del = http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete
	meta := metadata.Finder(describedSnapshot)

	return kit.Resource{Files: files, Routes: []kit.Route{
		{Method: get, Path: "/v3/snapshots", Access: web.Needs("volume:get_all_snapshots"), Handle: listSnapshots},
		{Method: post, Path: "/v3/snapshots", Access: web.Needs("volume:create_snapshot"), Handle: createSnapshot},
		{Method: get, Path: "/v3/snapshots/:id", Access: kit.RecordOr("volume:get_snapshot", "volume:get_all_snapshots"), Handle: showSnapshot},
		{Method: put, Path: "/v3/snapshots/:id", Access: web.Needs("volume:update_snapshot"), Handle: updateSnapshot},
		{Method: del, Path: "/v3/snapshots/:id", Access: web.Needs("volume:delete_snapshot"), Done: http.StatusAccepted, Handle: deleteSnapshot},
		{Method: post, Path: "/v3/snapshots/:id/action", Done: http.StatusAccepted},
		{Method: get, Path: "/v3/snapshots/:id/metadata", Access: web.Needs("volume:get_snapshot_metadata"), Handle: meta.Show},
		{Method: post, Path: "/v3/snapshots/:id/metadata", Access: web.Needs("volume:update_snapshot_metadata"), Handle: meta.Merge},
		{Method: put, Path: "/v3/snapshots/:id/metadata", Access: web.Needs("volume:update_snapshot_metadata"), Handle: meta.Replace},
		{Method: get, Path: "/v3/snapshots/:id/metadata/:key", Access: web.Needs("volume:get_snapshot_metadata"), Handle: meta.ShowItem},
		{Method: put, Path: "/v3/snapshots/:id/metadata/:key", Access: web.Needs("volume:update_snapshot_metadata"), Handle: meta.SetItem},
		{Method: del, Path: "/v3/snapshots/:id/metadata/:key", Access: web.Needs("volume:delete_snapshot_metadata"), Done: http.StatusOK, Handle: meta.DropItem},
	}, Actions: []kit.Action{
		{Of: "snapshots", Name: "os-reset_status", Policy: "volume_extension:snapshot_admin_actions:reset_status", Schema: "action_snapshot_reset", Handle: resetSnapshot},
		{Of: "snapshots", Name: "os-force_delete", Policy: "volume_extension:snapshot_admin_actions:force_delete", Handle: forceDeleteSnapshot},
		{Of: "snapshots", Name: "os-update_snapshot_status", Policy: "snapshot_extension:snapshot_actions:update_snapshot_status", Schema: "action_snapshot_status", Handle: updateStatus},
	}}
}
