package kit

import (
	"maps"
	"slices"
)

// OpenFilters returns the filters of a resource's list that every user may use.
func OpenFilters(resource string) []string { return AllOpenFilters()[resource] }

// AllOpenFilters returns them by resource, as GET resource_filters announces them.
func AllOpenFilters() map[string][]string {
	return map[string][]string{
		"attachment":     {"volume_id", "status", "instance_id", "attach_status"},
		"backup":         {"name", "status", "volume_id"},
		"group":          {"name"},
		"group_snapshot": {"name", "status", "group_id"},
		"message":        {"resource_uuid", "resource_type", "event_id", "request_id", "message_level"},
		"pool":           {"name", "volume_type"},
		"snapshot":       {"name", "status", "volume_id", "metadata", "availability_zone", "consumes_quota"},
		"volume": {
			"name", "status", "metadata", "glance_metadata", "bootable", "migration_status", "availability_zone", "group_id", "size",
			"consumes_quota", CreatedAt, UpdatedAt,
		},
		"volume_type": {"is_public", "extra_specs"},
	}
}

// IgnoreClosedFilters drops the filters that the caller may not use, below the microversion that
// rejects them. The project stays, because [Exchange.Page] has made it the caller's.
func (x *Exchange) IgnoreClosedFilters(p Page, resource string) {
	if x.Admin || x.Version >= withOpenFilters {
		return
	}
	open := append(OpenFilters(resource), "project_id")
	maps.DeleteFunc(p.Filters, func(name, _ string) bool { return !slices.Contains(open, name) })
}
