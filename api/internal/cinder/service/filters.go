package service

import (
	"maps"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
)

// listFilters answers GET resource_filters.
func listFilters(x *kit.Exchange) error {
	all, rows := kit.AllOpenFilters(), []any{}
	for _, resource := range slices.Sorted(maps.Keys(all)) {
		if wanted := last(x, "resource"); wanted == "" || wanted == resource {
			rows = append(rows, map[string]any{"resource": resource, "filters": all[resource]})
		}
	}
	return x.JSON(http.StatusOK, map[string]any{"resource_filters": rows})
}
