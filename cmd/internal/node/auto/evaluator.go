package auto

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	// debounceDelay is how long a result that triggers no action must last before it is committed.
	// Each committed change is an event for webhooks.
	debounceDelay = 5 * time.Second

	// transferDelay is how long a leader waits for the member at the target before it transfers its
	// leadership. That member may just be renewing its lease.
	transferDelay = 15 * time.Second
)

// Evaluator turns the leader's evaluations of one policy into commands. Its zero value is ready for use.
type Evaluator struct {
	previous     fsm.AutoVerdict // the last result, committed or not
	changedAt    time.Time       // when the debounce of that result began
	bestLeaderAt time.Time       // the last time at which no other voter was the better leader
}

// Next evaluates a policy. It returns the command to propose, if any, and the voter to which this node
// should transfer its leadership, if any. A new run gets the ID runID. No other goroutine may use the
// state private, see [preflight.Try].
func (e *Evaluator) Next(
	private *fsm.State, p *fsm.AutoPolicy, in *preflight.PolicyInputs, term uint64, runID string,
) (cmd *fsm.JudgeAuto, newLeader string) {
	if awaitsOwnFailover(private, p) {
		return nil, ""
	}
	now := fsm.AutoVerdict{Term: term, At: fsm.TimeOf(in.Now), Clocks: clockReadings(private, p, in.Reports)}
	evaluation := preflight.EvaluatePolicy(private, p.OnClockOf(&now), in)
	cmd = newCommand(private, p, evaluation, runID)
	cmd.Verdict.Term = now.Term
	cmd.Verdict.At = now.At
	cmd.Verdict.Clocks = now.Clocks
	newTerm := term != e.previous.Term

	// A leader that cannot reach the member at the target could never finish a failover.
	switch {
	case evaluation.BetterLeader == "" || p.Terms.Mode != fsm.AutoOn || newTerm:
		e.bestLeaderAt = in.Now
	case in.Now.Sub(e.bestLeaderAt) >= transferDelay: //mutant:leader-keeps-a-target-out
		e.bestLeaderAt = in.Now
		newLeader = evaluation.BetterLeader
	}

	// Commit an action at once, and any other new result once it has lasted.
	changed := newTerm || cmd.Verdict.State != e.previous.State || cmd.Verdict.Version != e.previous.Version
	alreadyCommitted := cmd.Verdict.Like(&p.Verdict)
	if changed || alreadyCommitted {
		e.changedAt = in.Now
	}
	e.previous = cmd.Verdict
	if !takesAction(private, p, cmd) && in.Now.Sub(e.changedAt) < debounceDelay {
		return nil, newLeader
	}

	// Most evaluations are never committed, so the messages are made last. They keep the name that the
	// primary site has now.
	for i, result := range evaluation.Results {
		naming := explain.NamingOf(private, cmp.Or(result.Cluster, p.Terms.Clusters[0]))
		cmd.Verdict.Checks[i].Message = fmt.Sprintf("%.1024s", explain.PolicyCheck(p, result, naming))
	}
	return cmd, newLeader
}

// newCommand returns the command for an evaluation, without its term, time and messages.
func newCommand(state *fsm.State, p *fsm.AutoPolicy, e preflight.Evaluation, runID string) *fsm.JudgeAuto {
	cmd := &fsm.JudgeAuto{
		Name:    p.Name,
		Verdict: fsm.AutoVerdict{State: e.State, Contacts: e.Contacts, Version: p.Version},
		Stage:   state.AutoStage(p.Name),
		Epochs:  state.AutoEpochs(p.Name),
		ID:      runID,
		Release: e.Release,
	}
	for _, result := range e.Results {
		check := fsm.AutoCheck{Name: result.Check, Passed: result.Fault == "" && !result.Unchecked, Unchecked: result.Unchecked}
		cmd.Verdict.Checks = append(cmd.Verdict.Checks, check)
	}

	// The run that has fenced continues with the failover of its own cluster.
	fenceRun, _ := state.Run(p.Run)
	if e.Release != "" && e.Release == fenceRun.Cluster && !fenceRun.Auto.Released {
		cmd.ID = fenceRun.ID
	}
	return cmd
}

// clockReadings returns the time on the members' clocks, by which a later leader tells how much has passed.
func clockReadings(state *fsm.State, p *fsm.AutoPolicy, reports []preflight.ProbeReport) []fsm.ClockReading {
	fencingCluster := p.Terms.Clusters[0]
	if state.AutoStage(p.Name) != fsm.AutoIdle {
		fenceRun, _ := state.Run(p.Run)
		fencingCluster = fenceRun.Cluster
	}
	var readings []fsm.ClockReading
	for _, r := range reports {
		if r.Cluster == fencingCluster && r.ProbedAt != 0 && len(readings) < fsm.MaxClockReadings {
			now := fsm.TimeOf(r.ProbedAt.Time().Add(r.Age))
			readings = append(readings, fsm.ClockReading{Host: r.Host, At: now})
		}
	}
	return readings
}

// awaitsOwnFailover reports whether a policy has started all its failovers, and one is still running. The
// result that started them stands: a new one would report that failover as a reason not to fail over.
func awaitsOwnFailover(state *fsm.State, p *fsm.AutoPolicy) bool {
	if state.AutoStage(p.Name) != fsm.AutoIdle || p.Verdict.State != fsm.AutoActing || p.Verdict.Version != p.Version {
		return false
	}
	return slices.ContainsFunc(p.Terms.Clusters, func(cluster string) bool {
		failover, running := state.Unfinished(cluster)
		run, _ := state.OpenRun(cluster)
		failingOver := (running && failover.ID == run.Failover) || run.RetriesFailover()
		return failingOver && run.Auto != nil && run.Auto.Policy == p.Name
	})
}

// takesAction reports whether a command would do more than record its result.
func takesAction(state *fsm.State, p *fsm.AutoPolicy, cmd *fsm.JudgeAuto) bool {
	acting := cmd.Verdict.State == fsm.AutoActing
	switch {
	case cmd.Stage == fsm.AutoIdle:
		return acting // opens the run
	case cmd.FenceExpired(state):
		return true // repeats the fence, or gives up the pending clusters
	case cmd.Stage == fsm.AutoFenced:
		return cmd.Release != "" // starts a failover
	case !acting:
		return cmd.Stage == fsm.AutoOpened // cancels the run
	}

	// Renew the approval of a fence that has yet to begin, well before that approval expires.
	run, _ := state.Run(p.Run)
	approvalAge := cmd.Verdict.At.Sub(run.Auto.JudgedAt).Abs()
	needsRenewal := run.Auto.Term != cmd.Verdict.Term || approvalAge > fsm.FenceApprovalTTL/3
	return needsRenewal && run.FencePending()
}
