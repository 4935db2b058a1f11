package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// A schedule follows a volume that a transfer or a retype takes out of its selection, and a volume that a rescue
// creates in place of a selected one. None of these is a decision to end the backups, so only an operator ends them.

// followedVolume is a volume that a schedule backs up, whatever its selection is.
type followedVolume struct {
	VolumeID string `cbor:"1,keyasint"`
	Schedule string `cbor:"2,keyasint"`
}

// FollowedSubject returns the subject of a [ChangeUnfollowVolume].
func FollowedSubject(schedule, volume string) string { return tree.ChildKey(volume, schedule) }

func (f followedVolume) key() string { return FollowedSubject(f.Schedule, f.VolumeID) }

func (t *backupScheduleTable) putFollowed(f *followedVolume) { t.followed.Set(f.key(), f) }

// Follows reports whether a schedule has followed a volume through a transfer, a retype or a rescue.
func (s *State) Follows(schedule, volume string) bool {
	if s.followed.Len() == 0 {
		return false
	}
	_, follows := s.followed.Get(FollowedSubject(schedule, volume))
	return follows
}

// passSchedules makes each schedule that selects one volume select its successor too. That is the same volume
// with another owner or type, or the result of a rescue.
func (s *State) passSchedules(from, to *Volume) {
	if !s.has(followsVolumes) {
		return
	}
	for schedule := range s.BackupSchedules() {
		wasSelected := schedule.matches(s, from) || s.Follows(schedule.Name, from.ID)
		if wasSelected && !schedule.matches(s, to) {
			s.putFollowed(&followedVolume{VolumeID: to.ID, Schedule: schedule.Name})
		}
	}
}

// unfollow takes a key of [FollowedSubject].
func (s *State) unfollow(key string) {
	s.followed.Delete(key)
	s.cancelChange(ChangeUnfollowVolume, key)
}

// unfollowAll ends the following of a volume by all schedules.
func (s *State) unfollowAll(volume string) {
	var keys []string
	tree.EachChild(s.followed, volume, func(key string, _ *followedVolume) bool {
		keys = append(keys, key)
		return true
	})
	for _, key := range keys {
		s.unfollow(key)
	}
}

// dropBackupSchedule removes a schedule, so that a later one with its name follows no volume.
func (s *State) dropBackupSchedule(name string) {
	s.backupSchedules.Delete(name)
	for f := range tree.Values(tree.Copy(s.followed)) {
		if f.Schedule == name {
			s.unfollow(f.key())
		}
	}
}

// UnfollowVolume ends a schedule's backups of a volume that it has followed. The existing backups stay.
// The retention lock delays that.
type UnfollowVolume struct {
	Schedule    string `cbor:"1,keyasint"`
	VolumeID    string `cbor:"2,keyasint"`
	RequestedBy string `cbor:"3,keyasint,omitempty"` // for a [DelayedChange]
}

func (c UnfollowVolume) apply(s *State, m Meta) error {
	if !s.Follows(c.Schedule, c.VolumeID) {
		return refuseField(ErrNotFound, VolumeNotFollowed, "volume_id", c.VolumeID, c.Schedule)
	}
	key := FollowedSubject(c.Schedule, c.VolumeID)
	if s.isRetentionLocked() {
		s.delayChange(DelayedChange{Kind: ChangeUnfollowVolume, Subject: key, RequestedBy: c.RequestedBy}, m)
		return nil
	}
	s.unfollow(key)
	return nil
}
