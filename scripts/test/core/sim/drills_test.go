package sim

import (
	"context"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/agenttest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// TestDrillHistories is TestRunHistories with an operator who mostly drills.
func TestDrillHistories(t *testing.T) {
	t.Parallel()
	r := &runner{t: t, stats: NewCoverage(), began: time.Now(), prefix: "drill-", count: max(*seeds/50, 1), enough: 20, needed: []string{
		"drill: done", "drill: failed", "drill: cancelled", "drill: superseded", "step: drill", "step: keep", "step: repeated", "checked: copies",
	}}
	r.begin = func(t *testing.T, seed int64) (*story, func()) {
		s := newRunStory(t, seed, r.stats, true)
		return s.story, s.run
	}
	r.all()
}

// drillSteps returns the product's runner of drills for a process.
func (r *runStory) drillSteps(p *process) func(context.Context, fsm.StepTask) (agenttest.StepResult, error) {
	runner := agenttest.DrillRunner{Log: p.peer, Storage: p.hosts, Compute: novaLink{r, p}}
	runner.Program = func(ctx context.Context, task fsm.StepTask, _ []agenttest.DrillCopy) (agenttest.StepResult, error) {
		return r.program(ctx, p, task)
	}
	return runner.Do
}

// drill begins a drill, or now and then cancels one.
func (r *runStory) drill(m *Member) {
	run, open := m.Node.Applied().OpenDrill(ClusterName)
	switch {
	case !open:
		o := fsm.DrillOptions{Sample: r.rnd.IntN(4), Keep: time.Duration(r.rnd.IntN(3)) * time.Second}
		r.send(fsm.RequestDrill{ID: r.name("d"), Cluster: ClusterName, Target: sites()[r.rnd.IntN(3)], Options: o})
	case r.rnd.IntN(6) == 0:
		r.send(fsm.CancelRun{ID: run.ID})
	}
}

// noCopyIsLeft waits for the end of the open drill. Only a log that was replaced by a backup may
// have forgotten copies, which the next drill removes.
func (r *runStory) noCopyIsLeft() {
	r.drillEnds()
	if state := r.c.Leader().Node.Applied(); r.forgot {
		cl, _ := state.Cluster(ClusterName)
		for _, target := range state.Standbys(&cl) {
			if r.c.Ask(r.c.Leader(), 20*time.Second, fsm.RequestDrill{ID: "next", Cluster: ClusterName, Target: target}) == nil {
				r.forgot = false
			}
		}
		r.drillEnds()
	}
	if !r.forgot {
		r.stats.Add("checked: copies", 1)
		if left := r.c.Array.Copies(); len(left) > 0 {
			r.t.Errorf("G19: drills have left %q", left)
		}
	}
}

func (r *runStory) drillEnds() {
	r.c.Eventually("G5: all nodes quiet and in agreement", r.c.Quiet)
	for end := r.c.now() + 20*time.Minute; ; <-time.After(time.Second) {
		run, open := r.c.Leader().Node.Applied().OpenDrill(ClusterName)
		if !open {
			return
		}
		if r.c.now() > end {
			r.t.Fatalf("G19: this drill does not end: %+v", run)
		}
	}
}
