package fsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// maxPurges bounds the expired volumes that a cluster deletes at once, so that users' operations need not wait.
const maxPurges = 16

// purgePostponement is when the leader looks again at an expired volume that has protected points.
const purgePostponement = time.Hour

// PurgeVolume deletes a retained volume and its snapshots from the storage, before the volume expires.
// The retention lock delays that. Repeating the command while the deletion is under way is harmless.
type PurgeVolume struct {
	ID string `cbor:"1,keyasint"`

	RequestedBy string `cbor:"2,keyasint,omitempty" json:",omitempty" since:"6"` // for a [DelayedChange]

	Owner string `cbor:"20,keyasint,omitempty" json:",omitempty" since:"8"` // see [ownersCommand]
}

func (c PurgeVolume) apply(s *State, m Meta) error {
	v, err := s.editRetained(c.ID)
	if err != nil || v.busy() {
		return err
	}
	if err := cmp.Or(s.checkPurge(v), s.refuseUse(v.ID, UseDelete, ConditionRetained, ofNova), s.refusePurgingPoints(v.ID)); err != nil {
		return err
	}
	isEarly := !s.hasExpired(v, m.At) || s.HasProtectedPoints(v.ID)
	if s.isRetentionLocked() && isEarly { //mutant:locked-volume-purged
		s.delayChange(DelayedChange{Kind: ChangePurgeVolume, Subject: v.ID, RequestedBy: c.RequestedBy}, m)
		return nil
	}
	s.replaceInPoints(v.ID, "")
	s.setExpiry(v, m.At, m) // so the leader repeats a deletion that fails
	s.beginPurge(v, 0, m)
	return nil
}

// PurgeExpired deletes retained volumes whose retention period has ended. It skips a volume that was
// undeleted since the leader looked, and extends the retention of one that has protected points.
type PurgeExpired struct {
	IDs []string `cbor:"1,keyasint"`
}

func (c PurgeExpired) apply(s *State, m Meta) error {
	begun := 0
	for _, id := range c.IDs {
		v, err := s.editRetained(id)
		if err != nil || !s.purgeIsDue(v, m.At) {
			continue
		}
		if s.HasProtectedPoints(id) { //mutant:expiry-takes-the-history
			s.setExpiry(v, m.At.add(purgePostponement), m)
		} else {
			s.beginPurge(v, begun, m)
		}
		begun++
	}
	if begun == 0 {
		return overtaken()
	}
	return nil
}

func (r VolumeRetention) expired(now Time) bool { return r.ExpiresAt != 0 && r.ExpiresAt <= now }

// hasExpired reports whether both the date and the retention clock have passed the expiry of a retained volume.
func (s *State) hasExpired(v *Volume, now Time) bool {
	return v.Retention.expired(now) && v.Retention.ExpiresOnClock <= s.RetentionClock() //mutant:clock-jump-purges-a-volume
}

// ExpiryOf returns when a retained volume is expected to expire, or zero if that is up to an operator.
func (s *State) ExpiryOf(v *Volume, now Time) Time {
	remaining := v.Retention.ExpiresOnClock - s.RetentionClock()
	if s.HasProtectedPoints(v.ID) && !v.busy() {
		last := s.ProtectedPointOf(v.ID)
		if last.Protection > ProtectedByHistory || v.Retention.ExpiresAt == 0 {
			return 0
		}
		remaining = max(remaining, last.Remaining)
	}

	if remaining <= 0 {
		return v.Retention.ExpiresAt
	}
	return max(v.Retention.ExpiresAt, now.add(remaining))
}

func (s *State) purgeIsDue(v *Volume, now Time) bool {
	justFailed := v.Status == StatusErrorDeleting && now-v.UpdatedAt <= retryDiscard
	return s.hasExpired(v, now) && !v.busy() && !justFailed && s.checkPurge(v) == nil
}

// checkPurge returns why no member can delete a retained volume now.
func (s *State) checkPurge(v *Volume) error {
	if err := s.refuseLost(v); err != nil {
		return err
	}
	cl, ok := s.clusters.Get(v.ClusterName())
	if !ok || s.ownerFor(v, "") == "" {
		return refuseField(ErrConflict, NoServiceLeft, "volume_id", v.ID, v.ClusterName())
	}
	snapshots, err := s.cascade(DeleteVolume{ID: v.ID, Cascade: true})
	return cmp.Or(err, s.serves(cl), s.refuseHeld("volume_id", append(snapshots, v.ID)...))
}

// beginPurge owes the deletion of a volume, as the nth operation of this entry.
func (s *State) beginPurge(v *Volume, n int, m Meta) {
	v.PreviousStatus = v.Status
	v.Status = StatusDeleting
	v.Nominal = false
	s.putVolume(v, m)
	s.oweNth(&Operation{
		Kind:      v.deletion(),
		VolumeID:  v.ID,
		Snapshots: s.VolumeSnapshots(v.ID),
		Cluster:   v.ClusterName(),
		Host:      s.ownerFor(v, ""),
	}, n, m)
}

// planPurge returns the purge that is due in a cluster, or nil. It looks only at expired volumes.
func (s *State) planPurge(cl *Cluster, now Time) Command {
	if s.retained.Len() == 0 || s.move.Phase != "" || s.serves(cl) != nil {
		return nil
	}
	var due []string
	underWay := 0
	tree.EachChild(s.retained, cl.Name, func(_, id string) bool {
		v, _ := s.stored(id)
		if v.busy() {
			underWay++
		} else if s.purgeIsDue(&v, now) {
			due = append(due, id)
		}
		return v.Retention.expired(now) && len(due)+underWay < maxPurges
	})
	if len(due) == 0 {
		return nil
	}
	return PurgeExpired{IDs: due}
}

func (s *State) setExpiry(v *Volume, at Time, m Meta) {
	s.putRetention(v, RoleRetained, VolumeRetention{DeletedAt: v.Retention.DeletedAt, ExpiresAt: at, Forced: v.Retention.Forced}, m)
}

// suspendExpiry leaves all retained volumes to an operator. The state has missed a part of their
// history, in which any of them may have been undeleted and put to use again. Likewise, an
// operator may have cancelled the delayed changes.
func (s *State) suspendExpiry(m Meta) {
	s.cancelAllChanges()
	for _, seen := range slices.Collect(s.RetainedVolumes()) {
		v, _, _ := s.editVolume(seen.ID)
		s.setExpiry(v, 0, m)
	}
}
