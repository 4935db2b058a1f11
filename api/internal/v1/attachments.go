package v1

import (
	"fmt"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// listAttachments answers GET /v1/attachments. With stale=true, it lists only attachments
// whose server must connect again.
func (h *Handlers) listAttachments(x *web.Exchange) error {
	limit, err := x.Number("limit", web.MaxLimit)
	if err != nil {
		return err
	}
	only := x.Query.Get("stale")
	if only != "" && only != "true" && only != "false" {
		return web.FieldFault("stale", only, fmt.Sprintf("stale %q must be true or false.", web.Cut(only)), "true", "false")
	}

	if err := x.EnsureFresh(); err != nil {
		return err
	}
	var before uint64
	if marker := x.Query.Get("marker"); marker != "" {
		last, ok := x.State.Attachment(marker)
		if !ok {
			return notFound("marker", marker, fmt.Sprintf("attachment %q could not be found", marker))
		}
		before = last.Index
	}

	rows, next := attachments(x.State, before, only, min(limit, web.MaxLimit))
	return x.JSON(http.StatusOK, client.AttachmentPage{Attachments: rows, Next: next})
}

// attachments returns up to limit attachments, newest first. If more follow, next is the
// marker of the next page.
func attachments(state *fsm.State, before uint64, only string, limit int) (rows []client.Attachment, next string) {
	rows = []client.Attachment{}
	for a := range state.EveryAttachment(before) {
		site, stale := state.Stale(&a)
		if only != "" && stale != (only == "true") {
			continue
		}
		if len(rows) == limit {
			if limit > 0 {
				next = rows[limit-1].ID
			}
			break
		}
		v, _ := state.Volume(a.VolumeID)
		rows = append(rows, client.Attachment{
			ID: a.ID, VolumeID: a.VolumeID, VolumeName: explain.VolumeName(&v), ProjectID: a.ProjectID, Server: a.Instance, Host: a.HostName,
			Mountpoint: a.Mountpoint, Site: a.Site, VolumeSite: site, Stale: stale, Naming: web.NamingOf(state, v.ClusterName()),
		})
	}
	return rows, next
}
