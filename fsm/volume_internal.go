package fsm

import (
	"iter"
	"slices"
	"time"
)

// VolumeRole says why Lockstep keeps a volume of its own. Such a volume has no project, and is in no
// list, bill or count of losses. Drivers see an ordinary volume, so a failover needs no rule for it.
type VolumeRole string

// The roles. The volumes of users have no role.
const (
	RoleCopy    VolumeRole = "copy"    // at the destination of a [Migration]
	RoleCache   VolumeRole = "cache"   // holds an image, see [ImageCache]
	RoleRemains VolumeRole = "remains" // no longer needed; deleted as soon as its site is active

	// RoleRetained marks a deleted volume that is still recoverable. Unlike the others, it keeps its project.
	RoleRetained VolumeRole = "retained"

	// RoleDisk marks a disk that Nova keeps itself, see [InstanceDisk]. Unlike the others, it counts among the losses.
	RoleDisk VolumeRole = "disk"
)

// retryDiscard is the pause after a driver has failed to delete remains.
const retryDiscard = Time(time.Minute / time.Microsecond)

// InternalVolumes yields the volumes that have a role, by id, except [State.RetainedVolumes] and [State.Disks].
func (s *State) InternalVolumes() iter.Seq[Volume] {
	return func(yield func(Volume) bool) {
		s.internal.Scan(func(id string, _ struct{}) bool {
			v, _ := s.Volume(id)
			return yield(v)
		})
	}
}

// usersVolume is like [State.Volume], but does not find internal volumes.
func (s *State) usersVolume(id string) (Volume, bool) {
	v, ok := s.Volume(id)
	return v, ok && v.Role == ""
}

// replaceVolume stores a record whose cluster, name on the storage, owner, type or role has changed.
// The volume has no snapshots, unless its type stays.
func (s *State) replaceVolume(v *Volume, m Meta) {
	old, _ := s.stored(v.ID)
	doubt, _ := s.Doubt(v.ID)
	s.dropResult(&old)
	s.removeVolume(&old)
	v.UpdatedAt = max(v.UpdatedAt, m.At)
	s.addVolume(v)
	s.putDoubt(&doubt)
}

// discard marks an internal volume for deletion. A running operation on it still ends as usual.
func (s *State) discard(id string, m Meta) {
	if v, _, err := s.editVolume(id); err == nil {
		v.Role = RoleRemains
		v.Cached = ""
		v.KeyID = ""
		v.MigrationStatus = ""
		s.putVolume(v, m)
	}
}

// DeleteRemains has a member delete an internal volume that is of no further use.
type DeleteRemains struct {
	ID string `cbor:"1,keyasint"`
}

func (c DeleteRemains) apply(s *State, m Meta) error {
	v, _, err := s.editVolume(c.ID)
	if err != nil || !s.mayDeleteRemains(v) { //mutant:any-volume-deleted-as-remains
		return overtaken()
	}

	v.Role = RoleRemains
	v.Cached = ""
	op := &Operation{Kind: OpDeleteVolume, VolumeID: v.ID, Cluster: v.ClusterName(), Host: s.ownerFor(v, "")}
	s.oweAs(v, StatusDeleting, op, m)
	return nil
}

// mayDeleteRemains reports whether an internal volume is no longer needed, and a member can delete it now.
func (s *State) mayDeleteRemains(v *Volume) bool {
	isUnneeded := v.Role == RoleRemains || v.isFailedCacheEntry()
	if v.busy() || !isUnneeded {
		return false
	}

	cl, _ := s.Cluster(v.ClusterName())
	_, lost := s.lostAt(v)
	if lost || s.serves(&cl) != nil || s.ownerFor(v, "") == "" {
		return false // no member can reach the volume
	}
	return !s.attached(v.ID) && s.refuseHeld("", v.ID) == nil
}

// planRemains returns the next deletion that is due, or nil.
func (s *State) planRemains(now Time) (cmd Command) {
	s.internal.Scan(func(id string, _ struct{}) bool {
		v, _ := s.stored(id)
		justFailed := v.Status == StatusErrorDeleting && now-v.UpdatedAt <= retryDiscard
		if !justFailed && s.mayDeleteRemains(&v) {
			cmd = DeleteRemains{ID: id}
		}
		return cmd == nil
	})
	return cmd
}

// refuseInternalVolumes rejects an export that would leave data on the storage of which Cinder knows nothing.
func (s *State) refuseInternalVolumes() error {
	// A volume that no member can delete must not block the export, unless a migration still uses it.
	left := slices.DeleteFunc(slices.Collect(s.InternalVolumes()), func(v Volume) bool {
		_, lost := s.LostAt(v.ID)
		return v.Role != RoleCopy && (lost || s.ownerFor(&v, "") == "")
	})

	switch {
	case s.disks.Len() > 0:
		return refuse(ErrConflict, ExportOfDisks)
	case slices.ContainsFunc(left, func(v Volume) bool { return v.Role == RoleCache }):
		return refuse(ErrConflict, ExportOfACache)
	case len(left) > 0:
		return refuse(ErrConflict, ExportMigrating, len(left))
	}
	return nil
}
