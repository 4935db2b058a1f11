package fsm

import (
	"cmp"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// KeyOfLostWrites returns the key of a copy at a former primary, if its volume has lost that key since. That is
// the key which the volume had when it left the site, however long a guest has written to the copy afterwards.
// WrittenAt is the copy's last write, or zero if that is unknown; see [State.departureOfCopy].
func (s *State) KeyOfLostWrites(cluster, site, storageID string, writtenAt Time) (first RetiredKey, found bool) {
	v, _ := s.VolumeStoredAs(storageID)
	for k := range tree.Values(s.retiredKeys) {
		if k.StorageID != storageID || k.Cause != KeyDataReplaced {
			continue
		}
		left := s.departureOfCopy(cluster, cmp.Or(k.Group, v.ReplicaGroup), site, writtenAt)
		if k.follows(left) && (!found || compareRetirements(k, first) < 0) {
			first = k
			found = true
		}
	}
	return first, found
}

// follows reports whether the key was retired after a switch. Only for a key of an older format do the times of
// the two log entries decide.
func (k *RetiredKey) follows(left departure) bool {
	if k.Epoch == 0 {
		return k.At >= left.at
	}
	return k.Epoch >= left.epoch
}

// departure is the switch by which a volume has left a site.
type departure struct {
	epoch uint64
	at    Time
}

// departureOfCopy returns the switch that has left a copy of a volume at a site. The volume is in a cluster, and
// may be in a replica group.
//
// The log alone decides, unless the volume has left the site several times. No driver knows which of those
// failovers a copy is from. A copy whose last write precedes the volume's return to the site is then taken
// for one of the earlier stay.
func (s *State) departureOfCopy(cluster, group, site string, writtenAt Time) departure {
	cl, _ := s.Cluster(cluster)
	left := departure{cl.SiteEpoch, cl.SwitchedAt} // an adoption has no record of a failover
	for f := range s.Failovers(0) {
		movedVolume := f.Cluster == cluster && (f.Group == "" || f.Group == group)
		switch {
		case !movedVolume, f.SwitchedAt == 0, f.Completes, f.From == f.Target:
		case f.From == site:
			left = departure{f.Epoch, f.SwitchedAt}
		case f.Target != site:
		case left.epoch <= f.Epoch: // the volume has stayed since this return, so it had left before
			left.epoch = f.Epoch - 1
		case writtenAt == 0 || writtenAt >= f.SwitchedAt:
			return left
		}
	}
	return left
}
