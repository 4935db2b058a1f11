package fsm_test

import (
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// run returns a command that opens a run, drives it on, or disturbs it.
func (g *generator) run(s *fsm.State) fsm.Command {
	if owed := slices.Concat(s.StepsOf(n1), s.StepsOf(n2), s.StepsOf(n3)); len(owed) > 0 && !g.odds(5) {
		return g.work(pick(g, owed...))
	}
	if cmds := s.Plan(g.observe(s)); len(cmds) > 0 && !g.odds(5) {
		return pick(g, cmds...)
	}
	if cmd := g.member(s); cmd != nil && !g.odds(8) {
		return cmd
	}
	if _, unfinished := s.Unfinished(dev); unfinished && !g.odds(8) {
		return g.step(s)
	}
	if g.odds(2) {
		return g.drill(s)
	}
	g.made++
	id := fmt.Sprint("f", g.made)
	r, _ := s.LastRun(dev)
	return pick[fsm.Command](g,
		fsm.AnnounceSteps{Host: g.host(), Offer: pick(g, fullOffer, fullOffer, fsm.Offer{Nova: true}, bootOffer)},
		withServers(id, g.target(), fsm.Planned), withServers(id, g.target(), pick(g, fsm.Forced, fsm.Planned)),
		fsm.FollowServers{ID: id, Cluster: g.clusterName()},
		fsm.AmendRun{ID: r.ID, LostHosts: []string{id}, HostsOff: g.odds(4)},
		fsm.RetryRun{ID: r.ID}, fsm.SkipStep{ID: r.ID}, fsm.CancelRun{ID: r.ID}, fsm.ExpireRequest{ID: r.ID, Term: g.term},
	)
}

func (g *generator) work(owed fsm.OwedStep) fsm.Command {
	task := owed.Task
	task.Attempt = g.off(task.Attempt)
	switch {
	case !owed.Claimed:
		return fsm.ClaimStep{Task: task}
	case task.Kind == fsm.StepBoot && !g.odds(3):
		return pick[fsm.Command](g, reserveTwin, fsm.ReportDrill{Task: task, Twin: fsm.TwinNews{Server: "db", Started: true, Ready: g.odds(2)}})
	case task.Kind.OfDrill() && g.odds(2):
		return fsm.ReportDrill{Task: task, Volumes: []fsm.DrilledVolume{{ID: g.volume(), Problem: pick(g, "", "", "damaged")}, {ID: "v", Copied: true}}}
	case g.odds(3):
		state := pick(g, fsm.ServerWaiting, fsm.ServerStopped, fsm.ServerFollowed, fsm.ServerFailed)
		return fsm.ReportServers{Task: task, Servers: []fsm.RunServer{{ID: pick(g, "a", "b"), State: state, Running: g.odds(2)}}}
	}
	return fsm.EndStep{Task: task, Failed: g.odds(6), Interrupted: g.odds(8), Fenced: []string{"c1"}}
}

// checkRuns checks G18, and that no run waits for nothing.
func (h *history) checkRuns() {
	h.Helper()
	h.checkDrills()
	open, movers, working := map[string]int{}, map[string]int{}, map[string]bool{}
	for _, r := range slices.Backward(slices.Collect(h.s.Runs(0))) {
		_, ended := r.Frozen()
		key := fmt.Sprint("run ", r.RequestedIn)
		if was := h.ended[key]; was != "" {
			equal(h, "last change of a run that has ended", fmt.Sprint(r.Index), was)
		} else if ended {
			h.ended[key] = fmt.Sprint(r.Index)
		}
		if r.Drill != nil {
			continue
		}
		for _, st := range r.Steps {
			active := st.State == fsm.StepDue || st.State == fsm.StepAssigned || st.State == fsm.StepRunning
			equal(h, "a step is active, and its run is not", active && r.State != fsm.RunRunning, false)
			working[r.Cluster] = working[r.Cluster] || active
			if active && !st.Kind.Program() && st.Kind != fsm.StepFailover {
				movers[r.Cluster]++
			}
			if f, _ := h.s.Failover(r.ID); active && r.Kind == fsm.RunFailover {
				equal(h, "servers move without a switch", st.Kind == fsm.StepMove && f.Phase != fsm.Done, false)
				equal(h, "servers start at the old site", st.Kind == fsm.StepStart && f.SwitchedAt != 0, false)
			}
		}
		if !ended && r.Outcome != fsm.RunSuperseded {
			open[r.Cluster]++
		}
		equal(h, "two open runs, or two steps for servers", open[r.Cluster] > 1 || movers[r.Cluster] > 1, false)
		equal(h, "a run waits for nothing", r.State == fsm.RunRunning && !working[r.Cluster], false)
	}
}
