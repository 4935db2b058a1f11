//go:build ceph

package rbd_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

var programs = flag.String("programs", "bin", "folder of lockstep and lockstep-driver-rbd")

// count is the number of volumes in the story; make ceph ARGS='-volumes=100' shows how the
// driver scales.
var count = flag.Int("volumes", 8, "number of volumes that fail over")

// TestDisaster loses the primary site, and the first executor in the middle of the
// promotion.
func TestDisaster(t *testing.T) {
	l := newLab(t)
	a, b := l.client("a"), l.client("b")
	d := l.driver("default")
	token := l.token()
	if err := d.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{Token: token, ActiveBackendID: "default"}); err != nil {
		t.Fatal(err)
	}
	all := volumes(*count)
	l.create(d, token, all)
	l.writeAll(a, all, "before the disaster")
	want := l.sums(a, all)
	l.replicated(b, all, want)

	l.control("kill a")
	req := driverhost.FailoverRequest{Token: l.token(), ID: "f1", From: "default", Target: target, Volumes: all}
	l.killExecutor(req)
	begin := time.Now()
	req.Token.Claim++
	d = l.driver("default")
	l.failOver(d, req, driverhost.OldSiteUnreachable)
	t.Logf("second attempt: %.1f s", time.Since(begin).Seconds())
	if got := l.sums(b, all); got != want {
		t.Errorf("site b has\n%s\nwant\n%s", got, want)
	}
	l.writeAll(b, all, "after the disaster")
	t.Logf("all written after %.1f s", time.Since(begin).Seconds())
	want = l.sums(b, all)

	l.control("start a")
	begin = time.Now()
	if err := write(a, all[0], "by a client that knows nothing of the disaster"); err != nil {
		t.Errorf("the old site is not open, so the next check proves nothing: %v", err)
	}
	t.Logf("wrote to the old site: %.1f s", time.Since(begin).Seconds())
	l.reprotect("default", target, all)
	l.replicated(a, all, want)

	l.writeAll(b, all, "just before the failback")
	want = l.sums(b, all)
	l.planned(d, target, "default", all)
	if got := l.sums(a, all); got != want {
		t.Errorf("site a has\n%s\nwant\n%s", got, want)
	}
	l.writeAll(a, all, "after the failback")
}

// TestRehearsal forces a failover although the old site works. That must close the old site,
// also to a client that writes, and lose nothing.
func TestRehearsal(t *testing.T) {
	l := newLab(t)
	a, b := l.client("a"), l.client("b")
	d, token := l.primary()
	all := volumes(3)
	l.create(d, token, all)
	l.writeAll(a, all, "first")
	l.replicated(b, all, l.sums(a, all))
	l.mayTurnRound(all)
	user, err := ceph.OpenImage(a, "volume-"+all[0].ID, ceph.NoSnapshot)
	if err != nil {
		t.Fatal(err)
	}
	defer user.Close()
	if _, err := user.WriteAt([]byte("the user has the lock"), 0); err != nil {
		t.Fatal(err)
	}
	l.writeAll(l.client("a"), all[1:], "last")
	want := l.sums(a, all[1:])

	before := l.blocklist("a") // of earlier tests, and of Ceph itself
	req := driverhost.FailoverRequest{Token: l.token(), ID: "f1", From: "default", Target: target, Volumes: all}
	begin := time.Now()
	l.rehearse(d, req, driverhost.OldSiteFenced)
	t.Logf("forced failover: %.1f s", time.Since(begin).Seconds())
	if got := l.sums(b, all[1:]); got != want {
		t.Errorf("site b has\n%s\nwant\n%s", got, want)
	}
	if _, err := user.WriteAt([]byte("too late"), 0); err == nil {
		t.Error("the old site accepts writes")
	}
	l.blocked("a", before)
	l.writeAll(b, all, "after the failover")

	// The images at site a were demoted there, and perhaps do not follow site b yet. A planned
	// failover must not promote them, which Ceph would allow.
	want = l.sums(b, all)
	token = l.token()
	if err := d.CloseSite(t.Context(), driverhost.SiteRequest{Token: token, BackendID: target, ActiveBackendID: "default"}); err != nil {
		t.Fatal(err)
	}
	back := driverhost.FailoverRequest{Token: token, ID: "f2", From: target, Target: "default", Planned: true, Volumes: all}
	_, err = d.Failover(t.Context(), back)
	if _, waits := driverhost.RetryDelay(err); !waits {
		t.Errorf("planned failover without the last data: got %v, want a request to wait", err)
	}

	// The agent reopens the old site if a planned failover is refused.
	l.failOver(d, driverhost.FailoverRequest{Token: token, ID: "f2", From: "default", Target: target, Volumes: all}, driverhost.OldSiteFenced)
	if got := l.sums(b, all); got != want {
		t.Errorf("the reopened site has\n%s\nwant\n%s", got, want)
	}
	l.writeAll(b, all, "after the site was reopened")
	want = l.sums(b, all)
	l.reprotect("default", target, all) // the log demands it after every forced failover
	l.planned(d, target, "default", all)
	if got := l.sums(l.client("a"), all); got != want {
		t.Errorf("site a has\n%s\nwant\n%s", got, want)
	}
}

