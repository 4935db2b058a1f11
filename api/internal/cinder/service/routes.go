// Package service serves what describes the deployment: services and clusters with their failovers
// and log levels, hosts, pools, zones and the filters of lists.
package service

import (
	"embed"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Microversions that change only this resource.
const (
	withClusters     kit.Microversion = 7
	withReplication  kit.Microversion = 26
	withPoolFilters  kit.Microversion = 28
	withLogLevels    kit.Microversion = 32
	withFilterList   kit.Microversion = 33
	withPoolTypes    kit.Microversion = 35
	withBackendState kit.Microversion = 49
)

//go:embed openapi schemas
var files embed.FS

// Resource returns what this package adds to the API.
func Resource() kit.Resource {
	const get, put = http.MethodGet, http.MethodPut
	const update, hosts = "volume_extension:services:update", "volume_extension:hosts"

	return kit.Resource{Files: files, Routes: []kit.Route{
		{Method: get, Path: "/v3/os-services", Access: web.Needs("volume_extension:services:index"), Handle: listServices},
		{Method: put, Path: "/v3/os-services/:action", Access: web.Access{InPath: map[string][]string{
			"enable": {update}, "disable": {update}, "disable-log-reason": {update}, "get-log": {update}, "set-log": {update},
			"freeze": {update, "volume:freeze_host"}, "thaw": {update, "volume:thaw_host"},
			"failover_host": {update, "volume:failover_host"}, "failover": {update, "volume:failover_host"},
		}}, DuringMove: true, Handle: actOnServices},
		{Method: get, Path: "/v3/clusters", Since: withClusters, Access: web.Needs("clusters:get_all"), Handle: listClusters},
		{Method: get, Path: "/v3/clusters/:name", Since: withClusters, Access: kit.RecordOr("clusters:get", "clusters:get_all"), Handle: showCluster},
		{Method: put, Path: "/v3/clusters/:action", Since: withClusters, Access: web.Needs("clusters:update"), Handle: actOnCluster},
		{Method: get, Path: "/v3/scheduler-stats/get_pools", Access: web.Needs("scheduler_extension:scheduler_stats:get_pools"), Handle: listPools},
		{Method: get, Path: "/v3/capabilities/:host", Access: web.Needs("volume_extension:capabilities"), Handle: showCapabilities},
		{Method: get, Path: "/v3/os-availability-zone", Access: web.Needs("volume_extension:availability_zone_list"), Handle: listZones},
		{Method: get, Path: "/v3/os-hosts", Access: web.Needs(hosts), Handle: listHosts},
		{Method: get, Path: "/v3/os-hosts/:host", Access: web.Needs(hosts), Handle: showHost},
		{Method: put, Path: "/v3/os-hosts/:host", Access: web.Needs(hosts, update), Handle: updateHost},
		{Method: get, Path: "/v3/resource_filters", Since: withFilterList, Access: web.Needs(auth.PolicyAny), Handle: listFilters},
	}}
}
