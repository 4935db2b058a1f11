package history

import "github.com/lockstep-storage/lockstep/fsm"

// in returns the state of an object in a copy of the replicated state, or nil if the copy
// does not have the object.
func (o object) in(s *fsm.State, name string) state {
	switch o {
	case aVolume:
		if v, ok := s.VisibleVolume(name); ok {
			return volumeIn(s, v)
		}
	case aSnapshot:
		if snapshot, ok := s.VisibleSnapshot(name); ok {
			return volume{status: snapshot.Status}
		}
	case aFailover:
		if f, ok := s.Failover(name); ok {
			return failover{phase: f.Phase, claimed: f.ClaimIndex != 0}
		}
	case aCluster:
		if cl, ok := s.Cluster(name); ok {
			f, _ := s.Failover(cl.Failover)
			return cluster{
				epoch: cl.Epoch, active: cl.ActiveBackendID, frozen: cl.Frozen, held: cl.Held,
				failover: cl.Failover, target: f.Target, phase: f.Phase,
			}
		}
	}
	return nil
}

// volumeIn returns the state of a volume with the operation that a member owes on it.
func volumeIn(s *fsm.State, v fsm.Volume) state {
	is := volume{status: v.Status, size: v.Size}
	if v.Status == fsm.StatusError && v.PreviousStatus != "" {
		is.status = v.PreviousStatus // it is out of reach, and may come back
	}
	for svc := range s.Services() {
		for _, op := range s.Owed(svc.Host, 1<<20) {
			if op.VolumeID == v.ID && op.Size > 0 {
				is.grows = op.Size
			}
		}
	}
	return is
}
