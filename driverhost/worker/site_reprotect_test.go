package worker_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// oldSite returns the primary as an old site. Its state is empty if no failover has left it.
func (w *world) oldSite() (found fsm.OldSite) {
	w.View(func(s *fsm.State) {
		for old := range s.OldSites(clusterName) {
			found = old
		}
	})
	return found
}

// left starts a member that has executed a forced failover to site-b. Until the test says
// otherwise, its driver does not reach the primary.
func left(tb testing.TB) *node {
	tb.Helper()
	n := member(tb)
	n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: hostName, Replicated: true}})
	n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: "stays", Size: 1, Host: hostName}})
	synctest.Wait()
	n.on("close-site", answers(errBroken))
	n.promote(fsm.Forced)
	return n
}

// The cluster closes a lost site when it returns, and touches it no further before an
// operator asks.
func TestReturnedSiteIsClosedAndNotResynchronisedUnasked(t *testing.T) {
	bubble(t, "until an operator asks", func(t *testing.T) {
		n := left(t)
		time.Sleep(time.Hour)
		if tries := n.count("close-site default@2"); tries < 60 || tries > 200 || n.oldSite().State != fsm.OldSiteUnreachable {
			t.Errorf("%d tries to close a lost site in an hour, which is %+v", tries, n.oldSite())
		}
		n.on("close-site", nil)
		time.Sleep(time.Hour)
		if got := n.oldSite(); got.State != fsm.OldSiteClosed || n.count("resync") > 0 {
			t.Errorf("the returned site is %+v, and the driver got the calls %q", got, n.heard())
		}
		closed := n.count("close-site")

		n.left = []uint64{1, 1, 1, 0}
		n.must(fsm.ReprotectSite{Cluster: clusterName})
		synctest.Wait()
		if got := n.oldSite(); got.State != fsm.OldSiteResyncing || got.Remaining != 1 {
			t.Errorf("after the request, the site is %+v", got)
		}
		time.Sleep(time.Hour)
		if got := n.count("resync default from site-b with 1 volumes and 1 others"); got != 4 || n.oldSite().State != "" {
			t.Errorf("%d calls to resync, and then %+v", got, n.oldSite())
		}
		if got := n.proposed("SiteResynced"); got != 2 || n.count("close-site") != closed {
			t.Errorf("%d reports of 2 changes; calls %q", got, n.heard())
		}
	})
}

