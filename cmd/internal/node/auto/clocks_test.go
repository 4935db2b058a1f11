package auto_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// withSkews runs a test with a witness whose clock is ahead, and with one whose clock is behind.
func withSkews(t *testing.T, test func(*world)) {
	t.Helper()
	for _, skew := range []time.Duration{time.Hour, -time.Hour} {
		t.Run(skew.String(), func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, first)
			w.witness.skew = skew
			test(w)
		})
	}
}

func TestG22_APolicyKeepsItsPauseUnderAnotherClock(t *testing.T) {
	t.Parallel()
	withSkews(t, func(w *world) {
		w.do(fsm.ArmAuto{Name: policy, Pause: 10 * time.Minute})
		w.pass(time.Minute)
		w.loseSite()
		w.elect(w.witness)
		w.pass(8 * time.Minute)
		w.is(fsm.AutoPaused, "is paused")
		w.pass(2 * time.Minute)
		if w.fences != 1 {
			w.Errorf("got %d fences after the pause: %+v", w.fences, w.policy().Verdict)
		}
	})
}

func TestG22_APolicyKeepsAFindingUnderAnotherClock(t *testing.T) {
	t.Parallel()
	withSkews(t, func(w *world) {
		w.faultyReplica()
		w.pass(timeout)
		w.loseSite()
		w.elect(w.witness)
		w.pass(5 * timeout)
		w.is(fsm.AutoRefused, "faulty replica")
	})
}

func TestG22_APolicyKeepsALongLagUnderAnotherClock(t *testing.T) {
	t.Parallel()
	withSkews(t, func(w *world) {
		w.unlinked = true
		w.b.noHome = true
		w.pass(15 * time.Minute)
		w.loseSite()
		w.b.restart()
		w.witness.restart()
		w.elect(w.witness)
		w.pass(5 * timeout)
		w.is(fsm.AutoRefused, "RPO target")
	})
}
