package worker

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// imported reports whether records have come from Cinder.
func imported(s *fsm.State) bool { return s.Move().Imported || s.Move().Phase == fsm.MoveChecking }

// checkNames rejects a driver that would look for a volume under the wrong name. Its deletion
// would succeed and leave the data, and its failover would miss them.
func (w *worker) checkNames(has driverhost.Capabilities) error {
	s := w.cfg.State.Applied()
	if has.NameID || !s.HasRenamed() { //mutant:name-id-ignored
		return nil
	}
	for _, v := range w.records.knownVolumes(w.clusterName(s)) {
		if v.StorageID() != v.ID {
			return fmt.Errorf("the storage knows volume %s as %s, since it has migrated: "+
				"use a driver with the capability name_id", v.ID, v.NameID)
		}
	}
	return nil
}
