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
	switch faults := []*bool{&n.stalled, &n.cut[0], &n.cut[1], &n.cut[2], &n.noHome, &w.b.noHome, &n.noTarget, &w.unlinked, &w.refuses, &w.noFence}; dice.IntN(12) {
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
	default:
		fault := faults[dice.IntN(len(faults))]
		*fault = !*fault
	}
}

// Each history has random faults, and then loses the site for good.
func TestG22_AnyHistoryHasOneWriterAndOneFailover(t *testing.T) {
	t.Parallel()
	early, withdrawn, stopped := 0, 0, 0
	for seed := 0; seed < *histories && !t.Failed(); seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			w, dice := newWorld(t, []string{first, second}[:1+seed%4/3]...), rand.New(rand.NewPCG(uint64(seed), 0))
			w.forget = func(entries int) int { return dice.IntN(entries + 1) }
			for range 20 {
				w.strike(dice)
				w.pass(time.Duration(dice.IntN(10)) * tick)
			}
			early += min(len(w.failovers), 1)
			w.heal()
			w.loseSite()
			w.pass(3 * timeout)
			if run, _ := w.state.Run(w.policy().Run); run.State == fsm.RunStopped {
				stopped++
				w.is(fsm.AutoRefused, "")
				w.do(fsm.RetryRun{ID: run.ID, By: "operator"})
				w.pass(timeout)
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
	if t.Logf("%d failed over amid faults, %d runs were withdrawn, %d stopped at the fence", early, withdrawn, stopped); early*withdrawn*stopped == 0 {
		t.Error("the histories miss one of these")
	}
}
