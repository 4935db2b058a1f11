package v1

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

func (h *Handlers) retentionRoutes() []web.Route {
	const policy, deleted = "/v1/retention", "/v1/deleted-volumes"
	read := web.Needs("lockstep:deleted_volumes:get")
	return []web.Route{
		{Method: http.MethodGet, Path: policy, Access: read, Handle: shown(showRetention)},
		{Method: http.MethodPut, Path: policy, Access: web.Needs("lockstep:retention:set"), Handle: h.setRetention},
		{Method: http.MethodGet, Path: deleted, Access: read, Handle: shown(listDeletedVolumes)},
		{
			Method: http.MethodPost, Path: deleted + "/:id/restore", Access: web.Needs("lockstep:deleted_volumes:restore"),
			Done: http.StatusNoContent, Handle: restoreDeletedVolume,
		},
		{
			Method: http.MethodDelete, Path: deleted + "/:id", Access: web.Needs("lockstep:deleted_volumes:purge"),
			Done: http.StatusNoContent, Handle: purgeDeletedVolume,
		},
	}
}

// showRetention answers GET /v1/retention.
func showRetention(x *web.Exchange) (any, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	return retentionOf(x.State), nil
}

func retentionOf(state *fsm.State) client.Retention {
	policy := state.RetentionPolicy()
	return client.Retention{Scope: string(policy.Scope), Period: policy.Period.String()}
}

// setRetention answers PUT /v1/retention.
func (h *Handlers) setRetention(x *web.Exchange) error {
	var asked client.Retention
	if err := x.Decode(h.schemas, "retention_set", &asked); err != nil {
		return err
	}
	change := fsm.RetentionPolicy{Scope: fsm.RetentionScope(asked.Scope)}
	period, err := durationOf("period", asked.Period)
	switch {
	case err != nil:
		return err
	case asked == client.Retention{}:
		return web.BadRequest("The request changes nothing: give scope or period.")
	case period != nil && *period == 0:
		return web.FieldFault("period", asked.Period, "period must not be zero: to turn retention off, set scope to none.")
	case period != nil:
		change.Period = *period
	}
	if err := x.Commit("the retention policy", fsm.SetRetention{Policy: change}); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, retentionOf(x.State))
}

// listDeletedVolumes answers GET /v1/deleted-volumes. Pages go by id, so a marker outlasts its volume.
func listDeletedVolumes(x *web.Exchange) (any, error) {
	limit, err := x.Number("limit", web.MaxLimit)
	if err := cmp.Or(err, x.EnsureFresh()); err != nil {
		return nil, err
	}
	limit = min(cmp.Or(limit, web.MaxLimit), web.MaxLimit)
	project := x.Query.Get("project_id")
	marker := x.Query.Get("marker")

	page := client.DeletedVolumes{Volumes: []client.DeletedVolume{}}
	var ids []string
	for v := range x.State.RetainedVolumes() {
		if !x.Sees(v.ProjectID) || (project != "" && project != v.ProjectID) {
			continue
		}
		page.TotalCount++
		page.TotalSize += v.Size
		if v.ID > marker {
			ids = append(ids, v.ID)
		}
	}
	slices.Sort(ids)
	if len(ids) > limit {
		ids = ids[:limit]
		page.NextMarker = ids[limit-1]
	}
	for _, id := range ids {
		page.Volumes = append(page.Volumes, deletedVolumeOf(x, id))
	}
	return page, nil
}

func deletedVolumeOf(x *web.Exchange, id string) client.DeletedVolume {
	v, _ := x.State.Volume(id)
	row := client.DeletedVolume{
		ID:        v.ID,
		Name:      v.Name,
		Project:   v.ProjectID,
		Cluster:   cmp.Or(v.Cluster, v.Host),
		Site:      v.Site,
		Type:      v.VolumeType,
		Group:     v.GroupID,
		KeyID:     v.KeyID,
		Size:      v.Size,
		Snapshots: len(x.State.VolumeSnapshots(id)),
		State:     "retained",
		DeletedAt: v.Retention.DeletedAt.Time(),
		ExpiresAt: v.Retention.ExpiresAt.Time(),
	}
	_, lost := x.State.LostAt(id)
	switch {
	case lost:
		row.State = "out-of-reach"
		row.Reason = tell(x, x.State.VolumeProblem(id))
	case v.Status == fsm.StatusErrorDeleting:
		row.State = "purge-failed"
		row.Reason = tell(x, x.State.VolumeProblem(id))
	case v.Status == fsm.StatusDeleting:
		row.State = "purging"
	}
	return row
}

// restoreDeletedVolume answers POST /v1/deleted-volumes/{id}/restore.
func restoreDeletedVolume(x *web.Exchange) error {
	return commitOnDeletedVolume(x, fsm.UndeleteVolume{ID: x.Param("id")})
}

// purgeDeletedVolume answers DELETE /v1/deleted-volumes/{id}.
func purgeDeletedVolume(x *web.Exchange) error {
	return commitOnDeletedVolume(x, fsm.PurgeVolume{ID: x.Param("id")})
}

// commitOnDeletedVolume hides other projects' volumes, in case a policy file opens a route to tenants.
func commitOnDeletedVolume(x *web.Exchange, cmd fsm.Command) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	id := x.Param("id")
	if v, _ := x.State.Volume(id); !x.Sees(v.ProjectID) {
		return noVolume(id)
	}
	if err := x.Commit(id, cmd); err != nil {
		return err
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}
