package fsm

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// The bounds of drills.
const (
	MaxDrilled    = 10000              // volumes in a drill
	MaxDrillBatch = defaultItems       // entries of each list in one [ReportDrill]
	MaxStragglers = 1000               // that a drill names, of volumes and of servers
	MaxKeep       = 7 * 24 * time.Hour // see [DrillOptions.Keep]

	// DrillLasts is how long a step of a drill may make no progress. Then the drill fails.
	DrillLasts = 6 * time.Hour
)

// DrillOptions is what an operator asks of a drill.
type DrillOptions struct {
	Project string        `cbor:"1,keyasint,omitempty" json:"project,omitempty"` // only its volumes
	Group   string        `cbor:"2,keyasint,omitempty" json:"group,omitempty"`   // only its volumes
	Sample  int           `cbor:"3,keyasint,omitempty" json:"sample,omitempty"`  // at most so many volumes; 0: all
	Keep    time.Duration `cbor:"4,keyasint,omitempty" json:"keep,omitempty"`    // how long the copies stay after the tests

	// Before copies the recovery points that a failover with this [RecoveryMoment].Before would use. Such a drill
	// says nothing about the present replicas, so it counts for no [Standing] and changes no [Suspect].
	Before Time `cbor:"5,keyasint,omitempty" json:"before,omitempty" since:"7"`
}

// Drill is the part of a [Run] that only a drill has.
type Drill struct {
	Asked     DrillOptions  `cbor:"1,keyasint,omitempty" json:"asked,omitzero"`
	Scheduled bool          `cbor:"2,keyasint,omitempty" json:"scheduled,omitempty"` // the promise has started it
	MaxLoss   time.Duration `cbor:"3,keyasint,omitempty" json:"max_loss,omitempty"`  // as promised at the request
	Cut       bool          `cbor:"4,keyasint,omitempty" json:"cut,omitempty"`       // it was interrupted, and only cleans up

	Chosen  int             `cbor:"5,keyasint,omitempty" json:"chosen,omitempty"`  // volumes to copy
	Volumes []DrilledVolume `cbor:"6,keyasint,omitempty" json:"volumes,omitempty"` // by id

	// What a forced failover would leave behind.
	StayingVolumes Stragglers `cbor:"7,keyasint,omitzero" json:"staying_volumes,omitzero"`
	StayingServers Stragglers `cbor:"8,keyasint,omitzero" json:"staying_servers,omitzero"`

	UnknownServers Stragglers `cbor:"9,keyasint,omitzero" json:"unknown_servers,omitzero" since:"4"` // they may follow or not
	Warnings       []string   `cbor:"10,keyasint,omitempty" json:"warnings,omitempty" since:"4"`     // what else could spoil a failover

	Boot *Boot `cbor:"11,keyasint,omitempty" json:"boot,omitempty" since:"4"`

	Operator string `cbor:"12,keyasint,omitempty" json:"operator,omitempty" since:"4"` // the name of [Run.RequestedBy], if that is an id

	Abridged *DrillTotals `cbor:"13,keyasint,omitempty" json:"abridged,omitempty" since:"4"` // set by [Run.Abridged]

	// Alike counts the drills of the same day, site and result that the archive has dropped for this one.
	Alike int `cbor:"14,keyasint,omitempty" json:"-" since:"4"`

	Backups int `cbor:"15,keyasint,omitempty" json:"backups,omitempty" since:"4"` // how many backups to restore at most

	Drillable DrillableCount `cbor:"16,keyasint,omitzero" json:"drillable,omitzero" since:"7"` // zero if unknown
}

// DrillableCount counts what a drill of the whole cluster would have tested when a drill chose its volumes.
type DrillableCount struct {
	Total int `cbor:"1,keyasint,omitempty" json:"total,omitempty" since:"7"`
	Disks int `cbor:"2,keyasint,omitempty" json:"disks,omitempty" since:"7"` // those of Total that Nova keeps itself
}

// DrilledVolume is what a drill has found out about one volume.
type DrilledVolume struct {
	ID       string        `cbor:"1,keyasint,omitempty" json:"id,omitempty"`
	Name     string        `cbor:"2,keyasint,omitempty" json:"name,omitempty"`
	Location string        `cbor:"3,keyasint,omitempty" json:"location,omitempty"` // of its copy, in the storage's terms
	Follows  bool          `cbor:"4,keyasint,omitempty" json:"follows,omitempty"`  // a forced failover would promote its replica
	Copied   bool          `cbor:"5,keyasint,omitempty" json:"copied,omitempty"`
	Writable bool          `cbor:"6,keyasint,omitempty" json:"writable,omitempty"`
	Equal    bool          `cbor:"7,keyasint,omitempty" json:"equal,omitempty"`
	Compared int64         `cbor:"8,keyasint,omitempty" json:"compared,omitempty"` // bytes
	Age      time.Duration `cbor:"9,keyasint,omitempty" json:"age,omitempty"`      // of the replica's data; negative if unknown
	Problem  string        `cbor:"10,keyasint,omitempty" json:"problem,omitempty"` // empty exactly if it has passed

	PointAt Time `cbor:"11,keyasint,omitempty" json:"point_at,omitempty" since:"7"` // of the recovery point that was copied, if any
}

