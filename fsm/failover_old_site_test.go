package fsm_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// leavesSite runs a forced failover of dev from the primary to site-b. The executor,
// node1, finds the primary in the given state.
func (l *log) leavesSite(state fsm.OldSiteState) {
	l.tb.Helper()
	l.claimed("f1", "site-b")
	done := l.completed("f1", 0)
	done.OldSite = state
	l.do(done)
	l.tell()
	l.do(fsm.FinishFailover{Failover: "f1", Attempt: 1, Term: l.term})
}

// old returns the state of the primary as an old site of dev, or "" if no failover has left it.
func (l *log) old() fsm.OldSiteState {
	for old := range l.s.OldSites(dev) {
		if old.BackendID == "default" {
			return old.State
		}
	}
	return ""
}

// closes returns the report that node1 has closed the primary.
func (l *log) closes() fsm.SiteClosed {
	return fsm.SiteClosed{Host: n1, BackendID: "default", Epoch: l.cluster(dev).Epoch}
}

// resyncs returns node1's report on the resync that was requested last.
func (l *log) resyncs(remaining uint64) fsm.SiteResynced {
	cmd := fsm.SiteResynced{Host: n1, BackendID: "default", Epoch: l.cluster(dev).Epoch, Remaining: remaining}
	for old := range l.s.OldSites(dev) {
		cmd.AskedIn = old.AskedIn
	}
	return cmd
}

func planned(target string) fsm.RequestFailover {
	return fsm.RequestFailover{ID: "planned", Cluster: dev, Target: target, Mode: fsm.Planned}
}

// An old site is closed, resynchronised at an operator's request, and then a target like
// any other.
func TestOldSiteIsClosedThenResynchronisedOnRequest(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.leavesSite(fsm.OldSiteUnreachable)
	equal(t, "after the failover", l.old(), fsm.OldSiteUnreachable)
	equal(t, "work of the executor", len(l.s.OwedSites(n1)), 1)
	equal(t, "work of another member", len(l.s.OwedSites(n2)), 0)
	l.refused(fsm.ReprotectSite{Cluster: dev}, fsm.ErrConflict)

	l.do(l.closes())
	equal(t, "after the closing", l.old(), fsm.OldSiteClosed)
	equal(t, "work before an operator asks", len(l.s.OwedSites(n1)), 0)
	l.refused(l.resyncs(0), fsm.ErrStale)

	l.do(fsm.ReprotectSite{Cluster: dev, AskedBy: "op"})
	asked := l.s.OwedSites(n1)
	l.do(fsm.ReprotectSite{Cluster: dev}) // changes nothing
	equal(t, "work after a repeated request", slices.Equal(l.s.OwedSites(n1), asked), true)
	l.do(l.resyncs(3))
	equal(t, "during the resync", l.old(), fsm.OldSiteResyncing)
	l.refused(planned("default"), fsm.ErrConflict)
	l.do(l.resyncs(0))
	equal(t, "after the resync", l.old(), "")
	l.do(planned("default"))
}

// The executor says which state the old site is in. A storage that closes and
// resynchronises its sites by itself has no old sites.
func TestSwitchRecordsTheOldSite(t *testing.T) {
	t.Parallel()
	for said, want := range map[fsm.OldSiteState]fsm.OldSiteState{
		"": "", fsm.OldSiteProtected: "", fsm.OldSiteClosed: fsm.OldSiteClosed, fsm.OldSiteOpen: fsm.OldSiteOpen,
		fsm.OldSiteUnreachable: fsm.OldSiteUnreachable, "new in a later release": fsm.OldSiteUnreachable,
	} {
		l := newDeployment(t)
		l.leavesSite(said)
		equal(t, "the old site after "+string(said), l.old(), want)
	}
}

// A report of an older epoch is void: the site may have been the active one since.
func TestReportOnAnOldSiteIsVoidAfterASwitch(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.leavesSite(fsm.OldSiteUnreachable)
	late := l.closes()
	for _, target := range []string{"default", "site-c"} {
		l.claimed("to "+target, target)
		done := l.completed("to "+target, 0)
		done.OldSite = fsm.OldSiteOpen
		l.do(done)
	}
	l.refused(late, fsm.ErrStale)
	equal(t, "the old site", l.old(), fsm.OldSiteOpen)
}

