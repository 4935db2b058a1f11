package preflight

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Backups describes what the loss of the active site means for volume backups.
type Backups struct {
	Cluster, Site string
	All           int               // usable backups of the deployment
	Lost          int               // their store is at Site, or no member has it
	Fallbacks     []Fallback        // for the volumes that stay behind, as far as they have one
	Rescued       []string          // volumes that stay behind, and that a rescue has created
	Without       int               // volumes that stay behind, and have no reachable backup
	Doubted       int               // fallbacks that are known to have a fault
	Jobs          int               // unfinished jobs whose store is at Site
	Stores        []fsm.BackupStore // those at Site
}

func (b Backups) warns() bool { return b.Lost+b.Without+b.Doubted+b.Jobs+len(b.Rescued) > 0 }

func (Backups) fingerprint() string { return "" } // a failover destroys no backup

func hasBackups(s *fsm.State) bool {
	for range s.StoredBackups() {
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
	lost := s.state.LocationOf(s.Cluster, s.From)
	for b := range s.state.StoredBackups() {
		if !b.Usable() {
			continue
		}
		found.All++
		if !b.Outlives(lost, finder.stores) {
			found.Lost++
		}
	}

	// If the site is lost, a volume that stays behind can only be recovered from a backup.
	for v := range s.stayingVolumes() {
		if v.RescuedFrom != "" && v.CatalogBackupID() == "" { // no failover brings back the original of a catalog entry
			found.Rescued = append(found.Rescued, cmp.Or(strings.TrimSpace(v.Name), v.ID))
		}
		if f := finder.afterLoss(&v, s.From); f.Backup.ID != "" {
			found.Fallbacks = append(found.Fallbacks, f)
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
		if hasBackup && op.Cluster == s.Cluster && !b.Outlives(lost, finder.stores) {
			found.Jobs++
		}
	}

	found.Stores = slices.DeleteFunc(finder.stores, func(store fsm.BackupStore) bool { return !lost.MayBe(store.Site) })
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

// BackupsToDrill returns the newest backups that would outlive the active site, one for each volume
// of a drill. Those of the volumes that would stay behind come first.
func BackupsToDrill(state *fsm.State, run *fsm.Run) (chosen []fsm.VolumeBackup) {
	finder := backupFinder{state, state.BackupStores()}
	replicated, staying := state.DrillScope(run.Cluster, run.Target, run.Drill.Asked)
	for _, ids := range [...][]string{staying, replicated} {
		first := len(chosen)
		for _, id := range ids {
			v, _ := state.Volume(id)
			f := finder.afterLoss(&v, v.Site)
			finder.chooseDespiteDoubts(&f) // only another check can clear a finding
			if f.Backup.ID != "" {
				chosen = append(chosen, f.Backup)
			}
		}
		slices.SortStableFunc(chosen[first:], func(x, y fsm.VolumeBackup) int {
			return state.BackupPosition(&y).Compare(state.BackupPosition(&x))
		})
	}
	return chosen[:min(len(chosen), run.Drill.Backups)]
}
