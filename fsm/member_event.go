package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// The kinds of events. The type of an event begins with its kind, as in failover.done.
const (
	KindFailover = "failover" // a failover has reached a phase
	KindCluster  = "cluster"  // a cluster is held or moves, or does no longer
	KindTarget   = "target"   // a replication target has become ready, or is no longer
	KindQuorum   = "quorum"   // another leader, or another number of voters that are up
	KindRun      = "run"      // a run has another state, or one of its steps has ended
	KindDrill    = "drill"    // the same for a drill
	KindPromise  = "promise"  // a site breaks the promise of its cluster, or keeps it again
	KindAuto     = "auto"     // the verdict about a policy for automatic failovers has changed
)

// EventKinds returns the kinds of events.
func EventKinds() []string {
	return []string{KindFailover, KindCluster, KindTarget, KindQuorum, KindRun, KindDrill, KindPromise, KindAuto}
}

// maxEvents is how many events the state keeps for webhooks that have not got them yet.
const maxEvents = 4096

// Event is something that webhooks send to other systems. The state records it in the entry that causes it, so
// every leader sends the same events in the same order.
type Event struct {
	Number  uint64 `cbor:"1,keyasint"` // counts the events of the deployment, from 1
	Index   uint64 `cbor:"2,keyasint"` // log index of the cause
	At      Time   `cbor:"3,keyasint"`
	Kind    string `cbor:"4,keyasint"`
	What    string `cbor:"5,keyasint"`           // what happened: for a failover, its phase
	Cluster string `cbor:"6,keyasint,omitempty"` // empty for KindQuorum

	Failover  *Failover `cbor:"7,keyasint,omitempty"` // for KindFailover: as it was, without its lists
	BackendID string    `cbor:"8,keyasint,omitempty"` // for KindTarget
	Reason    string    `cbor:"9,keyasint,omitempty"` // why the target is not ready
	Quorum    Quorum    `cbor:"10,keyasint"`          // for KindQuorum

	Run    *RunEvent `cbor:"11,keyasint,omitempty" json:",omitempty" since:"3"` // for KindRun and KindDrill
	Breach Breach    `cbor:"12,keyasint,omitempty" json:",omitempty" since:"3"` // for KindPromise, with BackendID and Reason

	Auto *AutoEvent `cbor:"13,keyasint,omitempty" json:",omitempty" since:"4"` // for KindAuto, whose What is an [AutoState]
}

// Quorum says who leads, and how many voters are up.
type Quorum struct {
	Leader string `cbor:"1,keyasint,omitempty"`
	Voters uint8  `cbor:"2,keyasint,omitempty"`
	Up     uint8  `cbor:"3,keyasint,omitempty"`
}

// Tolerance returns how many more voters may be lost.
func (q Quorum) Tolerance() int { return int(q.Up) - int(q.Voters)/2 - 1 }

// What happened to a cluster or a target.
const (
	EventHeld     = "held"
	EventReleased = "released"
	EventReady    = "ready"
	EventNotReady = "not_ready"
	EventChanged  = "changed"
	EventBroken   = "broken"
	EventKept     = "kept"
	EventServing  = "serving" // a move has ended; its other events are named after each [MovePhase]
)

type eventTable struct {
	events tree.Map[uint64, *Event] // by number
}

func (t *eventTable) copyFrom(s *State) { t.events = tree.Copy(s.events) }

func (t *eventTable) sections(*State) []section {
	return []section{sectionOf(22, t.events, func(v *Event) { t.events.Set(v.Number, v) })}
}

// Events yields the events after a number that are still kept, the oldest first.
func (s *State) Events(after uint64) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		s.events.Ascend(after+1, func(_ uint64, e *Event) bool { return yield(*e) })
	}
}

// addEvent adds an event, and drops the oldest one above maxEvents. The first log format has
// no events.
func (s *State) addEvent(e Event, m Meta) {
	if !s.has(keepsEvents) {
		return
	}
	last, _, _ := s.events.Max()
	e.Number, e.Index, e.At = last+1, m.Index, m.At
	s.events.Set(e.Number, &e)
	if s.events.Len() > maxEvents {
		s.events.PopMin()
	}
}

// recordHeld records that the gates of a cluster are held, or are no longer.
func (s *State) recordHeld(c *Cluster, m Meta) {
	old, ok := s.clusters.Get(c.Name)
	held := ok && old.Held
	switch {
	case c.Held && !held:
		s.addEvent(Event{Kind: KindCluster, What: EventHeld, Cluster: c.Name}, m)
	case !c.Held && held:
		s.addEvent(Event{Kind: KindCluster, What: EventReleased, Cluster: c.Name}, m)
	}
}

// ReportTarget reports whether a cluster could fail over to one of its targets now.
// Repeating the command is harmless. A target counts as ready until a member reports that
// it is not.
type ReportTarget struct {
	Host      string `cbor:"1,keyasint"` // the member that reports
	BackendID string `cbor:"2,keyasint"`
	Ready     bool   `cbor:"3,keyasint,omitempty"`
	Reason    string `cbor:"4,keyasint,omitempty"` // why it is not ready
}

func (c ReportTarget) service() string { return c.Host }

func (c ReportTarget) apply(s *State, m Meta) error {
	svc, ok := s.services.Get(c.Host)
	if !ok {
		return serviceNotFound(c.Host)
	}
	cl, _ := s.clusters.Get(svc.ClusterName())
	allowed := s.BackendIDs(cl.Name)
	if !slices.Contains(allowed, c.BackendID) {
		return refuseField(ErrInvalid, TargetUnknown, "backend_id", c.BackendID, cl.Name).allowing(allowed...)
	}

	if cl.Ready(c.BackendID) == c.Ready {
		return nil
	}

	next, what := new(*cl), EventNotReady
	notReady := slices.DeleteFunc(cl.TargetsNotReady(), func(id string) bool { return id == c.BackendID })
	if c.Ready {
		what = EventReady
	} else {
		notReady = append(notReady, c.BackendID)
	}
	next.NotReady = strings.Join(notReady, "\n")

	s.putCluster(next, m)
	s.addEvent(Event{Kind: KindTarget, What: what, Cluster: cl.Name, BackendID: c.BackendID, Reason: c.Reason}, m)
	return nil
}

// Ready reports whether the cluster could fail over to a target when a member last
// reported that.
func (c *Cluster) Ready(target string) bool { return !slices.Contains(c.TargetsNotReady(), target) }

// TargetsNotReady returns the targets that are not ready.
func (c *Cluster) TargetsNotReady() []string {
	return strings.FieldsFunc(c.NotReady, func(r rune) bool { return r == '\n' })
}

// ReportQuorum reports the leader and the voters that are up. Repeating it is harmless.
type ReportQuorum struct {
	Quorum Quorum `cbor:"1,keyasint"`
}

func (c ReportQuorum) apply(s *State, m Meta) error { //nolint:unparam // as all commands
	if s.Quorum() != c.Quorum {
		s.addEvent(Event{Kind: KindQuorum, What: EventChanged, Quorum: c.Quorum}, m)
	}
	return nil
}

// Quorum returns what was last reported of the quorum. It is zero if the state no longer
// keeps that event.
func (s *State) Quorum() (last Quorum) {
	s.events.Reverse(func(_ uint64, e *Event) bool {
		last = e.Quorum
		return e.Kind != KindQuorum
	})
	return last
}
