package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Mode says whether a failover assumes that the active site is lost.
type Mode string

// The modes of a failover.
const (
	Forced  Mode = "forced"  // the active site is assumed lost
	Planned Mode = "planned" // drain, last sync, demote, promote; loses no data
)

// Phase is the current step of a failover. It only moves forward.
type Phase string

// The phases of a failover.
const (
	Draining  Phase = "draining"  // members close their gates and finish running calls
	Promoting Phase = "promoting" // the executor has the driver promote the target
	Switching Phase = "switching" // the switch is committed; members tell their drivers
	Done      Phase = "done"
	Failed    Phase = "failed"
	Aborted   Phase = "aborted"
)

// Terminal reports whether a failover in this phase has ended.
func (p Phase) Terminal() bool { return p == Done || p == Failed || p == Aborted }

// MemberState is how far a member has followed a failover.
type MemberState string

// The states of a member in a failover.
const (
	MemberStateWaiting  MemberState = "waiting"  // has not drained yet
	MemberStateDrained  MemberState = "drained"  // gate closed, no driver call running
	MemberStateSwitched MemberState = "switched" // driver told of the new site
	MemberStateError    MemberState = "error"    // the driver refused the new site, or the member did not answer
)

// Member records how far one member has followed a failover, and its error.
type Member struct {
	Host  string      `cbor:"1,keyasint" json:"host"`
	State MemberState `cbor:"2,keyasint" json:"state,omitempty"`
	Error *Refusal    `cbor:"3,keyasint,omitempty" json:"error,omitempty"`
	At    Time        `cbor:"4,keyasint,omitempty" json:"at,omitempty"` // time of the last change

	// Reports holds the states during the failover, the first ones first. It stays as it was
	// at the end, while State changes when a late member follows.
	Reports []MemberReport `cbor:"5,keyasint,omitempty" json:"reports,omitempty"`
}

