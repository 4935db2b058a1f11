// Package group serves groups of volumes, their snapshots and their replication.
package group

import (
	"embed"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Microversions that change only this resource.
const (
	withGroupSnapshots   kit.Microversion = 14
	withSnapshotReset    kit.Microversion = 19
	withGroupReset       kit.Microversion = 20
	withGroupVolumes     kit.Microversion = 25
	withSnapshotPages    kit.Microversion = 29
	withGroupReplication kit.Microversion = 38
	withGroupProject     kit.Microversion = 58
)

//go:embed openapi schemas
var files embed.FS

// Resource returns what this package adds to the API.
func Resource() kit.Resource {
	const get, put, post, del = http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete
	return kit.Resource{Files: files, Routes: []kit.Route{
		{Method: get, Path: "/v3/groups", Since: kit.WithGroups, Access: web.Needs("group:get_all"), Handle: listGroups},
		{Method: post, Path: "/v3/groups", Since: kit.WithGroups, Access: web.Needs("group:create"), Handle: createGroup},
		{Method: get, Path: "/v3/groups/:id", Since: kit.WithGroups, Access: kit.RecordOr("group:get", "group:get_all"), Handle: showGroup},
		{Method: put, Path: "/v3/groups/:id", Since: kit.WithGroups, Access: web.Needs("group:update"), Done: http.StatusAccepted, Handle: updateGroup},
		{Method: post, Path: "/v3/groups/:id/action", Since: kit.WithGroups, Done: http.StatusAccepted},
		{Method: post, Path: "/v3/groups/:id", Since: withGroupSnapshots, Access: web.Needs("group:create"), Handle: copyGroup},
		{Method: get, Path: "/v3/group_snapshots", Since: withGroupSnapshots, Access: web.Needs("group:get_all_group_snapshots"), Handle: listSnapshots},
		{Method: post, Path: "/v3/group_snapshots", Since: withGroupSnapshots, Access: web.Needs("group:create_group_snapshot"), Handle: createSnapshot},
		{Method: get, Path: "/v3/group_snapshots/:id", Since: withGroupSnapshots, Access: kit.RecordOr("group:get_group_snapshot", "group:get_all_group_snapshots"), Handle: showSnapshot},
		{Method: del, Path: "/v3/group_snapshots/:id", Since: withGroupSnapshots, Access: web.Needs("group:delete_group_snapshot"), Done: http.StatusAccepted, Handle: deleteSnapshot},
		{Method: post, Path: "/v3/group_snapshots/:id/action", Since: withSnapshotReset, Done: http.StatusAccepted},
	}, Actions: []kit.Action{
		{Of: "group_snapshots", Name: "reset_status", Policy: "group:reset_group_snapshot_status", Schema: "group_reset_status", Handle: resetSnapshot},
		{Of: "groups", Name: "delete", Policy: "group:delete", Schema: "group_delete", Handle: onGroup(deleteGroup)},
		{Of: "groups", Name: "reset_status", Policy: "group:reset_status", Since: withGroupReset, Schema: "group_reset_status", Handle: resetGroup},
		{Of: "groups", Name: "enable_replication", Policy: "group:enable_replication", Since: withGroupReplication, Schema: "group_enable_replication", Handle: onGroup(replicateGroup(true))},
		{Of: "groups", Name: "disable_replication", Policy: "group:disable_replication", Since: withGroupReplication, Schema: "group_disable_replication", Handle: onGroup(replicateGroup(false))},
		{Of: "groups", Name: "failover_replication", Policy: "group:failover_replication", Since: withGroupReplication, Schema: "group_failover", Handle: onGroup(failOverGroup)},
		{Of: "groups", Name: "list_replication_targets", Policy: "group:list_replication_targets", Since: withGroupReplication, Schema: "group_list_replication_targets", Handle: onGroup(listGroupTargets)},
	}}
}
