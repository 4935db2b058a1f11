package worker_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	mebibyte    = 1 << 20
	gibibyte    = 1 << 30
	defaultRate = 32 * mebibyte
)

// comparer is a driver whose volumes are fully allocated. A pass over the changes takes one call.
type comparer struct {
	*driver

	guard    sync.Mutex
	requests []driverhost.VerifyRequest
	work     int64
	edit     func(driverhost.VerifyRequest, *driverhost.VerifyResult)
}

func (d *comparer) VerifyReplica(ctx context.Context, req driverhost.VerifyRequest) (driverhost.VerifyResult, error) {
	if err := d.call(ctx, "verify", ""); err != nil {
		return driverhost.VerifyResult{}, err
	}
	result := driverhost.VerifyResult{Done: true, Allocated: req.Volume.SizeGiB * gibibyte}
	if req.Full {
		result.Next = min(req.Offset+req.MaxBytes, result.Allocated)
		result.Work = result.Next - req.Offset
		result.Done = result.Next == result.Allocated
	}
	d.guard.Lock()
	defer d.guard.Unlock()
	if d.edit != nil {
		d.edit(req, &result)
	}
	d.requests = append(d.requests, req)
	d.work += result.Work
	return result, nil
}

func (d *comparer) answerWith(edit func(driverhost.VerifyRequest, *driverhost.VerifyResult)) {
	d.guard.Lock()
	defer d.guard.Unlock()
	d.edit = edit
}

// during lets some time pass, and returns the calls and the work of that time.
func (d *comparer) during(span time.Duration) (requests []driverhost.VerifyRequest, work int64) {
	d.guard.Lock()
	d.requests = nil
	d.work = 0
	d.guard.Unlock()
	time.Sleep(span)
	synctest.Wait()
	d.guard.Lock()
	defer d.guard.Unlock()
	return d.requests, d.work
}

type verifying struct {
	*node

	comparer *comparer
}

// startVerifying starts a member with the only target site-b.
func startVerifying(w *world) verifying {
	d := &comparer{driver: newDriver()}
	d.can.Verify = true
	d.can.Revert = true
	n := start(w, d.driver, func(cfg *worker.Config, svc *worker.Service) {
		cfg.StatsEvery = time.Minute
		svc.Open = opener(d.driver, d)
		svc.Targets = []string{"site-b"}
	})
	n.lease.grant()
	synctest.Wait()
	return verifying{n, d}
}

// verifyingMember returns a member of a cluster without volumes.
func verifyingMember(t *testing.T) verifying {
	t.Helper()
	n := startVerifying(newWorld(t))
	n.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b"}}, fsm.FinalizeFormat{Format: fsm.Format})
	time.Sleep(2 * time.Minute)
	return n
}

func (n verifying) add(id string, gib int64) {
	n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: gib, Host: hostName, Replicated: true}})
	synctest.Wait()
}

func (n verifying) status(id string) fsm.VerificationStatus {
	return slices.Collect(n.Applied().Verifications(new(n.volume(id))))[0]
}

func TestEveryReplicaIsVerifiedWithinEachPeriodAtTheRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const period = 2 * time.Hour
		n := verifyingMember(t)
		n.must(fsm.SetVerification{Cluster: clusterName, Period: period})
		n.add("huge", 60)
		n.add("small", 1)
		n.create("unreplicated")

		_, work := n.comparer.during(10 * time.Minute)
		if most := int64(600 * defaultRate); work > most || work < most*8/10 {
			t.Errorf("compared %d bytes in ten minutes, want nearly %d", work, most)
		}
		if n.status("small").VerifiedAt == 0 || n.status("huge").VerifiedAt != 0 {
			t.Errorf("the small volume is %+v, and the huge one %+v", n.status("small"), n.status("huge"))
		}
		policy := n.Applied().ClusterVerification(clusterName).Policy
		var total int64
		for range 36 {
			_, work := n.comparer.during(10 * time.Minute)
			total += work
			for _, id := range []string{"huge", "small"} {
				if status := n.status(id); time.Now().After(status.OverdueAt(policy).Time()) {
					t.Fatalf("%s is overdue: %+v", id, status)
				}
			}
		}
		if total > 6*61*gibibyte {
			t.Errorf("compared %d GiB in three periods", total/gibibyte)
		}
	})
}

func TestAFullPassContinuesAfterARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := verifyingMember(t)
		n.add("v", 100)
		before, _ := n.comparer.during(20 * time.Minute)
		n.stop()
		after, _ := startVerifying(n.world).comparer.during(2 * time.Minute)
		reached := before[len(before)-1].Offset
		if len(after) == 0 || after[0].Offset > reached+defaultRate || after[0].Offset < reached-70*defaultRate {
			t.Errorf("the pass had reached %d, and continues with %+v", reached, after[:min(len(after), 1)])
		}
	})
}

