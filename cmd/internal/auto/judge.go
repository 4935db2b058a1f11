package auto

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	// settleFor is how long a verdict that moves nothing must last before it is an event.
	settleFor = 5 * time.Second
	// handOverAfter is how long a leader waits for the target's member. That may just be renewing its lease.
	handOverAfter = 15 * time.Second
)

// Judge turns one leader's decisions about one policy into commands. Its zero value has decided nothing.
type Judge struct {
	last     fsm.AutoVerdict
	since    time.Time // of that verdict
	servedAt time.Time // when no other voter was the better leader
}

// Next returns the command that is due, if any, and a voter that should lead instead. The id is for a new run.
func (j *Judge) Next(private *fsm.State, p *fsm.AutoPolicy, h *preflight.Hearing, term uint64, id string) (due *fsm.JudgeAuto, handOver string) {
	if awaitsOwnFailover(private, p) {
		return nil, ""
	}
	d := preflight.Decide(private, p, h)
	v := fsm.AutoVerdict{State: d.State, Contacts: d.Contacts, Version: p.Version, Term: term, At: fsm.TimeOf(h.Now)}
	for _, r := range d.Rulings {
		v.Checks = append(v.Checks, fsm.AutoCheck{Name: r.Check, Passed: r.Fault == ""})
	}
	if d.HandOver == "" || p.Terms.Mode != fsm.AutoOn || term != j.last.Term {
		j.servedAt = h.Now
	} else if h.Now.Sub(j.servedAt) >= handOverAfter { //mutant:leader-keeps-a-target-out
		j.servedAt, handOver = h.Now, d.HandOver
	}
	if v.State != j.last.State || v.Version != j.last.Version || term != j.last.Term || v.Like(&p.Verdict) {
		j.since = h.Now
	}
	j.last = v
	cmd := &fsm.JudgeAuto{Name: p.Name, Verdict: v, Stage: private.AutoStage(p.Name), Epochs: private.AutoEpochs(p.Name), ID: id, Release: d.Release}
	if run, _ := private.Run(p.Run); d.Release != "" && d.Release == run.Cluster {
		cmd.ID = run.ID
	}
	if !moves(private, p, cmd) && h.Now.Sub(j.since) < settleFor {
		return nil, handOver
	}
	for i, r := range d.Rulings {
		v.Checks[i].Message = fmt.Sprintf("%.1024s", explain.Ruling(p, r))
	}
	return cmd, handOver
}

// awaitsOwnFailover reports whether a policy has started all its failovers, and one is still running. The
// verdict that started them stands: a new one would report that failover as a reason not to fail over.
func awaitsOwnFailover(state *fsm.State, p *fsm.AutoPolicy) bool {
	if state.AutoStage(p.Name) != fsm.AutoIdle || p.Verdict.State != fsm.AutoActing || p.Verdict.Version != p.Version {
		return false
	}
	return slices.ContainsFunc(p.Terms.Clusters, func(cluster string) bool {
		failover, running := state.Unfinished(cluster)
		run, _ := state.Run(failover.ID)
		return running && run.Auto != nil && run.Auto.Policy == p.Name
	})
}

// moves reports whether a command would do more than record its verdict.
func moves(state *fsm.State, p *fsm.AutoPolicy, cmd *fsm.JudgeAuto) bool {
	if cmd.Stage != fsm.AutoIdle && state.FenceLapsed(p.Name, cmd.Verdict.At) {
		return true
	}
	switch v := &cmd.Verdict; cmd.Stage {
	case fsm.AutoIdle:
		return v.State == fsm.AutoActing
	case fsm.AutoOpened, fsm.AutoFencing:
		run, _ := state.Run(p.Run)
		aged := run.Auto.Term != v.Term || v.At.Sub(run.Auto.JudgedAt).Abs() > fsm.VerdictLasts/3
		if v.State != fsm.AutoActing {
			return cmd.Stage == fsm.AutoOpened
		}
		return aged && run.FenceInDoubt()
	case fsm.AutoFenced:
		return cmd.Release != ""
	}
	return false
}
