package fsm

import (
	"cmp"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// KeyOfLostWrites returns the encryption key of a volume's copy at a former primary, if the volume has had its key
// replaced since. The copy has the key that the volume had when it failed over, which is the first one retired
// afterwards. WrittenAt is the time of the copy's last write, or zero if that is unknown; see [State.departureOfCopy].
func (s *State) KeyOfLostWrites(cluster, site, storageID string, writtenAt Time) (first RetiredKey, found bool) {
	v, _ := s.VolumeStoredAs(storageID)
	for k := range tree.Values(s.retiredKeys) {
		if k.StorageID != storageID || k.Cause != KeyDataReplaced {
			continue
		}
		left := s.departureOfCopy(cluster, cmp.Or(k.Group, v.ReplicaGroup), site, writtenAt)
		if k.retiredAfter(left) && (!found || compareRetirements(k, first) < 0) {
			first = k
			found = true
		}
	}
	return first, found
}

// retiredAfter reports whether the key was retired after a switch. A key from an older log format has no epoch,
// so the timestamps of the two log entries decide.
func (k *RetiredKey) retiredAfter(left departure) bool {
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

	// Go back through the volume's failovers, newest first.
	for f := range s.Failovers(0) {
		coversVolume := f.Cluster == cluster && (f.Group == "" || f.Group == group)
		changedSite := f.SwitchedAt != 0 && !f.Completes && f.From != f.Target
		if !coversVolume || !changedSite {
			continue
		}

		switch {
		case f.From == site:
			left = departure{f.Epoch, f.SwitchedAt}
		case f.Target != site:
			// The volume moved between two other sites.
		case left.epoch <= f.Epoch:
			// The volume returned to the site and is still there, so the copy is from an earlier epoch.
			left.epoch = f.Epoch - 1
		case writtenAt == 0 || writtenAt >= f.SwitchedAt:
			// The volume returned to the site, and the copy is from the stay that began here.
			return left
		}
	}
	return left
}
