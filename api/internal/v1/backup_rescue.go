package v1

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// backupCheckTimeout bounds the check of one candidate for a rescue.
const backupCheckTimeout = 15 * time.Second

// backupRescue is a request to list or to restore the fallbacks of a cluster: the volume backups that can replace its
// lost volumes.
type backupRescue struct {
	client.BackupRescue

	x       *web.Exchange
	cluster string

	isClusterLost bool // known only for a rescue into another cluster
}

func (r *backupRescue) scope() preflight.RescueScope {
	return preflight.RescueScope(cmp.Or(r.Scope, client.RescueStranded))
}

func (r *backupRescue) destination() string { return cmp.Or(r.Into, r.cluster) }

func (r *backupRescue) validate() error {
	scopes := []string{client.RescueStranded, client.RescueAll}
	if !slices.Contains(scopes, string(r.scope())) {
		message := fmt.Sprintf("scope %q must be one of %s", web.Cut(r.Scope), strings.Join(scopes, ", "))
		return web.FieldFault("scope", r.Scope, message, scopes...)
	}
	if err := knownCluster(r.x, r.cluster); err != nil {
		return err
	}
	return knownCluster(r.x, r.destination())
}

// prepareRescue validates a request, and finds out whether it leaves a cluster that is lost.
func (h *Handlers) prepareRescue(r *backupRescue) error {
	if err := r.validate(); err != nil || r.destination() == r.cluster {
		return err
	}
	t, err := h.withPresence(r.x)
	if err != nil {
		return err
	}
	cl, _ := t.Cluster(r.cluster)
	r.isClusterLost = r.x.Evidence(r.cluster, t.live).IsClusterLost(t.State, &cl)
	return nil
}

// needsConsent reports whether the rescue of a volume would block it while it may be in use.
func (r *backupRescue) needsConsent(original *fsm.Volume) bool {
	return !r.isClusterLost && r.x.State.RescueBlocksUsable(original, r.destination())
}

// listFallbacks answers GET /v1/clusters/{name}/fallbacks.
func (h *Handlers) listFallbacks(x *web.Exchange) (any, error) {
	r := &backupRescue{
		x: x, cluster: x.Param("name"),
		Scope: x.Query.Get("scope"), Into: x.Query.Get("into"),
		VolumeID: x.Query.Get("volume_id"), BackupID: x.Query.Get("backup_id"),
	}
	if err := x.Within(h.Timeout, func() error { return h.prepareRescue(r) }); err != nil {
		return nil, err
	}
	rescues := r.earlierRescues()

	var found []preflight.Fallback
	switch {
	case r.VolumeID != "":
		f, err := r.findFallback()
		if err != nil {
			return nil, err
		}
		if r.BackupID == "" {
			h.chooseByCheck(r, &f, rescues)
		}
		found = append(found, f)
	case r.Scope == "":
		found = preflight.Fallbacks(x.State, r.cluster)
	default:
		found = r.scope().Fallbacks(x.State, r.cluster)
	}

	views := []client.Fallback{}
	for _, f := range found {
		views = append(views, r.view(&f, rescues))
	}
	return client.FallbackList{Fallbacks: views}, nil
}

func (r *backupRescue) earlierRescues() rescueIndex {
	if r.scope() == preflight.RescueStranded {
		return indexRescues(r.x.State, r.cluster, isViable)
	}
	return indexRescuesAmong(r.x.State.Volumes(0), isViable) // no failover marks the beginning of this loss
}

func (r *backupRescue) view(f *preflight.Fallback, rescues rescueIndex) client.Fallback {
	view := client.Fallback{
		VolumeID: f.Volume.ID, VolumeName: f.Volume.Name, ProjectID: f.Volume.ProjectID, Torn: f.Torn, Scope: string(r.scope()),
		BackupID: f.Backup.ID, DataAt: f.Backup.DataAt.Time(), RescuedID: findRescueOfBackup(rescues, &f.Volume, f.Backup.ID).ID,
		NeedsConsent: r.needsConsent(&f.Volume),
	}
	if len(f.Skipped) > 0 {
		newest := f.Skipped[0]
		view.Skipped = client.SkippedBackups{
			Count: len(f.Skipped), ID: newest.Backup.ID, DataAt: newest.Backup.DataAt.Time(), Reason: explain.Error(newest.Why),
		}
	}
	return view
}

