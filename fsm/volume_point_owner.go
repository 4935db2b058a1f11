package fsm

import (
	"iter"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// An owner restores and discards with the commands of an operator, but within limits: her requests take bounded space,
// give way to a failover, and shorten nothing that an operator keeps (G29).

const (
	// maxOwnersKept is how many kept writes from owners' restores a disk may have.
	maxOwnersKept = 4

	// maxOwnersRollbacks is how many restores a project may have under way.
	maxOwnersRollbacks = 2

	// ownersDiskRetention is how long a disk that Nova has deleted stays for its owner's points. No quota counts it.
	ownersDiskRetention = 7 * 24 * time.Hour
)

// PointMaker is whose request has made a saved point, or kept writes.
type PointMaker uint8

// The makers. Kept writes from before log format 8 count as an operator's.
const (
	MadeByOperator PointMaker = iota
	MadeByOwner
	MadeByFailover
)

// makerOf takes the field Owner of a command.
func makerOf(owner string) PointMaker {
	if owner == "" {
		return MadeByOperator
	}
	return MadeByOwner
}

// pointsOf yields the points that have a volume, and that nobody has discarded.
func (s *State) pointsOf(volume string) iter.Seq[Point] {
	return func(yield func(Point) bool) {
		for _, h := range s.PointHistoriesOf(volume) {
			for _, p := range h.Points {
				if _, covered := p.Disk(volume); covered && !p.Discarded && !yield(p) {
					return
				}
			}
		}
	}
}

// ownersPointOf returns a point of a volume that its owner has saved, or that her restore has kept.
func (s *State) ownersPointOf(volume string) (Point, bool) {
	for p := range s.pointsOf(volume) {
		if p.Maker == MadeByOwner {
			return p, true
		}
	}
	return Point{}, false
}

// refuseLeavingOwnersPoints keeps a volume in its project while that has points which a new owner could not remove.
func (s *State) refuseLeavingOwnersPoints(volume string) error {
	if p, exists := s.ownersPointOf(volume); exists {
		return refuseField(ErrConflict, VolumeHasOwnersPoint, "volume_id", volume, p.ID)
	}
	return nil
}

// checkOwnersLimits returns why an owner cannot begin a rollback that an operator could.
func (c RequestRollback) checkOwnersLimits(s *State) error {
	if c.Owner == "" {
		return nil
	}

	// A failover and the recovery of instances need the storage and Nova first.
	if s.isRecovering(c.Cluster) {
		return refuseField(ErrFailingOver, RecoveryUnderWay, "set", c.Set)
	}

	underWay := 0
	for h := range tree.Values(s.openRollbacks) {
		if h.Rollback.Owner == c.Owner {
			underWay++
		}
	}
	if underWay >= maxOwnersRollbacks {
		return refuseField(ErrConflict, TooManyRestores, "project_id", c.Owner, underWay)
	}

	for _, id := range c.Volumes {
		if err := s.RefuseBlocked(id); err != nil { //mutant:owner-accepts-a-blocked-volume
			return err
		}
		kept := slices.DeleteFunc(slices.Collect(s.pointsOf(id)), func(p Point) bool { return !p.Kept || p.Maker != MadeByOwner })
		if len(kept) >= maxOwnersKept {
			return refuseField(ErrConflict, TooManyKeptPoints, "point", c.Point, c.Set, len(kept))
		}
	}
	return nil
}

// RefuseOwnersDiscard returns why an owner cannot discard a point that an operator can, or nil.
func (s *State) RefuseOwnersDiscard(h *PointHistory, p *Point) error {
	switch {
	case p.Maker == MadeByOperator: //mutant:owner-discards-an-operators-point
		return refuseField(ErrConflict, KeptByOperator, "point", p.ID)
	case s.ClusterPoints(h.Cluster).Policy.Hold:
		return refuseField(ErrConflict, HistoryHeld, "set", h.Set, h.Cluster)
	}
	return nil
}
