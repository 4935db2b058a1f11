package fsm

import "slices"

// MovePhase says how far a deployment has got in taking over from Cinder, or in handing back. It is
// empty while the deployment serves. In every other phase, users and operators change nothing.
type MovePhase string

// The phases of a move.
const (
	MoveImporting MovePhase = "importing" // records arrive, and Cinder may still run
	MoveChecking  MovePhase = "checking"  // members compare the records with the storage
	MoveExporting MovePhase = "exporting" // records are read, and drivers still tell connections
	MoveExported  MovePhase = "exported"  // Cinder may run again
)

// Move is what a deployment knows about its move from Cinder or back.
type Move struct {
	Phase    MovePhase    `cbor:"1,keyasint,omitempty"`
	Imported bool         `cbor:"2,keyasint,omitempty"` // an import was opened
	Tally    Tally        `cbor:"3,keyasint,omitzero"`  // of the records as they were imported
	Source   ImportSource `cbor:"4,keyasint,omitzero"`
	Round    uint64       `cbor:"5,keyasint,omitempty"` // log index of the last [FinishImport]
	By       string       `cbor:"6,keyasint,omitempty"` // who began the phase
	At       Time         `cbor:"7,keyasint,omitempty"` // when the phase began
	Index    uint64       `cbor:"8,keyasint,omitempty"` // log index at which the phase began; [EndExport] keeps it
}

func (p MovePhase) inward() bool { return p == MoveImporting || p == MoveChecking }

// moveTable holds what an import needs until it is opened.
type moveTable struct {
	backends tree[string, *Backend]     // by cluster
	checks   tree[string, *ImportCheck] // by cluster
	findings tree[string, *Finding]     // volume id/snapshot id
}

func (t *moveTable) copyFrom(s *State) {
	t.backends = copyOf(s.backends)
	t.checks = copyOf(s.checks)
	t.findings = copyOf(s.findings)
}

func (t *moveTable) sections(*State) []section {
	return []section{
		sectionOf(33, t.backends, func(b *Backend) { t.backends.Set(b.Cluster, b) }),
		sectionOf(34, t.checks, func(c *ImportCheck) { t.checks.Set(c.Cluster, c) }),
		sectionOf(35, t.findings, func(f *Finding) { t.findings.Set(f.key(), f) }),
	}
}

// Move returns the state of the move. It is zero for a deployment that has never begun one.
func (s *State) Move() Move { return s.move }

// Moving returns why users can change nothing now, or nil if the deployment serves.
func (s *State) Moving() *Refusal {
	switch {
	case s.move.Phase == "":
		return nil
	case s.move.Phase.inward():
		return refuse(ErrMoving, MovingIn)
	}
	return refuse(ErrMoving, MovingOut)
}

// Resting reports whether drivers must leave the storage alone, because Cinder may be using it.
// That includes a check that has ended with findings: the operator may give up there.
func (s *State) Resting() bool {
	if s.move.Phase == MoveChecking {
		return s.findings.Len() > 0 && s.unchecked() == ""
	}
	return s.move.Phase == MoveImporting || s.move.Phase == MoveExported
}

// refuseMoving rejects a command that must wait until the deployment serves. A command that is
// not named here must.
func (s *State) refuseMoving(cmd Command) error {
	if s.move.Phase == "" {
		return nil
	}
	switch cmd.(type) {
	case ImportRecords, FinishImport, OpenImport, BeginExport, EndExport, CancelExport,
		RegisterNode, RemoveNode, SetVote, SetAutopilot, FinalizeFormat, RecordRequest,
		RegisterService, DeleteService, RemoveCluster, ForgetSite, ofService,
		SettleResults, MoveOperations, FreeLocks, ReportQuorum, AdvanceWebhook, StrikeServerEvents:
		return nil
	}
	return s.Moving() //mutant:writes-during-a-move
}

// enter begins a phase. Every cluster counts as changed, so that its watchers look again.
func (s *State) enter(phase MovePhase, by string, m Meta) {
	what := string(phase)
	if phase == "" {
		what = EventServing
	}
	for _, cl := range slices.Collect(values(s.clusters)) {
		s.putCluster(&cl, m)
		if phase != s.move.Phase {
			s.addEvent(Event{Kind: KindCluster, What: what, Cluster: cl.Name}, m)
		}
	}
	s.move.Phase, s.move.By, s.move.At, s.move.Index = phase, by, m.At, m.Index
}

// firstOwnPlace is above the place of every imported record, which is a time: see [Arrange].
const firstOwnPlace = 1 << 52

// place returns the place in its list of a record that an entry creates.
func (s *State) place(m Meta) uint64 {
	if s.move.Imported {
		return firstOwnPlace + m.Index
	}
	return m.Index
}

// createdIn is the inverse of place: it returns the log index since which a record exists.
func (s *State) createdIn(place uint64) uint64 {
	switch {
	case !s.move.Imported:
		return place
	case place < firstOwnPlace:
		return s.move.Round
	}
	return place - firstOwnPlace
}
