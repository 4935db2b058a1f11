package worker_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// afterDeletedSnapshot returns a member whose driver has deleted the snapshot s of the replicated volume v once.
func afterDeletedSnapshot(t *testing.T, deletesByID bool) *node {
	t.Helper()
	d := newDriver()
	d.can.DeleteByID = deletesByID
	n := memberWith(t, d)
	for _, cmd := range []fsm.Command{
		fsm.FinalizeFormat{Format: fsm.Format},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: hostName, Replicated: true}},
		fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "v"}, Host: hostName},
		fsm.DeleteSnapshot{ID: "s", Host: hostName},
	} {
		n.must(cmd)
		synctest.Wait()
	}
	return n
}

func (n *node) wantDeletionsAfter(wait time.Duration, want int) {
	n.tb.Helper()
	time.Sleep(wait)
	synctest.Wait()
	if got := n.count("unsnapshot s"); got != want {
		n.tb.Fatalf("got %d deletions, want %d: %q", got, want, n.heard())
	}
}

func TestADeletedSnapshotIsDeletedAgainAfterAFailover(t *testing.T) {
	t.Parallel()
	bubble(t, "once, and only after the failover", func(t *testing.T) {
		n := afterDeletedSnapshot(t, true)
		n.wantDeletionsAfter(5*time.Minute, 1)
		n.switchTo("f")
		n.wantDeletionsAfter(time.Second, 2)
		n.wantDeletionsAfter(5*time.Minute, 2)
	})
	bubble(t, "until the driver succeeds", func(t *testing.T) {
		n := afterDeletedSnapshot(t, true)
		n.on("unsnapshot", answers(errors.New("busy")))
		n.switchTo("f")
		n.wantDeletionsAfter(time.Second, 2)
		n.on("unsnapshot", nil)
		n.wantDeletionsAfter(5*time.Minute, 3)
	})
	bubble(t, "before its volume", func(t *testing.T) {
		n := afterDeletedSnapshot(t, true)
		n.on("unsnapshot", answers(errors.New("busy")))
		n.switchTo("f")
		n.wantDeletionsAfter(time.Second, 2)
		n.on("unsnapshot", nil)
		n.must(fsm.DeleteVolume{ID: "v", Host: hostName})
		n.wantDeletionsAfter(0, 3)
		if calls := n.heard(); n.count("delete v") != 1 || calls[len(calls)-1] == "unsnapshot s" {
			t.Errorf("got the calls %q, want the volume's deletion last", calls)
		}
	})
	bubble(t, "not by a driver that needs provider fields", func(t *testing.T) {
		n := afterDeletedSnapshot(t, false)
		n.switchTo("f")
		n.wantDeletionsAfter(5*time.Minute, 1)
		n.must(fsm.DeleteVolume{ID: "v", Host: hostName})
		n.wantDeletionsAfter(time.Second, 1)
	})
}
