package history

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// volume is a volume or a snapshot. The zero value is one that does not exist.
type volume struct {
	status fsm.VolumeStatus
	size   int64
	grows  int64 // target size of an extension
}

func (v volume) exists() bool { return v.status != "" }

// next completes the pending driver call, with success or with an error.
func (v volume) next() []state {
	switch v.status { //nolint:exhaustive // the clients of a history cause no other call
	case fsm.StatusCreating:
		return []state{volume{status: fsm.StatusAvailable, size: v.size}, volume{status: fsm.StatusError, size: v.size}}
	case fsm.StatusExtending:
		return []state{volume{status: fsm.StatusAvailable, size: v.grows}, volume{status: fsm.StatusErrorExtending, size: v.size}}
	case fsm.StatusDeleting:
		return []state{volume{}, volume{status: fsm.StatusErrorDeleting, size: v.size}}
	}
	return nil
}

func (v volume) accept(r Request, a Answer) (state, bool) {
	switch r.Kind {
	case CreateVolume, CreateSnapshot:
		return volume{status: fsm.StatusCreating, size: r.Size}, !v.exists()
	case DeleteVolume, DeleteSnapshot:
		return volume{status: fsm.StatusDeleting, size: v.size}, v.settled()
	case ExtendVolume:
		return volume{status: fsm.StatusExtending, size: v.size, grows: r.Size}, v.status == fsm.StatusAvailable && r.Size > v.size
	case ReadVolume, ReadSnapshot:
		return v, v.seenAs(a)
	case RequestFailover, AbortFailover, ReadFailover, SetFrozen, AdoptCluster, ReadCluster:
	}
	return v, false
}

// settled reports whether v exists and no driver call is pending for it.
func (v volume) settled() bool {
	return slices.Contains([]fsm.VolumeStatus{fsm.StatusAvailable, fsm.StatusError, fsm.StatusErrorDeleting, fsm.StatusErrorExtending}, v.status)
}

// seenAs reports whether a reader may see v as a describes. A reader sees the status error
// while the cluster is at a site without the volume. The real status returns with the
// site, so error says nothing about the state.
func (v volume) seenAs(a Answer) bool {
	status := fsm.VolumeStatus(a.Status)
	if status == fsm.StatusInUse {
		status = fsm.StatusAvailable // the model ignores attachments
	}
	if a.Size != 0 && a.Size != v.size {
		return false
	}
	return v.exists() && (status == v.status || status == fsm.StatusError && v.settled())
}

func (v volume) refuse(r Request, code fsm.Code) bool {
	creates := r.Kind == CreateVolume || r.Kind == CreateSnapshot
	switch {
	case code == fsm.ErrExists:
		return creates && v.exists()
	case creates:
		return true // its host, volume or cluster may be the reason
	case code == fsm.ErrNotFound:
		return !v.exists()
	case code == fsm.ErrInvalid && r.Kind == ExtendVolume:
		return v.exists() && r.Size <= v.size
	case r.Kind == ReadVolume || r.Kind == ReadSnapshot:
		return false
	}
	return v.exists()
}