// Failover records the switch of a cluster, or of one of its groups, to another site.
// Even if only a group switches, all members of the cluster follow and the cluster's
// epoch grows.
//
// Audit files hold the hash of its JSON form, see [Failover.Frozen]. So never rename a JSON
// field of this type or of the types in it, and give each new one the option omitempty.
type Failover struct {
	ID          string   `cbor:"1,keyasint" json:"id"`
	Cluster     string   `cbor:"2,keyasint" json:"cluster"` // or the host of a service outside clusters
	From        string   `cbor:"3,keyasint" json:"from"`
	Target      string   `cbor:"4,keyasint" json:"target"`
	Mode        Mode     `cbor:"5,keyasint" json:"mode"`
	Reason      string   `cbor:"6,keyasint,omitempty" json:"reason,omitempty"`
	RequestedBy string   `cbor:"7,keyasint,omitempty" json:"requested_by,omitempty"`
	Phase       Phase    `cbor:"8,keyasint" json:"phase"`
	Attempt     uint64   `cbor:"9,keyasint,omitempty" json:"attempt,omitempty"`       // grows with every Assign
	Executor    string   `cbor:"10,keyasint,omitempty" json:"executor,omitempty"`     // the member that promotes
	ClaimIndex  uint64   `cbor:"11,keyasint,omitempty" json:"claim_index,omitempty"`  // log index of this attempt's latest claim; 0 before the first
	NotBegun    []string `cbor:"12,keyasint,omitempty" json:"not_begun,omitempty"`    // members whose attempt ended before it changed anything, in this order
	Ended       bool     `cbor:"13,keyasint,omitempty" json:"ended,omitempty"`        // this attempt has ended: it changed nothing, or its outcome is unknown
	Unknown     bool     `cbor:"14,keyasint,omitempty" json:"unknown,omitempty"`      // some attempt may have promoted something
	Error       *Refusal `cbor:"15,keyasint,omitempty" json:"error,omitempty"`        // why the last attempt failed, or why the leader gave up
	Members     []Member `cbor:"16,keyasint,omitempty" json:"members,omitempty"`      // by host
	Epoch       uint64   `cbor:"17,keyasint,omitempty" json:"epoch,omitempty"`        // epoch that the switch led to; 0 before it
	Results     uint64   `cbor:"18,keyasint,omitempty" json:"results,omitempty"`      // number of volumes with a result of their own
	FailedCount uint64   `cbor:"19,keyasint,omitempty" json:"failed_count,omitempty"` // number of volumes that failed
	RequestedAt Time     `cbor:"20,keyasint,omitempty" json:"requested_at,omitempty"`
	StepAt      Time     `cbor:"21,keyasint,omitempty" json:"step_at,omitempty"` // when the phase, the attempt or its driver call began, the call advanced, or the attempt ended
	SwitchedAt  Time     `cbor:"22,keyasint,omitempty" json:"switched_at,omitempty"`
	FinishedAt  Time     `cbor:"23,keyasint,omitempty" json:"finished_at,omitempty"`
	RequestedIn uint64   `cbor:"24,keyasint,omitempty" json:"requested_in,omitempty"` // log index of the request
	Index       uint64   `cbor:"25,keyasint,omitempty" json:"index,omitempty"`        // log index of its last change

	// PreviousStatus is the cluster's replication status before the request.
	PreviousStatus ReplicationStatus `cbor:"26,keyasint,omitempty" json:"previous_status,omitempty"`

	// NamedFailed lists the first volumes that did not follow, with reasons: those that
	// failed, and then those that are not replicated.
	NamedFailed []FailedVolume `cbor:"28,keyasint,omitempty" json:"named_failed,omitempty"`

	// Group is the only group that switches. It is empty if the whole cluster does.
	Group string `cbor:"27,keyasint,omitempty" json:"group,omitempty"`

	// Unclaimed counts the attempts that ended without a claim. They do not count
	// towards [Limits.Attempts].
	Unclaimed uint64 `cbor:"29,keyasint,omitempty" json:"unclaimed,omitempty"` //mutant:message-fields-share-a-key

	// Unreplicated counts the volumes that the switch left at another site because they
	// are not replicated.
	Unreplicated uint64 `cbor:"30,keyasint,omitempty" json:"unreplicated,omitempty"`

	PromotingAt Time      `cbor:"31,keyasint,omitempty" json:"promoting_at,omitempty"` // time of the first attempt
	Attempts    []Attempt `cbor:"32,keyasint,omitempty" json:"attempts,omitempty"`     // the last ones

	Contact Contact `cbor:"33,keyasint,omitzero" json:"contact,omitzero" since:"3"`

	// LeaseLost says that this attempt has ended only because its executor's lease expired. Lapsed
	// counts the earlier attempts that did. They do not count towards [Limits.Attempts].
	LeaseLost bool   `cbor:"34,keyasint,omitempty" json:"lease_lost,omitempty" since:"4"`
	Lapsed    uint64 `cbor:"35,keyasint,omitempty" json:"lapsed,omitempty" since:"4"`

	// AskedTerm is the term of the request's log entry. InTime says that a member's report has proven
	// that the entry was committed within [RequestLifetime].
	AskedTerm uint64 `cbor:"36,keyasint,omitempty" json:"asked_term,omitempty" since:"4"`
	InTime    bool   `cbor:"37,keyasint,omitempty" json:"in_time,omitempty" since:"4"`

	// Recovery is set by the switch of a forced failover, unless Contact tells everything.
	Recovery *FailoverRecovery `cbor:"40,keyasint,omitempty" json:"recovery,omitempty" since:"5"`

	// ProgressClaims counts the claims of this attempt that have reported progress.
	// ProgressClaimIndex is the log index of the last claim that did.
	ProgressClaims     uint64 `cbor:"44,keyasint,omitempty" json:"progress_claims,omitempty" since:"5"`
	ProgressClaimIndex uint64 `cbor:"45,keyasint,omitempty" json:"progress_claim_index,omitempty" since:"5"`

	// Completes says that it promotes only pending volumes, and switches no site. See [State.PendingVolumes].
	Completes bool `cbor:"55,keyasint,omitempty" json:"completes,omitempty" since:"6"`

	// The snapshots that the switch has promoted with other bytes: their number, and the first ids.
	ChangedSnapshotCount uint64   `cbor:"56,keyasint,omitempty" json:"changed_snapshot_count,omitempty" since:"6"`
	ChangedSnapshots     []string `cbor:"57,keyasint,omitempty" json:"changed_snapshots,omitempty" since:"6"`

	DamageRisk DamageRisk `cbor:"58,keyasint,omitzero" json:"damage_risk,omitzero" since:"6"` // set by the switch

	// AttachedClients counts the [Writers] of a planned failover at its switch.
	AttachedClients uint64 `cbor:"70,keyasint,omitempty" json:"attached_clients,omitempty" since:"7"`

	// The volumes that the switch has promoted and blocked: their number, and the first ones.
	BlockedCount uint64          `cbor:"75,keyasint,omitempty" json:"blocked_count,omitempty" since:"7"`
	Blocked      []BlockedVolume `cbor:"76,keyasint,omitempty" json:"blocked,omitempty" since:"7"`

	Moment RecoveryMoment `cbor:"90,keyasint,omitzero" json:"moment,omitzero" since:"7"` // as requested

	// The snapshots that the switch has put into error, because their replicas were not compared: their number, and the first ids.
	ClosedSnapshotCount uint64   `cbor:"92,keyasint,omitempty" json:"closed_snapshot_count,omitempty" since:"8"`
	ClosedSnapshots     []string `cbor:"93,keyasint,omitempty" json:"closed_snapshots,omitempty" since:"8"`

	// Rollbacks changes after the failover has ended, and so is no part of its JSON form.
	Rollbacks RollbackEnds `cbor:"91,keyasint,omitzero" json:"-" since:"8"`
}

