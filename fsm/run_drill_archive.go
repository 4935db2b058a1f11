package fsm

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A whole report may take megabytes, so only the newest drills stay in the history of runs. Older
// ones move to the archive, abridged. No rule of a promise reads them.

// What the archive keeps for each site of a cluster. It counts days on which drills ran, and not
// their age, so a leader with a wrong clock cannot empty it.
const (
	archivedDays   = 750 // of each, one drill for each result
	archivedDrills = 250 // the newest ones, and as many of those that have failed
	abridgedItems  = 5   // of each list in a report
)

// DrillTotals sums up the volumes of a drill.
type DrillTotals struct {
	Tested int           `cbor:"1,keyasint,omitempty" json:"tested,omitempty"`
	Failed int           `cbor:"2,keyasint,omitempty" json:"failed,omitempty"`
	Oldest time.Duration `cbor:"3,keyasint,omitempty" json:"oldest,omitempty"` // the greatest age; negative if none is known
}

// Totals sums up all volumes that the drill has tested, also if it is abridged.
func (d *Drill) Totals() DrillTotals {
	if d.Abridged != nil {
		return *d.Abridged
	}
	t := DrillTotals{Tested: len(d.Volumes), Failed: len(d.Failed()), Oldest: -1}
	for _, v := range d.Volumes {
		t.Oldest = max(t.Oldest, v.Age)
	}
	return t
}

// Abridged returns a drill as the archive keeps it: without attempts and volumes that have passed,
// and with only the beginning of other lists. Audit files hold the hash of the result, so that
// must not change between releases.
func (r *Run) Abridged() *Run {
	short := r.edit()
	for i := range short.Steps {
		short.Steps[i].Attempts = nil
	}
	d := *r.Drill
	d.Abridged = new(r.Drill.Totals())
	d.Volumes = abridgeList(r.Drill.Failed())
	d.Warnings = abridgeList(d.Warnings)
	for _, list := range []*Stragglers{&d.StayingVolumes, &d.StayingServers, &d.UnknownServers} {
		list.Named = abridgeList(list.Named)
	}
	short.Drill = &d
	return short
}

// abridgeList returns a copy of the first items, so that the memory of the rest becomes free.
func abridgeList[T any](all []T) []T { return slices.Clone(all[:min(len(all), abridgedItems)]) }

// Position orders the drills on record. Log indexes cannot, because a restore may add drills of another log.
func (r *Run) Position() string { return tree.IndexKey(uint64(r.RequestedAt)) + r.ID }

type archiveTable struct {
	archive      tree.Map[string, *Run] // by id
	archiveOrder tree.Map[string, *Run] // by position
	archiveOf    tree.Map[string, *Run] // cluster/position
}

func (t *archiveTable) copyFrom(s *State) {
	t.archive = tree.Copy(s.archive)
	t.archiveOrder = tree.Copy(s.archiveOrder)
	t.archiveOf = tree.Copy(s.archiveOf)
}

func (t *archiveTable) sections(*State) []section {
	return []section{sectionOf(39, t.archive, t.putArchived)}
}

func (t *archiveTable) putArchived(r *Run) {
	if r.Drill == nil { // only in a damaged snapshot
		return
	}
	t.archive.Set(r.ID, r)
	t.archiveOrder.Set(r.Position(), r)
	t.archiveOf.Set(tree.ChildKey(r.Cluster, r.Position()), r)
}

func (t *archiveTable) dropArchived(r *Run) {
	t.archive.Delete(r.ID)
	t.archiveOrder.Delete(r.Position())
	t.archiveOf.Delete(tree.ChildKey(r.Cluster, r.Position()))
}

// RunOnRecord is like [State.Run], and also finds a drill in the archive.
func (s *State) RunOnRecord(id string) (Run, bool) {
	if r, ok := s.Run(id); ok {
		return r, true
	}
	return deref(s.archive.Get(id))
}

