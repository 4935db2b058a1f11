package preflight

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// RescueScope selects the volumes that a rescue restores from their backups.
type RescueScope string

// The scopes of a rescue.
const (
	RescueStranded RescueScope = "stranded" // those that a failover has left behind, or torn in a restore
	RescueAll      RescueScope = "all"      // every volume of a cluster, which is lost without a failover
)

// Fallback is the backup that can replace a volume.
type Fallback struct {
	Volume fsm.Volume
	Backup fsm.VolumeBackup // zero if none is within reach

	// Torn says that the volume has followed a failover, but perhaps with half of a restore.
	Torn bool

	LostSite   string             // where the volume is
	Candidates []fsm.VolumeBackup // the finished backups of any project, the newest first
	Skipped    []SkippedBackup    // the candidates that are newer than Backup
}

// SkippedBackup is a backup that a rescue passes over.
type SkippedBackup struct {
	Backup fsm.VolumeBackup
	Why    error
}

// Choose takes the newest candidate that is available and passes a check.
func (f *Fallback) Choose(check func(*fsm.VolumeBackup) error) {
	f.Backup = fsm.VolumeBackup{}
	f.Skipped = nil
	for _, b := range f.Candidates {
		why := CheckAvailable(&b)
		if why == nil {
			why = check(&b)
		}
		if why == nil {
			f.Backup = b
			return
		}
		f.Skipped = append(f.Skipped, SkippedBackup{Backup: b, Why: why})
	}
}

// CheckAvailable rejects a candidate whose status allows no restore, although its store may have all of it.
func CheckAvailable(b *fsm.VolumeBackup) error {
	const reset = "if its store still has it, type: openstack volume backup set --state available "
	switch {
	case b.Usable():
		return nil
	case b.Status != fsm.StatusError:
		return fmt.Errorf("the backup is %s", b.Status)
	case b.Retained():
		return fmt.Errorf("the backup is deleted and in error; %s%s, after: lockstep volume backup undelete %[2]s", reset, b.ID)
	default:
		return fmt.Errorf("the backup is in error; %s%s", reset, b.ID)
	}
}

// CheckOwner rejects a candidate that may have the data of another owner of the volume.
func (f *Fallback) CheckOwner(state *fsm.State, b *fsm.VolumeBackup) error {
	if state.HoldsOwnersData(b, &f.Volume) {
		return nil
	}
	return fmt.Errorf("the backup belongs to project %s, and may have the data of an earlier owner", b.ProjectID)
}

// Fallbacks returns one for each volume of a cluster that is out of reach or torn. It looks at every
// volume of the cluster, unless the deployment has no backups.
func Fallbacks(state *fsm.State, cluster string) []Fallback {
	if !hasBackups(state) {
		return nil
	}
	return RescueStranded.Fallbacks(state, cluster)
}

// Fallbacks returns one for each volume in the scope. It chooses by the records, and asks no store.
func (scope RescueScope) Fallbacks(state *fsm.State, cluster string) (all []Fallback) {
	finder := backupFinder{state, state.BackupStores()}
	for _, volumes := range [...]iter.Seq[fsm.Volume]{state.UnreplicatedVolumes(cluster), state.ReplicatedVolumes(cluster)} {
		for v := range volumes {
			if f, needed := finder.fallback(&v, scope); needed {
				all = append(all, f)
			}
		}
	}
	return all
}

// FallbackOf returns the fallback of one volume, if that is in the scope.
func (scope RescueScope) FallbackOf(state *fsm.State, cluster, volume string) (Fallback, bool) {
	finder := backupFinder{state, state.BackupStores()}
	v, _ := state.Volume(volume)
	if v.ClusterName() != cluster {
		return Fallback{}, false
	}
	return finder.fallback(&v, scope)
}

// backupFinder finds the backups that survive the loss of a site.
type backupFinder struct {
	state  *fsm.State
	stores []fsm.BackupStore
}

// checkReach rejects a candidate that is of no use even if it is undamaged.
func (r backupFinder) checkReach(f *Fallback, b *fsm.VolumeBackup) error {
	if !b.Outlives(f.LostLocation(r.state), r.stores) {
		return errors.New("the backup's store is at the lost site, or is not configured")
	}
	return f.CheckOwner(r.state, b)
}