// Contact is the last measurement before a failover in which the old site still worked. It tells
// what a forced failover has lost.
type Contact struct {
	At       Time  `cbor:"1,keyasint,omitempty" json:"at,omitempty"`        // zero if no member knew one
	LagKnown bool  `cbor:"2,keyasint,omitempty" json:"lag_known,omitempty"` //
	LagMS    int64 `cbor:"3,keyasint,omitempty" json:"lag_ms,omitempty"`    // how far the target was behind then
	Down     bool  `cbor:"4,keyasint,omitempty" json:"down,omitempty"`      // the cluster has not worked since
}

// Frozen returns the part of a failover that never changes again. It reports false until
// the failover has ended. The rest are the states of members that follow later, and the ends of rollbacks.
func (f *Failover) Frozen() (Failover, bool) {
	frozen := *f
	frozen.Index = 0
	frozen.Rollbacks = RollbackEnds{}
	frozen.Members = slices.Clone(f.Members)
	for i, m := range f.Members {
		frozen.Members[i] = Member{Host: m.Host, Reports: m.Reports}
	}
	return frozen, f.Phase.Terminal()
}

// maxFailovers is how many failovers the history keeps.
const maxFailovers = 1000

type failoverTable struct {
	failovers     tree.Map[string, *Failover]
	failoverOrder tree.Map[uint64, string] // request index -> id, oldest first
}

func (t *failoverTable) copyFrom(s *State) {
	t.failovers = tree.Copy(s.failovers)
	t.failoverOrder = tree.Copy(s.failoverOrder)
}

func (t *failoverTable) sections(s *State) []section {
	sec := sectionOf(4, t.failovers, s.restoreFailover)
	if !s.has(hasOneLayout) {
		sec.read = readChecked(s.restoreEitherFailover)
	}
	return []section{sec}
}

// Failover returns the failover with the given id.
func (s *State) Failover(id string) (Failover, bool) { return deref(s.failovers.Get(id)) }

// Failovers yields the failovers requested before a log index, newest first. A before of
// zero starts with the newest.
func (s *State) Failovers(before uint64) iter.Seq[Failover] {
	return tree.NewestFirst(s.failoverOrder, s.Failover, before)
}

// switchOf returns the failover whose switch began an epoch of a cluster, if the history still
// has it. A request for the active site has the same epoch, and switched nothing.
func (s *State) switchOf(cluster string, epoch uint64) (found *Failover, ok bool) {
	if epoch == firstEpoch {
		return nil, false
	}
	s.failoverOrder.Reverse(func(_ uint64, id string) bool {
		f, _ := s.failovers.Get(id)
		if f.Cluster == cluster && f.Epoch == epoch && f.SwitchedAt != 0 {
			found = f
		}
		return found == nil
	})
	return found, found != nil
}

// LastSwitchWasForced reports whether a forced failover on record has brought a cluster to its active site.
func (s *State) LastSwitchWasForced(cluster string) bool {
	cl, _ := s.Cluster(cluster)
	f, ok := s.switchOf(cluster, cl.SiteEpoch)
	return ok && f.Mode == Forced
}