// A member that reports the lost site as open ends the pause of the member that closes it.
func TestSiteThatIsBackOpenIsClosedAtOnce(t *testing.T) {
	bubble(t, "while the other member waits", func(t *testing.T) {
		n := left(t)
		time.Sleep(time.Hour)
		n.on("close-site", nil)
		n.must(fsm.ReportSites{Host: hostName, More: true, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", InUse: true}}})
		synctest.Wait()
		if got := n.oldSite().State; got != fsm.OldSiteClosed {
			t.Errorf("the site is %s", got)
		}
	})
}

// A member that cannot close an open site has another one try, and does not report a lost
// site again and again.
func TestMemberThatCannotCloseASiteHandsItOver(t *testing.T) {
	bubble(t, "after a few calls", func(t *testing.T) {
		n := left(t)
		time.Sleep(time.Hour)
		if got := n.proposed("SiteFailed"); got != 0 {
			t.Errorf("%d reports on a lost site", got)
		}
		n.must(fsm.ReportSites{Host: hostName, More: true, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", InUse: true}}})
		before := n.count("close-site")
		time.Sleep(2 * time.Minute)
		if got := n.oldSite(); n.proposed("SiteFailed") != 1 || got.Owner != otherHost || got.Note == "" {
			t.Errorf("after %d calls and %d reports, the site is %+v", n.count("close-site")-before, n.proposed("SiteFailed"), got)
		}
	})
}

// An open site takes writes beside the active one. Closing it does not wait for a lost site
// that does not answer.
func TestOpenSiteIsClosedWhileALostOneHangs(t *testing.T) {
	bubble(t, "after two failovers", func(t *testing.T) {
		n := left(t)
		n.on("close-site", untilCancelled)
		n.must(fsm.RequestFailover{ID: "next", Cluster: clusterName, Target: "site-c", Mode: fsm.Forced})
		synctest.Wait()
		n.assign("next", hostName)
		time.Sleep(time.Second)
		before := n.count("close-site default@3")
		n.on("close-site", nil) // the running call still hangs
		n.must(fsm.ReportSites{Host: hostName, More: true, Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "B", InUse: true}}})
		time.Sleep(time.Second)
		if got := n.count("close-site site-b@3"); before != 1 || got != 1 {
			t.Errorf("%d calls for the lost site, then %d for the open one: %q", before, got, n.heard())
		}
	})
}

// A failover does not wait for a call that works on the old site.
func TestFailoverEndsACallForTheOldSite(t *testing.T) {
	bubble(t, "that hangs", func(t *testing.T) {
		n := member(t)
		n.on("close-site", untilCancelled)
		n.promote(fsm.Forced)
		n.must(fsm.RequestFailover{ID: "next", Cluster: clusterName, Target: "site-c", Mode: fsm.Forced})
		synctest.Wait()
		if got := n.proposed("MemberDrained"); got != 2 {
			t.Errorf("the member reported %d drains", got)
		}
	})
}

// If an old site turns out to be writable during its resync, the call ends: the site may
// have new data, which the operator did not agree to discard.
func TestResyncOfASiteThatIsOpenEnds(t *testing.T) {
	bubble(t, "as another member found it so", func(t *testing.T) {
		n := left(t)
		n.on("close-site", nil)
		time.Sleep(time.Hour)
		var cause error
		n.on("resync", func(ctx context.Context) error {
			<-ctx.Done()
			cause = context.Cause(ctx)
			return cause
		})
		n.must(fsm.ReprotectSite{Cluster: clusterName})
		synctest.Wait()
		if n.count("resync") != 1 || cause != nil {
			t.Fatalf("the resync does not run: %q, %v", n.heard(), cause)
		}
		n.must(fsm.ReportSites{Host: otherHost, More: true, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", InUse: true}}})
		synctest.Wait()
		if cause == nil {
			t.Error("the resync continues")
		}
	})
}

func cannotReprotect(c *driverhost.Capabilities) { c.Reprotect = false }

// An operator must learn of an open site that the driver cannot close. The site stays open in
// the state until the storage says otherwise.
func TestSiteThatTheDriverCannotCloseStaysVisible(t *testing.T) {
	bubble(t, "until it is closed by hand", func(t *testing.T) {
		d := newDriver()
		cannotReprotect(&d.can)
		d.sites = []driverhost.SiteReport{{BackendID: "default", Identity: "A", InUse: true}, {BackendID: "site-b", Identity: "B"}}
		n := memberWith(t, d)
		n.results.OldSite = driverhost.OldSiteOpen
		n.promote(fsm.Forced)
		for range 60 {
			time.Sleep(time.Minute)
			if got := n.oldSite().State; got != fsm.OldSiteOpen {
				t.Fatalf("the site is %q", got)
			}
		}
		d.mu.Lock()
		d.sites[0].InUse = false
		d.mu.Unlock()
		time.Sleep(time.Hour)
		if got := n.oldSite().State; got != fsm.OldSiteClosed {
			t.Errorf("after it was closed by hand, the site is %q", got)
		}
		n.must(fsm.ReprotectSite{Cluster: clusterName})
		time.Sleep(time.Second)
		if got := n.oldSite().State; got != "" || n.count("close-site")+n.count("resync") > 0 {
			t.Errorf("after the operator's word, the site is %q; calls %q", got, n.heard())
		}
	})
}

// What a promotion leaves behind depends on what the driver can do and has found.
func TestStateOfTheOldSite(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		mode  fsm.Mode
		lacks func(*driverhost.Capabilities)
		said  driverhost.OldSite
		want  fsm.OldSiteState
	}{
		"unknown":                              {mode: fsm.Forced, want: fsm.OldSiteUnreachable},
		"fenced":                               {mode: fsm.Forced, said: driverhost.OldSiteFenced, want: fsm.OldSiteClosed},
		"open":                                 {mode: fsm.Forced, said: driverhost.OldSiteOpen, want: fsm.OldSiteOpen},
		"demoted":                              {mode: fsm.Planned},
		"demoted, but open":                    {mode: fsm.Planned, said: driverhost.OldSiteOpen, want: fsm.OldSiteOpen},
		"open, and the driver cannot close it": {mode: fsm.Forced, said: driverhost.OldSiteOpen, lacks: cannotReprotect, want: fsm.OldSiteOpen},
		"closed by the storage itself":         {mode: fsm.Forced, lacks: cannotReprotect},
	} {
		bubble(t, name, func(t *testing.T) {
			d := newDriver()
			if test.lacks != nil {
				test.lacks(&d.can)
			}
			n := memberWith(t, d)
			n.results.OldSite = test.said
			n.on("close-site", answers(errBroken))
			n.promote(test.mode)
			if got := n.oldSite().State; got != test.want || n.failover("f").Phase != fsm.Switching {
				t.Errorf("the old site is %q, want %q", got, test.want)
			}
		})
	}
}
