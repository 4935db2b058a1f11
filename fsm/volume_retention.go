package fsm

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A retained volume is one that a user has deleted, and whose data Lockstep still keeps. No driver is
// called until the volume is purged, so the volume replicates and fails over like any other. The volume
// and its snapshots keep their owner, but are in no list, quota or bill.
//
// The storage may be unable to take a volume out of its group. So a group that is deleted with its
// volumes is retained and undeleted as a whole: a group is retained exactly if its volumes are.

// VolumeRetention has the times of a volume with [RoleRetained].
type VolumeRetention struct {
	DeletedAt Time `cbor:"1,keyasint,omitempty"`
	ExpiresAt Time `cbor:"2,keyasint,omitempty"` // zero: only an operator purges it, see [State.suspendExpiry]

	// ExpiresOnClock is the reading that the retention clock must have reached too, in case the date is wrong.
	ExpiresOnClock time.Duration `cbor:"3,keyasint,omitempty" json:",omitempty" since:"6"`

	// UsedKiB is one more than the space that its data take, or zero until a member has measured that.
	UsedKiB int64 `cbor:"4,keyasint,omitempty" json:",omitempty" since:"8"`

	Forced bool `cbor:"5,keyasint,omitempty" json:",omitempty" since:"8"` // an operator has deleted it by force
}

// Retained reports whether a user has deleted the volume, and an operator can still recover it.
func (v *Volume) Retained() bool { return v.Role == RoleRetained }

func (s *State) isRetained(volume string) bool {
	if s.retained.Len() == 0 {
		return false
	}
	r, ok := s.volumes.Get(volume)
	return ok && r.rare().role == RoleRetained
}

// expiryKey orders the retained volumes of a cluster by expiry. Those without one come last.
func (v *Volume) expiryKey() string {
	expiry := uint64(v.Retention.ExpiresAt) - 1 //nolint:gosec // zero wraps to the greatest value
	return tree.ChildKey(v.ClusterName(), tree.ChildKey(tree.IndexKey(expiry), v.ID))
}

// RetainedVolumes yields the retained volumes, by cluster and then by expiry.
func (s *State) RetainedVolumes() iter.Seq[Volume] {
	return func(yield func(Volume) bool) {
		s.retained.Scan(func(_, id string) bool {
			v, _ := s.Volume(id)
			return yield(v)
		})
	}
}

// VisibleVolume is [State.Volume] for users, to whom a retained volume does not exist.
func (s *State) VisibleVolume(id string) (Volume, bool) {
	if s.isRetained(id) { //mutant:deleted-volume-still-served
		return Volume{}, false
	}
	v, ok := s.Volume(id)
	if v.Disk != nil {
		return Volume{}, false
	}
	return v, ok
}

// VisibleSnapshot is [State.Snapshot] without the snapshots of retained volumes.
func (s *State) VisibleSnapshot(id string) (Snapshot, bool) {
	sn, ok := s.Snapshot(id)
	if s.isRetained(sn.VolumeID) {
		return Snapshot{}, false
	}
	return sn, ok
}

// VisibleGroup is [State.Group] without retained groups.
func (s *State) VisibleGroup(id string) (Group, bool) {
	g, ok := s.Group(id)
	if g.Retained {
		return Group{}, false
	}
	return g, ok
}

// VolumeSnapshots returns the ids of all snapshots of a volume.
func (s *State) VolumeSnapshots(volume string) []string {
	var ids []string
	tree.EachChild(s.snapshotsOf, volume, func(key string, _ struct{}) bool {
		ids = append(ids, key[len(volume)+1:])
		return true
	})
	return ids
}

// chargedProject returns the project whose quota the volume uses. A retained volume counts for the
// empty project, like an internal one.
func (v *Volume) chargedProject() string {
	if v.Retained() {
		return ""
	}
	return v.ProjectID
}

func (g *Group) chargedProject() string {
	if g.Retained {
		return ""
	}
	return g.ProjectID
}

// chargeSnapshot adds to the usage that a snapshot causes.
func (s *State) chargeSnapshot(sn *Snapshot, d Usage) {
	s.use(s.chargedForSnapshot(sn), s.typeOf(sn), d)
}

func (s *State) chargedForSnapshot(sn *Snapshot) string {
	if s.isRetained(sn.VolumeID) {
		return ""
	}
	return sn.ProjectID
}

// putRetention stores a volume with a role and times, and moves its usage and that of its snapshots.
func (s *State) putRetention(v *Volume, role VolumeRole, times VolumeRetention, m Meta) {
	chargeSnapshots := func(sign int64) {
		for _, id := range s.VolumeSnapshots(v.ID) {
			sn, _ := s.snapshots.Get(id)
			s.chargeSnapshot(sn, Usage{Snapshots: sign, Gigabytes: sign * sn.Size})
		}
	}
	chargeSnapshots(-1)
	v.Role = role
	v.Retention = times
	s.replaceVolume(v, m)
	chargeSnapshots(1)
}

