package worker

import (
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Switched is a [driverhost.Stray] that the log cannot explain.
type Switched struct {
	driverhost.Stray

	VolumeID string
	Site     string // where it should be open
}

// switchedOf judges the strays that a driver has reported after it was told an epoch. During a
// failover and after one with an unknown outcome, any site may be open.
func (ms *measurementStore) switchedOf(s *fsm.State, strays []driverhost.Stray, told uint64) (all []Switched) {
	cl, _ := s.Cluster(ms.clusterName(s))
	_, busy := s.Unfinished(cl.Name)
	if len(strays) == 0 || busy || cl.Held || told != cl.Epoch || cl.Survey.AskedIn != 0 {
		return nil
	}
	old := slices.Collect(s.OldSites(cl.Name))
	for _, stray := range strays {
		v, _ := s.VolumeStoredAs(stray.StorageID)
		returned := stray.Twice && slices.ContainsFunc(old, func(o fsm.OldSite) bool {
			return o.BackendID == stray.OpenAt
		})
		if v.ClusterName() == cl.Name && v.Follows() && s.Drillable(v.ID) && !returned {
			all = append(all, Switched{Stray: stray, VolumeID: v.ID, Site: v.Site})
		}
	}
	return all
}

// refuseSwitched returns an error for a volume that was last seen on the wrong side.
func (ms *measurementStore) refuseSwitched(volume string) error {
	v, _ := ms.cfg.State.Applied().Volume(volume)
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if slices.ContainsFunc(ms.switched, func(s Switched) bool { return s.VolumeID == volume && s.Site == v.Site }) {
		return fsm.RefuseSwitched(volume)
	}
	return nil
}
