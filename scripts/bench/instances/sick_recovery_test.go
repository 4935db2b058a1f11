package instances_test

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

var seed = flag.Uint64("seed", 201, "of the faults; the mover was tuned with seeds below 200")

// scenario is a kind of sick cloud.
type scenario struct {
	name string
	faults
}

func scenarios(seed uint64) []scenario {
	return []scenario{
		{"broken", faults{seed: seed, broken: 0.05}},
		{"bad-hosts", faults{seed: seed, badHosts: 0.05}},
		{"scattered", faults{seed: seed, scattered: 0.05}},
		{"hanging", faults{seed: seed, hanging: 0.01}},
		{"overload", faults{seed: seed, overload: true}},
		{"together", faults{seed: seed, broken: 0.05, badHosts: 0.05, scattered: 0.05, hanging: 0.01, overload: true}},
	}
}

// sickRecovery has times since the switch.
type sickRecovery struct {
	last     time.Duration // until the last healthy instance runs
	lastSent time.Duration // likewise, without those whose own evacuation request was lost
	lost     int           // how many those are
	lateBy   time.Duration // the most that any instance has needed beyond the waits for its lost requests
	ended    time.Duration
}

// recoverWith fails the test unless every healthy instance comes back, and the run names all others and the bad hosts.
func recoverWith(t *testing.T, cloud shape, f faults) (r sickRecovery) {
	t.Helper()
	inSite(t, f.shaped(cloud), func(s *site) {
		n := s.infect(f)
		run := s.failOver(fsm.Forced)
		r.ended = time.Since(s.switchedAt)

		for _, g := range s.order {
			record, _ := run.Server(g.ID)
			if f.isBroken(g.ID) {
				if record.State != fsm.ServerFailed || !strings.Contains(record.Problem, brokenNetwork) {
					t.Errorf("%+v: a broken instance has the record %+v", f, record)
				}
				continue
			}
			if record.State != fsm.ServerFollowed || g.upAt.IsZero() {
				t.Fatalf("%+v: a healthy instance has the record %+v", f, record)
			}

			took := g.upAt.Sub(s.switchedAt)
			r.last = max(r.last, took)
			r.lateBy = max(r.lateBy, took-time.Duration(n.lost[g.ID])*(timeout+lostEvacuationWait))
			if n.lost[g.ID] == 0 {
				r.lastSent = max(r.lastSent, took)
			} else {
				r.lost++
			}
		}

		for name := range s.hosts {
			namesHost := func(record fsm.RunServer) bool { return strings.Contains(record.Problem, "compute host "+name+" ") }
			if isNamed := slices.ContainsFunc(run.Servers, namesHost); isNamed != n.isBadHost[name] {
				t.Errorf("%+v: host %s: named %t, bad %t", f, name, isNamed, n.isBadHost[name])
			}
		}
	})
	return r
}

// checkSickRecovery allows 1.3 times the floor of the healthy cloud, and one timeout. An instance whose own
// evacuation request is lost cannot meet that, because the request may still arrive. Its wait is not counted.
func checkSickRecovery(t *testing.T, cloud shape, f faults, floor time.Duration) {
	t.Helper()
	r := recoverWith(t, cloud, f)
	limit := floor*13/10 + timeout
	t.Logf("last healthy instance after %.0f s, or %.0f s without the %d whose request was lost; limit %.0f s; the run rests after %.0f s",
		r.last.Seconds(), r.lastSent.Seconds(), r.lost, limit.Seconds(), r.ended.Seconds())
	if r.lateBy > limit {
		t.Errorf("%+v: an instance has needed %s, want at most %s", f, r.lateBy, limit)
	}
}

func TestASickCloudRecoversCloseToTheFloorOfAHealthyOne(t *testing.T) {
	if *previous == "" {
		t.Skip("make bench-instances runs this")
	}
	for _, cloud := range []shape{cloudOf(1000, 100), cloudOf(*largest, *largest/100)} {
		t.Run(fmt.Sprint(cloud.instances), func(t *testing.T) {
			floor := floorOf(t, cloud)
			for _, each := range scenarios(*seed) {
				t.Run(each.name, func(t *testing.T) { checkSickRecovery(t, cloud, each.faults, floor) })
			}
		})
	}
}

func TestEveryHealthyInstanceComesBackAndEveryOtherIsNamed(t *testing.T) {
	seeds := uint64(12)
	if testing.Short() {
		seeds = 3
	}
	for seed := range seeds {
		f := faults{seed: seed}
		f.broken = 0.2 * f.draw("share of broken")
		f.badHosts = 0.4 * f.draw("share of bad hosts")
		f.scattered = 0.2 * f.draw("share of scattered")
		f.hanging = 0.05 * f.draw("share of hanging")
		f.overload = f.draw("overload") < 0.5

		cloud := cloudOf(120, 8)
		cloud.schedulers = 8
		r := recoverWith(t, cloud, f)
		if r.lateBy > 2*time.Minute {
			t.Errorf("%+v: an instance has needed %s", f, r.lateBy)
		}
	}
}