// TestSlowOldSiteIsClosed forces a failover from a site whose monitor stalls. The site answers,
// but cannot blocklist its clients meanwhile.
func TestSlowOldSiteIsClosed(t *testing.T) {
	l := newLab(t)
	a, b := l.client("a"), l.client("b")
	d, token := l.primary()
	all := volumes(1)
	l.create(d, token, all)
	l.writeAll(a, all, "first")
	l.replicated(b, all, l.sums(a, all))
	user := l.server("a", all[0])

	defer l.stall("a", "mon", 12*time.Second)()
	l.failOver(d, driverhost.FailoverRequest{Token: l.token(), ID: "f1", From: "default", Target: target, Volumes: all}, driverhost.OldSiteFenced)
	l.eventually(time.Minute, "server at the old site cut off", user.cutOff)
	l.writeAll(b, all, "after the failover")
}

// rehearse forces a failover from a site that works, and waits for its last data however slow
// the mirror daemon is.
func (l *lab) rehearse(d *rbd.Driver, req driverhost.FailoverRequest, old driverhost.OldSite) {
	l.Helper()
	l.failOver(d, req, old)
}

// TestSnapshotMirroring fails over and back without any schedule of mirror snapshots.
func TestSnapshotMirroring(t *testing.T) {
	l := newLab(t)
	d, token := l.driverWith("default", `, "mirroring": "snapshot"`), l.token()
	if err := d.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{Token: token, ActiveBackendID: "default"}); err != nil {
		t.Fatal(err)
	}
	all := volumes(2)
	l.create(d, token, all)
	from, to := "default", target
	pools := map[string]*rados.IOContext{"default": l.client("a"), target: l.client("b")}
	for range 2 {
		l.writeAll(pools[from], all, "before the failover from "+from)
		want := l.sums(pools[from], all)
		l.planned(d, from, to, all)
		if got := l.sums(pools[to], all); got != want {
			t.Errorf("site %s has\n%s\nwant\n%s", to, got, want)
		}
		from, to = to, from
	}
	l.writeAll(pools["default"], all, "after both failovers")
}

// blocklist returns until when a site rejects which clients. The time begins with the date.
func (l *lab) blocklist(site string) map[string]string {
	l.Helper()
	raw, err := exec.CommandContext(l.Context(), "ceph", "--conf", filepath.Join(l.dir, site, "ceph.conf"), "osd", "blocklist", "ls", "--format", "json").Output()
	if err != nil {
		l.Fatal(err)
	}
	until := map[string]string{}
	for lists := json.NewDecoder(bytes.NewReader(raw)); lists.More(); { // one of clients and one of ranges
		var list []struct{ Addr, Until string }
		if err := lists.Decode(&list); err != nil {
			l.Fatal(err)
		}
		for _, e := range list {
			until[e.Addr] = e.Until
		}
	}
	return until
}

// blocked checks that a site that was closed rejects its clients for longer than any server
// is paused.
func (l *lab) blocked(site string, before map[string]string) {
	l.Helper()
	now := l.blocklist(site)
	maps.DeleteFunc(now, func(client, until string) bool { return before[client] == until })
	for client, until := range now {
		if until < time.Now().AddDate(0, 6, 0).Format(time.DateOnly) {
			l.Errorf("site %s rejects client %s until %q", site, client, until)
		}
	}
	if len(now) == 0 {
		l.Errorf("site %s rejects no client", site)
	}
}

// planned fails over to a site that follows, without a loss.
func (l *lab) planned(d *rbd.Driver, from, to string, all []driverhost.Volume) {
	l.Helper()
	begin, token, id := time.Now(), l.token(), uuid.NewString()
	l.twice("demote", func() error {
		return patient(func() error {
			return d.Demote(l.Context(), driverhost.DemoteRequest{Token: token, ID: id, From: from, Target: to, Volumes: all})
		})
	})
	l.failOver(d, driverhost.FailoverRequest{Token: token, ID: id, From: from, Target: to, Planned: true, Volumes: all}, driverhost.OldSiteFenced)
	l.Logf("planned failover to %s: %.1f s", to, time.Since(begin).Seconds())
}

// reprotect closes a site that has returned, and makes it follow the active one again.
func (l *lab) reprotect(site, active string, all []driverhost.Volume) {
	l.Helper()
	d := l.driver(active)
	old := driverhost.SiteRequest{Token: l.token(), BackendID: site, ActiveBackendID: active, Volumes: all}
	l.twice("close the old site", func() error { return d.CloseSite(l.Context(), old) })
	l.closed(poolsOf[site], all)
	l.eventually(3*time.Minute, "resynced", func() error {
		progress, err := d.ResyncSite(l.Context(), old)
		if err == nil && progress.Left > 0 {
			err = fmt.Errorf("%d volumes do not follow: %s", progress.Left, progress.Note)
		}
		return err
	})
}

// closed checks that a site accepts no writes.
func (l *lab) closed(site string, all []driverhost.Volume) {
	l.Helper()
	for _, v := range all {
		if err := write(l.client(site), v, "after the old site was closed"); err == nil {
			l.Errorf("volume %s accepts writes at the old site", v.ID)
		}
	}
}