func TestOnlyTheHolderOfTheLockVerifies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := verifyingMember(t)
		n.must(fsm.TakeLock{Host: otherHost, Name: "lockstep:verification", Ticket: 1})
		n.add("v", 100)
		if calls, _ := n.comparer.during(5 * time.Minute); len(calls) > 0 {
			t.Errorf("got %d calls while another member has the lock", len(calls))
		}
		n.must(fsm.FreeLocks{Host: otherHost, Term: 1})
		if calls, _ := n.comparer.during(time.Minute); len(calls) == 0 {
			t.Error("the member does not take over from a lost one")
		}
		n.must(fsm.SetVerification{Cluster: clusterName, Enabled: new(false)})
		synctest.Wait()
		if calls, _ := n.comparer.during(time.Hour); len(calls) > 0 || len(n.Applied().LocksOf(hostName)) > 0 {
			t.Errorf("got %d calls while verification is off", len(calls))
		}
	})
}

func TestChangesAtRiskAreComparedOftenAndShareLogEntries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := verifyingMember(t)
		n.comparer.answerWith(func(req driverhost.VerifyRequest, r *driverhost.VerifyResult) { r.AtRisk = req.Volume.ID == "risky" })
		n.add("risky", 1)
		n.add("safe", 1)
		time.Sleep(10 * time.Minute)
		countOf := func(calls []driverhost.VerifyRequest, id string) int {
			return len(slices.DeleteFunc(slices.Clone(calls), func(req driverhost.VerifyRequest) bool { return req.Volume.ID != id }))
		}

		entries := n.proposed("ReportVerification")
		calls, _ := n.comparer.during(time.Hour)
		if shared := n.proposed("ReportComparedChanges"); shared == 0 || shared > 70 {
			t.Errorf("got %d entries about all changes in 70 minutes", shared)
		}
		if countOf(calls, "risky") < 20 || countOf(calls, "safe") != 1 || n.proposed("ReportVerification") != entries {
			t.Errorf("got %d and %d calls in an hour, and %d entries",
				countOf(calls, "risky"), countOf(calls, "safe"), n.proposed("ReportVerification")-entries)
		}

		n.add("huge", 1000)
		calls, _ = n.comparer.during(time.Hour)
		if countOf(calls, "risky") < 15 || countOf(calls, "huge") < 3000 {
			t.Errorf("got %d calls for changes beside %d of a full pass", countOf(calls, "risky"), countOf(calls, "huge"))
		}

		for _, id := range []string{"s1", "s2"} {
			n.must(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: id, VolumeID: "risky"}})
			calls, _ = n.comparer.during(10 * time.Second)
			if !slices.ContainsFunc(calls, func(req driverhost.VerifyRequest) bool {
				return !req.Quick && slices.ContainsFunc(req.Snapshots, func(sn driverhost.Snapshot) bool { return sn.ID == id })
			}) {
				t.Errorf("the new snapshot %s is not compared at once", id)
			}
		}
	})
}

func TestResultsOfManyVolumesShareLogEntries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := verifyingMember(t)
		n.comparer.answerWith(func(_ driverhost.VerifyRequest, r *driverhost.VerifyResult) { *r = driverhost.VerifyResult{Done: true} })
		for i := range 300 {
			n.add(fmt.Sprint("v", i), 1)
		}
		time.Sleep(5 * time.Minute)
		for v, statuses := range n.Applied().ClusterVerifications(clusterName) {
			if statuses[0].VerifiedAt == 0 {
				t.Fatalf("%s is not verified", v.ID)
			}
		}
		if entries := n.proposed("ReportVerification"); entries > 2 {
			t.Errorf("got %d entries", entries)
		}
	})
}

func TestADifferenceIsAFindingUntilItIsRepaired(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := verifyingMember(t)
		n.add("v", 1)
		n.must(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "v"}})
		n.comparer.answerWith(func(req driverhost.VerifyRequest, r *driverhost.VerifyResult) {
			if req.Full && req.Offset == 0 {
				r.Problem = "differs"
				r.ChangedSnapshots = []string{"s"}
			}
		})
		time.Sleep(5 * time.Minute)
		changed := slices.Collect(n.Applied().ChangedSnapshots(clusterName, "", "site-b"))
		if status := n.status("v"); !status.Faulty || status.VerifiedAt != 0 || len(changed) != 1 {
			t.Errorf("got %+v and %+v", status, changed)
		}

		n.comparer.answerWith(func(req driverhost.VerifyRequest, r *driverhost.VerifyResult) {
			if req.Full && req.Offset == 0 && req.Repair {
				r.Repaired = 512
			}
		})
		time.Sleep(10 * time.Minute)
		totals := n.Applied().ClusterVerification(clusterName)
		if status := n.status("v"); status.Faulty || status.VerifiedAt == 0 || totals.RepairedBytes != 512 {
			t.Errorf("got %+v and %+v", status, totals)
		}
	})
}

