package fsm_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// sawMore makes a member find site-b active, with a token from the storage's own history.
func (l *log) sawMore(epoch, claim uint64) {
	l.tb.Helper()
	l.do(fsm.ReportSites{Host: n2, Sites: []fsm.SiteReport{
		{BackendID: "default", Identity: "A", Epoch: 1, InUse: true},
		{BackendID: "site-b", Identity: "B", Epoch: epoch, Claim: claim, InUse: true, SinceEpoch: epoch, SinceClaim: claim, Volumes: 9},
	}})
}

// older makes the log older than the storage of dev.
func (l *log) older() { l.sawMore(25, 7) }

func TestStorageAheadOfTheLogIsRefusedUntilItIsAdopted(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.uses()
	l.older()
	reason := explain.Refusal(l.s.AheadReason(dev))
	for _, part := range []string{"site-b", "epoch 25 claim 7", "epoch 1 claim 0", "lockstep cluster adopt dev@files"} {
		if !strings.Contains(reason, part) {
			t.Errorf("%q does not contain %q", reason, part)
		}
	}
	for _, host := range []string{n1, n2} {
		if err := l.s.Admit(host, 1, fsm.CallVolume); !errors.Is(err, fsm.ErrAhead) {
			t.Errorf("the gate admits %s: %v", host, err)
		}
		if task, owed := l.s.Todo(host, 0); owed {
			t.Errorf("%s owes %+v", host, task)
		}
	}
	l.refused(fsm.RequestFailover{ID: "f1", Cluster: dev, Target: "site-b", Mode: fsm.Forced}, fsm.ErrAhead)
	l.refused(fsm.RequestFailover{ID: "f1", Cluster: dev, Target: "site-c", Mode: fsm.Planned}, fsm.ErrAhead)
	for _, unseen := range []fsm.AdoptCluster{
		{Cluster: dev, ActiveBackendID: "site-b", Epoch: 24, Claim: 7},
		{Cluster: dev, ActiveBackendID: "site-b", Epoch: 25, Claim: 6},
		{Cluster: dev, ActiveBackendID: "default", Epoch: 25, Claim: 7},
	} {
		l.refused(unseen, fsm.ErrStale)
	}
	l.do(fsm.AdoptCluster{Cluster: dev, ActiveBackendID: "site-b", Epoch: 25, Claim: 7, AdoptedBy: "op"})
	cl, _ := l.s.Cluster(dev)
	equal(t, "site", cl.ActiveBackendID, "site-b")
	equal(t, "epoch", cl.Epoch, 26)
	equal(t, "status", cl.ReplicationStatus, fsm.ReplicationFailedOver)
	equal(t, "by", cl.AdoptedBy, "op")
	equal(t, "reason", l.s.AheadReason(dev), nil)
	task, _ := l.s.Todo(n2, 0)
	equal(t, "owed", task.Kind, fsm.TaskSwitch)
	equal(t, "to", task.Target, "site-b")
	v, _ := l.s.Volume("kept")
	equal(t, "volume at", v.Site, "site-b")
	l.refused(fsm.AdoptCluster{Cluster: dev, ActiveBackendID: "site-b", Epoch: 25, Claim: 7}, fsm.ErrConflict)
}