// DrillsOnRecord yields the drills of the history and of the archive before a [Run.Position], newest
// first. An empty one starts with the newest.
func (s *State) DrillsOnRecord(before string) iter.Seq[Run] {
	before = cmp.Or(before, "~") // positions begin with a hexadecimal digit
	return func(yield func(Run) bool) {
		// The history is short. Sort it, and merge it into the archive, which is sorted already.
		history := slices.Collect(tree.Values(s.drills))
		history = slices.DeleteFunc(history, func(r Run) bool { return r.Position() >= before })
		slices.SortFunc(history, func(a, b Run) int { return cmp.Compare(b.Position(), a.Position()) })

		more := true
		yieldHistoryAfter := func(position string) {
			for more && len(history) > 0 && history[0].Position() > position {
				more = yield(history[0])
				history = history[1:]
			}
		}
		s.archiveOrder.Descend(before, func(position string, r *Run) bool {
			yieldHistoryAfter(position)
			if more && position != before {
				more = yield(*r)
			}
			return more
		})
		yieldHistoryAfter("")
	}
}

// archiveDrill moves a drill that has ended from the history to the archive.
func (s *State) archiveDrill(r *Run) {
	s.dropRun(r)
	if s.has(archivesDrills) {
		s.putArchived(r.Abridged())
		s.pruneArchive(r.Cluster, r.Target)
	}
}

// restoreDrills archives the drills that only a state backup has, as after a restore on new nodes. The next
// drill of their site prunes them.
func (s *State) restoreDrills(from *State) {
	if !s.has(archivesDrills) {
		return
	}

	// If the archive has a drill of the same class, its [Drill.Alike] may count the backup's drill already.
	type key struct {
		drillClass

		cluster, site string
	}
	counted := map[key]bool{}
	for r := range tree.Values(s.archive) {
		counted[key{drillClassOf(&r), r.Cluster, r.Target}] = true
	}

	for r := range from.DrillsOnRecord("") {
		_, clusterExists := s.clusters.Get(r.Cluster)
		_, known := s.RunOnRecord(r.ID)
		if clusterExists && !known && r.State.Terminal() && !counted[key{drillClassOf(&r), r.Cluster, r.Target}] {
			s.putArchived(r.Abridged())
		}
	}
}

// pruneArchive bounds the archived drills of one site. A drill that it drops still counts in the
// [Drill.Alike] of its class's representative, until the whole day is dropped.
func (t *archiveTable) pruneArchive(cluster, site string) {
	drills := slices.DeleteFunc(drillsNewestFirst(t.archiveOf, cluster), func(r *Run) bool { return r.Target != site })
	representatives := dailyRepresentatives(drills)
	failures := 0
	for i, r := range drills {
		if r.State == RunFailed {
			failures++
		}
		representative := representatives[drillClassOf(r)]
		if representative == nil { // its day is too old
			t.dropArchived(r)
			continue
		}
		isRecent := i < archivedDrills
		isRecentFailure := r.State == RunFailed && failures <= archivedDrills
		if representative.ID == r.ID || isRecent || isRecentFailure {
			continue
		}

		// Replace the drill by a count in its representative.
		next := new(*representative)
		next.Drill = new(*representative.Drill)
		next.Drill.Alike += 1 + r.Drill.Alike
		representatives[drillClassOf(r)] = next
		t.putArchived(next)
		t.dropArchived(r)
	}
}

// drillClass groups the drills of a site by day and result. One drill can represent its class in the archive.
type drillClass struct {
	day     int64    // in UTC
	outcome RunState // empty if they have passed
}

func drillClassOf(r *Run) drillClass {
	class := drillClass{day: int64(r.RequestedAt.Sub(0) / (24 * time.Hour)), outcome: r.Outcome}
	if r.Outcome == RunSuperseded {
		class.outcome = RunCancelled
	}
	return class
}

// dailyRepresentatives returns a drill for each class of the newest [archivedDays] days: the earliest of those
// with the most volumes. The drills must come newest first.
func dailyRepresentatives(drills []*Run) map[drillClass]*Run {
	chosen := make(map[drillClass]*Run, len(drills))
	keptDays := make(map[int64]bool, archivedDays)
	for _, r := range drills {
		class := drillClassOf(r)
		if len(keptDays) < archivedDays {
			keptDays[class.day] = true
		}
		if !keptDays[class.day] {
			continue
		}
		if best := chosen[class]; best == nil || r.Drill.Totals().Tested >= best.Drill.Totals().Tested {
			chosen[class] = r
		}
	}
	return chosen
}
