package fsm_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// finds makes a member report the storage at its sites, as at the start of a run.
func (l *log) finds(host, primary, secondary string) {
	l.tb.Helper()
	cmd := fsm.ReportSites{Host: host}
	if primary != "" {
		cmd.Sites = append(cmd.Sites, fsm.SiteReport{BackendID: "default", Identity: primary})
	}
	if secondary != "" {
		cmd.Sites = append(cmd.Sites, fsm.SiteReport{BackendID: "site-b", Identity: secondary})
	}
	l.do(cmd)
}

// foreign checks that a member may not work, and that the reason contains every part.
func (l *log) foreign(host string, parts ...string) {
	l.tb.Helper()
	problem := explain.Refusal(l.s.Foreign(host))
	for _, part := range parts {
		if !strings.Contains(problem, part) {
			l.tb.Errorf("%q does not name %q", problem, part)
		}
	}
	if err := l.s.Admit(host, 1, fsm.CallVolume); problem == "" || !errors.Is(err, fsm.ErrForeign) {
		l.tb.Errorf("the gate admits %s to foreign storage: %q, %v", host, problem, err)
	}
}

func (l *log) works(hosts ...string) {
	l.tb.Helper()
	for _, host := range hosts {
		if err := l.s.Admit(host, 1, fsm.CallVolume); l.s.Foreign(host) != nil || err != nil {
			l.tb.Errorf("the gate rejects %s: %v, %v", host, l.s.Foreign(host), err)
		}
	}
}

// uses creates a volume, so that the storage of dev holds data.
func (l *log) uses() {
	l.tb.Helper()
	l.volume("kept", true)
	l.finishOps(n1)
}

func TestFirstReportBindsASite(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.finds(n1, "A", "B")
	l.uses()
	l.finds(n2, "A", "B")
	l.works(n1, n2)
	l.finds(n3, "X", "Y")
	l.foreign(n3, "A", "X", dev, "default", "node3", "lockstep cluster site forget dev@files default")
	site, _ := l.s.Site(dev, "default")
	equal(t, "bound to", site.Identity, "A")
	equal(t, "bound by", site.BoundBy, n1)

	l.finds(n3, "A", "B")
	l.works(n1, n2, n3)
}

// Until a cluster stores anything, the majority of its members decides which storage is
// its own. The first member to start does not.
func TestMostMembersBindAnUnusedCluster(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.finds(n3, "X", "Y")
	l.finds(n1, "A", "B")
	l.foreign(n1)
	l.finds(n2, "A", "B")
	l.works(n1, n2)
	l.foreign(n3, "A", "X")

	l = newDeployment(t)
	l.finds(n3, "X", "Y")
	l.uses()
	l.finds(n1, "A", "B")
	l.finds(n2, "A", "B")
	l.works(n3)
	l.foreign(n1, "A", "X")
}

func TestOneStorageIsOneSiteOfOneCluster(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.finds(n1, "A", "A")
	l.foreign(n1, "A", "site-b", "default")

	l = newDeployment(t)
	l.finds(n1, "A", "B")
	l.finds(lone, "A", "")
	l.foreign(lone, "A", dev)
	l.works(n1)
	l.uses()
	l.finds(n2, "B", "A")
	l.foreign(n2, "storage B", "storage A", "site-b")
}

// If a member could not reach a site at its start, the site is checked once it is
// reachable.
func TestSiteThatIsReachedLater(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.finds(n1, "A", "B")
	l.uses()
	l.finds(n2, "A", "")
	l.works(n2)
	l.do(fsm.ReportSites{Host: n2, More: true, Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "Z"}}})
	l.foreign(n2, "Z", "B", "site-b")
	svc, _ := l.s.Service(n2)
	equal(t, "sites", len(svc.Sites), 2)

	l.finds(n3, "", "B")
	if err := l.s.Admit(n3, 1, fsm.CallVolume); !errors.Is(err, fsm.ErrForeign) {
		t.Errorf("the gate admits a member that has not reached the site in use: %v", err)
	}
}

// A member with foreign storage does not become an executor, and cannot claim an attempt.
func TestForeignMemberDoesNotPromote(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.finds(n2, "A", "B")
	l.uses()
	l.finds(n1, "A", "Z")
	l.ask("f", "site-b")
	l.drain("f")
	cmds := l.s.Plan(l.sees())
	if len(cmds) != 1 {
		t.Fatalf("the leader plans %+v", cmds)
	}
	if assign, ok := cmds[0].(fsm.Assign); !ok || assign.Executor != n2 {
		t.Errorf("the leader plans %+v", cmds)
	}
	l.do(fsm.Assign{Failover: "f", Executor: n1, Term: l.term})
	refusal := l.refusal(fsm.Claim{Failover: "f", Attempt: 1, Host: n1}, fsm.ErrForeign)
	equal(t, "field", refusal.Field, "host")
}

