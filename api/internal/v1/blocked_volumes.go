package v1

import (
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// maxNamedBlocked bounds [client.BlockedVolumes].Volumes.
const maxNamedBlocked = 50

// blockedIn returns the volumes of a cluster that are blocked now. Like other lists about a cluster, it has
// no names that tenants have given to volumes.
func blockedIn(state *fsm.State, cluster string) (all client.BlockedVolumes) {
	for d := range state.BlockedVolumes(cluster) {
		if state.IsReturning(d.VolumeID) {
			continue // it needs no consent, and the cluster's coverage has its rollback
		}
		all.Count++
		if all.Count <= maxNamedBlocked {
			all.Volumes = append(all.Volumes, client.BlockedVolume{ID: d.VolumeID, Name: explain.DiskName(state, d.VolumeID), Causes: d.Causes.Names()})
		}
	}
	return all
}

// blockedBy returns the volumes that a failover has blocked until an operator accepts them. A record of log format 7
// also has those that only had to return to a point. If they have displaced others from it, the present blocks count.
func blockedBy(state *fsm.State, f *fsm.Failover) (all client.BlockedVolumes) {
	for _, v := range f.Blocked {
		if !explain.OnlyRollback(v.Causes) {
			all.Volumes = append(all.Volumes, client.BlockedVolume{ID: v.ID, Causes: v.Causes})
		}
	}
	returning := uint64(len(f.Blocked) - len(all.Volumes))
	if returning > 0 && f.BlockedCount > uint64(len(f.Blocked)) {
		return blockedIn(state, f.Cluster)
	}
	all.Count = f.BlockedCount - returning
	return all
}

// untransferredVolumes returns the volumes that the storage has failed to give to their new projects.
func untransferredVolumes(state *fsm.State) (all client.BlockedVolumes) {
	for st := range state.FailedStorageTransfers() {
		all.Count++
		if all.Count <= maxNamedBlocked {
			all.Volumes = append(all.Volumes, client.BlockedVolume{ID: st.VolumeID, Causes: []string{fsm.CauseStorageTransfer}})
		}
	}
	return all
}

// showBlock answers GET /v1/volumes/{id}/block.
func showBlock(x *web.Exchange) (any, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	id := x.Param("id")
	v, ok := x.State.Volume(id)
	if !ok || (!v.HasTenantData() && !v.Retained()) {
		return nil, noVolume(id)
	}

	// A volume that is not blocked can still be unusable, because its transfer has failed at the storage.
	if st, _ := x.State.StorageTransfer(id); st.FailedAt != 0 && v.Blocked == 0 {
		return client.VolumeBlock{
			ID: id, Name: explain.VolumeName(&v), Causes: []string{fsm.CauseStorageTransfer},
			Cluster:    v.ClusterName(),
			Site:       v.Site,
			ProjectID:  v.ProjectID,
			Acceptable: true,
			Recipient:  v.ProjectID,
		}, nil
	}

	if v.Blocked == 0 {
		return nil, &fsm.Refusal{Code: fsm.ErrNotFound, Reason: fsm.VolumeNotBlocked, Field: "volume_id", Value: id}
	}
	d, _ := x.State.Divergence(id, v.Site)
	return client.VolumeBlock{
		ID: id, Name: explain.VolumeName(&v), Causes: d.Causes.Names(),
		Cluster:    v.ClusterName(),
		Site:       v.Site,
		ProjectID:  v.OwningProject(),
		Acceptable: !d.Mixed,
		Recipient:  d.Recipient(v.OwningProject()),
		IntactAt:   d.IntactAt,
	}, nil
}

// acceptVolume answers POST /v1/volumes/{id}/accept.
func (h *Handlers) acceptVolume(x *web.Exchange) error {
	var asked client.VolumeAcceptance
	if err := x.Decode(h.schemas, "volume_accept", &asked); err != nil {
		return err
	}
	id := x.Param("id")
	if err := x.Commit(id, fsm.AcceptVolume{ID: id, Causes: asked.Causes, ProjectID: asked.ProjectID, Owner: askingOwner(x)}); err != nil {
		return err
	}
	h.Log.Warn("blocked volume accepted", "volume", id, "causes", asked.Causes, "project", asked.ProjectID, "user", x.User)
	x.WriteHeader(http.StatusNoContent)
	return nil
}