// retainVolume makes a volume count as deleted for its users and for billing, without touching the storage.
func (s *State) retainVolume(id string, m Meta) {
	for _, snapshot := range s.VolumeSnapshots(id) {
		s.tellGone(ofSnapshot, snapshot)
	}
	s.dropAttachments(id)
	s.dropTransfer(id)
	s.tellGone(ofVolume, id)

	// A forced deletion accepts any status. Only an error still means something afterwards.
	v, _, _ := s.editVolume(id)
	if !v.Status.failed() {
		v.Status = StatusAvailable
		v.Nominal = false
		if v.Partial {
			v.Status = StatusError
		}
	}
	s.putRetention(v, RoleRetained, s.retentionOf(id, m), m)
	s.cancelChange(ChangePurgeVolume, id) // from before a state restore has made the volume live again
}

// shouldRetainGroup reports whether the policy keeps a group that is deleted with these volumes.
// It is too late for that once the deletion of one of them is under way.
func (s *State) shouldRetainGroup(volumes []string) bool {
	return slices.ContainsFunc(volumes, s.shouldRetain) && !slices.ContainsFunc(volumes, s.isBusy)
}

func (s *State) isBusy(volume string) bool {
	v, _ := s.stored(volume)
	return v.busy()
}

// retainGroup retains a group, which must be a copy, with all its volumes.
func (s *State) retainGroup(g *Group, m Meta) {
	for _, id := range s.GroupVolumes(g.ID) {
		s.retainVolume(id, m)
	}
	s.tellGone(ofGroup, g.ID)
	s.count(g.chargedProject(), Usage{Groups: -1})
	g.Retained = true
	s.addGroup(g)
	s.limitRetained(s.GroupVolumes(g.ID), m)
}

func (s *State) noteForcedDeletion(id string, m Meta) {
	if v, err := s.editRetained(id); err == nil {
		times := v.Retention
		times.Forced = true
		s.putRetention(v, RoleRetained, times, m)
	}
}

// UndeleteVolume gives a retained volume back to its owner, with its snapshots. A volume in a group
// brings back the whole group. An operator may exceed the quota, because a replacement may have used it up.
type UndeleteVolume struct {
	ID string `cbor:"1,keyasint"`

	Owner string `cbor:"20,keyasint,omitempty" json:",omitempty" since:"8"` // see [ownersCommand]
}

func (c UndeleteVolume) apply(s *State, m Meta) error {
	v, err := s.editRetained(c.ID)
	if err != nil {
		return err
	}

	if v.Disk != nil {
		return refuseField(ErrConflict, DiskNotUndeleted, "volume_id", v.ID, v.Disk.Owner.ID)
	}

	volumes := []string{v.ID}
	if v.GroupID != "" {
		volumes = s.GroupVolumes(v.GroupID)
	}
	if i := slices.IndexFunc(volumes, s.isBusy); i >= 0 {
		return refuseField(ErrConflict, VolumeBeingPurged, "volume_id", volumes[i])
	}
	if err := s.refuseStranding(v.ClusterName(), v.VolumeType); err != nil && !v.Replicated {
		return err
	}

	if err := c.checkOwnersLimits(s, v.GroupID, volumes); err != nil { //mutant:owners-undelete-ignores-the-quota
		return err
	}

	if g, err := s.editGroup(v.GroupID); err == nil {
		s.undeleteGroup(g)
	}
	for _, id := range volumes {
		s.undeleteVolume(id, m)
	}
	s.reconcileRetainedTypes()
	return nil
}

func (c UndeleteVolume) checkOwnersLimits(s *State, group string, ids []string) error {
	if c.Owner == "" {
		return nil
	}
	var returning []Volume
	for _, id := range ids {
		v, _ := s.Volume(id)
		if err := s.RefuseOwnersUndelete(&v); err != nil {
			return err
		}
		if v.Retained() {
			returning = append(returning, v)
		}
	}
	if g, _ := s.Group(group); g.Retained {
		return cmp.Or(s.checkGroupQuota(c.Owner), s.checkQuotaOfAll(c.Owner, returning))
	}
	return s.checkQuotaOfAll(c.Owner, returning)
}

// editRetained returns a copy of a retained volume.
func (s *State) editRetained(id string) (*Volume, error) {
	v, _, err := s.editVolume(id)
	if err != nil || !v.Retained() { //mutant:live-volume-purged
		return nil, refuseField(ErrNotFound, VolumeNotRetained, "volume_id", id)
	}
	return v, nil
}

// undeleteVolume does nothing to a volume that is not retained.
func (s *State) undeleteVolume(id string, m Meta) {
	v, err := s.editRetained(id)
	if err != nil {
		return
	}
	s.putRetention(v, "", VolumeRetention{}, m)
	s.cancelChange(ChangePurgeVolume, id)
	s.tellUndeleted(ofVolume, id)
	for _, snapshot := range s.VolumeSnapshots(id) {
		s.tellUndeleted(ofSnapshot, snapshot)
	}
}

// undeleteGroup makes a retained group, which must be a copy, visible again.
func (s *State) undeleteGroup(g *Group) {
	if !g.Retained {
		return
	}
	s.count(g.chargedProject(), Usage{Groups: -1})
	g.Retained = false
	s.addGroup(g)
	s.tellUndeleted(ofGroup, g.ID)
}

// tellUndeleted makes billing resume, as for a new record.
func (s *State) tellUndeleted(kind, id string) {
	if s.pendingNotices != nil {
		s.postNotice(s.notice(kind, id), "create.start")
		s.postNotice(s.notice(kind, id), "create.end")
	}
}