// Stragglers are volumes or servers that would stay behind.
type Stragglers struct {
	Count int         `cbor:"1,keyasint,omitempty" json:"count,omitempty"`
	Named []Straggler `cbor:"2,keyasint,omitempty" json:"named,omitempty"` // the first of them, by id
}

// Straggler is one of [Stragglers].
type Straggler struct {
	ID   string `cbor:"1,keyasint,omitempty" json:"id,omitempty"`
	Name string `cbor:"2,keyasint,omitempty" json:"name,omitempty"`
	Why  string `cbor:"3,keyasint,omitempty" json:"why,omitempty"`
}

// Failed returns the volumes that have not passed.
func (d *Drill) Failed() (failed []DrilledVolume) {
	for _, v := range d.Volumes {
		if v.Problem != "" {
			failed = append(failed, v)
		}
	}
	return failed
}

// Finding returns the result for a volume, if the drill has tested it.
func (d *Drill) Finding(id string) (DrilledVolume, bool) {
	compareID := func(v DrilledVolume, id string) int { return strings.Compare(v.ID, id) }
	at, tested := slices.BinarySearchFunc(d.Volumes, id, compareID)
	if !tested {
		return DrilledVolume{}, false
	}
	return d.Volumes[at], true
}

// Passed reports whether the run is a drill whose tests have all succeeded. Its copies may still exist.
func (r *Run) Passed() bool {
	isUnpassedTest := func(st Step) bool { return st.Kind.isDrillTest() && st.State != StepDone }
	return r.Drill != nil && r.Outcome == "" && !slices.ContainsFunc(r.Steps, isUnpassedTest)
}

// KeptUntil returns when the copies of a drill are removed, or 0 unless they are kept for a manual test.
func (r *Run) KeptUntil() Time {
	if st := r.firstStep(StepKeep); st != nil && st.State.active() && r.needsStep(st) {
		return st.StartedAt.add(r.Drill.Asked.Keep)
	}
	return 0
}

// CleanUpError returns why the copies of a drill that has not ended could not be removed so far, or nil.
func (r *Run) CleanUpError() *Refusal {
	st := r.firstStep(StepClean)
	if st == nil || !st.State.active() {
		return nil
	}
	for _, a := range slices.Backward(st.Attempts) {
		if a.End == StepEndFailed {
			return a.Error
		}
	}
	return nil
}

// drillNeedsStep is [Run.needsStep] for a drill. A failed test ends the other tests, but the operator still
// gets the forecast, and the copies that were to be kept.
func (r *Run) drillNeedsStep(st *Step) bool {
	if st.Kind == StepClean {
		return st.SkippedBy == ""
	}
	return !r.Drill.Cut && (r.Outcome == "" || st.Kind == StepForecast || st.Kind == StepKeep)
}

// Drills yields the drills of a cluster that the history keeps, newest first.
func (s *State) Drills(cluster string) iter.Seq[Run] {
	return func(yield func(Run) bool) {
		for _, r := range drillsNewestFirst(s.drills, cluster) {
			if !yield(*r) {
				return
			}
		}
	}
}

// drillsNewestFirst returns the drills of a cluster from an index, newest first.
func drillsNewestFirst(drills tree.Map[string, *Run], cluster string) (all []*Run) {
	tree.EachChild(drills, cluster, func(_ string, r *Run) bool {
		all = append(all, r)
		return true
	})
	slices.Reverse(all)
	return all
}

// DrillScope divides the volumes that the options select: those whose replica a failover to a site would
// promote, and those that stay behind in any case. It ignores the sample, and looks at every volume
// of the cluster.
func (s *State) DrillScope(cluster, target string, o DrillOptions) (replicated, staying []string) {
	isSelected := func(v *Volume) bool {
		// Only a drill can clear the finding about a volume that was deleted and retained since.
		isSubject := v.Role == "" || v.hasDiskReplica() || (v.Retained() && len(s.SuspectsOf(v.ID)) > 0)
		inProject := o.Project == "" || v.OwningProject() == o.Project
		inGroup := o.Group == "" || v.GroupID == o.Group
		return !v.unmade() && isSubject && inProject && inGroup
	}
	for v := range s.volumesOf(cluster, isSelected) {
		if site, _ := s.LostAt(v.ID); site == target {
			continue // an earlier failover has left the volume at the target
		}
		switch {
		case !v.Replicated || v.Missed():
			staying = append(staying, v.ID)
		case s.Drillable(v.ID):
			replicated = append(replicated, v.ID)
		}
	}
	return replicated, staying
}

// Drillable reports whether a volume must have a replica, and no operation is about to remove that replica.
func (s *State) Drillable(id string) bool {
	v, ok := s.stored(id)
	mayLoseReplica := v.Status == StatusDeleting || v.Status == StatusUnmanaging || v.Status == StatusRetyping
	return ok && v.Replicated && !mayLoseReplica
}

// canDrill reports whether a member could make the driver's calls of a drill now.
func (s *State) canDrill(svc *Service, target string) bool {
	cl, _ := s.clusters.Get(svc.ClusterName())
	if !svc.supportsDrillAt(target) || svc.CannotWork(cl) != nil {
		return false
	}
	return s.Admit(svc.Host, svc.Reported.Epoch, CallVolume) == nil
}

func (v *Service) supportsDrillAt(target string) bool {
	return v.Abilities != nil && v.Abilities.Drill && v.hasTarget(target)
}
