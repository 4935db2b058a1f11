package v1

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// showChain answers GET /v1/volume-backups/{id}.
func showChain(x *web.Exchange) (any, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	id := x.Param("id")
	b, ok := x.State.VolumeBackup(id)
	if !ok {
		fault := notFound("backup_id", id, fmt.Sprintf("Backup %s could not be found.", web.Cut(id)))
		return nil, web.WithCause(fault, web.Cause{Subject: client.SubjectBackup})
	}
	store, _ := x.State.StoreOf(&b)
	chain := client.BackupChain{
		Store: store.Name, Site: store.Site, Location: store.Location, SameSite: isAtVolumeSite(x.State, &b, store),
		Parents: []string{},
	}
	for _, parent := range x.State.BackupChain(b.ParentID) {
		chain.Parents = append(chain.Parents, parent.ID)
	}
	return map[string]any{"chain": chain}, nil
}

// forgetBackup answers DELETE /v1/volume-backups/{id}.
func (h *Handlers) forgetBackup(x *web.Exchange) error {
	id := x.Param("id")
	if err := x.Commit(id, fsm.DeleteVolumeBackup{ID: id, Forget: true}); err != nil {
		return err
	}
	h.Log.Warn("backup forgotten", "backup", id, "user", x.User)
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// listFallbacks answers GET /v1/clusters/{name}/fallbacks.
func listFallbacks(x *web.Exchange) (any, error) {
	cluster, all := x.Param("name"), []client.Fallback{}
	if err := knownCluster(x, cluster); err != nil {
		return nil, err
	}
	rescues := indexRescues(x.State, cluster, isViable)
	for _, f := range preflight.Fallbacks(x.State, cluster) {
		all = append(all, client.Fallback{
			VolumeID: f.Volume.ID, VolumeName: f.Volume.Name, Torn: f.Torn,
			BackupID: f.Backup.ID, DataAt: f.Backup.DataAt.Time(), RescuedID: findRescueOfFallback(rescues, &f).ID,
		})
	}
	return map[string]any{"fallbacks": all}, nil
}

// sourceOfFallback identifies a backup together with the volume that it replaces, because one backup
// may serve several volumes.
func sourceOfFallback(f *preflight.Fallback) rescueSource {
	return rescueSource{
		id:          fmt.Sprintf("backup/%.100s/%.100s", f.Backup.ID, f.Volume.ID),
		description: "from a backup, in place of " + f.Volume.ID,
	}
}

// findRescueOfFallback returns the volume that was created from the backup of a fallback, or a zero volume.
func findRescueOfFallback(rescues rescueIndex, f *preflight.Fallback) fsm.Volume {
	backupTag := fsm.KeyValue{Key: fsm.SourceBackupKey, Value: f.Backup.ID}
	for _, v := range rescues.volumesFrom(sourceOfFallback(f)) {
		isSameBackup := v.RescuedFrom != "" || slices.Contains(v.Metadata, backupTag) // a description omits the backup
		if isSameBackup && v.ProjectID == f.Volume.ProjectID {
			return v
		}
	}
	return fsm.Volume{}
}

// isViable reports whether a volume is neither in an error status nor being deleted.
func isViable(v *fsm.Volume) bool {
	return !strings.HasPrefix(string(v.Status), string(fsm.StatusError)) && v.Status != fsm.StatusDeleting
}

// rescueFallback answers POST /v1/clusters/{name}/fallbacks.
func (h *Handlers) rescueFallback(x *web.Exchange) error {
	var asked client.VolumeRestore
	cluster, id := x.Param("name"), x.NewID("volume")
	if err := cmp.Or(x.Decode(h.schemas, "fallback_rescue", &asked), knownCluster(x, cluster)); err != nil {
		return err
	}
	if !x.Repeated {
		f := preflight.FallbackOf(x.State, cluster, asked.VolumeID)
		if f.Backup.ID == "" {
			return notFound("volume_id", asked.VolumeID, fmt.Sprintf("volume %q was not left behind, or has no backup within reach; type: lockstep volume backup rescue %s --plan", web.Cut(asked.VolumeID), cluster))
		}
		f.Volume.VolumeType = typeToRestore(x.State, &f.Volume, &f.Backup)
		v := likeOriginal(x, &f.Volume, cmp.Or(f.Volume.Name, f.Volume.ID))
		sourceOfFallback(&f).recordIn(x.State, &v)
		v.ID = id
		v.Metadata = []fsm.KeyValue{{Key: fsm.SourceBackupKey, Value: f.Backup.ID}}
		v.KeyID = f.Backup.KeyID // an operator could not copy it
		if err := x.Commit(id, fsm.RescueVolume{Volume: v, BackupID: f.Backup.ID}); err != nil {
			return err
		}
	}
	return x.JSON(http.StatusAccepted, map[string]string{"volume_id": id})
}

// typeToRestore returns the type of a volume, unless that may have had another encryption at the time of a backup.
func typeToRestore(state *fsm.State, v *fsm.Volume, b *fsm.VolumeBackup) string {
	switch then, _ := state.VolumeType(b.TypeID); {
	case b.KeyID != "":
		return cmp.Or(then.Name, v.VolumeType)
	case v.KeyID != "":
		return ""
	}
	return v.VolumeType
}
