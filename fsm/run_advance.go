package fsm

import (
	"cmp"
	"errors"
	"slices"
)

// advanceRuns does all that runs can do without a member or the leader. It follows each accepted
// command, so the rules of a failover need not know of runs.
func (s *State) advanceRuns(m Meta) {
	if s.liveRuns.Len() == 0 {
		return
	}
	for _, old := range slices.Collect(values(s.liveRuns)) { // the oldest first: its end may free the next
		r := old.edit()
		changed := false
		for s.advance(r, m) {
			changed = true
		}
		if r.State = r.derivedState(); r.State.Terminal() {
			r.FinishedAt = m.At
		}
		if changed || r.State != old.State {
			s.putRun(r, m)
		}
	}
}

// advance changes one step of r, and reports false if none can change.
func (s *State) advance(r *Run, m Meta) bool {
	for i := range r.Steps {
		switch st := &r.Steps[i]; {
		case st.Kind == StepFailover && st.State == StepRunning && s.endFailoverStep(r, st, m):
		case st.State == StepFailed && st.Kind.tests() && r.Outcome == "":
			r.Outcome, r.Error = RunFailed, st.Error
		case st.SkippedBy != "" && st.State.active() && !st.busy(): // see AbandonDrill and SkipStep
			st.enter(StepSkipped, r.CleanUpError(), m)
		case !r.wants(st) && !st.busy() && (st.State == StepWaiting || st.State.active()):
			st.enter(StepCancelled, nil, m)
		case st.State == StepWaiting && s.mayBegin(r, i, m):
			s.beginStep(r, st, m)
		default:
			continue
		}
		return true
	}
	if r.Outcome != "" && r.Halted && r.step(StepStart) == nil {
		r.Steps = append(r.Steps, builtIn(StepStart))
		return true
	}
	return false
}

// step returns the first step of a kind, or nil.
func (r *Run) step(kind StepKind) *Step {
	if i := slices.IndexFunc(r.Steps, func(st Step) bool { return st.Kind == kind }); i >= 0 {
		return &r.Steps[i]
	}
	return nil
}

// wants reports whether the run still needs a step.
func (r *Run) wants(st *Step) bool {
	if r.Drill != nil {
		return r.drillWants(st)
	}
	if st.SkippedBy != "" {
		return false
	}
	return r.Outcome == "" || st.Kind == StepStart && r.Halted
}

func (r *Run) derivedState() RunState {
	failed, waiting := false, false
	for i := range r.Steps {
		st := &r.Steps[i]
		if st.State.active() || (st.inBackoff() && r.wants(st)) {
			return RunRunning
		}
		failed = failed || st.State == StepFailed && r.wants(st) && r.Drill == nil // a drill waits for no operator
		waiting = waiting || st.State == StepWaiting && r.inTurn(i)                // for a superseded run, or for that of another cluster
	}
	switch {
	case waiting:
		return RunRunning
	case failed:
		return RunStopped
	case r.Outcome != "":
		return r.Outcome
	}
	return RunDone
}

// mayBegin reports whether a step is in turn, and no member still works for a superseded run.
// Nothing waits for a drill.
func (s *State) mayBegin(r *Run, i int, m Meta) bool {
	for old := range values(s.liveRuns) {
		if old.Drill != nil { //mutant:run-waits-for-a-drill
			continue
		}
		if old.Cluster == r.Cluster && old.RequestedIn < r.RequestedIn { //mutant:step-beside-a-superseded-run
			return false
		}
	}
	if r.awaitsRelease() && r.Steps[i].Kind != StepFence { //mutant:failover-without-a-second-verdict
		return false
	}
	if r.Steps[i].Kind == StepFailover {
		return r.inTurn(i) && !s.awaitsPartners(r, m)
	}
	return r.inTurn(i) && (r.Steps[i].Kind != StepMove || !s.awaitsMover(r)) //mutant:two-runs-move-one-server
}

func (r *Run) inTurn(i int) bool {
	return !slices.ContainsFunc(r.Steps[:i], func(earlier Step) bool { return r.holdsUp(&earlier, r.Steps[i].Kind) })
}

