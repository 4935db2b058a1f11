package worker_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// lagging is a driver whose measurements a test decides.
type lagging struct {
	*comparer

	statsGuard sync.Mutex
	measure    func(*driverhost.Stats) error
}

func (d *lagging) Stats(context.Context) (driverhost.Stats, error) {
	d.statsGuard.Lock()
	defer d.statsGuard.Unlock()
	stats := driverhost.Stats{At: time.Now(), Targets: []driverhost.TargetStats{{BackendID: "site-b", Lag: -1}}}
	err := d.measure(&stats)
	return stats, err
}

func (d *lagging) measures(measure func(*driverhost.Stats) error) {
	d.statsGuard.Lock()
	defer d.statsGuard.Unlock()
	d.measure = measure
}

func syncedAt(point time.Time) func(*driverhost.Stats) error {
	return func(s *driverhost.Stats) error {
		s.Targets[0].Healthy = true
		s.Targets[0].LastSync = point
		return nil
	}
}

func caughtUp(s *driverhost.Stats) error { return syncedAt(s.At)(s) }

type confirming struct {
	*node

	storage *lagging
}

// offering returns a member with the volume v and its snapshot s, whose replica is from before its owner has offered it.
func offering(t *testing.T, compares bool) confirming {
	t.Helper()
	d := &lagging{comparer: &comparer{driver: newDriver()}, measure: caughtUp}
	d.can.Verify = compares
	d.can.Copy = true
	n := start(newWorld(t), d.driver, func(cfg *worker.Config, svc *worker.Service) {
		cfg.StatsEvery = 2 * time.Second
		svc.Open = opener(d.driver, d)
		svc.Targets = []string{"site-b"}
	})
	n.lease.grant()
	synctest.Wait()
	n.must(fsm.FinalizeFormat{Format: fsm.Format})
	n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "p", Size: 1, Host: hostName, Replicated: true}})
	synctest.Wait()
	n.must(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "v", ProjectID: "p"}})
	time.Sleep(time.Minute)
	d.measures(syncedAt(time.Now()))
	time.Sleep(time.Second)
	n.must(fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: "v", ProjectID: "p"}})
	return confirming{n, d}
}

func (n confirming) replicaAfter(wait time.Duration, want, when string) {
	n.tb.Helper()
	time.Sleep(wait)
	synctest.Wait()
	got := "confirmed"
	if _, diverges := n.Applied().Divergence("v", "site-b"); diverges {
		got = "unconfirmed"
	}
	if got != want {
		n.tb.Fatalf("%s: the replica is %s, want %s", when, got, want)
	}
}

func TestG26_OnlyALaterRecoveryPointConfirmsAReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := offering(t, false)
		n.replicaAfter(time.Hour, "unconfirmed", "with an earlier recovery point")
		n.storage.measures(func(s *driverhost.Stats) error {
			s.Replicas = []driverhost.ReplicaStats{
				{StorageID: "other", BackendID: "site-b", State: driverhost.ReplicaReplicating, RecoveryPoint: s.At},
				{StorageID: "v", BackendID: "site-b", State: driverhost.ReplicaBroken, RecoveryPoint: s.At},
			}
			return caughtUp(s)
		})
		n.replicaAfter(time.Hour, "unconfirmed", "while only other replicas are current")
		n.storage.measures(caughtUp)
		n.replicaAfter(4*time.Second, "confirmed", "with a later recovery point")
	})
}

func TestG26_ADriverWithoutALagConfirmsAfterATimeWithoutFaults(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tellsNothing := func(failure error) func(*driverhost.Stats) error {
			return func(s *driverhost.Stats) error {
				s.Targets[0].Unknown = true
				return failure
			}
		}
		n := offering(t, false)
		n.must(fsm.SetPromise{Cluster: clusterName, Promise: fsm.Promise{MaxLoss: time.Minute}})
		n.storage.measures(tellsNothing(nil))
		n.replicaAfter(14*time.Minute, "unconfirmed", "early")
		n.storage.measures(tellsNothing(errors.New("no answer")))
		n.replicaAfter(time.Hour, "unconfirmed", "while the active site is lost")
		n.storage.measures(func(s *driverhost.Stats) error {
			s.Targets[0].Error = "the link is down"
			return nil
		})
		n.replicaAfter(time.Hour, "unconfirmed", "while the link is down")
		n.storage.measures(tellsNothing(nil))
		n.replicaAfter(14*time.Minute, "unconfirmed", "soon after the fault")
		n.replicaAfter(2*time.Minute, "confirmed", "later")
	})
}

func TestG26_ADriverWithoutALagOrAnRPOTargetConfirmsAfterADay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := offering(t, false)
		n.storage.measures(func(s *driverhost.Stats) error {
			s.Targets[0].Unknown = true
			return nil
		})
		n.replicaAfter(23*time.Hour, "unconfirmed", "before a daily replication")
		n.replicaAfter(time.Hour+2*time.Minute, "confirmed", "after a day")
	})
}

func TestG26_AReplicaAtRiskIsConfirmedOnlyByAWholeComparison(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		inTwoCalls := func(second driverhost.VerifyResult) func(driverhost.VerifyRequest, *driverhost.VerifyResult) {
			return func(req driverhost.VerifyRequest, result *driverhost.VerifyResult) {
				*result = driverhost.VerifyResult{Next: 1, Work: 1}
				if req.Offset > 0 {
					*result = second
					result.Done = true
				}
				result.AtRisk = true
			}
		}
		n := offering(t, true)
		n.storage.answerWith(inTwoCalls(driverhost.VerifyResult{}))
		n.replicaAfter(10*time.Minute, "unconfirmed", "while the equal replica is behind")
		n.storage.answerWith(inTwoCalls(driverhost.VerifyResult{Incomplete: true}))
		n.storage.measures(caughtUp)
		n.replicaAfter(10*time.Minute, "unconfirmed", "after an incomplete comparison")
		n.storage.answerWith(inTwoCalls(driverhost.VerifyResult{UncomparedSnapshots: []string{"s"}}))
		n.replicaAfter(10*time.Minute, "unconfirmed", "while its snapshot is not compared")
		n.storage.answerWith(inTwoCalls(driverhost.VerifyResult{Problem: "it has erased data"}))
		n.replicaAfter(10*time.Minute, "unconfirmed", "while the replica differs")
		n.storage.answerWith(inTwoCalls(driverhost.VerifyResult{Repaired: 512}))
		n.replicaAfter(3*time.Minute, "confirmed", "after its repair")
	})
}

func TestG26_AMemberRepeatsNoCopyOfABlockedVolume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := offering(t, false)
		n.must(fsm.AcceptTransfer{ID: "t", ProjectID: "new"})
		n.holds("copy", fsm.CreateVolume{Volume: fsm.Volume{ID: "clone", ProjectID: "new", Size: 1, Host: hostName, SourceVolumeID: "v"}})
		n.promote(fsm.Forced)
		time.Sleep(time.Minute)

		n.shows("clone", fsm.StatusError)
		if why := n.Applied().VolumeProblem("clone"); why == nil || !strings.Contains(why.Error(), "is blocked") {
			t.Errorf("the clone has failed with %v", why)
		}
	})
}
