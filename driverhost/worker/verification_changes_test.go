package worker_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// changesAge returns the age of the last pass over the changes of a volume, as the log has it.
func (n verifying) changesAge(id string) time.Duration {
	return time.Since(n.Applied().ChangesComparedAt(new(n.volume(id)), n.status(id)).Time())
}

func TestChangesAreComparedBeforeTheFirstFullPassHasEnded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := verifyingMember(t)
		n.comparer.answerWith(func(_ driverhost.VerifyRequest, r *driverhost.VerifyResult) { r.AtRisk = true })
		n.add("v", 50)
		calls, _ := n.comparer.during(10 * time.Minute)
		quick := slices.DeleteFunc(calls, func(req driverhost.VerifyRequest) bool { return !req.Quick })
		if status := n.status("v"); status.VerifiedAt != 0 || len(quick) < 3 || !quick[0].SkipBefore.Equal(status.Since.Time()) {
			t.Errorf("got %d quick calls, and %+v", len(quick), status)
		}
		if age := n.changesAge("v"); age > 3*time.Minute {
			t.Errorf("the log has a pass of %v ago", age)
		}

		time.Sleep(time.Hour)
		calls, _ = n.comparer.during(10 * time.Minute)
		if slices.ContainsFunc(calls, func(req driverhost.VerifyRequest) bool { return !req.SkipBefore.IsZero() }) {
			t.Error("a quick pass may still skip data after the full pass")
		}
	})
}

func TestOnlyTheReplicaThatCannotBeComparedBecomesLate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := verifyingMember(t)
		n.comparer.answerWith(func(_ driverhost.VerifyRequest, r *driverhost.VerifyResult) { r.AtRisk = true })
		n.add("sound", 1)
		n.add("busy", 1)
		time.Sleep(10 * time.Minute)
		n.comparer.answerWith(func(req driverhost.VerifyRequest, r *driverhost.VerifyResult) {
			r.AtRisk = true
			r.Incomplete = req.Volume.ID == "busy"
		})
		time.Sleep(time.Hour)
		if sound, busy := n.changesAge("sound"), n.changesAge("busy"); sound > 4*time.Minute || busy < time.Hour || busy > 64*time.Minute {
			t.Errorf("the log has passes of %v and %v ago", sound, busy)
		}

		n.on("verify", answers(errBroken))
		time.Sleep(time.Minute)
		entries := n.proposed("ReportComparedChanges")
		time.Sleep(time.Hour)
		if age := n.changesAge("sound"); age < time.Hour || n.proposed("ReportComparedChanges") != entries {
			t.Errorf("during an outage, the log has a pass of %v ago, and gets %d entries", age, n.proposed("ReportComparedChanges")-entries)
		}
	})
}

func TestACallThatHangsDelaysNoOtherVolume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := verifyingMember(t)
		first := make(chan struct{}, 1)
		first <- struct{}{}
		n.on("verify", func(ctx context.Context) error {
			select {
			case <-first:
				return untilCancelled(ctx)
			default:
				return nil
			}
		})
		n.add("a", 1)
		n.add("b", 1)
		time.Sleep(3 * time.Minute)
		if a, b := n.status("a").VerifiedAt, n.status("b").VerifiedAt; (a == 0) == (b == 0) {
			t.Errorf("the volumes were verified at %v and %v, want one of them", a, b)
		}
	})
}

func TestG17_ASnapshotCountsOnlyOnceTheDriverHasComparedIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := verifyingMember(t)
		uncompared := func() []string { return n.Applied().UncomparedSnapshots(new(n.volume("v")), "site-b") }
		n.comparer.answerWith(func(req driverhost.VerifyRequest, r *driverhost.VerifyResult) {
			r.AtRisk = true
			if !req.Quick {
				r.UncomparedSnapshots = []string{"late"}
			}
		})
		n.add("v", 1)
		time.Sleep(5 * time.Minute)
		for _, id := range []string{"arrived", "late"} {
			n.must(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: id, VolumeID: "v"}})
		}
		time.Sleep(15 * time.Second)
		if got := uncompared(); !slices.Equal(got, []string{"late"}) {
			t.Errorf("at first %q are uncompared", got)
		}
		time.Sleep(10 * time.Minute)
		if got := uncompared(); !slices.Equal(got, []string{"late"}) {
			t.Errorf("after quick passes %q are uncompared", got)
		}

		n.comparer.answerWith(func(_ driverhost.VerifyRequest, r *driverhost.VerifyResult) { r.AtRisk = true })
		time.Sleep(10 * time.Minute)
		calls, _ := n.comparer.during(time.Hour)
		if got := uncompared(); len(got) > 0 || slices.ContainsFunc(calls, func(req driverhost.VerifyRequest) bool { return !req.Quick }) {
			t.Errorf("in the end %q are uncompared, or are compared again", got)
		}
	})
}
