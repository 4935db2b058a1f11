package fsm

import (
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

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
	case lost && seen.PendingAt != "":
		return s.pendingReason(&seen)
	case lost:
		return s.notPromoted(&v, seen.FailedEpoch)
	case seen.Blocked != 0:
		return s.blockReason(id)
	case seen.busy():
		return nil
	}

	// Without a recorded failure, the volume's flags and status must explain the problem.
	_, failed := s.failureOf(id, "")
	if !failed && v.Partial && !v.Uncreated {
		return refuse(ErrConflict, CopyUnfinished)
	}
	if !failed && v.Uncreated && !v.Nominal && s.surveyedSince(&v) {
		return refuse(ErrConflict, DataNotRestored)
	}
	return s.statusProblem(id, "", seen.Status, v.Nominal, s.createdIn(v.Index))
}

// pendingReason says what kept a volume from its promotion, and which request completes it.
func (s *State) pendingReason(v *Volume) *Refusal {
	why := refuseField(ErrConflict, VolumePending, "site", v.PendingAt, v.ClusterName())
	if cl, _ := s.Cluster(v.ClusterName()); cl.ActiveBackendID != v.PendingAt {
		why = refuseField(ErrConflict, GroupedVolumePending, "site", v.PendingAt, cl.Name, v.GroupID)
	}
	return why.because(driverError(v.ReplicationExtendedStatus))
}

// notPromoted says which failover left a volume behind, and what its driver said.
func (s *State) notPromoted(v *Volume, epoch uint64) *Refusal {
	site, _ := s.lostAt(v)
	f, ok := s.switchOf(v.ClusterName(), epoch)
	cl, known := s.clusters.Get(v.ClusterName())
	switch {
	case s.has(recordsSites) && known && site == cl.siteOf(s.replicaGroup(v)).backend:
		return refuseField(ErrConflict, VolumeNotOpened, "site", site, cl.Name)
	case s.has(recordsSites) && !ok:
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
// the volume is out of reach or blocked, because that explains them all.
func (s *State) SnapshotProblems(volume string) iter.Seq[SnapshotProblem] {
	return func(yield func(SnapshotProblem) bool) {
		site, lost := s.LostAt(volume)
		if lost || s.RefuseBlocked(volume) != nil {
			return
		}

		tree.EachChild(s.snapshotsOf, volume, func(key string, _ struct{}) bool {
			sn, ok := s.Snapshot(key[len(volume)+1:])
			if !ok || sn.busy() {
				return true
			}

			why := s.statusProblem(volume, sn.ID, sn.Status, sn.Nominal, s.createdIn(sn.Index))
			if slices.Contains(sn.AbsentAt, site) {
				why = refuseField(ErrConflict, SnapshotAbsent, "site", site)
			}
			if s.hasFormerOwnersDamage(&sn, site) {
				why = refuseField(ErrConflict, SnapshotBlocked, "site", site)
			}
			return why == nil || yield(SnapshotProblem{sn, why})
		})
	}
}

// statusProblem returns why a volume or snapshot that is within reach has a status, or nil if
// nothing is wrong. Created is the log index of its creation.
func (s *State) statusProblem(volume, snapshot string, status VolumeStatus, nominal bool, created uint64) *Refusal {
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

// surveyedSince reports whether a recovery or an adoption may have begun a [Survey] since a volume was created.
func (s *State) surveyedSince(v *Volume) bool {
	last, _ := s.Recovered()
	cl, _ := s.Cluster(v.ClusterName())
	return s.has(recordsSites) && (last.Index > s.createdIn(v.Index) || cl.AdoptedAt > v.CreatedAt)
}
