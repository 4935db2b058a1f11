package fsm

import "iter"

// This file says what happened before or after a failover. The log order decides, because the timestamps
// of two entries may come from different clocks.

// VolumesSinceSwitch yields the volumes of all clusters that were created since a cluster's last switch, the
// newest first.
func (s *State) VolumesSinceSwitch(cluster string) iter.Seq[Volume] {
	cl, _ := s.Cluster(cluster)
	isOlder := func(v *Volume) bool { return v.CreatedAt < cl.SwitchedAt } // after an adoption, only the time is known
	if f, recorded := s.switchOf(cluster, cl.SiteEpoch); recorded {
		isOlder = func(v *Volume) bool { return s.CreatedBefore(v, f) }
	}
	return func(yield func(Volume) bool) {
		for v := range s.Volumes(0) {
			if isOlder(&v) || !yield(v) {
				return
			}
		}
	}
}

// CreatedBefore reports whether a volume existed when a failover claimed its promotion.
func (s *State) CreatedBefore(v *Volume, f *Failover) bool {
	return s.createdIn(v.Index) < f.ClaimIndex
}

// OwnedWhenLeft reports whether a transfer is known to precede the last failover that took a volume of a
// cluster and a replica group from a site. Otherwise, the site's copy of the volume may have the data of an earlier owner.
func (s *State) OwnedWhenLeft(transfer Owner, cluster, group, site string) bool {
	for f := range s.Failovers(0) {
		movedVolume := f.Cluster == cluster && (f.Group == "" || f.Group == group)
		if movedVolume && f.From == site && f.Target != site && f.SwitchedAt != 0 {
			return transfer.Index != 0 && transfer.Index < f.ClaimIndex //mutant:lost-writes-of-an-earlier-owner
		}
	}
	return false
}
