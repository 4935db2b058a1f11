package fsm_test

import (
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// drill returns a command that opens a drill or disturbs it, or one about a promise.
func (g *generator) drill(s *fsm.State) fsm.Command {
	if s.Format() > 3 && g.odds(4) {
		return g.auto(s)
	}
	g.made++
	id := fmt.Sprint("d", g.made)
	r, _ := s.OpenDrill(dev)
	var boot *fsm.Boot
	if s.Format() > 3 && s.HasNova(dev) {
		boot = pick(g, nil, oneTwin(), oneTwin())
	}
	return pick[fsm.Command](g, canDrill(g.host()), canDrill(n1),
		fsm.RequestDrill{ID: id, Cluster: dev, Target: g.target(), Options: fsm.DrillOptions{Keep: pick(g, 0, time.Hour)}, Boot: boot},
		fsm.ScheduleDrill{Host: g.host(), ID: id, Target: g.target()},
		fsm.SetPromise{Cluster: g.clusterName(), Promise: fsm.Promise{Every: pick(g, 0, time.Minute, time.Minute)}},
		fsm.ReportPromise{Host: g.host(), BackendID: g.target(), Breach: pick(g, fsm.Breaches()...), Broken: g.odds(2)},
		fsm.CancelRun{ID: r.ID}, fsm.AbandonDrill{ID: r.ID}, reserveTwin,
	)
}

// auto returns a command about a policy for automatic failovers.
func (g *generator) auto(s *fsm.State) fsm.Command {
	p, exists := s.AutoPolicy("p")
	if !exists {
		return fsm.SetAuto{Name: "p", Terms: fsm.AutoTerms{Clusters: []string{dev}, Target: g.target(), Mode: fsm.AutoAdvise, After: time.Minute}}
	}
	verdict := fsm.AutoVerdict{State: pick(g, fsm.AutoDue, fsm.AutoReady, fsm.AutoActing), Version: p.Version, Term: g.term}
	return pick[fsm.Command](g, fsm.ArmAuto{Name: "p"}, fsm.JudgeAuto{Name: "p", Verdict: verdict})
}

// checkDrills checks G19.
func (h *history) checkDrills() {
	h.Helper()
	testing := 0
	for r := range h.s.Drills(dev) {
		active := 0
		for _, st := range r.Steps {
			if st.State == fsm.StepDue || st.State == fsm.StepAssigned || st.State == fsm.StepRunning {
				active++
			}
		}
		if clean := r.Steps[len(r.Steps)-1]; r.State.Terminal() {
			equal(h, "a drill has ended without its clean-up", clean.State != fsm.StepDone && clean.SkippedBy == "", false)
			equal(h, "active steps of a drill that has ended", active, 0)
			continue
		}
		if r.Steps[len(r.Steps)-1].State == fsm.StepWaiting { // one that cannot clean up may stay open
			testing++
		}
		_, failingOver := h.s.Unfinished(dev)
		equal(h, "a drill continues beside a failover", failingOver && !r.Drill.Cut, false)
		equal(h, "active steps of an open drill", active, 1)
	}
	equal(h, "two drills test at once", testing > 1, false)
}
