package preflight

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Backups tells what the loss of the active site means for the backups of volumes.
type Backups struct {
	Cluster, Site string
	All           int        // usable backups of the deployment
	Lost          int        // their store is at Site, or no member has it
	Fallbacks     []Fallback // for the volumes that stay behind, as far as they have one
	Without       int        // volumes that stay behind, and have no reachable backup
	Doubted       int        // fallbacks that are known to have a fault
	Jobs          int        // unfinished jobs whose store is at Site
	Stores        []fsm.BackupStore
}

// Fallback is the backup that can replace a volume.
type Fallback struct {
	Volume fsm.Volume
	Backup fsm.VolumeBackup // zero if none is within reach

	// Torn says that the volume has followed a failover, but perhaps with half of a restore of Backup.
	Torn bool
}

func (b Backups) warns() bool { return b.Lost+b.Without+b.Doubted+b.Jobs > 0 }

func (Backups) fingerprint() string { return "" } // a failover destroys no backup

func hasBackups(s *fsm.State) bool {
	for range s.VolumeBackups(0) {
		return true
	}
	return false
}

func (s subject) checkBackups() Finding {
	if !hasBackups(s.state) {
		return nil
	}
	found := Backups{Cluster: s.Cluster, Site: s.From}
	finder := backupFinder{s.state, s.state.BackupStores()}
	for b := range s.state.VolumeBackups(0) {
		if !b.Usable() {
			continue
		}
		found.All++
		if !finder.outlives(&b, s.From) {
			found.Lost++
		}
	}
	for v := range s.stayingVolumes() {
		if b := finder.newest(&v, s.From); b.ID != "" {
			found.Fallbacks = append(found.Fallbacks, Fallback{Volume: v, Backup: b})
		} else {
			found.Without++
		}
	}
	for _, f := range found.Fallbacks {
		if s.state.BackupInDoubt(f.Backup.ID) {
			found.Doubted++
		}
	}
	for op := range s.state.Jobs() {
		b, hasBackup := s.state.VolumeBackup(op.Job.BackupID)
		if hasBackup && op.Cluster == s.Cluster && !finder.outlives(&b, s.From) {
			found.Jobs++
		}
	}
	found.Stores = finder.stores
	return found
}

// stayingVolumes yields the volumes that the failover certainly leaves behind.
func (s subject) stayingVolumes() iter.Seq[fsm.Volume] {
	return func(yield func(fsm.Volume) bool) {
		for left := range s.leftBehind() {
			if v, _ := s.state.Volume(left.ID); !yield(v) {
				return
			}
		}
		for v := range s.state.PromotedVolumes(s.Cluster, s.Group) {
			if s.missed(&v) && !yield(v) {
				return
			}
		}
	}
}

// backupFinder finds the backups that survive the loss of a site.
type backupFinder struct {
	state  *fsm.State
	stores []fsm.BackupStore
}

func (r backupFinder) outlives(b *fsm.VolumeBackup, site string) bool {
	store, known := b.StoreAmong(r.stores)
	return known && store.Site != site
}

// canReplace ignores the backups of other projects, which may have the data of an earlier owner.
func (r backupFinder) canReplace(b *fsm.VolumeBackup, v *fsm.Volume, lost string) bool {
	return b.Usable() && b.ProjectID == v.ProjectID && r.outlives(b, lost) //mutant:fallback-of-an-earlier-owner
}

// newest takes a backup that is in doubt only if there is no other.
func (r backupFinder) newest(v *fsm.Volume, lost string) fsm.VolumeBackup {
	all := slices.DeleteFunc(r.state.BackupsOf(v.ID), func(b fsm.VolumeBackup) bool { return !r.canReplace(&b, v, lost) })
	if len(all) == 0 {
		return fsm.VolumeBackup{}
	}
	for _, b := range all {
		if !r.state.BackupInDoubt(b.ID) {
			return b
		}
	}
	return all[0]
}

// Fallbacks returns one for each volume of a cluster that is out of reach or torn. It looks at every
// volume of the cluster, unless the deployment has no backups.
func Fallbacks(state *fsm.State, cluster string) (all []Fallback) {
	if !hasBackups(state) {
		return nil
	}
	finder := backupFinder{state, state.BackupStores()}
	for _, volumes := range [...]iter.Seq[fsm.Volume]{state.UnreplicatedVolumes(cluster), state.ReplicatedVolumes(cluster)} {
		for v := range volumes {
			if f, needed := finder.fallback(&v); needed && v.Role == "" {
				all = append(all, f)
			}
		}
	}
	return all
}

// FallbackOf returns one of [Fallbacks], or the zero value.
func FallbackOf(state *fsm.State, cluster, volume string) (f Fallback) {
	if v, _ := state.Volume(volume); cmp.Or(v.Cluster, v.Host) == cluster {
		f, _ = backupFinder{state, state.BackupStores()}.fallback(&v)
	}
	return f
}

func (r backupFinder) fallback(v *fsm.Volume) (_ Fallback, needed bool) {
	if site, lost := r.state.LostAt(v.ID); lost {
		return Fallback{Volume: *v, Backup: r.newest(v, site)}, true
	}
	restore, ok := r.state.LastRestore(v.ID)
	if !ok || !v.Follows() {
		return Fallback{}, false
	}
	last := lastSwitch(r.state, v)
	if !losesPartOf(&last, restore) {
		return Fallback{}, false
	}
	f := Fallback{Volume: *v, Torn: true}
	if b, _ := r.state.VolumeBackup(restore.BackupID); r.canReplace(&b, v, last.From) {
		f.Backup = b
	}
	return f, true
}

// assumedLag takes the place of a lag that no member had measured.
const assumedLag = time.Hour

// losesPartOf reports whether a restore ended within the writes that a failover has lost.
func losesPartOf(f *fsm.Failover, restore fsm.VolumeRestore) bool {
	lag := assumedLag
	if f.Contact.LagKnown {
		lag = lagOf(f.Contact)
	}
	return f.Mode == fsm.Forced && restore.Epoch < f.Epoch && cmp.Or(f.Contact.At, f.RequestedAt).Sub(restore.At) <= lag
}

// lastSwitch returns the failover that has moved a volume last, if the history has it.
func lastSwitch(state *fsm.State, v *fsm.Volume) fsm.Failover {
	for f := range state.Failovers(0) {
		if f.Cluster == cmp.Or(v.Cluster, v.Host) && f.SwitchedAt != 0 && (f.Group == "" || f.Group == v.ReplicaGroup) {
			return f
		}
	}
	return fsm.Failover{}
}

// BackupsToDrill returns the newest backups that would outlive the active site, one for each volume
// of a drill. Those of the volumes that would stay behind come first.
func BackupsToDrill(state *fsm.State, run *fsm.Run) (chosen []fsm.VolumeBackup) {
	finder := backupFinder{state, state.BackupStores()}
	replicated, staying := state.DrillScope(run.Cluster, run.Target, run.Drill.Asked)
	for _, ids := range [...][]string{staying, replicated} {
		first := len(chosen)
		for _, id := range ids {
			v, _ := state.Volume(id)
			if b := finder.newest(&v, v.Site); b.ID != "" {
				chosen = append(chosen, b)
			}
		}
		slices.SortStableFunc(chosen[first:], func(x, y fsm.VolumeBackup) int { return cmp.Compare(y.DataAt, x.DataAt) })
	}
	return chosen[:min(len(chosen), run.Drill.Backups)]
}