// If no member belongs to the storage at the target, waiting does not help.
func TestFailoverWithoutAnyMemberOfItsStorageEndsAtOnce(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.finds(lone, "A", "B")
	for _, host := range []string{n1, n2, n3} {
		l.finds(host, "A", "B")
	}
	l.ask("f", "site-b")
	l.drain("f")
	never := explain.Refusal(l.s.NoExecutor(dev, "site-b"))
	if !strings.Contains(never, "no member can promote \"site-b\": ") || !strings.Contains(never, "correct the cluster") {
		t.Errorf("%q names no cause", never)
	}
	cmds := l.s.Plan(l.sees())
	if len(cmds) != 1 {
		t.Fatalf("the leader plans %+v", cmds)
	}
	if giveUp, ok := cmds[0].(fsm.GiveUp); !ok || explain.Refusal(giveUp.Error) != never {
		t.Errorf("the leader plans %+v, not to give up", cmds[0])
	}
}

func TestForgottenSiteIsBoundAnew(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	for _, host := range []string{n1, n2, n3} {
		l.finds(host, "A", "B")
	}
	l.uses()
	refusal := l.refusal(fsm.ForgetSite{Cluster: dev, BackendID: "default"}, fsm.ErrConflict)
	for _, part := range []string{n1, n2, n3, "fail over", "forget"} {
		if !strings.Contains(explain.Refusal(refusal), part) {
			t.Errorf("%q does not name %q", explain.Refusal(refusal), part)
		}
	}
	l.do(fsm.ForgetSite{Cluster: dev, BackendID: "site-b"})
	more := fsm.ReportSites{Host: n1, More: true, Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "B2"}}}
	equal(t, "shown", l.s.SitesShown(more), false)
	l.do(more)
	equal(t, "shown", l.s.SitesShown(more), true)
	l.works(n1)
	l.foreign(n2, "B2")

	for _, host := range []string{n1, n2, n3} {
		l.finds(host, "C", "B2")
	}
	l.foreign(n1, "A", "C")
	l.do(fsm.ForgetSite{Cluster: dev, BackendID: "default"})
	if err := l.s.Admit(n1, 1, fsm.CallVolume); !errors.Is(err, fsm.ErrForeign) {
		t.Errorf("the gate admits a member to storage that no site is bound to: %v", err)
	}
	l.finds(n1, "C", "B2")
	l.works(n1, n2, n3)
}

// Removing a cluster releases its storage.
func TestDeletedClusterReleasesItsStorage(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.finds(lone, "A", "B")
	l.do(fsm.DeleteService{Host: lone, Term: l.term, Lost: true})
	for range l.s.Sites(lone) {
		t.Error("a site is bound to a deleted cluster")
	}
	l.finds(n1, "A", "B")
	l.works(n1)
}

// binds makes a member bind the sites of dev.
func (l *log) binds() { l.finds(n2, "A", "B") }

// The sound members would otherwise count as foreign once they reach that site.
func TestForeignMemberBindsNoSite(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 1)
	l.do(fsm.FinalizeFormat{Format: fsm.Format})
	l.finds(n1, "A", "")
	l.uses()
	foreign := fsm.ReportSites{Host: n3, Sites: []fsm.SiteReport{
		{BackendID: "default", Identity: "X"}, {BackendID: "site-b", Identity: "Y"}, {BackendID: "site-c", Identity: "Z", Epoch: 7, InUse: true},
	}}
	l.do(foreign)
	equal(t, "nothing is left to report", l.s.SitesShown(foreign), true)
	equal(t, "ahead", l.s.AheadReason(dev), nil)
	l.finds(n1, "A", "B")
	l.works(n1)
	l.foreign(n3, "A", "X")
}

func TestSitesOfAClusterAreBounded(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 1)
	l.do(fsm.FinalizeFormat{Format: fsm.Format})
	report := func(i int) fsm.Command {
		return fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{{BackendID: fmt.Sprint("s", i), Identity: fmt.Sprint("id", i)}}}
	}
	for i := range 64 {
		l.do(report(i))
	}
	l.refused(report(64), fsm.ErrTooLarge)
	l.do(report(0))
}
