package fsm

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// One rule says when a recovery point may go, and every path that would delete one asks it: the thinning, a retype,
// a migration, an unmanage, the deletion and the purge of a volume, and Nova's deletion of a disk (G28).

// historyPause is how long a set stays without a history after [DiscardHistory].
const historyPause = time.Hour

// PointProtection is why a point must stay. A greater value outranks a lesser one.
type PointProtection uint8

// The protections.
const (
	Unprotected        PointProtection = iota
	ProtectedForOwner                  // until she discards it, or deletes its volumes
	ProtectedByHistory                 // until it expires, or the thinning keeps another in its place
	ProtectedByHold                    // until the hold ends
	ProtectedAsKept                    // until an operator discards it
)

// protectionOf returns why a point of a cluster must stay.
func (s *State) protectionOf(policy PointPolicy, p *Point) PointProtection {
	isYoung := policy.History > 0 && s.RetentionClock()-p.Clock <= policy.History+maxClockStep
	switch {
	case p.Discarded, p.IsUntaken():
	case p.Maker == MadeByOwner && policy.Hold:
		return ProtectedByHold
	case p.Maker == MadeByOwner:
		return ProtectedForOwner
	case !p.IsScheduled():
		return ProtectedAsKept
	case p.Transient:
	case policy.Hold && !p.JoinedOnHold: //mutant:hold-pins-nothing
		return ProtectedByHold
	case isYoung:
		return ProtectedByHistory
	}
	return Unprotected
}

// ProtectedPoint is the point that protects a volume most.
type ProtectedPoint struct {
	Protection       PointProtection
	Cluster, Set, ID string
	Remaining        time.Duration // with [ProtectedByHistory], until the last point expires
}

// ProtectedPointOf returns why the storage must keep the points of a volume. The zero value says that they may go.
func (s *State) ProtectedPointOf(volume string) (found ProtectedPoint) {
	for _, h := range s.PointHistoriesOf(volume) {
		policy := s.ClusterPoints(h.Cluster).Policy
		for _, p := range h.Points {
			d, covered := p.Disk(volume)
			if !covered {
				continue
			}
			protection := s.protectionOf(policy, &p)
			if _, isStored := s.pointVolume(d); !isStored || protection == Unprotected || protection < found.Protection {
				continue
			}
			remaining := max(found.Remaining, p.Clock+policy.History-s.RetentionClock())
			found = ProtectedPoint{Protection: protection, Cluster: h.Cluster, Set: h.Set, ID: p.ID, Remaining: remaining}
		}
	}
	return found
}

// HasProtectedPoints reports whether the data of a volume must outlast its deletion. An owner's points count only for
// a disk of Nova, which a shelve or a rebuild deletes without her consent. Otherwise she could escape her quota.
func (s *State) HasProtectedPoints(volume string) bool {
	protection := s.ProtectedPointOf(volume).Protection
	if protection == ProtectedForOwner { //mutant:owners-point-outlasts-the-retention
		v, _ := s.stored(volume)
		return v.Role == RoleDisk
	}
	return s.has(protectsPoints) && protection != Unprotected
}

// refusal returns why a change must not delete the points of a volume, or nil.
func (p ProtectedPoint) refusal(volume string) error {
	switch p.Protection {
	case ProtectedAsKept: //mutant:retype-deletes-kept-writes
		return refuseField(ErrConflict, VolumeHasKeptWrites, "volume_id", volume, p.ID)
	case ProtectedByHold:
		return refuseField(ErrConflict, VolumeHasHeldPoints, "volume_id", volume, p.Cluster)
	case ProtectedByHistory:
		return refuseField(ErrConflict, VolumeHasHistory, "volume_id", volume)
	case ProtectedForOwner:
		return refuseField(ErrConflict, VolumeHasOwnersPoint, "volume_id", volume, p.ID)
	case Unprotected:
	}
	return nil
}

// refuseLosingPoints returns an error if a change would delete protected points of a volume that stays.
func (s *State) refuseLosingPoints(volume string) error {
	if !s.has(protectsPoints) {
		return s.refuseLosingPointsInFormat7(volume)
	}
	return s.ProtectedPointOf(volume).refusal(volume) //mutant:retype-deletes-the-history
}

// refusePurgingPoints is for an operator's purge, which is a consent to lose the history of one volume. Kept writes
// and a hold need their own.
func (s *State) refusePurgingPoints(volume string) error {
	found := s.ProtectedPointOf(volume)
	if !s.has(protectsPoints) || found.Protection <= ProtectedByHistory { //mutant:purge-outranks-the-hold
		return nil
	}
	return found.refusal(volume)
}

// replaceInPoints gives the snapshots of a volume to another record. Without one, it takes the volume out of its points.
func (s *State) replaceInPoints(volume, successor string) {
	if !s.has(protectsPoints) {
		return
	}
	for _, h := range s.PointHistoriesOf(volume) {
		cl, _ := s.Cluster(h.Cluster)
		replicaSites := slices.DeleteFunc(s.BackendIDs(h.Cluster), func(site string) bool { return site == cl.ActiveBackendID })
		next := h.edit()
		for i := range next.Points {
			next.Points[i].replaceDisk(volume, successor, replicaSites)
		}
		next.Points = slices.DeleteFunc(next.Points, func(p Point) bool { return len(p.Disks) == 0 && !s.isPointInUse(&h, &p) })
		s.putPointHistory(next)
	}
}

// pinPoints puts the present points of a cluster under its hold, and ends the pauses after discards.
func (s *State) pinPoints(cluster string) {
	isUnpinned := func(p Point) bool { return p.JoinedOnHold || p.Transient }
	for _, h := range slices.Collect(s.PointHistories(cluster)) {
		if !slices.ContainsFunc(h.Points, isUnpinned) && h.PausedUntil == 0 {
			continue
		}
		next := h.edit()
		next.PausedUntil = 0
		for i := range next.Points {
			next.Points[i].JoinedOnHold = false
			next.Points[i].Transient = false
		}
		s.putPointHistory(next)
	}
}

// DiscardHistory is an operator's consent to lose the history of a set. No point joins it for an hour, in which its
// volumes can migrate or stop replicating. Kept writes and saved points stay, as do the points that a failover needs.
type DiscardHistory struct {
	Cluster string `cbor:"1,keyasint"`
	Set     string `cbor:"2,keyasint"`

	Owner string `cbor:"20,keyasint,omitempty" json:",omitempty" since:"8"` // see [ownersCommand]
}

func (c DiscardHistory) apply(s *State, _ Meta) error {
	h, exists := s.pointHistories.Get(tree.ChildKey(c.Cluster, c.Set))
	if !exists {
		return refuseField(ErrNotFound, PointNotFound, "point", "", c.Set)
	}
	if c.Owner != "" { //mutant:owner-discards-the-history
		return refuseField(ErrConflict, KeptByOperator, "set", c.Set)
	}
	policy := s.ClusterPoints(c.Cluster).Policy
	isPinned := func(p Point) bool { return s.protectionOf(policy, &p) == ProtectedByHold }
	if s.isRetentionLocked() || slices.ContainsFunc(h.Points, isPinned) { //mutant:held-history-discarded
		return refuseField(ErrConflict, HistoryHeld, "set", c.Set, c.Cluster)
	}

	next := h.edit()
	for i := range next.Points {
		next.Points[i].Transient = next.Points[i].IsScheduled()
	}
	next.Gaps = nil
	next.PausedUntil = s.RetentionClock() + historyPause
	s.putPointHistory(next)
	return nil
}