// A planned failover would lose data at a site that does not follow. A forced one is
// possible, and the site is then the active one.
func TestFailoverToAnOldSite(t *testing.T) {
	t.Parallel()
	for _, state := range []fsm.OldSiteState{fsm.OldSiteUnreachable, fsm.OldSiteOpen, fsm.OldSiteClosed, fsm.OldSiteResyncing, fsm.OldSiteForgotten} {
		l := newDeployment(t)
		l.replicationGroup("g1", "v1")
		if then := map[fsm.OldSiteState]fsm.Command{
			fsm.OldSiteResyncing: fsm.ReprotectSite{Cluster: dev}, fsm.OldSiteForgotten: fsm.ForgetSite{Cluster: dev, BackendID: "default"},
		}[state]; then != nil {
			l.leavesSite(fsm.OldSiteClosed)
			l.do(then)
		} else {
			l.leavesSite(state)
		}
		equal(t, "the old site before", l.old(), state)
		refusal := l.refusal(planned("default"), fsm.ErrConflict)
		equal(t, "refused field", refusal.Field, "backend_id")
		for _, part := range []string{`site "default"`, string(state), "lockstep "} {
			if said := explain.Refusal(refusal); !strings.Contains(said, part) {
				t.Errorf("%q does not contain %q", said, part)
			}
		}
		l.refused(askGroup("group", "g1", "default"), fsm.ErrConflict)
		l.failsOver("back", "default")
		equal(t, "the old site", l.old(), "")
	}
}

// A forced failover to a third site ends a resync: the old site may have data of the lost
// one, which the operator did not agree to discard. A planned one loses no data.
func TestForcedFailoverEndsAResync(t *testing.T) {
	t.Parallel()
	for mode, want := range map[fsm.Mode]fsm.OldSiteState{fsm.Forced: fsm.OldSiteClosed, fsm.Planned: fsm.OldSiteResyncing} {
		l := newDeployment(t)
		l.leavesSite(fsm.OldSiteClosed)
		l.do(fsm.ReprotectSite{Cluster: dev})
		l.do(l.resyncs(3), fsm.RequestFailover{ID: "next", Cluster: dev, Target: "site-c", Mode: mode})
		l.drain("next")
		l.assign("next", n1)
		l.claim("next")
		done := l.completed("next", 0)
		done.OldSite = fsm.OldSiteProtected
		l.do(done)
		equal(t, "the site after a failover that was "+string(mode), l.old(), want)
	}
}

