package fsm

import (
	"iter"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// RunKind says what a run is for.
type RunKind string

// The kinds of runs.
const (
	RunFailover RunKind = "failover" // steps around a failover
	RunFollow   RunKind = "follow"   // servers follow a switch that has happened
	RunDrill    RunKind = "drill"    // tests copies at a site that is not in use
)

// RunState is how far a run is.
type RunState string

// The states of a run.
const (
	RunRunning    RunState = "running"
	RunStopped    RunState = "stopped" // a step has failed, and nothing else can continue: retry, skip or cancel
	RunDone       RunState = "done"
	RunFailed     RunState = "failed" // its failover was refused, was aborted or has failed; or a test of its drill
	RunCancelled  RunState = "cancelled"
	RunSuperseded RunState = "superseded" // a later run has taken over
)

// Terminal reports whether a run in this state has ended.
func (v RunState) Terminal() bool { return v != RunRunning && v != RunStopped }

// RunOptions is what an operator asks of a run.
type RunOptions struct {
	Servers   bool     `cbor:"1,keyasint,omitempty" json:"servers,omitempty"`                 // Nova's servers follow
	Enable    bool     `cbor:"2,keyasint,omitempty" json:"enable,omitempty"`                  // enable the cluster at the end
	LostHosts []string `cbor:"3,keyasint,omitempty" json:"lost_hosts,omitempty" items:"1000"` // compute hosts that are off, by the operator's word
	Leave     []string `cbor:"4,keyasint,omitempty" json:"leave,omitempty" items:"1000"`      // servers that the run must not touch

	// HostsOff is the operator's word that all compute hosts of the site that is left are off.
	HostsOff bool `cbor:"5,keyasint,omitempty" json:"hosts_off,omitempty" since:"4"`
	// With names the other clusters that leave the site at the same time, each by a request of its own.
	With []string `cbor:"6,keyasint,omitempty" json:"with,omitempty" items:"1000" since:"4"`

	// OldDisksRemoved is the operator's word that no site still has disks that Nova left there in earlier runs.
	OldDisksRemoved bool `cbor:"7,keyasint,omitempty" json:"old_disks_removed,omitempty" since:"6"`
}

// Run records ordered steps around a failover, after one, or of a drill. Audit files hold the hash
// of its JSON form, so the rules for the fields of a [Failover] apply.
type Run struct {
	ID          string      `cbor:"1,keyasint,omitempty" json:"id,omitempty"` // of RunFailover: also the id of its failover, which may not have begun
	Cluster     string      `cbor:"2,keyasint,omitempty" json:"cluster,omitempty"`
	Kind        RunKind     `cbor:"3,keyasint,omitempty" json:"kind,omitempty"`
	State       RunState    `cbor:"4,keyasint,omitempty" json:"state,omitempty"`
	From        string      `cbor:"5,keyasint,omitempty" json:"from,omitempty"`
	Target      string      `cbor:"6,keyasint,omitempty" json:"target,omitempty"`
	Mode        Mode        `cbor:"7,keyasint,omitempty" json:"mode,omitempty"` // of RunFollow: always Forced, because the servers ran during the switch
	Reason      string      `cbor:"8,keyasint,omitempty" json:"reason,omitempty"`
	RequestedBy string      `cbor:"9,keyasint,omitempty" json:"requested_by,omitempty"`
	Options     RunOptions  `cbor:"10,keyasint,omitempty" json:"options,omitzero"`
	Failover    string      `cbor:"11,keyasint,omitempty" json:"failover,omitempty"` // empty until it begins; of RunFollow: the last switch, if the history has it
	Contact     Contact     `cbor:"12,keyasint,omitempty" json:"contact,omitzero"`   // as in that failover
	Steps       []Step      `cbor:"13,keyasint,omitempty" json:"steps,omitempty"`
	Servers     []RunServer `cbor:"14,keyasint,omitempty" json:"servers,omitempty"` // by id
	Fenced      []string    `cbor:"15,keyasint,omitempty" json:"fenced,omitempty"`  // compute hosts that a successful fence step has named
	Halted      bool        `cbor:"16,keyasint,omitempty" json:"halted,omitempty"`  // servers may have been stopped for a switch that has not happened

	// Outcome is set once the run cannot succeed any more. It becomes the state when no member
	// works for the run, and the servers that it has stopped run again.
	Outcome     RunState `cbor:"17,keyasint,omitempty" json:"outcome,omitempty"`
	Error       *Refusal `cbor:"18,keyasint,omitempty" json:"error,omitempty"` // the reason for Outcome, unless an operator has cancelled
	CancelledBy string   `cbor:"19,keyasint,omitempty" json:"cancelled_by,omitempty"`

	RequestedAt Time   `cbor:"20,keyasint,omitempty" json:"requested_at,omitempty"`
	FinishedAt  Time   `cbor:"21,keyasint,omitempty" json:"finished_at,omitempty"`
	RequestedIn uint64 `cbor:"22,keyasint,omitempty" json:"requested_in,omitempty"` // log index of the request
	Index       uint64 `cbor:"23,keyasint,omitempty" json:"index,omitempty"`        // log index of its last change

	Drill *Drill `cbor:"24,keyasint,omitempty" json:"drill,omitempty"` // exactly with RunDrill

	// AskedTerm is the term of the request's log entry, until the leader decides about a step. See [State.Pending].
	AskedTerm uint64 `cbor:"25,keyasint,omitempty" json:"asked_term,omitempty" since:"4"`

	Auto *RunAuto `cbor:"26,keyasint,omitempty" json:"auto,omitempty" since:"4"` // if a policy has opened it

	// ServersExpiry is when the run stops passing its servers to the run of another switch. It is a reading of
	// the state's own clock, and cannot be compared with any other time.
	ServersExpiry time.Duration `cbor:"30,keyasint,omitempty" json:"-" since:"5"`

	Completes bool `cbor:"35,keyasint,omitempty" json:"completes,omitempty" since:"6"` // as in its [Failover]

	Attached bool `cbor:"40,keyasint,omitempty" json:"allow_attached_volume,omitempty" since:"7"` // as in its request
}

// Frozen returns the run without its index, and whether it has ended. Then it never changes again.
func (r *Run) Frozen() (Run, bool) {
	frozen := *r
	frozen.Index = 0
	return frozen, r.State.Terminal()
}

// DeadHosts returns the compute hosts that may be evacuated, sorted. Only [RunOptions.HostsOff] adds others.
func (r *Run) DeadHosts() []string { return union(r.Options.LostHosts, r.Fenced) }

// union returns the elements of both lists, sorted and without duplicates.
func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// edit returns a copy whose steps the caller may change.
func (r *Run) edit() *Run {
	next := new(*r)
	next.Steps = slices.Clone(r.Steps)
	return next
}

// maxRuns is how many runs of each cluster the history keeps, and how many whole drills beside them.
const maxRuns = 16

type runTable struct {
	runs     tree.Map[string, *Run]
	runOrder tree.Map[uint64, string] // request index -> id
	liveRuns tree.Map[uint64, *Run]   // those that have not ended, by request index
	drills   tree.Map[string, *Run]   // cluster/request index

	runClock tree.Map[string, *runClock] // has at most one record
}

func (t *runTable) copyFrom(s *State) {
	t.runs = tree.Copy(s.runs)
	t.runOrder = tree.Copy(s.runOrder)
	t.liveRuns = tree.Copy(s.liveRuns)
	t.drills = tree.Copy(s.drills)
	t.runClock = tree.Copy(s.runClock)
}

func (t *runTable) sections(*State) []section {
	return []section{sectionOf(36, t.runs, t.restoreRun), sectionOf(53, t.runClock, t.putRunClock)}
}

func (t *runTable) restoreRun(r *Run) {
	t.runs.Set(r.ID, r)
	t.runOrder.Set(r.RequestedIn, r.ID)
	if r.Drill != nil {
		t.drills.Set(tree.ChildKey(r.Cluster, tree.IndexKey(r.RequestedIn)), r)
	}
	if r.State.Terminal() {
		t.liveRuns.Delete(r.RequestedIn)
	} else {
		t.liveRuns.Set(r.RequestedIn, r)
	}
}

// Run returns the run with the given id.
func (s *State) Run(id string) (Run, bool) { return deref(s.runs.Get(id)) }

// Runs yields the runs and drills requested before a log index, newest first. A before of zero
// starts with the newest.
func (s *State) Runs(before uint64) iter.Seq[Run] { return tree.NewestFirst(s.runOrder, s.Run, before) }

// LastRun returns the newest run of a cluster, whether it has ended or not. It ignores drills.
func (s *State) LastRun(cluster string) (Run, bool) {
	for r := range s.Runs(0) {
		if r.Cluster == cluster && r.Drill == nil {
			return r, true
		}
	}
	return Run{}, false
}

// OpenRun returns the run of a cluster that has not ended, and is not superseded. It ignores drills.
func (s *State) OpenRun(cluster string) (Run, bool) {
	for r := range tree.Values(s.liveRuns) {
		if r.Cluster == cluster && r.Drill == nil && r.Outcome != RunSuperseded {
			return r, true
		}
	}
	return Run{}, false
}

func (s *State) putRun(r *Run, m Meta) {
	r.Index = m.Index
	s.renewServersExpiry(r, m)
	s.recordRunEvents(r, m)
	s.restoreRun(r)
}

// trimRuns drops the ended runs of a cluster that are not among its newest.
func (s *State) trimRuns(cluster string) {
	seen := 0
	for _, r := range slices.Collect(s.Runs(0)) {
		if r.Cluster != cluster || r.Drill != nil {
			continue
		}
		seen++
		if seen > maxRuns && r.State.Terminal() {
			s.dropRun(&r)
		}
	}
}

func (s *State) forgetRuns(cluster string) {
	for _, r := range slices.Collect(s.Runs(0)) {
		if r.Cluster == cluster {
			s.dropRun(&r)
		}
	}
	for _, r := range drillsNewestFirst(s.archiveOf, cluster) {
		s.dropArchived(r)
	}
}

func (t *runTable) dropRun(r *Run) {
	t.runs.Delete(r.ID)
	t.runOrder.Delete(r.RequestedIn)
	t.drills.Delete(tree.ChildKey(r.Cluster, tree.IndexKey(r.RequestedIn)))
	t.liveRuns.Delete(r.RequestedIn)
}