// findFallback returns the fallback of the requested volume, with the requested backup if there is one.
func (r *backupRescue) findFallback() (preflight.Fallback, error) {
	f, inScope := r.scope().FallbackOf(r.x.State, r.cluster, r.VolumeID)
	if !inScope {
		return f, r.noFallback()
	}
	if r.BackupID == "" {
		return f, nil
	}
	i := slices.IndexFunc(f.Candidates, func(b fsm.VolumeBackup) bool { return b.ID == r.BackupID && b.Usable() })
	if i < 0 {
		return f, notFound("backup_id", r.BackupID, fmt.Sprintf(
			"volume %s has no available backup %q; type: lockstep volume backup list --all-projects --volume %[1]s",
			f.Volume.ID, web.Cut(r.BackupID)))
	}
	f.Backup = f.Candidates[i]
	f.Skipped = nil
	if f.CheckOwner(r.x.State, &f.Backup) != nil {
		return f, r.x.Allowed("lockstep:lost_writes:give")
	}
	return f, nil
}

func (r *backupRescue) noFallback() error {
	return notFound("volume_id", r.VolumeID, fmt.Sprintf(
		"volume %q was not left behind, or has no backup within reach; type: lockstep volume backup rescue %s --dry-run",
		web.Cut(r.VolumeID), r.cluster))
}

// chooseByCheck chooses the newest backup that passes a check now. That overrules earlier findings and the
// configured site of a store, except for corrupt data, which a quick check cannot see.
func (h *Handlers) chooseByCheck(r *backupRescue, f *preflight.Fallback, rescues rescueIndex) {
	state := r.x.State
	all, cancelAll := context.WithTimeout(r.x.Context(), client.BackupCheckTime)
	defer cancelAll()
	outages := map[string]error{} // by store, so that a dead one is asked only once

	f.Choose(func(b *fsm.VolumeBackup) error {
		if findRescueOfBackup(rescues, &f.Volume, b.ID).ID != "" {
			return nil
		}
		corruption := knownCorruption(state, b.ID, "--volume "+f.Volume.ID+" --backup "+b.ID)
		if err := cmp.Or(f.CheckOwner(state, b), corruption, outages[b.Store]); err != nil {
			return err
		}

		ctx, cancel := context.WithTimeout(all, backupCheckTimeout)
		defer cancel()
		fault, err := h.CheckBackup(ctx, r.destination(), b.ID)
		store, _ := state.StoreOf(b)
		switch {
		case fault != "":
			return errors.New(fault)
		case err == nil:
			return nil
		case ctx.Err() != nil && !f.LostLocation(state).MayBe(store.Site) && !state.BackupInDoubt(b.ID):
			return nil // a long chain is no reason to restore older data, and the restore repeats the check
		}
		outages[b.Store] = fmt.Errorf("the backup could not be checked: %s", explain.Error(err))
		return outages[b.Store]
	})
}

// knownCorruption names the link of a backup's chain that has failed a full check, and the flags that
// restore the backup anyway. A repair of the store alone does not clear that finding.
func knownCorruption(state *fsm.State, backup, flags string) error {
	for _, link := range state.BackupChain(backup) {
		if link.Problem != nil && link.Problem.Reason == fsm.VolumeBackupDamaged {
			return fmt.Errorf("backup %s was corrupt when it was last read (%s), and only a full read clears that: "+
				"once it is repaired, add %s", link.ID, explain.Refusal(link.Problem.Cause), flags)
		}
	}
	return nil
}

// rescueFallback answers POST /v1/clusters/{name}/fallbacks.
func (h *Handlers) rescueFallback(x *web.Exchange) error {
	r := &backupRescue{x: x, cluster: x.Param("name")}
	if err := x.Decode(h.schemas, "fallback_rescue", &r.BackupRescue); err != nil {
		return err
	}
	if err := h.prepareRescue(r); err != nil {
		return err
	}
	id := x.NewID("volume")
	if !x.Repeated {
		if err := h.commitFallback(r, id); err != nil {
			return err
		}
	}
	return x.JSON(http.StatusAccepted, client.NewVolume{VolumeID: id})
}

func (h *Handlers) commitFallback(r *backupRescue, id string) error {
	f, err := r.findFallback()
	if err != nil {
		return err
	}
	if f.Backup.ID == "" {
		return r.noFallback()
	}
	f.Volume.VolumeType, err = r.volumeType(&f)
	if err != nil {
		return err
	}
	if r.needsConsent(&f.Volume) && !r.BlockOriginal {
		return r.noConsent(&f.Volume)
	}

	v := likeOriginal(r.x, &f.Volume, cmp.Or(f.Volume.Name, f.Volume.ID))
	sourceOfBackup(f.Volume.ID, f.Backup.ID).recordIn(&v)
	v.ID = id
	v.Cluster = r.destination()
	if r.Type == "" {
		replicateRescued(r.x.State, &v)
	}
	v.Size = max(v.Size, f.Backup.Size)
	v.Metadata = []fsm.KeyValue{{Key: fsm.SourceBackupKey, Value: f.Backup.ID}}
	return h.RestoreForOwner(r.x.Context(), &f.Backup, &v, func(key string) error {
		v.KeyID = key
		return r.x.Commit(id, fsm.RescueVolume{Volume: v, BackupID: f.Backup.ID})
	})
}

