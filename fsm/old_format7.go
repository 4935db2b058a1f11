package fsm

// refuseLosingPointsInFormat7 protects a history only while it is on hold, or under the retention lock.
func (s *State) refuseLosingPointsInFormat7(volume string) error {
	for _, h := range s.PointHistoriesOf(volume) {
		policy := s.ClusterPoints(h.Cluster).Policy
		isGuarded := policy.Hold || (policy.History > 0 && s.isRetentionLocked())
		for _, p := range h.Points {
			d, covered := p.Disk(volume)
			if _, isStored := s.pointVolume(d); !covered || !isStored || p.Discarded {
				continue
			}
			if p.Kept {
				return refuseField(ErrConflict, VolumeHasKeptWrites, "volume_id", volume, p.ID)
			}
			if isGuarded {
				return refuseField(ErrConflict, VolumeHasHeldPoints, "volume_id", volume, h.Cluster)
			}
		}
	}
	return nil
}