// If an old site accepts writes again, it is closed again by the member that found it so.
// What the operator asked for is void, because the site may have new data.
func TestOldSiteThatOpensAgain(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	inUse := fsm.ReportSites{Host: n2, More: true, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", InUse: true}}}
	l.do(inUse)
	l.leavesSite(fsm.OldSiteUnreachable)
	for _, before := range []fsm.Command{l.closes(), fsm.ReprotectSite{Cluster: dev}} {
		equal(t, "the state shows that the site is open", l.s.SitesCurrent(inUse), false)
		l.do(before)
	}
	l.do(inUse)
	equal(t, "the old site", l.old(), fsm.OldSiteOpen)
	equal(t, "work of the member that found it", len(l.s.OwedSites(n2)), 1)
	for old := range l.s.OldSites(dev) {
		equal(t, "request", old.AskedIn, 0)
	}
}

// The work moves with everything else that a lost member owes.
func TestWorkAtAnOldSiteMoves(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.leavesSite(fsm.OldSiteUnreachable)
	o := l.sees()
	o.Live[n1], o.LeaseExpired[n1] = false, true
	l.do(l.s.Plan(o)...)
	equal(t, "work of the lost member", len(l.s.OwedSites(n1)), 0)
	equal(t, "work of the next member", len(l.s.OwedSites(n2)), 1)
	l.refused(l.closes(), fsm.ErrStale)
}

// If a member keeps failing at an old site, another one tries. If the site is open, that is
// the member that finds it so, because it reaches the site.
func TestWorkAtAnOldSiteThatFailsMovesOn(t *testing.T) {
	t.Parallel()
	fails := func(l *log, host string) fsm.SiteFailed {
		return fsm.SiteFailed{Host: host, BackendID: "default", Epoch: l.cluster(dev).Epoch, Error: "no route"}
	}
	shown := func(l *log) (found fsm.OldSite) {
		for old := range l.s.OldSites(dev) {
			found = old
		}
		return found
	}
	l := newDeployment(t)
	l.leavesSite(fsm.OldSiteUnreachable)
	l.refused(fails(l, n1), fsm.ErrStale) // every member looks for a lost site anyway
	inUse := fsm.ReportSites{Host: n1, More: true, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", InUse: true}}}
	l.do(inUse, fails(l, n1))
	equal(t, "the open site", shown(l).State, fsm.OldSiteUnreachable)
	equal(t, "what people see", shown(l).Note, "no route")
	equal(t, "the next member", shown(l).Owner, n2)
	inUse.Host = n3
	equal(t, "the state shows that the site is open", l.s.SitesCurrent(inUse), false)
	l.do(inUse)
	equal(t, "the member that found it", shown(l).Owner, n3)

	l.do(fsm.SiteClosed{Host: n3, BackendID: "default", Epoch: l.cluster(dev).Epoch}, fsm.ReprotectSite{Cluster: dev})
	l.do(fails(l, n3))
	equal(t, "the resync", shown(l).State, fsm.OldSiteResyncing)
	equal(t, "the first member in turn", shown(l).Owner, n1)
	l.do(fsm.ReportServiceError{Host: n2, Error: "no such directory"}, fails(l, n1))
	equal(t, "a member that cannot work is passed over", shown(l).Owner, n3)
}

// After a failover with an unknown outcome, its target may be open although the cluster
// has never switched to it.
func TestSiteThatMayHaveBeenPromotedIsClosed(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.claimed("unknown", "site-b")
	l.do(l.ended("unknown"), l.giveUp("unknown"))
	l.claimed("back", "default")
	done := l.completed("back", 0)
	done.OldSite = fsm.OldSiteOpen
	l.do(done)
	equal(t, "the active site counts as old", l.old(), "")
	equal(t, "work", len(l.s.OwedSites(n1)), 1)
	for old := range l.s.OldSites(dev) {
		equal(t, "old site", old.BackendID, "site-b")
		equal(t, "state", old.State, fsm.OldSiteUnreachable)
	}
}

// An operator who replaced or gave up the storage of an old site ends what is due there. But
// no storage that appears there follows the active site, whether it is new or the old one. So
// a planned failover is refused until an operator has asked for a resync.
func TestForgottenOldSite(t *testing.T) {
	t.Parallel()
	for _, storage := range []string{"A", "new"} {
		l := newDeployment(t)
		l.finds(n2, "A", "B")
		l.leavesSite(fsm.OldSiteClosed)
		l.do(fsm.ReprotectSite{Cluster: dev})
		l.do(l.resyncs(3))
		for range 2 { // a repeated request changes nothing
			l.do(fsm.ForgetSite{Cluster: dev, BackendID: "default"})
			equal(t, "the old site", l.old(), fsm.OldSiteForgotten)
			equal(t, "work", len(l.s.OwedSites(n1)), 0)
		}
		equal(t, "refusal", l.refusal(planned("default"), fsm.ErrConflict).Reason, fsm.SiteForgotten)
		equal(t, "refusal", l.refusal(fsm.ReprotectSite{Cluster: dev}, fsm.ErrConflict).Reason, fsm.SiteForgotten)

		l.finds(n2, storage, "B")
		equal(t, "the site with storage "+storage, l.old(), fsm.OldSiteUnreachable)
		equal(t, "work of the member that found it", len(l.s.OwedSites(n2)), 1)
		l.refused(planned("default"), fsm.ErrConflict)
		l.do(fsm.SiteClosed{Host: n2, BackendID: "default", Epoch: l.cluster(dev).Epoch}, fsm.ReprotectSite{Cluster: dev})
	}
}

// Servers may write to an open site beside the active one. If the state forgot it, no member
// would close it, and the alarm would end.
func TestOpenSiteIsNotForgotten(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.leavesSite(fsm.OldSiteOpen)
	equal(t, "reason", l.refusal(fsm.ForgetSite{Cluster: dev, BackendID: "default"}, fsm.ErrConflict).Reason, fsm.SiteNotClosed)
	l.do(fsm.SiteFailed{Host: n1, BackendID: "default", Epoch: l.cluster(dev).Epoch}) // the storage was replaced
	l.do(fsm.ForgetSite{Cluster: dev, BackendID: "default"})
}

// A new cluster with the name of a removed one has no old sites.
func TestRemovedClusterForgetsItsOldSites(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.leavesSite(fsm.OldSiteUnreachable)
	for _, host := range []string{n1, n2, n3} {
		l.do(fsm.DeleteService{Host: host, Term: l.term, Lost: true})
	}
	l.do(fsm.RemoveCluster{Cluster: dev}, fsm.RegisterService{Host: n1, Node: "node1", Cluster: dev, Targets: []string{"site-b"}})
	equal(t, "the old site", l.old(), "")
	equal(t, "work", len(l.s.OwedSites(n1)), 0)
}

func TestReprotectIsRefused(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	equal(t, "without an old site", l.refusal(fsm.ReprotectSite{Cluster: dev}, fsm.ErrConflict).Reason, fsm.SitesProtected)
	l.leavesSite(fsm.OldSiteClosed)
	for site, reason := range map[string]fsm.Reason{"site-b": fsm.SiteActive, "site-c": fsm.SiteProtected} {
		equal(t, "of "+site, l.refusal(fsm.ReprotectSite{Cluster: dev, BackendID: site}, fsm.ErrConflict).Reason, reason)
	}
	l.claimed("next", "site-c")
	l.refused(fsm.ReprotectSite{Cluster: dev}, fsm.ErrFailingOver)
	done := l.completed("next", 0)
	done.OldSite = fsm.OldSiteClosed
	l.do(done)
	refusal := l.refusal(fsm.ReprotectSite{Cluster: dev}, fsm.ErrInvalid)
	equal(t, "with two old sites", refusal.Reason, fsm.OldSiteNotNamed)
	l.do(fsm.ReprotectSite{Cluster: dev, BackendID: refusal.Allowed[0]})
}

// An attempt of unknown outcome may have promoted the target. If a later one opens the
// active site again, the target no longer follows it.
func TestReopenedSiteLeavesTheTarget(t *testing.T) {
	t.Parallel()
	for name, uncertain := range map[string]bool{"first attempt": false, "after an unknown outcome": true} {
		l := newDeployment(t)
		l.claimed("f1", "site-b")
		if uncertain {
			l.do(l.ended("f1"))
			l.assign("f1", n2)
			l.claim("f1")
		}
		refusal := l.driverRefuses("f1", fsm.InvalidReplicationTarget)
		refusal.Reopened, refusal.OldSite = true, fsm.OldSiteOpen
		l.do(refusal)
		left := slices.Collect(l.s.OldSites(dev))
		if (len(left) == 1) != uncertain {
			t.Errorf("%s: old sites %+v", name, left)
		}
		if uncertain {
			equal(t, "the target", left[0].BackendID+" "+string(left[0].State), "site-b open")
			l.refused(planned("site-b"), fsm.ErrConflict)
		}
	}
}

// A held cluster may fail over to the site that it already uses. If that is refused, the
// site was not left.
func TestRefusedFailoverToTheActiveSiteLeavesNoSite(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.claimed("f1", "site-b")
	l.do(l.ended("f1"), l.giveUp("f1"))
	l.claimed("f2", "default")
	l.do(l.ended("f2"))
	l.assign("f2", n2)
	l.claim("f2")
	refused := l.driverRefuses("f2", fsm.InvalidReplicationTarget)
	refused.Reopened, refused.OldSite = true, fsm.OldSiteClosed
	l.do(refused)
	for old := range l.s.OldSites(dev) {
		t.Errorf("the active site counts as left: %+v", old)
	}
}
