package fsm

import (
	"math"
	"slices"
)

// Recovery records that an operator continued the deployment from one copy of its state,
// because most voters were lost or a backup was restored. A new incarnation of the
// deployment begins with it.
type Recovery struct {
	Incarnation uint64 `cbor:"1,keyasint"`           // grows with each recovery
	Node        string `cbor:"2,keyasint"`           // the node that had the copy
	Index       uint64 `cbor:"3,keyasint"`           // log index of the first entry after the copy
	At          Time   `cbor:"4,keyasint,omitempty"` // by the clock of the machine where the operator was
	By          string `cbor:"5,keyasint,omitempty"` // the operator
	Reason      string `cbor:"6,keyasint,omitempty"`
	Backup      bool   `cbor:"7,keyasint,omitempty"` // the copy was a backup, and not the node's own log

	// Committed says that a majority committed the recovery, see [RestoreBackup]. It left no
	// node behind, so Lineage is still what [State.Lineage] was before it.
	Committed bool   `cbor:"8,keyasint,omitempty"`
	Lineage   uint64 `cbor:"9,keyasint,omitempty"`
}

type recoveryTable struct {
	recoveries tree[uint64, *Recovery] // by incarnation
}

func (t *recoveryTable) copyFrom(s *State) { t.recoveries = copyOf(s.recoveries) }

func (t *recoveryTable) sections(*State) []section {
	return []section{sectionOf(20, t.recoveries, func(v *Recovery) { t.recoveries.Set(v.Incarnation, v) })}
}

// maxRecoveries is how many recoveries the state remembers.
const maxRecoveries = 16

// startLeft is the start of a data directory that a recovery has left behind. No later
// start exists, so no node accepts the directory any more.
const startLeft = math.MaxUint64

// Left reports whether a recovery has left the directory behind.
func (d Directory) Left() bool { return d.Start == startLeft }

// Recover returns the state with which a new incarnation of the deployment begins at the
// log index r.Index. It is no command, because there is no majority that could commit one:
// the caller writes the result as a snapshot. The node r.Node continues with the data
// directory has. All other directories are left behind, so their nodes can return only as
// new ones.
//
// It changes no site and no epoch, and makes a [Survey] of each cluster due. If the storage is ahead of the copy, its sites
// report that, and nothing works on them before an operator adopts the storage. Otherwise
// the storage refuses the deployment that was left behind, should it still run: see
// [State.Fence].
func Recover(from *State, r Recovery, has Directory) (*State, Recovery) {
	s := from.Clone() //nolint:forbidigo // only the caller reads this copy
	r.Incarnation = nextIncarnation(s.Incarnation(), r.At)
	for _, next := range slices.Collect(s.Nodes()) {
		next.Directory.Start = startLeft
		if next.ID == r.Node {
			next.Directory = has
		}
		next.UpdatedAt, next.Index = r.At, r.Index
		s.nodes.Set(next.ID, &next)
	}
	for _, cl := range slices.Collect(values(s.clusters)) {
		s.askSurvey(&cl, "", r.Index) //mutant:recovery-without-a-survey
		if cl.Survey.AskedIn == r.Index {
			cl.Index = r.Index // readers that wait for a change must see this one
			s.clusters.Set(cl.Name, &cl)
		}
	}
	s.voidChecks(Meta{Index: r.Index, At: r.At})    // the storage may have served since
	s.abandonCopies(Meta{Index: r.Index, At: r.At}) //mutant:recovery-overwrites-again
	s.outdateRuns(Meta{Index: r.Index, At: r.At})
	s.addRecovery(&r)
	s.index = r.Index
	return s, r
}

// nextIncarnation returns the incarnation after the last one that a copy knows. An old copy
// does not know of every recovery before this one. The clock puts the new incarnation after
// those, too. Otherwise their nodes could return as the deployment.
func nextIncarnation(known uint64, at Time) uint64 {
	return max(known+1, uint64(max(0, at.Time().Unix()))) //nolint:gosec // it is not negative
}

func (s *State) addRecovery(r *Recovery) {
	s.recoveries.Set(r.Incarnation, r)
	if s.recoveries.Len() > maxRecoveries {
		s.recoveries.PopMin()
	}
}

// Recovered returns the last recovery of the deployment, if there was one.
func (s *State) Recovered() (Recovery, bool) {
	_, last, ok := s.recoveries.Max()
	return deref(last, ok)
}

// Incarnation returns the incarnation of the deployment, which is 0 until its first
// recovery.
func (s *State) Incarnation() uint64 {
	last, _ := s.Recovered()
	return last.Incarnation
}

// Origin returns a random number that tells this log from those of earlier deployments with the
// same name. It is 0 until a service has registered. A deployment that is founded from a backup
// keeps the backup's.
func (s *State) Origin() uint32 { return s.origin }

// Lineage returns the incarnation with which the last recovery left nodes behind. A node
// with a lower one must not act as the deployment. A node that was down while a backup was
// restored through the log has the same one, and follows the log.
func (s *State) Lineage() uint64 {
	last, _ := s.Recovered()
	if last.Committed { //mutant:restore-leaves-nodes-behind
		return last.Lineage
	}
	return last.Incarnation
}

// Fence returns the claim as fencing tokens carry it. Each recovery makes it greater. So
// the storage refuses the calls of nodes that a recovery has left behind, even if they
// still have a majority and share an epoch with the recovered deployment.
func (s *State) Fence(claim uint64) uint64 { return claim + s.Incarnation() } //mutant:left-behind-keeps-the-storage
