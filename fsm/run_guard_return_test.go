package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG24_AHostStaysFencedWhileItsComputeServiceStarts(t *testing.T) {
	t.Parallel()
	l, task := fencingPolicy(t)
	start := fsm.StartCompute{Host: "c1"}
	l.do(fsm.RevokeGuards{Task: task})
	equal(t, "fenced before the wait", l.s.HasFenceSucceeded("c1"), false)
	l.do(fsm.EndStep{Task: task, Fenced: []string{"c1"}})
	equal(t, "fenced after the wait", l.s.HasFenceSucceeded("c1"), true)
	equal(t, "the refusal", l.refusal(start, fsm.ErrConflict).Reason, fsm.GuardFenceInUse)

	l.do(fsm.CancelRun{ID: task.Run}, l.guardReport("c1"), start)
	g, _ := l.s.Guard("c1")
	equal(t, "the order", g.Mode == fsm.GuardFenced && g.StartsCompute && !g.Confirmed, true)
	equal(t, "counts as lost", l.s.HasFenceSucceeded("c1"), false)

	// Another fence stops nova-compute again.
	l.do(fsm.RequestFailover{ID: "again", Cluster: dev, Target: "site-b", Mode: fsm.Forced})
	l.do(fsm.RevokeGuards{Task: l.claimStep(fsm.GuardFence)})
	again, _ := l.s.Guard("c1")
	equal(t, "the next order", !again.StartsCompute && again.Version > g.Version, true)
}

func TestG24_TheDisksOfAnInstanceAreExemptOnlyUntilTheyAreRecorded(t *testing.T) {
	t.Parallel()
	l := guardedSite(t)
	l.putsDiskOn("c1", "db")
	l.do(fsm.RecordUnselected{Host: n1, ComputeHost: "c1", Instances: []string{"web", "db"}})
	l.guardsDisks("c1")
	g, _ := l.s.Guard("c1")
	equalList(t, "exempt", g.Exempt, fsm.ExemptDisks("web"))
	l.writersAre(fsm.WriterHost{Host: "c1"})

	l.putsDiskOn("c1", "web")
	for range 2 { // one report gives the new order, and the next confirms it
		l.writersAre(fsm.WriterHost{Host: "c1", Gap: fsm.GapExemptVolume})
		l.do(l.diskReport("c1"))
	}
	l.writersAre(fsm.WriterHost{Host: "c1"})
}

func TestG24_AGuestMayResumeAfterItsVolumeWasRetyped(t *testing.T) {
	t.Parallel()
	l := guardedSite(t)
	replicated := []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "on", Name: "on", ExtraSpecs: replicated}},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "off", Name: "off"}})
	l.volume("retyped", false)
	l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "retyped", Instance: "db"}},
		fsm.UpdateAttachment{ID: "a", HostName: "c1"}, fsm.UpdateAttachment{ID: "a", Complete: true})

	for _, name := range []string{"on", "off", "on"} {
		l.done(fsm.RetypeVolume{ID: "retyped", Type: name, Host: n1})
		equal(t, "may resume with the type "+name, l.s.MayUseVolume("c1", "db", "retyped"), true)
	}
	l.failsOver("f", "site-b")
	equal(t, "may resume after a failover", l.s.MayUseVolume("c1", "db", "retyped"), false)
}