// choose completes a fallback. It takes a backup that is in doubt only if there is no other.
func (r backupFinder) choose(f Fallback, backups []fsm.VolumeBackup) Fallback {
	f.Candidates = slices.DeleteFunc(backups, func(b fsm.VolumeBackup) bool { return !wasFinished(&b) })
	f.Choose(func(b *fsm.VolumeBackup) error {
		if fault := r.state.BackupFault(b.ID); fault != nil {
			return fault
		}
		return r.checkReach(&f, b)
	})
	if f.Backup.ID == "" {
		r.chooseDespiteDoubts(&f)
	}
	return f
}

// wasFinished reports whether the store may have all of a backup, so that a rescue must not ignore it.
func wasFinished(b *fsm.VolumeBackup) bool {
	isBeingImported := b.Imported && b.Status == fsm.StatusCreating
	return b.Whole || b.WasWhole || isBeingImported //mutant:rescue-skips-in-silence
}

func (r backupFinder) chooseDespiteDoubts(f *Fallback) {
	f.Choose(func(b *fsm.VolumeBackup) error { return r.checkReach(f, b) })
}

// afterLoss returns the fallback of a volume whose site is lost.
func (r backupFinder) afterLoss(v *fsm.Volume, site string) Fallback {
	backups := r.state.BackupsProtecting(v)
	if restore, failed := r.state.FailedRestore(v); failed && len(backups) == 0 {
		backups = r.sourceOf(restore)
	}
	return r.choose(Fallback{Volume: *v, LostSite: site}, backups)
}

func (r backupFinder) sourceOf(restore fsm.VolumeRestore) []fsm.VolumeBackup {
	b, _ := r.state.VolumeBackup(restore.BackupID)
	return []fsm.VolumeBackup{b}
}

func (r backupFinder) fallback(v *fsm.Volume, scope RescueScope) (_ Fallback, needed bool) {
	if v.Role != "" || (scope == RescueStranded && r.state.WasSuperseded(v)) {
		return Fallback{}, false
	}
	if site, lost := r.state.LostAt(v.ID); lost || (scope == RescueAll && !v.Uncreated) {
		return r.afterLoss(v, cmp.Or(site, v.Site)), true
	}

	if v.Blocked != 0 && !v.Blocked.Has(fsm.CauseRestore) {
		return r.afterLoss(v, lastSwitch(r.state, v).From), true
	}

	// The loss of a site tears a restore in two ways: the restore fails, or its last writes are not replicated.
	restore, failed := r.state.FailedRestore(v)
	if !failed && v.Follows() {
		restore, _ = r.state.LastRestore(v.ID)
	}
	if restore.BackupID == "" {
		return Fallback{}, false
	}
	last := lastSwitch(r.state, v)
	if v.Blocked == 0 && !losesPartOf(&last, restore) {
		return Fallback{}, false
	}
	return r.afterTornRestore(v, restore, last.From), true
}

// afterTornRestore prefers the backups that a volume has got since a restore to the one that was restored.
func (r backupFinder) afterTornRestore(v *fsm.Volume, restore fsm.VolumeRestore, site string) Fallback {
	later := slices.DeleteFunc(r.state.BackupsOf(v.ID), func(b fsm.VolumeBackup) bool {
		return b.DataAt <= restore.At || b.ID == restore.BackupID
	})
	return r.choose(Fallback{Volume: *v, Torn: true, LostSite: site}, append(later, r.sourceOf(restore)...))
}

// assumedLag takes the place of a lag that no member had measured.
const assumedLag = time.Hour

// losesPartOf reports whether a restore failed before a forced failover, or ended within the writes that it lost.
func losesPartOf(f *fsm.Failover, restore fsm.VolumeRestore) bool {
	lag := assumedLag
	if f.Contact.LagKnown {
		lag = lagOf(f.Contact)
	}
	isUnreplicated := cmp.Or(f.Contact.At, f.RequestedAt).Sub(restore.At) <= lag
	return f.Mode == fsm.Forced && restore.Epoch < f.Epoch && (restore.Failed || isUnreplicated)
}

// lastSwitch returns the failover that has moved a volume last, if the history has it.
func lastSwitch(state *fsm.State, v *fsm.Volume) fsm.Failover {
	for f := range state.Failovers(0) {
		if f.Cluster == v.ClusterName() && f.SwitchedAt != 0 && (f.Group == "" || f.Group == v.ReplicaGroup) {
			return f
		}
	}
	return fsm.Failover{}
}

// LostLocation returns the place whose stores cannot help.
func (f *Fallback) LostLocation(state *fsm.State) fsm.Location {
	return state.LocationOf(f.Volume.ClusterName(), f.LostSite)
}
