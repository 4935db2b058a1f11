// Package backup serves backups of volumes.
package backup

import (
	"embed"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Microversions that change only this resource.
const (
	withUpdate   kit.Microversion = 9
	withProject  kit.Microversion = 18
	withNameSort kit.Microversion = 37
	withMetadata kit.Microversion = 43
	withZone     kit.Microversion = 51
	withUser     kit.Microversion = 56
)

//go:embed openapi schemas
var files embed.FS

// Resource returns what this package adds to the API.
func Resource() kit.Resource {
	const get, put, post, del = http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete
	return kit.Resource{Files: files, Routes: []kit.Route{
		{Method: get, Path: "/v3/backups", Access: web.Needs("backup:get_all"), Handle: listBackups},
		{Method: post, Path: "/v3/backups", Access: web.Needs("backup:create"), Handle: createBackup},
		{Method: get, Path: "/v3/backups/:id", Access: kit.RecordOr("backup:get", "backup:get_all"), Handle: showBackup},
		{Method: put, Path: "/v3/backups/:id", Since: withUpdate, Access: web.Needs("backup:update"), Handle: updateBackup},
		{Method: del, Path: "/v3/backups/:id", Access: web.Needs("backup:delete"), Done: http.StatusAccepted, Handle: deleteBackup},
		{Method: post, Path: "/v3/backups/:id", Access: web.Needs("backup:backup-import"), Handle: importRecord},
		{Method: get, Path: "/v3/backups/:id/export_record", Access: web.Needs("backup:export-import"), Handle: exportRecord},
		{Method: post, Path: "/v3/backups/:id/restore", Access: web.Needs("backup:restore"), Handle: restoreBackup},
		{Method: post, Path: "/v3/backups/:id/action", Done: http.StatusAccepted},
	}, Actions: []kit.Action{
		{Of: "backups", Name: "os-reset_status", Policy: "volume_extension:backup_admin_actions:reset_status", Schema: "action_backup_reset", Handle: resetBackup},
		{Of: "backups", Name: "os-force_delete", Policy: "volume_extension:backup_admin_actions:force_delete", Handle: forceDeleteBackup},
	}}
}
