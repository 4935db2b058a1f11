package driverhost

import (
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// imported reports whether records have come from Cinder.
func imported(s *fsm.State) bool { return s.Move().Imported || s.Move().Phase == fsm.MoveChecking }

// sharedCluster returns the cluster as the driver must see it, which is empty if no other member opens
// the driver. An import puts every backend into a cluster, even if its driver is exclusive.
func (w *worker) sharedCluster(s *fsm.State) string {
	isSoleMember := imported(s) && len(slices.Collect(s.Members(w.clusterName(s)))) == 1
	if isSoleMember || w.roleIn(s) == fsm.RoleActive {
		return ""
	}
	return w.svc.Cluster
}

// checkNames rejects a driver that would look for a volume under the wrong name. Its deletion
// would succeed and leave the data, and its failover would miss them.
func (w *worker) checkNames(has Capabilities) error {
	s := w.cfg.State.Applied()
	if has.NameID || !s.HasRenamed() { //mutant:name-id-ignored
		return nil
	}
	for _, v := range w.knownVolumes(w.clusterName(s)) {
		if v.StorageID() != v.ID {
			return fmt.Errorf("the storage knows volume %s as %s, since it has migrated: use a driver with the capability name_id", v.ID, v.NameID)
		}
	}
	return nil
}
