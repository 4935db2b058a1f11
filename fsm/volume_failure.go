package fsm

import (
	"cmp"
	"iter"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Failure is the last operation on a volume or snapshot that failed. The state keeps it
// until an operation of that kind succeeds, or an administrator sets the status. So there
// is at most one for each volume and each snapshot. With log format 1 the state keeps no
// failure.
type Failure struct {
	Number     uint64        `cbor:"1,keyasint"` // grows with each failure
	Kind       OperationKind `cbor:"2,keyasint"`
	VolumeID   string        `cbor:"3,keyasint"`
	SnapshotID string        `cbor:"4,keyasint,omitempty"`
	Why        *Refusal      `cbor:"5,keyasint"` // may contain what a driver said, which is not for every user
	At         Time          `cbor:"6,keyasint,omitempty"`

	Dismissed bool `cbor:"7,keyasint,omitempty" json:",omitempty" since:"3"` // a user has deleted its message
	Image     bool `cbor:"8,keyasint,omitempty" json:",omitempty" since:"3"` // the operation copied an image
}

// failureBits is the number of bits in the number of a failure below its log index. They
// number the failures of one entry.
const failureBits = 62 - maxIndexBits

type failureTable struct {
	failures   tree.Map[uint64, *Failure]
	failuresOf tree.Map[string, uint64] // volume id/snapshot id -> number of its failure; without a snapshot it is the volume's
}

func (t *failureTable) copyFrom(s *State) {
	t.failures = tree.Copy(s.failures)
	t.failuresOf = tree.Copy(s.failuresOf)
}

func (t *failureTable) sections(s *State) []section {
	return []section{sectionOf(24, t.failures, s.putFailure)}
}

// noteEnd notes why an operation failed, or that it succeeded if why is nil. The caller
// makes sure that the volume or snapshot exists.
func (s *State) noteEnd(op *Operation, why *Refusal, m Meta) {
	snapshot := op.snapshot()
	last, failed := s.failureOf(op.VolumeID, snapshot)
	if why == nil {
		if failed && last.Kind == op.Kind { //mutant:reason-that-is-over
			s.forgetFailure(op.VolumeID, snapshot)
		}
		return
	}
	if !s.has(keepsFailures) { //mutant:reasons-in-the-old-format
		return
	}
	s.addFailure(&Failure{Kind: op.Kind, VolumeID: op.VolumeID, SnapshotID: snapshot, Why: why, Image: op.Image.ID != ""}, m)
}

// addFailure gives a failure its number and its time, and replaces the last one of its volume or snapshot.
func (s *State) addFailure(f *Failure, m Meta) {
	s.forgetFailure(f.VolumeID, f.SnapshotID)
	newest, _, _ := s.failures.Max()
	f.Number = max(m.Index<<failureBits, newest+1)
	f.At = m.At
	s.putFailure(f)
}

func (s *State) putFailure(f *Failure) {
	s.failures.Set(f.Number, f)
	s.failuresOf.Set(tree.ChildKey(f.VolumeID, f.SnapshotID), f.Number)
}

// forgetFailure forgets the failure of a snapshot, or that of a volume if snapshot is
// empty.
func (s *State) forgetFailure(volume, snapshot string) {
	if number, ok := s.failuresOf.Delete(tree.ChildKey(volume, snapshot)); ok {
		s.failures.Delete(number)
	}
}

func (s *State) failureOf(volume, snapshot string) (Failure, bool) {
	number, _ := s.failuresOf.Get(tree.ChildKey(volume, snapshot))
	return deref(s.failures.Get(number))
}

// Failure returns the failure with a number.
func (s *State) Failure(number uint64) (Failure, bool) { return deref(s.failures.Get(number)) }

// Failures yields the failures before a number, newest first. A before of zero starts with
// the newest.
func (s *State) Failures(before uint64) iter.Seq[Failure] {
	return func(yield func(Failure) bool) {
		s.failures.Descend(before-1, func(_ uint64, f *Failure) bool { return yield(*f) })
	}
}

// failed reports whether this status says that something went wrong.
func (st VolumeStatus) failed() bool { return strings.HasPrefix(string(st), string(StatusError)) }

// DismissFailure takes a failure out of the messages for users. It still tells operators why its
// volume or snapshot is in error. A failure that is over already needs no change.
type DismissFailure struct {
	Number uint64 `cbor:"1,keyasint"`
}

func (c DismissFailure) apply(s *State, _ Meta) error { //nolint:unparam // as every command
	if f, ok := s.Failure(c.Number); ok {
		f.Dismissed = true
		s.putFailure(&f)
	}
	return nil
}

// Refusal returns the failure as a refusal that names the operation. Its cause is the reason.
func (f *Failure) Refusal() *Refusal {
	if f.Kind == OpReceiveVolume || f.IsChangedSnapshot() || f.IsUncomparedSnapshot() { // these reasons say all
		return f.Why
	}
	return refuse(ErrConflict, cmp.Or(f.Kind.rules().failure, OperationFailed)).because(f.Why)
}

// skipFailoverMessages ends a volume's messages about the failovers up to a time. The caller stores the volume.
func (s *State) skipFailoverMessages(v *Volume, until Time) {
	if s.has(dismissesFailovers) {
		v.MessagesAfter = max(v.MessagesAfter, until)
	}
}
