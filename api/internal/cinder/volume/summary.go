package volume

import (
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// metadataValues holds the different values of each metadata key, up to a limit.
type metadataValues map[string][]string

func (m metadataValues) add(metadata []fsm.KeyValue) {
	for _, kv := range metadata {
		if !slices.Contains(m[kv.Key], kv.Value) && len(m[kv.Key]) < web.MaxLimit {
			m[kv.Key] = append(m[kv.Key], kv.Value)
		}
	}
}

// summarizeVolumes answers GET volumes/summary.
func summarizeVolumes(x *kit.Exchange) error {
	if x.Version < withSummary {
		return web.NewFault(http.StatusNotFound, web.MsgNoResource)
	}

	p, err := x.Page()
	if err != nil {
		return err
	}
	maps.DeleteFunc(p.Filters, func(name, _ string) bool { return name != "project_id" }) // Cinder ignores all other filters here
	if err := x.EnsureFresh(); err != nil {
		return err
	}

	wanted := kit.Lister[fsm.Volume]{Filters: Filters(x.State)}.Matching(p.Filters)
	var count, size int64
	seen := metadataValues{}
	for v := range kit.During(x, x.State.Volumes)(0) {
		if wanted(v) {
			count, size = count+1, size+v.Size
			seen.add(v.Metadata)
		}
	}
	if err := x.Context().Err(); err != nil { // the sums lack some volumes
		return fmt.Errorf("sum up the volumes: %w", err)
	}

	summary := map[string]any{"total_count": count, "total_size": size}
	if x.Version >= withSummaryMetadata {
		for _, values := range seen {
			slices.Sort(values)
		}
		summary["metadata"] = seen
	}
	return x.JSON(http.StatusOK, map[string]any{"volume-summary": summary})
}
