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

	// ownersDiskRetention is how long a disk that Nova has deleted stays for its owner's points.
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

// pointsOf yields the points that have a volume, and that are not discarded.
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

// hasOwnersPoint reports whether a volume has a point that its owner has saved, or that her restore has kept.
func (s *State) hasOwnersPoint(volume string) bool {
	for p := range s.pointsOf(volume) {
		if p.Maker == MadeByOwner {
			return true
		}
	}
	return false
}

// refuseLeavingOwnersPoints keeps a volume in its project while it has points that only this owner could discard.
func (s *State) refuseLeavingOwnersPoints(volume string) error {
	for p := range s.pointsOf(volume) {
		if p.Maker != MadeByOperator {
			return refuseField(ErrConflict, VolumeHasOwnersPoint, "volume_id", volume, p.ID)
		}
	}
	return nil
}

// retentionOfDisk returns the times of a disk that Nova has just deleted. It stays for its owner's points, unless the
// disks that stay for those would together exceed her quota of gigabytes. She is then told.
func (s *State) retentionOfDisk(disk *Volume, m Meta) VolumeRetention {
	expired := VolumeRetention{DeletedAt: m.At, ExpiresAt: m.At}
	if !s.hasOwnersPoint(disk.ID) {
		return expired
	}

	project := disk.OwningProject()
	total := disk.Size
	for v := range s.RetainedDisks(disk.ClusterName()) {
		if v.OwningProject() == project && !s.hasExpired(&v, m.At) {
			total += v.Size
		}
	}
	if limit := s.Limit(project, ResourceGigabytes); limit >= 0 && total > limit { //mutant:deleted-disks-escape-the-quota
		s.addOwnerNote(noteAbout(disk, NotePurgedEarly), m)
		return expired
	}
	return VolumeRetention{DeletedAt: m.At, ExpiresAt: m.At.add(ownersDiskRetention), ExpiresOnClock: s.RetentionClock() + ownersDiskRetention - maxClockStep}
}

// releaseOwnersDisks ends the retention of the deleted disks that have stayed only for a discarded point.
func (s *State) releaseOwnersDisks(discarded *Point, m Meta) {
	for _, d := range discarded.Disks {
		v, err := s.editRetained(d.VolumeID)
		if err == nil && v.Disk != nil && discarded.Maker == MadeByOwner && !s.hasOwnersPoint(v.ID) {
			s.setExpiry(v, m.At, m)
		}
	}
}

// RefuseOwnersUndelete returns why only an operator can undelete a retained volume, or nil.
func (s *State) RefuseOwnersUndelete(v *Volume) error {
	if v.Retention.Forced || s.IsDelayed(ChangePurgeVolume, v.ID) { //mutant:owner-undoes-an-operators-deletion
		return refuseField(ErrConflict, DeletedByOperator, "volume_id", v.ID)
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
