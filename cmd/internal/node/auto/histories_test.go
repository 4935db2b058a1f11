package auto_test

import (
	"flag"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

var histories = flag.Int("histories", 100, "how many random histories to run")

func (w *world) strike(dice *rand.Rand) {
	n := w.nodes[dice.IntN(len(w.nodes))]
	switch faults := []*bool{&n.stalled, &n.cut[0], &n.cut[1], &n.cut[2], &n.noHome, &w.b.noHome, &n.noTarget, &w.unlinked, &w.refuses, &w.noFence}; dice.IntN(16) {
	case 0:
		w.heal()
	case 1:
		w.loseSite()
	case 2: // the first site is cut off, and its server writes on
		w.unlinked, w.b.noHome, w.a.cut[1], w.b.cut[0], w.witness.cut[0] = true, true, true, true, dice.IntN(2) == 0
	case 3:
		n.restart()
	case 4:
		w.disk = time.Duration(dice.IntN(12)) * tick
	case 5:
		w.elect(n)
	case 6:
		n.restartWithoutSnapshot()
	case 7:
		w.cutLine()
	case 8: // the witness takes one side for long enough to fence the other
		w.cutLine()
		w.witnessReachesOnly(n)
		w.pass(timeout)
	case 9: // a transient fault
		faults = append(faults, &w.noNova)
		fault := faults[dice.IntN(len(faults))]
		*fault = true
		w.pass(time.Duration(dice.IntN(30)) * tick)
		*fault = false
	default:
		fault := faults[dice.IntN(len(faults))]
		*fault = !*fault
	}
}

// recoverFromOppositeFence does what an operator must if the opposite policy has acted, and reports whether it has.
func (w *world) recoverFromOppositeFence() bool {
	w.pass(timeout)
	run, found := w.state.OpposingFence(w.policy())
	if !found {
		return false
	}
	if _, running := w.state.Unfinished(oppositeCluster); running {
		w.do(fsm.AbortFailover{ID: run.ID})
	} else if !run.State.Terminal() {
		w.do(fsm.CancelRun{ID: run.ID, By: "operator"})
	}
	w.pass(timeout)
	w.targetOff = false
	w.do(fsm.ArmAuto{Name: policy})
	return true
}

// Each history has random faults, and then loses the site for good.
func TestG22_AnyHistoryHasOneWriterAndOneFailover(t *testing.T) {
	t.Parallel()
	var early, withdrawn, retried, opposed int
	count := *histories
	if testing.Short() {
		count = min(count, 12)
	}
	for seed := 0; seed < count && !t.Failed(); seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			w, dice := newWorld(t, []string{first, second}[:1+seed%4/3]...), rand.New(rand.NewPCG(uint64(seed), 0))
			w.forget = func(entries int) int { return dice.IntN(entries + 1) }
			if seed%3 == 0 {
				w.addOppositePolicy()
			}
			for range 20 {
				w.strike(dice)
				w.pass(time.Duration(dice.IntN(10)) * tick)
			}
			early += min(len(w.failovers), 1)
			w.heal()
			if w.recoverFromOppositeFence() {
				opposed++
			}
			w.loseSite()
			w.pass(3 * timeout)
			if run, _ := w.state.Run(w.policy().Run); len(run.Steps) > 0 && run.Steps[0].Retries > 0 {
				retried++
			}
			if slices.Sort(w.failovers); !slices.Equal(w.failovers, w.clusters) {
				t.Errorf("the failovers are %v: %+v", w.failovers, w.policy().Verdict)
			}
			for run := range w.state.Runs(0) {
				if run.State == fsm.RunCancelled {
					withdrawn++
				}
			}
		})
	}
	t.Logf("%d failed over amid faults, %d runs were withdrawn, %d retried the fence, %d fenced the other site",
		early, withdrawn, retried, opposed)
	if !testing.Short() && early*withdrawn*retried*opposed == 0 {
		t.Error("the histories miss one of these")
	}
}