func TestAnErrorIsNeitherADifferenceNorAVerification(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(verifying){
		"connection lost": func(n verifying) { n.on("verify", answers(errBroken)) },
		"could not compare": func(n verifying) {
			n.comparer.answerWith(func(req driverhost.VerifyRequest, r *driverhost.VerifyResult) {
				*r = driverhost.VerifyResult{Next: 1, Incomplete: req.Offset == 0, Done: req.Offset > 0}
			})
		},
	} {
		bubble(t, name, func(t *testing.T) {
			n := verifyingMember(t)
			spoil(n)
			n.add("v", 1)
			n.must(fsm.RequestVerification{Cluster: clusterName})
			time.Sleep(time.Hour)
			status := n.status("v")
			if status.Faulty || status.VerifiedAt != 0 || !strings.Contains(status.Error, name) || n.count("verify") > 45 {
				t.Errorf("got %+v after %d calls", status, n.count("verify"))
			}
		})
	}
}

func TestAFailoverOrARewriteCancelsAComparison(t *testing.T) {
	t.Parallel()
	for name, cmd := range map[string]fsm.Command{
		"failover": fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: fsm.Planned, Attached: true},
		"deletion": fsm.DeleteVolume{ID: "v"},
	} {
		bubble(t, name, func(t *testing.T) {
			n := verifyingMember(t)
			cancelled := make(chan struct{}, 1)
			n.on("delete", untilCancelled)
			n.on("verify", func(ctx context.Context) error {
				defer func() { cancelled <- struct{}{} }()
				return untilCancelled(ctx)
			})
			n.add("v", 1)
			time.Sleep(2 * time.Minute)
			n.must(cmd)
			synctest.Wait()
			if len(cancelled) != 1 {
				t.Error("the comparison continues")
			}
			time.Sleep(time.Minute)
			if n.count("verify") != 1 {
				t.Errorf("got %d calls", n.count("verify"))
			}
		})
	}
}

func TestG17_AVolumeFromAFaultyReplicaRepairsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := verifyingMember(t)
		n.comparer.answerWith(func(_ driverhost.VerifyRequest, r *driverhost.VerifyResult) { r.Problem = "differs" })
		n.add("v", 1)
		time.Sleep(5 * time.Minute)
		n.switchTo("f")
		n.must(fsm.FinishFailover{Failover: "f", Attempt: 1, Term: 1})
		calls, _ := n.comparer.during(5 * time.Minute)
		if len(calls) == 0 || slices.ContainsFunc(calls, func(req driverhost.VerifyRequest) bool { return req.Repair || req.Target != "default" }) {
			t.Errorf("got %d calls, want some and none that repairs", len(calls))
		}
		if findings := n.Applied().SuspectsOf("v"); len(findings) != 2 || !strings.Contains(findings[0].Problem, "so this one may be better") {
			t.Errorf("got %+v", findings)
		}
	})
}

func TestAFailoverRecordsTheSnapshotsThatItsDriverFoundChanged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := verifyingMember(t)
		n.add("v", 1)
		n.must(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "v"}})
		synctest.Wait()
		n.results.ChangedSnapshots = []string{"s", strings.Repeat("unknown", 100)}
		n.promote(fsm.Planned)
		if f := n.failover("f"); !slices.Equal(f.ChangedSnapshots, []string{"s"}) {
			t.Errorf("got %+v", f)
		}
	})
}

func TestTheLogLearnsWhichVolumesAreAtRisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := verifyingMember(t)
		n.comparer.answerWith(func(req driverhost.VerifyRequest, r *driverhost.VerifyResult) { r.AtRisk = req.Volume.ID == "risky" })
		n.add("risky", 1)
		n.add("safe", 1)
		time.Sleep(5 * time.Minute)
		got := n.Applied().DamageRiskOf(&fsm.Failover{Cluster: clusterName, Target: "site-b", Mode: fsm.Forced})
		if want := (fsm.DamageRisk{Volumes: 1, VerifiedAt: n.status("risky").VerifiedAt}); got != want || want.VerifiedAt == 0 {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestANewVolumeIsNotBlamedForItsMissingReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := verifyingMember(t)
		n.comparer.on("verify", func(context.Context) error { return errors.New("image not found") })
		n.add("v", 1)
		n.must(fsm.RequestVerification{Cluster: clusterName})
		time.Sleep(30 * time.Second)
		if got := n.status("v").Error; got != "the replica is still being copied" {
			t.Errorf("a new volume has the problem %q", got)
		}
		time.Sleep(5 * time.Minute)
		if got := n.status("v").Error; got != "image not found" {
			t.Errorf("later it has the problem %q, want that of the driver", got)
		}
	})
}
