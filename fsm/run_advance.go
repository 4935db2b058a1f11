package fsm

import (
	"cmp"
	"errors"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// advanceRuns makes every change of a run that needs neither a member nor the leader. It follows each accepted
// command, so the rules of a failover need not know of runs.
func (s *State) advanceRuns(m Meta) {
	if s.liveRuns.Len() == 0 {
		return
	}
	for _, old := range slices.Collect(tree.Values(s.liveRuns)) { // the oldest first: its end may free the next
		r := old.edit()
		changed := false
		for s.advanceOneStep(r, m) {
			changed = true
		}
		r.State = r.derivedState()
		if r.State.Terminal() {
			r.FinishedAt = m.At
		}
		if changed || r.State != old.State {
			s.putRun(r, m)
		}
	}
}

// advanceOneStep makes the first possible change of r, and reports false if nothing can change.
func (s *State) advanceOneStep(r *Run, m Meta) (changed bool) {
	for i := range r.Steps {
		if s.advanceStep(r, i, m) {
			return true
		}
	}

	// The run ends without a switch, so it must start the servers that it has stopped.
	if r.Outcome != "" && r.Halted && r.firstStep(StepStart) == nil {
		r.Steps = append(r.Steps, builtInStep(StepStart))
		return true
	}
	return false
}

// advanceStep makes the change of a step, or of its run, that is possible now.
func (s *State) advanceStep(r *Run, position int, m Meta) (changed bool) {
	st := &r.Steps[position]
	activeWithoutMember := st.State.active() && !st.runsOnMember()
	switch {
	case st.Kind == StepFailover && st.State == StepRunning && s.failoverHasEnded(r):
		s.endFailoverStep(r, st, m)
	case st.State == StepFailed && st.Kind.isDrillTest() && r.Outcome == "":
		r.fail(st.Error)
	case activeWithoutMember && st.SkippedBy != "": // see AbandonDrill and SkipStep
		st.setState(StepSkipped, r.CleanUpError(), m)
	case (activeWithoutMember || st.State == StepWaiting) && !r.needsStep(st):
		st.setState(StepCancelled, nil, m)
	case st.State == StepWaiting && s.mayBegin(r, position, m):
		s.beginStep(r, st, m)
	default:
		return false
	}
	return true
}

// firstStep returns the first step of a kind, or nil.
func (r *Run) firstStep(kind StepKind) *Step {
	if i := slices.IndexFunc(r.Steps, func(st Step) bool { return st.Kind == kind }); i >= 0 {
		return &r.Steps[i]
	}
	return nil
}

// needsStep reports whether the run still needs a step. It does not if an operator has skipped the step,
// or if the run's outcome is decided. But servers that were stopped in vain must still be started.
func (r *Run) needsStep(st *Step) bool {
	if r.Drill != nil {
		return r.drillNeedsStep(st)
	}
	if st.SkippedBy != "" {
		return false
	}
	restartsServers := st.Kind == StepStart && r.Halted
	return r.Outcome == "" || restartsServers
}

// derivedState returns the state of the run that follows from its steps.
func (r *Run) derivedState() RunState {
	awaitsOperator := false
	for i := range r.Steps {
		st := &r.Steps[i]
		switch {
		case st.State.active(), st.inBackoff() && r.needsStep(st):
			return RunRunning
		case st.State == StepWaiting && r.isUnblocked(i): // it waits for a superseded run, or for another cluster's
			return RunRunning
		case st.State == StepFailed && r.needsStep(st) && r.Drill == nil: // a drill waits for no operator
			awaitsOperator = true
		}
	}
	switch {
	case awaitsOperator:
		return RunStopped
	case r.Outcome != "":
		return r.Outcome
	}
	return RunDone
}

// mayBegin reports whether a waiting step may become due.
func (s *State) mayBegin(r *Run, i int, m Meta) bool {
	// Wait while a member may work for a superseded run (G18). Nothing waits for a drill (G19).
	for old := range tree.Values(s.liveRuns) {
		if old.Drill != nil { //mutant:run-waits-for-a-drill
			continue
		}
		if old.Cluster == r.Cluster && old.RequestedIn < r.RequestedIn { //mutant:step-beside-a-superseded-run
			return false
		}
	}

	// An automatic failover only fences, until the leader has evaluated its policy again (G22).
	if r.awaitsRelease() && r.Steps[i].Kind != StepFence { //mutant:failover-without-a-second-verdict
		return false
	}
	if !r.isUnblocked(i) {
		return r.Steps[i].Kind == StepEnable && s.mayEnableDuringMove(r)
	}

	if r.Steps[i].Kind == StepAfter {
		return !s.delaysHooks(r)
	}

	// Two steps also wait for the runs of other clusters that share servers with this one.
	if r.Steps[i].Kind == StepFailover {
		return !s.awaitsPartners(r, m)
	}
	if r.Steps[i].Kind == StepMove {
		return !s.awaitsMover(r) //mutant:two-runs-move-one-server
	}
	return true
}

// isUnblocked reports whether no earlier step of the run blocks the step at a position.
func (r *Run) isUnblocked(position int) bool {
	blocks := func(earlier Step) bool { return r.blocksLaterStep(&earlier, r.Steps[position].Kind) }
	return !slices.ContainsFunc(r.Steps[:position], blocks)
}

// blocksLaterStep reports whether a later step must wait for an earlier one.
func (r *Run) blocksLaterStep(earlier *Step, later StepKind) bool {
	switch {
	case later == StepStart: // it follows a failure or a cancellation, so it needs no step to succeed
		return earlier.State.active()
	case r.Drill != nil: // a drill runs one step at a time, and continues after a failure
		return earlier.State == StepWaiting || earlier.State.active() //mutant:clean-up-beside-a-copy
	case earlier.State.passed():
		return false
	case r.Auto != nil && earlier.Kind == StepFence: // an automatic failover needs every fence
		return true
	case earlier.State == StepFailed && (earlier.Kind == StepFence || earlier.Kind == StepMove):
		return false // some hosts or servers must not keep all others from working
	case r.Mode == Planned, r.Completes: // before a completion, a list would find its servers blocked
		return true
	}

	// A forced failover saves time: fences and the list of servers run beside the failover.
	if later == StepFence {
		return earlier.Kind == StepFence
	}
	if later == StepList {
		return false
	}
	hookAfterList := earlier.Kind == StepList && later == StepAfter // hooks do not need the list
	return !hookAfterList
}

// beginStep makes a step due. It executes the steps that need no member.
func (s *State) beginStep(r *Run, st *Step, m Meta) {
	st.setState(StepDue, nil, m)
	cl, _ := s.Cluster(r.Cluster)
	switch {
	case st.Kind == StepFailover:
		s.beginFailoverStep(r, st, m)
	case st.Kind == StepEnable:
		_ = SetClusterDisabled{Cluster: r.Cluster}.apply(s, m) // a cluster outlives its runs
		st.setState(StepDone, nil, m)
	case st.Kind == StepStart && cl.Held: // the servers might write to a site that is no longer the active one
		st.setState(StepFailed, refuseField(ErrHeld, ClusterHeld, "cluster", cl.Name), m)
	}
}

// beginFailoverStep begins the failover that a run has reached, or its retry.
func (s *State) beginFailoverStep(r *Run, st *Step, m Meta) {
	// Only automatic failovers are retried, and a retry needs a fence that is still valid.
	if st.Retries == 0 {
		s.markBegun(st, m)
	} else if st.mayOutlastFence(m) || s.hasWriterSinceFence(r.Auto.Policy) {
		s.returnToPolicy(r)
		return
	}

	// The cluster may have changed since the run was opened, so admit the request again.
	request := RequestFailover{
		ID: r.nextFailoverID(st), Cluster: r.Cluster, Target: r.Target, Mode: r.Mode,
		Reason: r.Reason, RequestedBy: r.RequestedBy, Contact: r.Contact,
		Attached: r.Attached || !s.has(asksAboutWriters), // an older format does not record the consent
	}
	cl, _ := s.clusters.Get(r.Cluster)
	if err := cmp.Or(request.admit(s, cl), s.refuseWithoutPartner(r), request.checkWriters(s, r.hasStopped)); err != nil {
		why, _ := errors.AsType[*Refusal](err)
		s.failFailoverStep(r, st, why, m)
		return
	}

	request.begin(s, cl, m)
	r.Failover = request.ID
	st.setState(StepRunning, nil, m)
}

// failoverHasEnded reports whether the run's failover has ended, or has even left the history.
func (s *State) failoverHasEnded(r *Run) bool {
	f, ok := s.failovers.Get(r.Failover)
	return !ok || f.Phase.Terminal()
}

// endFailoverStep gives the step the result of its failover, which has ended.
func (s *State) endFailoverStep(r *Run, st *Step, m Meta) {
	f, _ := s.Failover(r.Failover)
	if f.Phase == Done {
		r.Halted = false
		st.setState(StepDone, nil, m)
		return
	}
	why := refuse(ErrConflict, RunWithoutSwitch, f.Phase).because(f.Error)
	if f.Phase != Failed { // a retry would overrule an operator's abort
		r.fail(why)
	}
	s.failFailoverStep(r, st, why, m)
}

// failFailoverStep fails the whole run, unless the failover is retried.
func (s *State) failFailoverStep(r *Run, st *Step, why *Refusal, m Meta) {
	s.failStep(r, st, why, m)
	if !st.inBackoff() {
		r.fail(why)
	}
}

// fail makes the run end as failed, unless it has an outcome already.
func (r *Run) fail(why *Refusal) {
	if r.Outcome == "" {
		r.Outcome = RunFailed
		r.Error = why
	}
}

// abandonRun makes a run end as soon as no member works for it. The run does not restart the servers that it stopped.
func (s *State) abandonRun(r Run, outcome RunState, why *Refusal, m Meta) {
	r.Outcome = outcome
	r.Error = why
	r.Halted = false
	s.putRun(&r, m)
}

// cancelOutdatedRun cancels the open run and the drill of a cluster, and disarms its policy. After a restore,
// a recovery or an adoption, their records may lack what has happened since.
func (s *State) cancelOutdatedRun(cluster string, m Meta) {
	s.disarm(cluster, m)
	if r, ok := s.OpenRun(cluster); ok {
		s.abandonRun(r, RunCancelled, refuse(ErrConflict, RunRestored, cluster), m)
	}
	s.interruptDrill(cluster, RunCancelled, refuse(ErrConflict, DrillRestored), m)
}

// cancelOutdatedRuns is [State.cancelOutdatedRun] for all clusters.
func (s *State) cancelOutdatedRuns(m Meta) {
	for _, p := range slices.Collect(s.AutoPolicies()) {
		s.disarm(p.Terms.Clusters[0], m)
	}
	for _, r := range slices.Collect(tree.Values(s.liveRuns)) {
		s.cancelOutdatedRun(r.Cluster, m)
	}
	s.advanceRuns(m)
}
