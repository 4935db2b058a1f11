package v1

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// listDeletedVolumes answers GET /v1/deleted-volumes. Pages are sorted by ID, so a marker stays valid after its
// volume is purged.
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
		Name:      explain.VolumeName(&v),
		Project:   v.OwningProject(),
		Cluster:   v.ClusterName(),
		Site:      v.Site,
		Type:      v.VolumeType,
		Group:     v.GroupID,
		KeyID:     v.KeyID,
		Size:      v.Size,
		Snapshots: len(x.State.VolumeSnapshots(id)),
		State:     "retained",
		DeletedAt: v.Retention.DeletedAt.Time(),
		ExpiresAt: x.State.ExpiryOf(&v, fsm.TimeOf(time.Now())).Time(),
	}

	_, lost := x.State.LostAt(id)
	switch {
	case lost:
		row.State = "out-of-reach"
		row.Reason = tell(x, x.State.VolumeProblem(id), web.NamingOf(x.State, row.Cluster))
	case v.Status == fsm.StatusErrorDeleting:
		row.State = "purge-failed"
		row.Reason = tell(x, x.State.VolumeProblem(id), web.NamingOf(x.State, row.Cluster))
	case v.Status == fsm.StatusDeleting:
		row.State = "purging"
	case v.Uncreated:
		row.State = "lost"
		row.Reason = "the storage no longer has its data"
	}
	return row
}

// restoreDeletedVolume answers POST /v1/deleted-volumes/{id}/restore.
func restoreDeletedVolume(x *web.Exchange) error {
	return commitOnRecord(x, fsm.UndeleteVolume{ID: x.Param("id"), Owner: askingOwner(x)})
}

// purgeDeletedVolume answers DELETE /v1/deleted-volumes/{id}.
func purgeDeletedVolume(x *web.Exchange) error {
	return commitOnRecord(x, fsm.PurgeVolume{ID: x.Param("id"), RequestedBy: x.Requester(), Owner: askingOwner(x)})
}

// commitOnRecord commits a command about the record that the path names, and answers without a body.
func commitOnRecord(x *web.Exchange, cmd fsm.Command) error {
	return commitChange(x, x.Param("id"), cmd)
}