// holdsUp reports whether a later step must wait for an earlier one.
func (r *Run) holdsUp(earlier *Step, later StepKind) bool {
	switch {
	case later == StepStart:
		return earlier.State.active()
	case r.Drill != nil:
		return earlier.State == StepWaiting || earlier.State.active() //mutant:clean-up-beside-a-copy
	case earlier.State.passed():
		return false
	case r.Auto != nil && earlier.Kind == StepFence:
		return true
	case earlier.State == StepFailed && (earlier.Kind == StepFence || earlier.Kind == StepMove):
		return false // some hosts or servers must not keep all others from working
	case r.Mode == Planned, r.Completes: // before a completion, a list would find its servers blocked
		return true
	case later == StepFence:
		return earlier.Kind == StepFence
	}
	return later != StepList && (earlier.Kind != StepList || later != StepAfter)
}

func (s *State) beginStep(r *Run, st *Step, m Meta) {
	st.enter(StepDue, nil, m)
	switch cl, _ := s.Cluster(r.Cluster); {
	case st.Kind == StepFailover:
		s.beginFailoverStep(r, st, m)
	case st.Kind == StepEnable:
		_ = SetClusterDisabled{Cluster: r.Cluster}.apply(s, m) // a cluster outlives its runs
		st.enter(StepDone, nil, m)
	case st.Kind == StepStart && cl.Held: // they might write to a site that is no longer the active one
		st.enter(StepFailed, refuseField(ErrHeld, ClusterHeld, "cluster", cl.Name), m)
	}
}

func (s *State) beginFailoverStep(r *Run, st *Step, m Meta) {
	if st.Retries == 0 {
		s.markBegun(st, m)
	} else if st.mayOutlastFence(m) || s.hasWriterSinceFence(r.Auto.Policy) {
		s.returnToPolicy(r)
		return
	}
	request := RequestFailover{
		ID: r.nextFailoverID(st), Cluster: r.Cluster, Target: r.Target, Mode: r.Mode,
		Reason: r.Reason, RequestedBy: r.RequestedBy, Contact: r.Contact,
	}
	cl, _ := s.clusters.Get(r.Cluster)
	if err := cmp.Or(request.admit(s, cl), s.refuseAlone(r)); err != nil {
		why, _ := errors.AsType[*Refusal](err)
		s.failFailoverStep(r, st, why, m)
		return
	}
	request.begin(s, cl, m)
	r.Failover = request.ID
	st.enter(StepRunning, nil, m)
}

// endFailoverStep ends the step if its failover has ended, and reports that.
func (s *State) endFailoverStep(r *Run, st *Step, m Meta) bool {
	f, ok := s.Failover(r.Failover)
	switch {
	case ok && !f.Phase.Terminal():
		return false
	case f.Phase == Done:
		r.Halted = false
		st.enter(StepDone, nil, m)
	default:
		why := refuse(ErrConflict, RunWithoutSwitch, f.Phase).because(f.Error)
		if f.Phase != Failed { // a retry would overrule an operator's abort
			r.fail(why)
		}
		s.failFailoverStep(r, st, why, m)
	}
	return true
}

// failFailoverStep fails the whole run, unless the failover is retried.
func (s *State) failFailoverStep(r *Run, st *Step, why *Refusal, m Meta) {
	s.failStep(r, st, why, m)
	if !st.inBackoff() {
		r.fail(why)
	}
}

func (r *Run) fail(why *Refusal) {
	if r.Outcome == "" {
		r.Outcome, r.Error = RunFailed, why
	}
}

// abandonRun ends a run as soon as no member works for it, and starts no server.
func (s *State) abandonRun(r Run, outcome RunState, why *Refusal, m Meta) {
	r.Outcome, r.Error, r.Halted = outcome, why, false
	s.putRun(&r, m)
}

// outdateRun cancels the open run and the drill of a cluster, because the state may not tell what has
// happened since.
func (s *State) outdateRun(cluster string, m Meta) {
	s.disarm(cluster, m)
	if r, ok := s.OpenRun(cluster); ok {
		s.abandonRun(r, RunCancelled, refuse(ErrConflict, RunRestored, cluster), m)
	}
	s.cutDrill(cluster, RunCancelled, refuse(ErrConflict, DrillRestored), m)
}

func (s *State) outdateRuns(m Meta) {
	for _, p := range slices.Collect(s.AutoPolicies()) {
		s.disarm(p.Terms.Clusters[0], m)
	}
	for _, r := range slices.Collect(values(s.liveRuns)) {
		s.outdateRun(r.Cluster, m)
	}
	s.advanceRuns(m)
}
