package instances_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestTheDryRunEstimatesOnlyFromAnEarlierRun(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.Takes = 10 * time.Second
		s.add("db", "app")
		estimate := func(q instances.Question) (instances.Estimate, bool) {
			q.Cluster = cluster
			return instances.EstimateRecovery(s.log.Applied(), q, s.look(q))
		}
		if e, known := estimate(instances.Question{Target: "site-b"}); known {
			t.Fatalf("without a run: got %+v", e)
		}

		s.failOver("site-b", fsm.Planned)
		run := s.log.last()
		took := s.recordOf("db").EndedAt.Sub(run.RequestedAt)
		e, _ := estimate(instances.Question{Target: "default"})
		if e.From.ID != run.ID || e.Measured != 2 || !e.WithFailover {
			t.Errorf("got %+v", e)
		}
		wantBetween(t, "the same recovery again", e.Time, took-time.Second, took+time.Second)

		// A forced failover stops no guest first, and has a fence.
		if forced, _ := estimate(instances.Question{Target: "default", Forced: true}); forced.WithFailover || forced.Time >= e.Time {
			t.Errorf("another mode: got %+v", forced)
		}
	})
}

func TestTheTimeLeftFollowsThePaceOfTheRun(t *testing.T) {
	const each = 20 * time.Second
	at := func(d time.Duration) fsm.Time { return fsm.Time((time.Hour + d).Microseconds()) }

	// A hundred servers move in waves of ten, so they need 200 s.
	runAfter := func(passed time.Duration) *fsm.Run {
		r := &fsm.Run{Cluster: cluster, State: fsm.RunRunning, RequestedAt: at(0)}
		for i := range 100 {
			begins := time.Duration(i/10) * each
			v := fsm.RunServer{ID: fmt.Sprint(i), State: fsm.ServerWaiting}
			switch {
			case passed >= begins+each:
				v = fsm.RunServer{ID: v.ID, State: fsm.ServerFollowed, MovingAt: at(begins), EndedAt: at(begins + each)}
			case passed >= begins:
				v = fsm.RunServer{ID: v.ID, State: fsm.ServerMoving, MovingAt: at(begins)}
			}
			r.Servers = append(r.Servers, v)
		}
		return r
	}
	for passed := time.Duration(0); passed <= 10*each; passed += 5 * time.Second {
		e, known := instances.EstimateTimeLeft(fsm.NewState(), runAfter(passed), at(passed))
		if want := passed >= each && passed < 10*each; known != want || (known && e.Time != 10*each-passed) {
			t.Errorf("after %s: got %s, %t", passed, e.Time, known)
		}
	}
}
