//go:build ceph

package rbd_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

// TestMissed has a volume miss a forced failover. Its only copy must outlive the resync of its
// site, and be the volume again after a planned failback (G17).
func TestMissed(t *testing.T) { withEach(t, missed) }

func missed(t *testing.T, driver program) {
	l := newLab(t)
	a, b := l.client("a"), l.client("b")
	n := l.startNodes(driver)
	follows := n.create(1)
	l.writeAll(a, follows, "before the disaster")
	l.replicated(b, follows, l.sums(a, follows))

	l.control("kill b")
	stays := n.create(1)
	l.writeAll(a, stays, "while the target is down")
	want := l.sums(a, stays)
	l.control("kill a")
	l.control("start b")
	if f := n.requestFailover(target, client.Forced); f.Results.Failed != 1 {
		t.Fatalf("got %+v, want that one volume stays", f.Results)
	}
	n.settled(target)
	if v, err := n.api.Volume(t.Context(), stays[0].ID); err != nil || v.Status != "error" {
		t.Errorf("the volume that stayed is %+v, %v", v, err)
	}

	l.control("start a")
	n.reprotectSite("default", follows)
	n.switchOver("default")
	n.available(stays)
	if got := l.sums(a, stays); got != want {
		t.Errorf("site a has\n%s\nwant\n%s", got, want)
	}
	l.writeAll(a, stays, "after the failback")
	l.replicated(b, stays, l.sums(a, stays))
}
