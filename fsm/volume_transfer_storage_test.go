package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestATransferredVolumeStaysClosedUntilTheStorageHasFollowed(t *testing.T) {
	t.Parallel()
	l := donor(t)
	l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Transfers: true}}, offerOf("old"), takenBy("new"))
	call := fsm.TransferAtStorage{VolumeID: "v"}
	equalList(t, "the plan", l.s.Plan(l.sees()), fsm.Command(call))
	l.do(call)
	l.refused(call, fsm.ErrStale)

	// The call fails, and the volume changes hands again.
	l.do(l.end(l.s.Owed(n1, 1)[0], "the array says no"))
	l.refused(call, fsm.ErrStale)
	l.do(offerOf("new"), takenBy("third"))
	l.s = restored(t, l.s)
	pending, _ := l.s.StorageTransfer("v")
	equal(t, "the project at the storage", pending.ProjectID, "old")
	equal(t, "the refusal", facts(t, l.s.Refuse("v", fsm.UseConnect)).Reason, fsm.VolumeNotTransferred)

	l.do(call)
	l.do(l.end(l.s.Owed(n1, 1)[0], "the array says no"))
	l.now += 60 * second
	l.do(call)
	end := l.end(l.s.Owed(n1, 1)[0], "")
	end.Update.ProviderAuth = "sealed for third"
	l.do(end)
	equal(t, "the credentials", l.vol("v").ProviderAuth, "sealed for third")
	equal(t, "the refusal in the end", l.s.Refuse("v", fsm.UseConnect), nil)
	equal(t, "the problem in the end", l.s.VolumeProblem("v"), nil)
}

func TestAnOperatorEndsATransferThatTheStorageKeepsRefusing(t *testing.T) {
	t.Parallel()
	l := donor(t)
	call := fsm.TransferAtStorage{VolumeID: "v"}
	accept := fsm.AcceptVolume{ID: "v", Causes: []string{"storage_transfer"}, ProjectID: "new"}
	l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Transfers: true}}, offerOf("old"), takenBy("new"), call)
	l.conflict(accept, fsm.VolumeNotBlocked)

	l.failOp()
	l.conflict(fsm.AcceptVolume{ID: "v", Causes: accept.Causes, ProjectID: "old"}, fsm.BlockNotAsShown)
	l.conflict(fsm.AcceptVolume{ID: "v", Causes: []string{"damage"}, ProjectID: "new"}, fsm.BlockNotAsShown)
	l.do(accept)
	equal(t, "the refusal", l.s.Refuse("v", fsm.UseConnect), nil)
	equal(t, "the problem", l.s.VolumeProblem("v"), nil)
	l.now += 60 * second
	l.refused(call, fsm.ErrStale)
}