func (r *backupRescue) noConsent(original *fsm.Volume) error {
	message := fmt.Sprintf("%s still works, and a rescue into %s would block its volume %s: to consent, set block_original, "+
		"or type: lockstep volume backup rescue %[1]s --all --into %[2]s --volume %[3]s", r.cluster, r.destination(), original.ID)
	return &web.Fault{Status: http.StatusConflict, Code: fsm.ErrConflict, Field: "block_original", Message: message}
}

// volumeType returns the name of the new volume's type, or why that type does not fit.
func (r *backupRescue) volumeType(f *preflight.Fallback) (string, error) {
	name := cmp.Or(r.Type, typeToRestore(r.x.State, &f.Volume, &f.Backup), fsm.DefaultTypeName)
	t, exists := r.x.State.TypeNamed(name)
	var problem string
	switch {
	case !exists:
		problem = "does not exist"
	case t.Encrypted() != (f.Backup.KeyID != ""):
		problem = "does not have the encryption of the backup"
	case t.Replicated() && len(r.x.State.Targets(r.destination())) == 0:
		problem = "is replicated, and " + r.destination() + " has no replication target"
	default:
		return t.Name, nil
	}
	return "", web.FieldFault("volume_type", name, fmt.Sprintf("volume type %q %s: choose another with --type", web.Cut(name), problem))
}

// typeToRestore returns the type of a volume, unless that may have had another encryption at the time of a backup.
func typeToRestore(state *fsm.State, v *fsm.Volume, b *fsm.VolumeBackup) string {
	then, _ := state.VolumeType(b.TypeID)
	switch {
	case b.KeyID != "":
		return cmp.Or(then.Name, v.VolumeType)
	case v.KeyID != "":
		return ""
	}
	return v.VolumeType
}

// sourceOfBackup identifies a backup together with the volume that it replaces, because one backup
// may serve several volumes.
func sourceOfBackup(volume, backup string) rescueSource {
	return rescueSource{
		id:          fsm.BackupSource(backup, volume),
		description: "from a backup, in place of " + volume,
	}
}

// findRescueOfBackup returns the volume that was created from a backup in place of another, or a zero volume.
func findRescueOfBackup(rescues rescueIndex, original *fsm.Volume, backup string) fsm.Volume {
	backupTag := fsm.KeyValue{Key: fsm.SourceBackupKey, Value: backup}
	for _, v := range rescues.volumesFrom(sourceOfBackup(original.ID, backup)) {
		isSameBackup := v.RescuedFrom != "" || slices.Contains(v.Metadata, backupTag) // a description omits the backup
		if isSameBackup && v.ProjectID == original.ProjectID {
			return v
		}
	}
	return fsm.Volume{}
}

// isViable reports whether a volume is neither in an error status nor being deleted.
func isViable(v *fsm.Volume) bool {
	return !strings.HasPrefix(string(v.Status), string(fsm.StatusError)) && v.Status != fsm.StatusDeleting
}

// countRescuable counts the unreplicated volumes that stayed behind, have a restorable backup, and are not
// rescued yet.
func countRescuable(state *fsm.State, cl *fsm.Cluster) (count int) {
	var rescues *rescueIndex // built only if a volume has a backup
	for left := range state.LeftBehind(cl.Name, cl.ActiveBackendID) {
		v, _ := state.Volume(left.ID)
		backups := state.BackupsProtecting(&v)
		backups = slices.DeleteFunc(backups, func(b fsm.VolumeBackup) bool { return !state.Restorable(&b) })
		if len(backups) == 0 || state.WasSuperseded(&v) {
			continue
		}
		if rescues == nil {
			rescues = new(indexRescues(state, cl.Name, isViable))
		}
		isRescued := func(b fsm.VolumeBackup) bool { return findRescueOfBackup(*rescues, &v, b.ID).ID != "" }
		if !slices.ContainsFunc(backups, isRescued) {
			count++
		}
	}
	return count
}
