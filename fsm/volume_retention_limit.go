package fsm

import (
	"cmp"
	"slices"
)

// With [RetentionPolicy].WithinQuota, the retained volumes of a project take no more gigabytes than its
// quota allows for live ones. A deletion that exceeds this limit purges the most recently created volumes,
// and never one that was created before the deleted volume. So neither a pipeline's scratch volumes nor an
// attacker's can displace a long-lived volume. Volumes with protected points do not count, because only an operator
// may purge them.

// limitRetained applies the limit after some volumes have been retained.
func (s *State) limitRetained(deleted []string, m Meta) {
	if !s.RetentionPolicy().WithinQuota {
		return
	}
	var volumes []Volume
	for _, id := range deleted {
		v, _ := s.stored(id)
		volumes = append(volumes, v)
	}
	slices.SortFunc(volumes, func(a, b Volume) int { return cmp.Compare(a.Index, b.Index) })

	// The oldest deleted volume of each quota stands for the others.
	checked := map[string]bool{}
	for _, v := range volumes {
		for _, volumeType := range []string{v.VolumeType, ""} {
			if quota := typeKey(v.ProjectID, volumeType); !checked[quota] {
				checked[quota] = true
				s.purgeBeyondQuota(&v, volumeType, m)
			}
		}
	}
}

// purgeBeyondQuota applies the quota of one volume type, or the total quota if the type is empty.
func (s *State) purgeBeyondQuota(deleted *Volume, volumeType string, m Meta) {
	resource := ResourceGigabytes
	if volumeType != "" {
		resource += "_" + volumeType
	}
	limit := s.Limit(deleted.ProjectID, resource)
	if limit < 0 {
		return
	}

	retained := slices.DeleteFunc(s.RetainedVolumesOf(deleted.ProjectID), func(v Volume) bool {
		isOtherType := volumeType != "" && v.VolumeType != volumeType
		return isOtherType || v.busy() || s.hasExpired(&v, m.At) || s.HasProtectedPoints(v.ID)
	})
	var total int64
	for _, v := range retained {
		total += s.sizeWithSnapshots(&v)
	}
	for _, v := range slices.Backward(retained) {
		if total <= limit || v.Index < deleted.Index { //mutant:scratch-volume-displaces-an-older-one
			return
		}
		if v.Retention.ExpiresAt != 0 { // otherwise only an operator purges it early
			total -= s.sizeWithSnapshots(&v)
			s.purgeEarly(v.ID, m)
		}
	}
}

// purgeEarly respects the retention lock, because an administrator can lower a quota or fill a pool. Volumes that are
// younger than the lock's delay are exempt, or the lock would lift the limit.
func (s *State) purgeEarly(id string, m Meta) {
	v, _, _ := s.editVolume(id)
	if s.isRetentionLocked() && m.At.Sub(v.CreatedAt) > s.RetentionPolicy().Lock { //mutant:quota-bypasses-the-lock
		s.delayChange(DelayedChange{Kind: ChangePurgeVolume, Subject: id}, m)
		return
	}
	s.addOwnerNote(noteAbout(v, NotePurgedEarly), m)
	s.setExpiry(v, m.At, m)
}

// RetainedVolumesOf returns the retained volumes of a project, in the order of their creation.
func (s *State) RetainedVolumesOf(project string) (retained []Volume) {
	if s.volumes.Len() == 0 {
		return nil
	}
	s.indexes[ByProject].Ascend(listed{text: project}, func(entry listed) bool {
		if CompareText(entry.text, project) != 0 {
			return false
		}
		if id, _ := s.volumeOrder.Get(entry.index); entry.text == project && s.isRetained(id) {
			v, _ := s.stored(id)
			retained = append(retained, v)
		}
		return true
	})
	return retained
}

// sizeWithSnapshots returns the gigabytes that a volume and its snapshots would count for a quota.
func (s *State) sizeWithSnapshots(v *Volume) (gigabytes int64) {
	s.eachUse(v, func(_ string, u Usage) { gigabytes += u.Gigabytes })
	return gigabytes
}
