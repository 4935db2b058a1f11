package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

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

	// Final tells [Recover] that the backup lacks nothing, because the only node saved it as it stopped.
	Final bool `cbor:"-" json:"-" since:"7"`
}

type recoveryTable struct {
	recoveries tree.Map[uint64, *Recovery] // by incarnation
}

func (t *recoveryTable) copyFrom(s *State) { t.recoveries = tree.Copy(s.recoveries) }

func (t *recoveryTable) sections(*State) []section {
	return []section{sectionOf(20, t.recoveries, func(v *Recovery) { t.recoveries.Set(v.Incarnation, v) })}
}

// maxRecoveries is how many recoveries the state remembers.
const maxRecoveries = 16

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

// restoredSince reports whether a backup with records from before a log index was restored
// into the running deployment.
func (s *State) restoredSince(index uint64) bool {
	for r := range tree.Values(s.recoveries) {
		if r.Committed && r.Index > index {
			return true
		}
	}
	return false
}