// A storage in the middle of a switchover has no active site. The gates stay closed, but
// the state accepts the failover that opens one.
func TestAdoptingAStorageWithoutASiteInUse(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.do(fsm.ReportSites{Host: n2, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", Epoch: 9, Claim: 3}}})
	l.do(fsm.AdoptCluster{Cluster: dev, Epoch: 9, Claim: 3})
	cl, _ := l.s.Cluster(dev)
	equal(t, "held", cl.Held, true)
	equal(t, "status", cl.ReplicationStatus, fsm.ReplicationFailoverError)
	equal(t, "epoch", cl.Epoch, 10)
	l.failsOver("f1", "default")
	cl, _ = l.s.Cluster(dev)
	equal(t, "held", cl.Held, false)
}

// The token of a claim in this log is not ahead, whatever becomes of the attempt. A token
// of the same epoch without a claim in this log is ahead.
func TestTokenOfAClaimIsNotAhead(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(l *log){
		"during the attempt":       func(*log) {},
		"after the attempt ended":  func(l *log) { l.do(l.ended("f1")) },
		"after the leader gave up": func(l *log) { l.do(l.ended("f1"), l.giveUp("f1")) },
		"after a refusal":          func(l *log) { l.do(l.driverRefuses("f1", fsm.UnableToFailOver)) },
		"after another attempt": func(l *log) {
			l.do(l.ended("f1"))
			l.assign("f1", n2)
			l.claim("f1")
		},
		"after the commit": func(l *log) { l.do(l.completed("f1", 0)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			l.promotes()
			claim := l.failover("f1").ClaimIndex
			end(l)
			l.sawMore(2, claim)
			equal(t, "reason", l.s.AheadReason(dev), nil)
			l.sawMore(2, claim+1000)
			if !strings.Contains(explain.Refusal(l.s.AheadReason(dev)), "epoch 2") {
				t.Errorf("a token without a claim in this log does not count as ahead: %v", l.s.AheadReason(dev))
			}
			cl, _ := l.s.Cluster(dev)
			if cl.Epoch == 1 {
				l.sawMore(2, claim-1)
				if l.s.AheadReason(dev) == nil {
					t.Error("an earlier token without a claim in this log does not count as ahead")
				}
			}
		})
	}
}

// Two logs have different origins. A storage that another log has used therefore shows
// that, even before the first failover.
func TestStorageOfAnotherLogIsAhead(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.do(fsm.RegisterService{Host: n1, Node: "node1", Cluster: dev, Targets: []string{"site-b"}, Origin: 7},
		fsm.RegisterService{Host: n2, Node: "node2", Cluster: dev, Targets: []string{"site-b"}, Origin: 8},
		fsm.RegisterService{Host: lone, Node: "node1", Targets: []string{"site-b"}, Origin: 9})
	for _, name := range []string{dev, lone} {
		cl, _ := l.s.Cluster(name)
		equal(t, name, cl.Claim, 7)
	}
	task, _ := l.s.Todo(n1, 0)
	equal(t, "told", task.Claim, 7)
	saw := func(claim uint64) {
		l.do(fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", Epoch: 1, Claim: claim, InUse: true, Volumes: 1}}})
	}
	saw(7)
	equal(t, "token of this log", l.s.AheadReason(dev), nil)
	for _, other := range []uint64{6, 8, 0} {
		saw(other)
		if reason := explain.Refusal(l.s.AheadReason(dev)); !strings.Contains(reason, "another deployment") {
			t.Errorf("claim %d: %q", other, reason)
		}
	}
	l.do(fsm.AdoptCluster{Cluster: dev, ActiveBackendID: "default", Epoch: 1})
	equal(t, "adopted", l.s.AheadReason(dev), nil)
	cl, _ := l.s.Cluster(dev)
	equal(t, "epoch", cl.Epoch, 2)

	// A cluster that is created again on its own storage belongs to the same log.
	svc, _ := l.s.Service(lone)
	l.do(fsm.DeleteService{Host: lone, Term: l.term, Registered: svc.Registered},
		fsm.RegisterService{Host: lone, Node: "node1", Targets: []string{"site-b"}, Origin: 10})
	cl, _ = l.s.Cluster(lone)
	equal(t, "claim of the new cluster", cl.Claim, 7)
}

// A failover ends at once if its storage turns out to be ahead, because every attempt
// would be fenced.
func TestFailoverEndsWhenItsStorageIsAhead(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.asks()
	l.drain("f1")
	l.older()
	l.do(l.s.Plan(l.sees())...)
	f := l.failover("f1")
	equal(t, "phase", f.Phase, fsm.Failed)
	equal(t, "error", f.Error.Reason, fsm.StorageAhead)
	cl, _ := l.s.Cluster(dev)
	equal(t, "held", cl.Held, false)
}

// The member reports the values of a storage that is ahead until the state shows them.
func TestSitesShownFollowsAStorageThatIsAhead(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.finds(n1, "A", "B")
	report := func(epoch, volumes uint64) fsm.ReportSites {
		return fsm.ReportSites{Host: n1, More: true, Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "B", Epoch: epoch, Volumes: volumes}}}
	}
	equal(t, "an ordinary token", l.s.SitesShown(report(1, 5)), true)
	equal(t, "a token that is ahead", l.s.SitesShown(report(7, 5)), false)
	l.do(report(7, 5))
	equal(t, "the same report", l.s.SitesShown(report(7, 5)), true)
	equal(t, "more volumes", l.s.SitesShown(report(7, 6)), false)
	equal(t, "mended", l.s.SitesShown(report(1, 5)), false)
}

// If the storage turns out to be ahead after the attempt was assigned, the executor
// cannot claim the attempt.
func TestExecutorDoesNotClaimWhileItsStorageIsAhead(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.uses()
	l.ask("f1", "site-b")
	l.drain("f1")
	l.assign("f1", n1)
	l.older()
	l.refused(fsm.Claim{Failover: "f1", Attempt: 1, Host: n1}, fsm.ErrAhead)
}

// An operator adopted the storage while the site in use was out of reach. The token of that
// site can have the epoch of the adoption, and an earlier claim. When the site is back, the
// cluster must not take it for an old one: it has the newest data.
func TestSiteThatAnAdoptionDidNotSeeIsAhead(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		epoch, claim uint64
		ahead        bool
	}{
		"opened once more, long ago":     {epoch: 2, claim: 3, ahead: true},
		"opened once more, a moment ago": {epoch: 2, claim: 1000, ahead: true},
		"left before":                    {epoch: 1, claim: 3, ahead: false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			l.do(fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", Epoch: 1, Claim: 99, InUse: true, SinceEpoch: 1, SinceClaim: 99}}})
			l.do(fsm.AdoptCluster{Cluster: dev, ActiveBackendID: "default", Epoch: 1, Claim: 99})
			own := l.cluster(dev)
			l.do(fsm.ReportSites{Host: n1, More: true, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", Epoch: own.Epoch, Claim: l.s.Fence(own.Claim), InUse: true}}})
			equal(t, "the adopted site is ahead", l.s.AheadReason(dev) != nil, false)
			l.do(fsm.ReportSites{Host: n2, Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "B", Epoch: tc.epoch, Claim: tc.claim, InUse: true, SinceEpoch: tc.epoch, SinceClaim: tc.claim}}})
			equal(t, "the other site is ahead", l.s.AheadReason(dev) != nil, tc.ahead)
		})
	}
}
