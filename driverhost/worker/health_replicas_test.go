package worker_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// mirroring is a driver that measures single replicas at site-b.
type mirroring struct {
	*driver

	lock      sync.Mutex
	replicas  map[string]replica // by volume; nil once the active site is lost
	rpoTarget time.Duration
}

type replica struct {
	state driverhost.ReplicaState
	lag   time.Duration // 0: unknown
}

var (
	replicating  = replica{driverhost.ReplicaReplicating, time.Second}
	syncing      = replica{state: driverhost.ReplicaSyncing}
	brokenAnHour = replica{driverhost.ReplicaBroken, time.Hour}
)

func (d *mirroring) Stats(context.Context) (driverhost.Stats, error) {
	d.lock.Lock()
	defer d.lock.Unlock()
	stats := driverhost.Stats{At: time.Now(), Targets: []driverhost.TargetStats{{BackendID: "site-b", Healthy: true, Lag: time.Second}}}
	if d.replicas == nil {
		return stats, errors.New("the site is lost")
	}
	for id, r := range d.replicas {
		one := driverhost.ReplicaStats{StorageID: id, BackendID: "site-b", State: r.state}
		if r.lag > 0 {
			one.RecoveryPoint = stats.At.Add(-r.lag)
		}
		stats.Replicas = append(stats.Replicas, one)
	}
	return stats, nil
}

func (d *mirroring) Tend(_ context.Context, req driverhost.TendRequest) error {
	d.lock.Lock()
	defer d.lock.Unlock()
	d.rpoTarget = req.RPOTarget
	return nil
}

// reports sets the replicas, and lets the member measure them.
func (d *mirroring) reports(replicas map[string]replica) {
	d.lock.Lock()
	d.replicas = replicas
	d.lock.Unlock()
	time.Sleep(5 * time.Second)
}

func (d *mirroring) start(w *world, contactFile string) *node {
	n := start(w, d.driver, func(cfg *worker.Config, svc *worker.Service) {
		cfg.StatsEvery = 2 * time.Second
		svc.Open = opener(d.driver, d)
		svc.ContactFile = contactFile
	})
	n.lease.grant()
	synctest.Wait()
	return n
}

// mirrored starts a member with replicated volumes.
func mirrored(t *testing.T, contactFile string, volumes ...string) (*node, *mirroring) {
	t.Helper()
	d := &mirroring{driver: newDriver(), replicas: map[string]replica{}}
	d.can.Tend = true
	w := newWorld(t)
	w.must(fsm.FinalizeFormat{Format: fsm.Format})
	n := d.start(w, contactFile)
	for _, id := range volumes {
		n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: id, Size: 1, Host: hostName, Replicated: true}})
		synctest.Wait()
	}
	return n, d
}

func TestTendGetsTheRPOTargetWithinSeconds(t *testing.T) {
	bubble(t, "after a start, a change and a switch", func(t *testing.T) {
		n, d := mirrored(t, "")
		gets := func(want time.Duration) {
			t.Helper()
			time.Sleep(3 * time.Second)
			d.lock.Lock()
			defer d.lock.Unlock()
			if d.rpoTarget != want {
				t.Errorf("got %s, want %s", d.rpoTarget, want)
			}
			d.rpoTarget = 0
		}
		gets(5 * time.Minute)
		n.must(fsm.SetPromise{Cluster: clusterName, Promise: fsm.Promise{MaxLoss: time.Minute}})
		gets(time.Minute)
		n.promote(fsm.Forced)
		gets(time.Minute)
	})
}

// An auto-failover policy decides by the lag of the contact.
func TestG17_TheContactCoversEveryReplicaExceptAFirstCopy(t *testing.T) {
	const unknown = -1
	for name, c := range map[string]struct {
		volume  string
		age     time.Duration
		history []replica
		want    time.Duration
	}{
		"a new volume":               {"v", 0, []replica{syncing}, time.Second},
		"a first copy without end":   {"v", 25 * time.Hour, []replica{syncing}, unknown},
		"a resync":                   {"v", 0, []replica{replicating, syncing}, unknown},
		"a broken replica":           {"v", 0, []replica{brokenAnHour}, time.Hour},
		"one that was always broken": {"v", 0, []replica{{state: driverhost.ReplicaBroken}}, unknown},
		"a foreign image":            {"foreign", 0, []replica{brokenAnHour}, time.Second},
	} {
		bubble(t, name, func(t *testing.T) {
			n, d := mirrored(t, "", "good", "v")
			n.stop()
			time.Sleep(c.age)
			n = d.start(n.world, "")
			for _, r := range c.history {
				d.reports(map[string]replica{"good": replicating, c.volume: r})
			}
			d.reports(nil)
			got := n.host.Replication(clusterName)[0]
			if got.Contact.LagKnown != (c.want >= 0) || got.Contact.LagMS != c.want.Milliseconds() || got.Replicas.Lag != time.Second {
				t.Errorf("got %+v and %+v, want a contact with a lag of %s", got.Contact, got.Replicas, c.want)
			}
		})
	}
}

