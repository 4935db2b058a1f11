package fsm_test

import (
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func sickIsPending() fsm.VolumeResult {
	return fsm.VolumeResult{VolumeID: "sick", Failed: true, PendingAt: "site-b", ReplicationExtendedStatus: "no answer"}
}

// promotesWith takes a requested failover to its end.
func (l *log) promotesWith(id string, old fsm.OldSiteState, results ...fsm.VolumeResult) {
	l.tb.Helper()
	l.drain(id)
	l.assign(id, n1)
	l.claim(id)
	if len(results) > 0 {
		l.stage(id, results...)
	}
	done := l.completed(id, uint64(len(results)))
	done.OldSite = old
	l.do(done)
	l.tell()
	l.do(fsm.FinishFailover{Failover: id, Attempt: 1, Term: l.term})
	l.settle()
}

// withPending returns a log in which "v1" has failed over to site-b, and "sick" is pending.
func withPending(t *testing.T) *log {
	t.Helper()
	l := newDeployment(t)
	l.volume("v1", true)
	l.volume("sick", true)
	l.ask("f1", "site-b")
	l.promotesWith("f1", fsm.OldSiteClosed, sickIsPending())
	return l
}

func (l *log) pendingIs(want string) {
	l.tb.Helper()
	var got []string
	for _, v := range l.s.PendingVolumes(dev) {
		got = append(got, v.ID+" at "+v.PendingAt)
	}
	equal(l.tb, "pending", fmt.Sprint(got), want)
}

func TestCompletionPromotesOnlyPendingVolumes(t *testing.T) {
	t.Parallel()
	l := withPending(t)
	equal(t, "the volume", l.at("sick"), "error at default")
	equal(t, "its problem", l.s.VolumeProblem("sick").Reason, fsm.VolumePending)
	l.do(fsm.SetClusterDisabled{Cluster: dev})
	l.s = restored(t, l.s)
	before := l.cluster(dev)

	l.ask("f2", "site-b")
	f := l.failover("f2")
	equal(t, "promoted", fmt.Sprint(l.s.Promotes(&f, new(l.vol("v1"))), l.s.Promotes(&f, new(l.vol("sick")))), "false true")
	l.promotesWith("f2", fsm.OldSiteClosed, sickIsPending())
	l.pendingIs("[sick at site-b]")

	l.ask("f3", "site-b")
	l.promotesWith("f3", fsm.OldSiteClosed)
	l.pendingIs("[]")
	equal(t, "the volume", l.at("sick")+l.vol("sick").ReplicationExtendedStatus, "available at site-b")
	after := l.cluster(dev)
	equal(t, "the epoch on which connections depend", after.SiteEpoch, before.SiteEpoch)
	equal(t, "the cluster", fmt.Sprint(after.Disabled, after.ReplicationStatus), fmt.Sprint(false, before.ReplicationStatus))

	l.ask("f4", "site-b")
	equal(t, "a further request", l.failover("f4").Phase, fsm.Done)
}

func TestG17_CompletionEndsTheConsentToResync(t *testing.T) {
	t.Parallel()
	l := withPending(t)
	l.do(fsm.ReprotectSite{Cluster: dev})
	l.ask("f2", "site-b")
	l.promotesWith("f2", fsm.OldSiteClosed, sickIsPending())
	equal(t, "after nothing was promoted", l.old(), fsm.OldSiteResyncing)
	l.ask("f3", "site-b")
	l.promotesWith("f3", fsm.OldSiteClosed)
	equal(t, "after the promotion", l.old(), fsm.OldSiteClosed)
}

func TestCompletionDoesNotDeclareAnOpenSiteClosed(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("sick", true)
	l.ask("f1", "site-b")
	l.promotesWith("f1", fsm.OldSiteUnreachable, sickIsPending())
	l.ask("f2", "site-b")
	l.promotesWith("f2", fsm.OldSiteClosed)
	equal(t, "old site", l.old(), fsm.OldSiteUnreachable)
}

func TestG22_LateCompletionDoesNotUndoAFailback(t *testing.T) {
	t.Parallel()
	l := withPending(t)
	l.failsOver("back", "default")
	equal(t, "after the failback", l.at("sick"), "available at default")
	l.pendingIs("[]")
	l.refused(fsm.RequestFailover{ID: "late", Cluster: dev, Target: "site-b", Mode: fsm.Forced, OnlyCompletes: true}, fsm.ErrStale)
}

func TestG17_PendingVolumeIsPromotedAtNoThirdSite(t *testing.T) {
	t.Parallel()
	l := withPending(t)
	l.failsOver("f2", "site-c", fsm.VolumeResult{VolumeID: "sick"})
	l.pendingIs("[]")
	l.failsOver("f3", "site-b", fsm.VolumeResult{VolumeID: "sick"})
	equal(t, "the volume", l.at("sick"), "error at default")
}

func TestCompletionWithAnUnknownOutcomeHoldsNoOtherVolume(t *testing.T) {
	t.Parallel()
	l := withPending(t)
	before := l.cluster(dev)
	l.claimed("f2", "site-b")
	claim := l.failover("f2").ClaimIndex
	l.do(l.ended("f2"))
	l.do(l.giveUp("f2"))
	after := l.cluster(dev)
	if after.Held || after.Epoch != before.Epoch+1 || after.Claim <= claim || after.ReplicationStatus != before.ReplicationStatus {
		t.Errorf("got %+v, want that it serves with a token above claim %d", after, claim)
	}
	l.tell()
	l.pendingIs("[sick at site-b]")
	l.ask("f3", "site-b")
	l.promotesWith("f3", fsm.OldSiteClosed)
	equal(t, "the volume", l.at("sick"), "available at site-b")
}

func TestGroupHasItsOwnCompletion(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.replicationGroup("g1", "v1", "sick")
	l.do(askGroup("f1", "g1", "site-b"))
	l.promotesWith("f1", "", sickIsPending())
	equal(t, "the problem", l.s.VolumeProblem("sick").Reason, fsm.GroupedVolumePending)
	before := l.g1().Switch
	l.do(askGroup("f2", "g1", "site-b"))
	l.promotesWith("f2", fsm.OldSiteClosed)
	equal(t, "the volume", l.at("sick"), "available at site-b")
	equal(t, "the site of the group", l.g1().Switch, before)
	equal(t, "the site of the cluster", l.old(), "")
}

func TestCompletionRecoversServersWithTheFenceOfItsFailover(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("sick", true)
	l.do(fsm.AnnounceSteps{Host: n1, Offer: fullOffer}, withServers("f1", "site-b", fsm.Forced))
	l.promotesWith("f1", fsm.OldSiteUnreachable, sickIsPending())
	l.refused(withServers("early", "site-b", fsm.Forced), fsm.ErrConflict)
	l.runsStep("power")
	l.runsStep("list", fsm.RunServer{ID: "a", State: fsm.ServerBlocked})
	l.runsStep("dns")
	l.runsStep("move")
	l.runIs(fsm.RunStopped, stepIn("move", fsm.StepFailed))

	l.do(withServers("f2", "site-b", fsm.Forced))
	l.assignSteps()
	l.runIs(fsm.RunRunning, stepIn("failover", fsm.StepRunning))
	l.promotesWith("f2", fsm.OldSiteUnreachable)
	l.runsStep("list", fsm.RunServer{ID: "a", State: fsm.ServerWaiting})
	l.runsStep("move", fsm.RunServer{ID: "a", State: fsm.ServerFollowed})
	l.runIs(fsm.RunDone) // without a hook
	equal(t, "the fenced hosts", fmt.Sprint(l.lastRun().Fenced), "[by-power]")
}
