package fsm

import (
	"cmp"
	"iter"
	"slices"
	"time"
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
	short, d := r.edit(), *r.Drill
	for i := range short.Steps {
		short.Steps[i].Attempts = nil
	}
	d.Abridged, d.Volumes, d.Warnings = new(r.Drill.Totals()), firstFew(r.Drill.Failed()), firstFew(d.Warnings)
	for _, list := range []*Stragglers{&d.StayingVolumes, &d.StayingServers, &d.UnknownServers} {
		list.Named = firstFew(list.Named)
	}
	short.Drill = &d
	return short
}

// firstFew returns a copy, so that the memory of the rest becomes free.
func firstFew[T any](all []T) []T { return slices.Clone(all[:min(len(all), abridgedItems)]) }

// Position orders the drills on record. Log indexes cannot, because a restore may add drills of another log.
func (r *Run) Position() string { return indexKey(uint64(r.RequestedAt)) + r.ID }

type archiveTable struct {
	archive      tree[string, *Run] // by id
	archiveOrder tree[string, *Run] // by position
	archiveOf    tree[string, *Run] // cluster/position
}

func (t *archiveTable) copyFrom(s *State) {
	t.archive, t.archiveOrder, t.archiveOf = copyOf(s.archive), copyOf(s.archiveOrder), copyOf(s.archiveOf)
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
	t.archiveOf.Set(childKey(r.Cluster, r.Position()), r)
}

func (t *archiveTable) dropArchived(r *Run) {
	t.archive.Delete(r.ID)
	t.archiveOrder.Delete(r.Position())
	t.archiveOf.Delete(childKey(r.Cluster, r.Position()))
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
		whole := slices.DeleteFunc(slices.Collect(values(s.drills)), func(r Run) bool { return r.Position() >= before })
		slices.SortFunc(whole, func(a, b Run) int { return cmp.Compare(b.Position(), a.Position()) })
		more := true
		yieldDownTo := func(position string) {
			for ; more && len(whole) > 0 && whole[0].Position() > position; whole = whole[1:] {
				more = yield(whole[0])
			}
		}
		s.archiveOrder.Descend(before, func(position string, r *Run) bool {
			yieldDownTo(position)
			more = more && (position == before || yield(*r))
			return more
		})
		yieldDownTo("")
	}
}

// retireDrill moves a drill that has ended from the history to the archive.
func (s *State) retireDrill(r *Run) {
	s.dropRun(r)
	if s.has(archivesDrills) {
		s.putArchived(r.Abridged())
		s.thin(r.Cluster, r.Target)
	}
}

// restoreDrills archives the drills that only a backup knows, as on new nodes. The next drill of
// their site thins them.
func (s *State) restoreDrills(from *State) {
	if !s.has(archivesDrills) {
		return
	}
	type key struct {
		likeness

		cluster, site string
	}
	counted := map[key]bool{} // such a drill may be part of [Drill.Alike]
	for r := range values(s.archive) {
		counted[key{likenessOf(&r), r.Cluster, r.Target}] = true
	}
	for r := range from.DrillsOnRecord("") {
		_, known := s.RunOnRecord(r.ID)
		if _, ok := s.clusters.Get(r.Cluster); ok && !known && r.State.Terminal() && !counted[key{likenessOf(&r), r.Cluster, r.Target}] {
			s.putArchived(r.Abridged())
		}
	}
}

// thin bounds the archived drills of one site. One that it drops still counts in [Drill.Alike],
// until its day goes.
func (t *archiveTable) thin(cluster, site string) {
	drills := slices.DeleteFunc(newestOf(t.archiveOf, cluster), func(r *Run) bool { return r.Target != site })
	chosen, failures := chooseDaily(drills), 0
	for i, r := range drills {
		failed := r.State == RunFailed
		if failed {
			failures++
		}
		switch stays := chosen[likenessOf(r)]; {
		case stays == nil:
			t.dropArchived(r)
		case stays.ID == r.ID, i < archivedDrills, failed && failures <= archivedDrills:
		default:
			next := new(*stays)
			next.Drill = new(*stays.Drill)
			next.Drill.Alike += 1 + r.Drill.Alike
			chosen[likenessOf(r)] = next
			t.putArchived(next)
			t.dropArchived(r)
		}
	}
}

// likeness is what drills of a site have in common if one can stand for the others.
type likeness struct {
	day     int64    // in UTC
	outcome RunState // empty if they have passed
}

func likenessOf(r *Run) likeness {
	like := likeness{day: int64(r.RequestedAt.Sub(0) / (24 * time.Hour)), outcome: r.Outcome}
	if r.Outcome == RunSuperseded {
		like.outcome = RunCancelled
	}
	return like
}

// chooseDaily returns the drills that stand for the newest days: the first with the most volumes.
func chooseDaily(drills []*Run) map[likeness]*Run {
	chosen, days := make(map[likeness]*Run, len(drills)), make(map[int64]bool, archivedDays)
	for _, r := range drills {
		like := likenessOf(r)
		if len(days) < archivedDays {
			days[like.day] = true
		}
		if best := chosen[like]; days[like.day] && (best == nil || r.Drill.Totals().Tested >= best.Drill.Totals().Tested) {
			chosen[like] = r
		}
	}
	return chosen
}
