package fsm_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// connected returns a deployment in which a server has given its connector for volume v, and the
// answer of a driver for it.
func connected(t *testing.T) (*log, fsm.KeepExport) {
	t.Helper()
	l := newDeployment(t)
	l.volume("v", true)
	l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "v"}}, fsm.UpdateAttachment{ID: "a", Connector: "{1}"})
	return l, fsm.KeepExport{
		Host: n1, Epoch: l.cluster(dev).Epoch, VolumeID: "v", Update: fsm.VolumeUpdate{ProviderAuth: "k.auth"},
		AttachmentID: "a", Connector: "{1}", Info: "k.info", Initiator: "iqn", InitiatorData: "k.chap",
	}
}

func (l *log) exported() bool {
	a, _ := l.s.Attachment("a")
	_, ok := l.s.Exported(&a)
	return ok
}

func TestExportHoldsForOneConnectorAndOneSite(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		then  func(*log)
		holds bool
	}{
		"the same connector": {func(l *log) { l.do(fsm.UpdateAttachment{ID: "a", Connector: "{1}"}) }, true},
		"a snapshot":         {func(l *log) { l.s = restored(l.tb, l.s) }, true},
		"another connector":  {func(l *log) { l.do(fsm.UpdateAttachment{ID: "a", Connector: "{2}"}) }, false},
		"a failover":         {func(l *log) { l.failsOver("f", "site-b") }, false},
	} {
		l, keep := connected(t)
		l.do(keep)
		c.then(l)
		equal(t, "kept after "+name, l.exported(), c.holds)
	}
}

func TestLateExport(t *testing.T) {
	t.Parallel()
	l, keep := connected(t)
	l.do(fsm.UpdateAttachment{ID: "a", Connector: "{2}"}, keep)
	equal(t, "info for the earlier connector is kept", l.exported(), false)
	equal(t, "secrets", fmt.Sprint(slices.Collect(restored(t, l.s).Sealed())), "[k.auth k.chap]")
	l.failsOver("f", "site-b")
	l.refused(keep, fsm.ErrStale)
}

// The storage has the newest passwords, whatever a backup says.
func TestRestoreKeepsCredentials(t *testing.T) {
	t.Parallel()
	l, keep := connected(t)
	l.do(keep)
	saved := backup(t, l.s)
	keep.Update.ProviderAuth, keep.InitiatorData = "k.auth2", "k.chap2"
	l.do(keep)
	l.do(l.upload(saved))
	equal(t, "secrets", fmt.Sprint(slices.Collect(l.s.Sealed())), "[k.auth2 k.chap2]")
}

func TestUntriedOperation(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: n1}})
	op := l.s.Owed(n1, 1)[0]
	equal(t, "for a driver that is older", l.s.Untried(op, l.index-1), true)
	equal(t, "for a driver that has opened since", l.s.Untried(op, l.index), false)
	l.do(fsm.MoveOperations{From: n1, To: n2, Term: l.term})
	equal(t, "for another member", l.s.Untried(l.s.Owed(n2, 1)[0], 0), false)
}
