package worker_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG17_AResyncKeepsADiskUntilItWasComparedWithNova(t *testing.T) {
	bubble(t, "after a forced failover", func(t *testing.T) {
		d := newDriver()
		d.can.Disks = true
		n := memberWith(t, d)
		n.must(fsm.FinalizeFormat{Format: fsm.Format})
		for _, id := range []string{"current", "outdated"} {
			disks := []fsm.FoundDisk{{ID: id, Name: id + "_disk", Size: 1, Replicated: true}}
			n.must(fsm.RecordDisks{Host: hostName, Epoch: 1, Owner: fsm.DiskOwner{ID: id}, Disks: disks})
		}
		n.promote(fsm.Forced)
		time.Sleep(time.Minute)
		lastResync := func() string {
			time.Sleep(time.Hour)
			synctest.Wait()
			d.mu.Lock()
			defer d.mu.Unlock()
			return d.lists[len(d.lists)-1]
		}

		n.must(fsm.ReprotectSite{Cluster: clusterName})
		if got := lastResync(); got != "[] [current at site-b outdated at site-b]" {
			t.Errorf("the resync overwrites and keeps %s", got)
		}
		if got := n.oldSite(); got.Remaining != 2 || !strings.Contains(got.Note, "compared with Nova") {
			t.Errorf("before the comparison, the site is %+v", got)
		}

		n.must(fsm.LocateDisks{Host: hostName, Epoch: 2, Instance: "outdated", LeftAt: "default"})
		n.must(fsm.LocateDisks{Host: hostName, Epoch: 2, Instance: "current"})
		if got := lastResync(); got != "[current] [outdated at default]" || n.oldSite().State != "" {
			t.Errorf("after the comparison, the resync overwrites and keeps %s, and leaves %+v", got, n.oldSite())
		}
	})
}

func TestADriverThatCannotReplicateTheRecordedDisksDoesNotServe(t *testing.T) {
	bubble(t, "when it opens", func(t *testing.T) {
		w := newWorld(t)
		disks := []fsm.FoundDisk{{ID: "root", Name: "i_disk", Size: 1, Replicated: true}}
		w.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}},
			fsm.FinalizeFormat{Format: fsm.Format}, fsm.RecordDisks{Host: otherHost, Epoch: 1, Owner: fsm.DiskOwner{ID: "i"}, Disks: disks})
		n := start(w, newDriver(), nil)
		n.lease.grant()
		synctest.Wait()
		if n.serves() || !slices.Contains(strings.Fields(n.self().Error), "nova_pool") {
			t.Errorf("the member is %+v", n.self())
		}
	})
}
