package instances_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestARecoveryUsesAllHostsAndOverloadsNone(t *testing.T) {
	inSite(t, cloudOf(400, 10), func(s *site) {
		s.wantRecovered(s.failOver(fsm.Forced))
		const fourTurns = 4 * 20 * time.Second
		if took := s.recoveryTime(); took > fourTurns*3/2 || s.mostOnHost > buildsPerHost+2 {
			t.Errorf("the recovery took %s, with up to %d moves to one host", took, s.mostOnHost)
		}
	})
}

func TestNoSurveyFollowsTheSwitch(t *testing.T) {
	for mode, firstMove := range map[fsm.Mode]time.Duration{fsm.Forced: time.Second, fsm.Planned: 23 * time.Second} { // a shelve comes first
		inSite(t, cloudOf(100, 10), func(s *site) {
			s.wantRecovered(s.failOver(mode))
			if waited := s.firstMoveAt.Sub(s.switchedAt); s.surveyedAt.After(s.switchedAt) || waited > firstMove {
				t.Errorf("%s: the last survey was %s after the switch, and the first move %s", mode, s.surveyedAt.Sub(s.switchedAt), waited)
			}
		})
	}
}

func TestAWeakControlPlaneSlowsTheRecoveryAndFailsNoInstance(t *testing.T) {
	weak := cloudOf(200, 50)
	weak.schedulers = 2
	deadlocking := weak
	deadlocking.deadlocksAt = 12
	limited := weak
	limited.rateLimit = 12
	for _, test := range []struct {
		cloud shape
		mode  fsm.Mode
	}{{weak, fsm.Forced}, {limited, fsm.Forced}, {deadlocking, fsm.Forced}, {deadlocking, fsm.Planned}} {
		inSite(t, test.cloud, func(s *site) {
			s.wantRecovered(s.failOver(test.mode))
			t.Logf("%+v: recovered in %s, %d moves failed, %d refused", test, s.recoveryTime(), s.failed, s.refused)

			// Nearly all instances may be sent before the first failure shows, depending on the order of goroutines.
			// After that, fewer than all may fail again.
			if s.failed+s.refused >= 2*test.cloud.instances {
				t.Error("the mover does not slow down")
			}
		})
	}
}

func TestInstancesBeyondTheLimitOfARunAreForecastAndHoldUpNoOther(t *testing.T) {
	if testing.Short() {
		t.Skip("it recovers 10,002 instances")
	}
	cloud := cloudOf(10_002, 100)
	cloud.format = 6 // its limit is 10,000 instances, which a test can exceed quickly
	inSite(t, cloud, func(s *site) {
		q := instances.Question{Cluster: cluster, Target: "site-b", Forced: true}
		plan, err := instances.Look(s.t.Context(), s.mover.Compute, s.Applied(), q)
		if err != nil {
			t.Fatal(err)
		}
		if plan.Count(instances.Blocked) != 2 || !strings.Contains(plan.Refusal().Error(), "more clusters") {
			t.Errorf("the forecast blocks %d instances: %v", plan.Count(instances.Blocked), plan.Refusal())
		}

		run := s.failOver(fsm.Forced)
		if run.State != fsm.RunStopped || run.Count(fsm.ServerFollowed) != 10_000 {
			t.Fatalf("the run is %s with %d instances followed", run.State, run.Count(fsm.ServerFollowed))
		}
		s.wantRecovered(s.play(fsm.FollowServers{ID: "rest", Cluster: cluster, Options: fsm.RunOptions{HostsOff: true}}))
	})
}
