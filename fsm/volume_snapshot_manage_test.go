package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestSnapshotAdoptionTakesAndDeletesNoForeignData(t *testing.T) {
	t.Parallel()
	manage := func(id, reference string) fsm.Command {
		return fsm.ManageSnapshot{Snapshot: fsm.Snapshot{ID: id, VolumeID: "v", ProjectID: "p", Reference: reference}}
	}
	l := newDeployment(t)
	l.snapshots()
	l.conflict(manage("m", "_snapshot-s"), fsm.SnapshotManaged)
	l.do(manage("m", "nightly"))
	l.conflict(manage("twin", "nightly"), fsm.SnapshotManaged)
	l.conflict(fsm.DeleteSnapshot{ID: "m", Force: true}, fsm.VolumeStatusInvalid)
	l.conflict(fsm.UpdateSnapshotStatus{ID: "m", Status: fsm.StatusAvailable}, fsm.VolumeStatusBusy)
	overQuota := l.end(l.s.Owed(n1, 1)[0], "")
	overQuota.Size = 1001
	l.do(overQuota)
	l.conflict(fsm.DeleteVolume{ID: "v", Cascade: true, Others: true}, fsm.SnapshotNotAdopted)
	l.do(fsm.DeleteSnapshot{ID: "m"})
	equal(t, "deletion of a failed adoption", l.s.Owed(n1, 1)[0].Kind, fsm.OpUnmanageSnapshot)
	l.finishOps(n1)
	l.done(manage("m", "nightly"), fsm.ResetSnapshot{ID: "m", Status: fsm.StatusCreating})
	l.do(fsm.DeleteSnapshot{ID: "m", Force: true})
	equal(t, "deletion of an adopted snapshot", l.s.Owed(n1, 1)[0].Kind, fsm.OpDeleteSnapshot)
}
