//go:build ceph

package rbd_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestG17_ADeletedSnapshotThatReturnsInAFailoverIsDeletedAgain(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		n := newLab(t).startDeployment("lockstep", driver, 1)
		n.stopRetaining()
		all := n.create(2)
		deleted := all[0]
		kept := all[1]
		n.tool("rbd", "snap", "create", "volumes/volume-"+kept.ID+"@by-hand")
		var snapshots []string
		for _, v := range all {
			snapshot, err := n.api.CreateSnapshot(t.Context(), v.ID, "nightly")
			if err != nil {
				t.Fatal(err)
			}
			snapshots = append(snapshots, snapshot.ID)
		}
		a := n.client("a")
		b := n.client("b")
		n.eventually(time.Minute, "the snapshots are available", func() error { return n.wantSnapshots(2) })
		n.writeAll(a, all, "after the snapshots")
		n.replicated(b, all, n.sums(a, all))

		// The deletions do not arrive before the site is lost.
		n.control("kill b mirror")
		for _, id := range snapshots {
			if err := n.api.DeleteSnapshot(t.Context(), id); err != nil {
				t.Fatal(err)
			}
		}
		n.eventually(time.Minute, "the snapshots are deleted", func() error { return n.wantSnapshots(0) })
		for i, v := range all {
			if list := n.snapshotsAtB(v); !strings.Contains(list, snapshots[i]) {
				t.Fatalf("the replica lacks the snapshot %s:\n%s", snapshots[i], list)
			}
		}
		n.control("kill a")
		defer n.control("start a")
		if f := n.requestFailover(target, client.Forced); f.Phase != client.PhaseDone || f.Partial() {
			t.Fatalf("got %+v, want a complete failover", f)
		}

		if err := n.api.DeleteVolume(t.Context(), deleted.ID); err != nil {
			t.Fatal(err)
		}
		n.eventually(2*time.Minute, "only the snapshot that Lockstep has not made remains", func() error {
			if images := n.toolAt("b", "rbd", "ls", "volumes") + n.toolAt("b", "rbd", "trash", "ls", "volumes"); strings.Contains(images, deleted.ID) {
				return fmt.Errorf("the deleted volume remains:\n%s", images)
			}
			if list := n.snapshotsAtB(kept); strings.Contains(list, snapshots[1]) || !strings.Contains(list, "by-hand") {
				return fmt.Errorf("got\n%s", list)
			}
			return nil
		})
	})
}

func (n *nodes) snapshotsAtB(v driverhost.Volume) string {
	n.Helper()
	return n.toolAt("b", "rbd", "snap", "ls", "volumes/volume-"+v.ID)
}

// wantSnapshots returns an error unless the API lists so many snapshots, and all are available.
func (n *nodes) wantSnapshots(want int) error {
	count := 0
	for snapshot, err := range n.api.Snapshots(n.Context()) {
		if err != nil {
			return err
		}
		if snapshot.Status != "available" {
			return fmt.Errorf("snapshot %s is %s", snapshot.ID, snapshot.Status)
		}
		count++
	}
	if count != want {
		return fmt.Errorf("got %d snapshots, want %d", count, want)
	}
	return nil
}

func TestAnUnknownSnapshotIsNamedAndKeptWhenItsVolumeIsDeleted(t *testing.T) {
	l := newLab(t)
	d, token := l.primary()
	v := plainVolume()
	l.create(d, token, []driverhost.Volume{v})
	l.tool("rbd", "snap", "create", "volumes/volume-"+v.ID+"@by-hand")

	req := driverhost.VolumeRequest{Token: token, Volume: v}
	if err := d.DeleteVolume(t.Context(), req); err == nil || !strings.Contains(err.Error(), `"by-hand"`) {
		t.Errorf("got %v, want an error that names the snapshot", err)
	}
	l.tool("rbd", "snap", "rm", "volumes/volume-"+v.ID+"@by-hand")
	if err := d.DeleteVolume(t.Context(), req); err != nil {
		t.Error(err)
	}
}