func TestG17_AFailoverNamesTheVolumesOutsideItsLag(t *testing.T) {
	for _, event := range []string{"a live site", "a lost site", "a restart"} {
		bubble(t, event, func(t *testing.T) {
			path := t.TempDir() + "/contact"
			replicas := map[string]replica{"good": replicating, "broken": brokenAnHour, "new": syncing, "failed": syncing, "rolled": replicating}
			n, d := mirrored(t, path, slices.Sorted(maps.Keys(replicas))...)
			d.results.Volumes = []driverhost.VolumeResult{{VolumeID: "failed", Failed: true}, {VolumeID: "rolled", RolledBack: true}}
			d.reports(replicas)
			time.Sleep(20 * time.Second)
			lost := time.Now()
			switch event {
			case "a lost site":
				d.reports(nil)
			case "a restart":
				n.stop()
				d.reports(nil)
				n = d.start(n.world, path)
			}
			if contact := n.host.Replication(clusterName)[0].Contact; contact.LagMS < time.Hour.Milliseconds() {
				t.Errorf("the contact %+v leaves out the broken replica", contact)
			}
			n.promote(fsm.Forced)

			got := n.failover("f").Recovery
			if got == nil || got.Unmeasured {
				t.Fatalf("got %+v", n.failover("f"))
			}
			point := got.RecoveryPoint.Time()
			if loss := lost.Sub(point); loss < time.Second || loss > 20*time.Second {
				t.Errorf("the recovery point is %s before the loss", loss)
			}
			want := []fsm.RecoveryException{
				{VolumeID: "broken", Cause: fsm.RecoveryBroken, RecoveryPoint: fsm.TimeOf(point.Add(time.Second - time.Hour))},
				{VolumeID: "new", Cause: fsm.RecoverySyncing},
				{VolumeID: "rolled", Cause: fsm.RecoveryRolledBack},
			}
			if !slices.Equal(got.Exceptions, want) {
				t.Errorf("got %+v, want %+v", got.Exceptions, want)
			}
		})
	}
}

func TestReportAndRecordAreBoundedAndCountEveryVolume(t *testing.T) {
	bubble(t, "with more broken replicas than a report lists", func(t *testing.T) {
		replicas := map[string]replica{}
		for i := range 1010 {
			replicas[fmt.Sprint("v", i)] = brokenAnHour
		}
		n, d := mirrored(t, "", slices.Sorted(maps.Keys(replicas))...)
		for i := range 100_000 {
			replicas[fmt.Sprint("good", i)] = replicating
		}
		d.reports(replicas)
		if got := n.host.Replication(clusterName)[0].Replicas; got.Broken != 1010 || len(got.Worst) != 1000 {
			t.Errorf("got %d broken replicas, and %d listed", got.Broken, len(got.Worst))
		}
		n.promote(fsm.Forced)
		if got := n.failover("f").Recovery; got.ExceptionCount != 1010 || len(got.Exceptions) != fsm.MaxRecoveryExceptions {
			t.Errorf("got %d exceptions, and %d named", got.ExceptionCount, len(got.Exceptions))
		}
	})
}

// A migration deletes its source on this answer.
func TestG21_TheLastSyncOfATargetDoesNotCoverASyncingVolume(t *testing.T) {
	t.Parallel()
	now := time.Now()
	stats := driverhost.Stats{
		Targets: []driverhost.TargetStats{{BackendID: "site-b", Healthy: true, LastSync: now}},
		Replicas: []driverhost.ReplicaStats{
			{StorageID: "good", BackendID: "site-b", State: driverhost.ReplicaReplicating, RecoveryPoint: now},
			{StorageID: "copy", BackendID: "site-b", State: driverhost.ReplicaSyncing},
		},
	}
	for id, want := range map[string]bool{"good": true, "copy": false, "unlisted": false} {
		if got := stats.Replicated(id, "site-b", now.Add(-time.Second)); got != want {
			t.Errorf("%s: got %t, want %t", id, got, want)
		}
	}
}

func TestG17_AFailoverNamesTheVolumesBeyondTheRPOTarget(t *testing.T) {
	bubble(t, "one late volume", func(t *testing.T) {
		n, d := mirrored(t, "", "good", "late")
		n.must(fsm.SetPromise{Cluster: clusterName, Promise: fsm.Promise{MaxLoss: time.Minute}})
		d.reports(map[string]replica{"good": replicating, "late": {driverhost.ReplicaReplicating, time.Hour}})
		n.promote(fsm.Forced)
		got := n.failover("f").Recovery
		late := fsm.RecoveryException{VolumeID: "late", Cause: fsm.RecoveryLate, RecoveryPoint: fsm.TimeOf(got.MeasuredAt.Time().Add(-time.Hour))}
		if !slices.Equal(got.Exceptions, []fsm.RecoveryException{late}) || got.MeasuredAt.Sub(got.RecoveryPoint) != time.Second {
			t.Errorf("got %+v", got)
		}
	})
}