// Unfinished returns the failover of a cluster that is still under way.
func (s *State) Unfinished(cluster string) (Failover, bool) { return deref(s.unfinished(cluster)) }

func (s *State) unfinished(cluster string) (*Failover, bool) {
	c, ok := s.clusters.Get(cluster)
	if !ok || c.Failover == "" {
		return nil, false
	}
	f, ok := s.failovers.Get(c.Failover)
	if !ok || f.Phase.Terminal() {
		return nil, false
	}
	return f, true
}

// failingOver returns the error for a command that must wait until f ends. It suggests an
// abort only if [AbortFailover] would be accepted.
func failingOver(f *Failover) error {
	reason := FailoverUnfinished
	if f.abortable() { //mutant:refusal-advises-a-refused-abort,advises-an-abort-that-is-refused
		reason = FailoverAbortable
	}
	return refuseField(ErrFailingOver, reason, "cluster", f.Cluster, f.ID, f.Target, f.Phase)
}

func (s *State) putFailover(f *Failover, m Meta) {
	if !s.has(keepsAttempts) {
		f.asOld()
	}
	f.Index = m.Index
	s.recordPhase(f, m)
	s.failovers.Set(f.ID, f)
}

// trimFailovers drops the oldest ended failovers when there are more than maxFailovers.
func (s *State) trimFailovers() {
	for s.failoverOrder.Len() > maxFailovers {
		dropped := false
		s.failoverOrder.Scan(func(index uint64, id string) bool {
			f, ok := s.failovers.Get(id)
			if ok && !f.Phase.Terminal() {
				return true
			}
			s.failoverOrder.Delete(index)
			s.failovers.Delete(id)
			dropped = true
			return false
		})
		if !dropped {
			return
		}
	}
}

// currentFailover returns a failover if it is still in the given attempt and in one of phases.
// This makes every report and every command of [State.Plan] a compare-and-set.
func (s *State) currentFailover(id string, attempt uint64, phases ...Phase) (*Failover, error) {
	f, ok := s.failovers.Get(id)
	if !ok || f.Attempt != attempt || !slices.Contains(phases, f.Phase) {
		return nil, refuse(ErrStale, FailoverMovedOn, id)
	}
	return f, nil
}

// editFailover returns copies of f and its cluster, for the caller to edit and put back.
func (s *State) editFailover(f *Failover) (*Failover, *Cluster) {
	cl, _ := s.clusters.Get(f.Cluster)
	return new(*f), new(*cl)
}

// setMember records how far a member has followed f. Call it only on a copy that is not
// in the state yet. It replaces the list of members, which the old record shares.
func (f *Failover) setMember(host string, state MemberState, problem *Refusal, m Meta) {
	member := Member{Host: host, State: state, Error: problem, At: m.At}
	at, known := slices.BinarySearchFunc(f.Members, host, func(e Member, host string) int {
		return strings.Compare(e.Host, host)
	})
	if !known && f.Phase.Terminal() {
		return // it has joined since, and had no part in f
	}
	members := slices.Clone(f.Members)
	if !known {
		members = slices.Insert(members, at, Member{})
	}
	member.Reports = members[at].Reports
	if !f.Phase.Terminal() { //mutant:history-changes-after-the-end
		member.appendReport()
	}
	members[at] = member
	f.Members = members
}

func (s *State) restoreFailover(v *Failover) {
	s.failovers.Set(v.ID, v)
	s.failoverOrder.Set(v.RequestedIn, v.ID)
}

// recordPhase records that a failover has reached another phase.
func (s *State) recordPhase(f *Failover, m Meta) {
	if old, ok := s.failovers.Get(f.ID); ok && old.Phase == f.Phase {
		return
	}

	// The event carries the record without its lists, which can be long.
	summary := *f
	summary.Members = nil
	summary.Attempts = nil
	summary.NotBegun = nil
	summary.NamedFailed = nil
	if f.Recovery != nil {
		summary.Recovery = new(*f.Recovery)
		summary.Recovery.Exceptions = nil
	}
	s.addEvent(Event{Kind: KindFailover, What: string(f.Phase), Cluster: f.Cluster, Failover: &summary}, m)
}
