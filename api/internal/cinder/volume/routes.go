// Package volume serves volumes. It is the only resource that others may import.
package volume

import (
	"embed"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/metadata"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Microversions that change only this resource.
const (
	withUploadVisibility kit.Microversion = 1
	withImageFilter      kit.Microversion = 4
	withGroupFilter      kit.Microversion = 10
	withSummary          kit.Microversion = 12
	withMigrationCluster kit.Microversion = 16
	withProviderID       kit.Microversion = 21
	withForcedDelete     kit.Microversion = 23
	withSummaryMetadata  kit.Microversion = 36
	withRevert           kit.Microversion = 40
	withExtendInUse      kit.Microversion = 42
	withNovaImages       kit.Microversion = 46
	withServiceUUID      kit.Microversion = 48
	withStrictBodies     kit.Microversion = 53
	withClusterName      kit.Microversion = 61
	withVolumeTypeID     kit.Microversion = 63
	withReimage          kit.Microversion = 68
	withForcedLocks      kit.Microversion = 69
	withExtendCompletion kit.Microversion = 71
)

//go:embed openapi schemas
var files embed.FS

// Resource returns what this package adds to the API.
func Resource() kit.Resource {
	const get, put, post, del = http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete
	meta := metadata.Finder(describedVolume)

	return kit.Resource{Files: files, Routes: []kit.Route{
		{Method: get, Path: "/v3/volumes", Access: web.Needs("volume:get_all"), Handle: listVolumes},
		{Method: post, Path: "/v3/volumes", Access: web.Needs("volume:create"), Handle: createVolume},
		{Method: get, Path: "/v3/volumes/:id", Access: kit.RecordOr("volume:get", "volume:get_all"), Handle: showVolume},
		{Method: del, Path: "/v3/volumes/:id", Access: web.Needs("volume:delete"), Done: http.StatusAccepted, Handle: deleteVolume},
		{Method: put, Path: "/v3/volumes/:id", Access: web.Needs("volume:update"), Handle: updateVolume},
		{Method: post, Path: "/v3/volumes/:id/action", Done: http.StatusAccepted},
		{Method: get, Path: "/v3/volumes/:id/metadata", Access: web.Needs("volume:get_volume_metadata"), Handle: meta.Show},
		{Method: post, Path: "/v3/volumes/:id/metadata", Access: web.Needs("volume:create_volume_metadata"), Handle: meta.Merge},
		{Method: put, Path: "/v3/volumes/:id/metadata", Access: web.Needs("volume:update_volume_metadata"), Handle: meta.Replace},
		{Method: get, Path: "/v3/volumes/:id/metadata/:key", Access: web.Needs("volume:get_volume_metadata"), Handle: meta.ShowItem},
		{Method: put, Path: "/v3/volumes/:id/metadata/:key", Access: web.Needs("volume:update_volume_metadata"), Handle: meta.SetItem},
		{Method: del, Path: "/v3/volumes/:id/metadata/:key", Access: web.Needs("volume:delete_volume_metadata"), Done: http.StatusOK, Handle: meta.DropItem},
	}, Actions: []kit.Action{
		{Of: "volumes", Name: "os-extend", Policy: "volume:extend", Schema: "action_extend", Handle: kit.OnVolume(extendVolume)},
		{Of: "volumes", Name: "os-reset_status", Policy: "volume_extension:volume_admin_actions:reset_status", Schema: "action_reset_status", Handle: kit.OnVolume(resetVolume)},
		{Of: "volumes", Name: "os-force_delete", Policy: "volume_extension:volume_admin_actions:force_delete", Handle: kit.OnVolume(forceDeleteVolume)},
		{Of: "volumes", Name: "os-set_bootable", Policy: "volume:update", Schema: "action_set_bootable", Handle: kit.OnVolume(setBootable)},
		{Of: "volumes", Name: "os-update_readonly_flag", Policy: "volume:update_readonly_flag", Schema: "action_readonly", Handle: kit.OnVolume(setReadonly)},
		{Of: "volumes", Name: "os-retype", Policy: "volume:retype", Schema: "action_retype", Handle: kit.OnVolume(retypeVolume)},
		{Of: "volumes", Name: "os-migrate_volume", Policy: "volume_extension:volume_admin_actions:migrate_volume", Handle: kit.OnVolume(migrateVolume)},
		{Of: "volumes", Name: "os-migrate_volume_completion", Policy: "volume_extension:volume_admin_actions:migrate_volume_completion", Schema: "action_migrate_completion", Handle: kit.OnVolume(completeMigration)},
		{Of: "volumes", Name: "os-extend_volume_completion", Policy: "volume_extension:volume_admin_actions:extend_volume_completion", Since: withExtendCompletion, Schema: "action_extend_completion", Handle: kit.OnVolume(completeExtension)},
		{Of: "volumes", Name: "revert", Policy: "volume:revert_to_snapshot", Since: withRevert, Schema: "action_revert", Handle: kit.OnVolume(revertVolume)},
		{Of: "volumes", Name: "os-reimage", Policy: "volume:reimage", Since: withReimage, Schema: "action_reimage", Handle: kit.OnVolume(reimageVolume)},
		{Of: "volumes", Name: "os-volume_upload_image", Policy: "volume_extension:volume_actions:upload_image", Handle: kit.OnVolume(uploadVolume)},
		{Of: "volumes", Name: "os-show_image_metadata", Policy: string(kit.VolumeImage), Handle: kit.OnVolume(showImageMetadata)},
		{Of: "volumes", Name: "os-set_image_metadata", Policy: "volume_extension:volume_image_metadata:set", Schema: "action_set_image_metadata", Handle: kit.OnVolume(setImageMetadata)},
		{Of: "volumes", Name: "os-unset_image_metadata", Policy: "volume_extension:volume_image_metadata:remove", Schema: "action_unset_image_metadata", Handle: kit.OnVolume(unsetImageMetadata)},
	}}
}
