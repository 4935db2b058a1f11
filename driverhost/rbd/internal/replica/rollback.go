// Package replica decides what a Ceph replica holds, and how recent that is. It does no I/O.
package replica

import (
	"errors"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// ErrIncomplete means that a replica has no complete state of its volume.
var ErrIncomplete = errors.New("copy is incomplete")

// Rollback says how a replica with snapshot mirroring gets its newest complete state.
type Rollback struct {
	// To is the snapshot that holds that state, or [cls.Head] if no copy is under way.
	To uint64
	// LastComplete is the newest mirror snapshot whose copy has ended.
	LastComplete cls.Snapshot
	// Older means that the data of LastComplete may be overwritten, so To holds an earlier state.
	Older bool
	// BeforeFirstCopy means that To may be the empty image which the first copy has filled. Otherwise To is
	// a state of the volume, even if it is empty.
	BeforeFirstCopy bool
	// Interrupted is the mirror snapshot whose copy is under way, or 0.
	Interrupted uint64
	// Partial names the user snapshots that exist at the replica without all their data.
	Partial []string
}

// Needed reports whether the replica must be changed before a promotion.
func (r Rollback) Needed() bool { return r.Interrupted != 0 || len(r.Partial) > 0 }

// PlanRollback finds the newest complete state in the snapshots of a replica, the oldest first.
//
// rbd-mirror takes a mirror snapshot at the replica first, and then copies the new data into the
// image. So each mirror snapshot holds the data of the copy before it, and the newest complete
// state is in the incomplete snapshot. Ceph's own forced promotion takes the last complete
// snapshot instead, and loses a whole copy.
//
// The plan follows from the destinations that the daemon has recorded, not from Ceph's version.
func PlanRollback(snapshots []cls.Snapshot) (Rollback, error) {
	plan := Rollback{To: cls.Head}
	var interrupted cls.Snapshot
	followsData := false // an earlier copy, or a user snapshot, has given LastComplete its data
	for _, s := range snapshots {
		switch {
		case s.Namespace == cls.NamespaceUser:
			plan.Partial = append(plan.Partial, s.Name)
		case s.Namespace != cls.NamespaceMirror, s.Orphan():
			// It belongs to no copy.
		case s.NonPrimary && !s.Complete:
			interrupted = s
			plan.Interrupted = s.ID
		default:
			followsData = plan.LastComplete.ID != 0 || len(plan.Partial) > 0
			plan = Rollback{To: cls.Head, LastComplete: s}
		}
	}

	switch {
	case plan.Interrupted == 0:
		return plan, nil
	case plan.LastComplete.ID == 0:
		return Rollback{}, ErrIncomplete
	case holdsOwnData(plan.LastComplete):
		plan.To = plan.LastComplete.ID
	case writesOnlyToHead(interrupted, plan.LastComplete.ID): //mutant:rbd-rolls-back-to-a-mixture
		plan.To = interrupted.ID //mutant:rbd-rolls-back-too-far
	default:
		plan.To = plan.LastComplete.ID
		plan.Older = true
		plan.BeforeFirstCopy = !followsData
	}
	return plan, nil
}

// RollbackSnapshots returns the ids of the snapshots that the rollback of an interrupted copy reads or removes.
func RollbackSnapshots(snapshots []cls.Snapshot) []uint64 {
	plan, err := PlanRollback(snapshots)
	if err != nil {
		return nil
	}
	var ids []uint64
	for _, s := range snapshots {
		if s.ID >= plan.To {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// holdsOwnData reports whether a complete mirror snapshot contains the state that it is named
// after. That is so for the snapshot of a demotion at this site, and would be so for every
// snapshot if rbd-mirror copied into the snapshot.
func holdsOwnData(s cls.Snapshot) bool {
	return !s.NonPrimary || s.Destinations[s.SourceID] != cls.Head
}

// writesOnlyToHead reports whether a copy leaves its own mirror snapshot unchanged. A copy that
// carries a user snapshot does not: data written into a snapshot also show in all later ones.
func writesOnlyToHead(s cls.Snapshot, lastComplete uint64) bool {
	for _, destination := range s.Destinations {
		if destination > lastComplete && destination != cls.Head {
			return false
		}
	}
	return s.Destinations[s.SourceID] == cls.Head
}
