package fsm

import (
	"iter"
	"slices"
	"strings"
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
	failures   tree[uint64, *Failure]
	failuresOf tree[string, uint64] // volume id/snapshot id -> number of its failure; without a snapshot it is the volume's
}

func (t *failureTable) copyFrom(s *State) {
	t.failures = copyOf(s.failures)
	t.failuresOf = copyOf(s.failuresOf)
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
	if s.format < 2 { //mutant:reasons-in-the-old-format
		return // a release that only knows format 1 keeps no failures
	}
	s.forgetFailure(op.VolumeID, snapshot)
	newest, _, _ := s.failures.Max()
	s.putFailure(&Failure{Number: max(m.Index<<failureBits, newest+1), Kind: op.Kind, VolumeID: op.VolumeID, SnapshotID: snapshot, Why: why, At: m.At, Image: op.Image.ID != ""})
}

func (s *State) putFailure(f *Failure) {
	s.failures.Set(f.Number, f)
	s.failuresOf.Set(childKey(f.VolumeID, f.SnapshotID), f.Number)
}

// forgetFailure forgets the failure of a snapshot, or that of a volume if snapshot is
// empty.
func (s *State) forgetFailure(volume, snapshot string) {
	if number, ok := s.failuresOf.Delete(childKey(volume, snapshot)); ok {
		s.failures.Delete(number)
	}
}

func (s *State) failureOf(volume, snapshot string) (Failure, bool) {
	number, _ := s.failuresOf.Get(childKey(volume, snapshot))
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

// VolumeProblem returns why a volume is in error. It also returns why the last operation on
// the volume failed if that left the status as it was. Otherwise it returns nil.
func (s *State) VolumeProblem(id string) *Refusal {
	v, ok := s.stored(id)
	if !ok {
		return nil
	}
	seen, lost := s.derive(&v)
	switch {
	case lost && !seen.Replicated:
		return refuseField(ErrConflict, VolumeUnreplicated, "site", seen.Site)
	case lost:
		return s.notPromoted(&v, seen.FailedEpoch)
	case seen.busy():
		return nil
	}
	_, failed := s.failureOf(id, "")
	if !failed && v.Partial && !v.Uncreated {
		return refuse(ErrConflict, CopyUnfinished)
	}
	if !failed && v.Uncreated && !v.Nominal && s.surveyedSince(&v) {
		return refuse(ErrConflict, DataNotRestored)
	}
	return s.problem(id, "", seen.Status, v.Nominal, s.createdIn(v.Index))
}

// notPromoted says which failover left a volume behind, and what its driver said.
func (s *State) notPromoted(v *Volume, epoch uint64) *Refusal {
	site, _ := s.lostAt(v)
	f, ok := s.switchOf(v.clusterName(), epoch)
	switch cl, known := s.clusters.Get(v.clusterName()); {
	case s.recordsSites() && known && site == cl.siteOf(s.replicaGroup(v)).backend:
		return refuseField(ErrConflict, VolumeNotOpened, "site", site, cl.Name)
	case s.recordsSites() && !ok:
		return refuseField(ErrConflict, VolumeElsewhere, "site", site)
	case !ok:
		return refuseField(ErrConflict, VolumeLost, "volume_id", v.ID)
	}
	why := refuseField(ErrConflict, VolumeNotPromoted, "site", site, f.ID)
	for _, named := range f.NamedFailed {
		if named.ID == v.ID {
			return why.because(driverError(named.Reason))
		}
	}
	return why
}

// SnapshotProblem says why a snapshot is in error.
type SnapshotProblem struct {
	Snapshot Snapshot
	Why      *Refusal
}

// SnapshotProblems yields the snapshots of a volume that are in error. It yields none while
// the volume is out of reach, because that explains them all.
func (s *State) SnapshotProblems(volume string) iter.Seq[SnapshotProblem] {
	return func(yield func(SnapshotProblem) bool) {
		site, lost := s.LostAt(volume)
		if lost {
			return
		}
		eachChild(s.snapshotsOf, volume, func(key string, _ struct{}) bool {
			sn, ok := s.Snapshot(key[len(volume)+1:])
			if !ok || sn.busy() {
				return true
			}
			why := s.problem(volume, sn.ID, sn.Status, sn.Nominal, s.createdIn(sn.Index))
			if slices.Contains(sn.AbsentAt, site) {
				why = refuseField(ErrConflict, SnapshotAbsent, "site", site)
			}
			return why == nil || yield(SnapshotProblem{sn, why})
		})
	}
}

// problem returns why a volume or snapshot that is within reach has a status, or nil if
// nothing is wrong. Created is the log index of its creation.
func (s *State) problem(volume, snapshot string, status VolumeStatus, nominal bool, created uint64) *Refusal {
	if f, ok := s.failureOf(volume, snapshot); ok {
		return f.Refusal()
	}
	switch {
	case !status.failed():
		return nil
	case nominal && s.move.Round == created && created != 0:
		return refuse(ErrConflict, ErrorImported)
	case nominal:
		return refuse(ErrConflict, StatusSet)
	case status == StatusError && s.restoredSince(created):
		return refuse(ErrConflict, DataNotRestored)
	}
	return refuse(ErrConflict, FailureUnknown)
}

// surveyedSince reports whether a recovery or an adoption may have had a volume looked for.
func (s *State) surveyedSince(v *Volume) bool {
	last, _ := s.Recovered()
	cl, _ := s.Cluster(v.clusterName())
	return s.recordsSites() && (last.Index > s.createdIn(v.Index) || cl.AdoptedAt > v.CreatedAt)
}

// restoredSince reports whether a backup with records from before a log index was restored
// into the running deployment.
func (s *State) restoredSince(index uint64) bool {
	for r := range values(s.recoveries) {
		if r.Committed && r.Index > index {
			return true
		}
	}
	return false
}

// Refusal returns the failure as a refusal that names the operation. Its cause is the reason.
func (f *Failure) Refusal() *Refusal {
	reason := FailureUnknown
	switch f.Kind {
	case OpCreateVolume, OpCreateSnapshot:
		reason = CreationFailed
	case OpDeleteVolume, OpDeleteSnapshot:
		reason = DeletionFailed
	case OpExtendVolume:
		reason = ExtensionFailed
	case OpManageVolume, OpManageSnapshot:
		reason = AdoptionFailed
	case OpUnmanageVolume, OpUnmanageSnapshot:
		reason = ReleaseFailed
	case OpRetypeVolume:
		reason = RetypeFailed
	case OpReimageVolume:
		reason = ReimageFailed
	case OpUploadVolume:
		reason = UploadFailed
	case OpRevertVolume:
		reason = RevertFailed
	case OpCreateGroupSnapshot, OpDeleteGroupSnapshot: // each of their snapshots has the failure
	case OpCreateGroup, OpUpdateGroup, OpReplicateGroup, OpDeleteGroup: // only their status shows a failure
	}
	return refuse(ErrConflict, reason).because(f.Why)
}
