package fsm

import (
	"cmp"
	"slices"
	"time"
)

// inheritedFenceTTL is how long after a failover a new run may inherit its fenced hosts. Later,
// somebody may have powered them on again.
const inheritedFenceTTL = time.Hour

// inheritedServersTTL is how long the run of another switch may inherit the servers that a run has given up.
const inheritedServersTTL = 24 * time.Hour

// PlannedSteps returns the steps of the run that a request would open now, or nil if it would open none.
func (s *State) PlannedSteps(c RequestFailover) []Step {
	cl, ok := s.clusters.Get(c.Cluster)
	if !ok || c.Group != "" {
		return nil
	}

	// Hooks run only if the cluster changes its site, and a fence must never power off the target.
	var before, fence, after []Step
	if !c.keepsSite(s, cl) {
		before = s.hookSteps(cl.Name, StepBefore)
		after = s.hookSteps(cl.Name, StepAfter)
		if c.targetSite(s) != cl.ActiveBackendID {
			fence = s.fenceSteps(cl.Name)
		}
	}

	// A planned failover stops the servers first. A forced failover begins at once, and fences meanwhile.
	options := c.runOptions(s, cl)
	failover := []Step{builtInStep(StepFailover)}
	var steps []Step
	if c.Mode == Planned && !c.isNoOp(s, cl) {
		steps = slices.Concat(before, options.requestedSteps(StepList, StepStop), failover)
	} else {
		steps = slices.Concat(failover, fence, options.requestedSteps(StepList))
	}
	steps = slices.Concat(steps, after, options.requestedSteps(StepMove, StepEnable))

	if len(steps) == 1 { // the failover alone needs no run
		return nil
	}
	return steps
}

// requestedSteps returns a built-in step for each of the kinds that the options ask for.
func (o RunOptions) requestedSteps(kinds ...StepKind) (steps []Step) {
	for _, kind := range kinds {
		if (o.Servers && kind.needsNova()) || (o.Enable && kind == StepEnable) {
			steps = append(steps, builtInStep(kind))
		}
	}
	return steps
}

// isNoOp reports whether the failover would be done at once, because its target is in use.
func (c RequestFailover) isNoOp(s *State, cl *Cluster) bool {
	return s.switchesNothing(c.newRecord(s, cl, Meta{}), cl)
}

// keepsSite reports whether the request leaves an earlier switch in force, with its hooks, its fence and its run.
func (c RequestFailover) keepsSite(s *State, cl *Cluster) bool {
	return c.isNoOp(s, cl) || c.isCompletion(s, cl)
}

// supersedesOpenRun reports whether the request supersedes any open run.
func (c RequestFailover) supersedesOpenRun(s *State, cl *Cluster) bool {
	return c.Mode == Forced && !c.keepsSite(s, cl)
}

// runOptions returns the options of the request's run. If the request supersedes a run that is working on
// servers, it takes them over even if it does not ask for that. Nothing else would start them again.
func (c RequestFailover) runOptions(s *State, cl *Cluster) RunOptions {
	options, _ := deref(c.Run, true)
	open, _ := s.OpenRun(cl.Name)
	openRunHasServers := open.Options.Servers && !open.isReplaceable()
	if !options.Servers && openRunHasServers && c.supersedesOpenRun(s, cl) {
		options.Servers = true
		options.Leave = open.Options.Leave
	}
	return options
}

// checkRun returns why the state would refuse a request because of its run, or of an open one.
func (s *State) checkRun(c RequestFailover) error {
	options, _ := deref(c.Run, true)
	asksForSteps := options.Servers || options.Enable
	if !options.Servers && options.hasServerDetails() {
		return refuse(ErrInvalid, RunWithoutServers)
	}
	if c.Group != "" && asksForSteps {
		return refuseField(ErrInvalid, RunOfGroup, "group", c.Group)
	}

	// An open run conflicts only with a request that would replace it without being forced.
	cl, ok := s.clusters.Get(c.Cluster)
	if !ok || c.Group != "" {
		return nil
	}
	leavesOpenRunAlone := !asksForSteps && c.keepsSite(s, cl)
	if leavesOpenRunAlone || c.supersedesOpenRun(s, cl) {
		return nil
	}
	return s.admitRun(cl.Name, options)
}

// hasServerDetails reports whether an option is set that makes sense only together with Servers.
func (o RunOptions) hasServerDetails() bool {
	return len(o.LostHosts) > 0 || len(o.Leave) > 0 || len(o.With) > 0 || o.HostsOff || o.OldDisksRemoved
}

// admitRun returns an error if the cluster's open run cannot be replaced, or no member can do what the options ask.
func (s *State) admitRun(cluster string, o RunOptions) error {
	if open, ok := s.OpenRun(cluster); ok && !open.isReplaceable() {
		return open.conflictError()
	}
	if o.Servers && !s.HasNova(cluster) {
		return refuseField(ErrConflict, RunWithoutNova, "cluster", cluster)
	}
	return nil
}

// conflictError returns the refusal of a request that must wait for the end of r.
func (r *Run) conflictError() error {
	if r.Drill != nil {
		return refuseField(ErrConflict, DrillOpen, "cluster", r.Cluster, r.ID)
	}
	return refuseField(ErrConflict, RunOpen, "cluster", r.Cluster, r.ID, r.State)
}

// isReplaceable reports whether any new run may supersede r: it has stopped after its switch, and all its
// "after" hooks have passed.
func (r *Run) isReplaceable() bool {
	return r.State == RunStopped && !slices.ContainsFunc(r.Steps, func(st Step) bool {
		return (st.Kind == StepFailover || st.Kind == StepAfter) && !st.State.passed()
	})
}

// buildRun returns the run of an admitted request, or nil if it needs none. The caller stores the run,
// and begins the failover unless other steps precede it.
func (c RequestFailover) buildRun(s *State, cl *Cluster, m Meta) *Run {
	// A failover takes precedence over a drill (G19).
	if !c.isNoOp(s, cl) { //mutant:drill-outlives-a-failover
		s.interruptDrill(cl.Name, RunSuperseded, refuse(ErrConflict, DrillTakenOver, c.ID), m)
	}

	// Even without a run of its own, a switch of the whole cluster makes the open run obsolete.
	steps := s.PlannedSteps(c)
	if steps == nil {
		if c.Group == "" && !c.keepsSite(s, cl) {
			s.supersedeOpenRun(cl.Name, c.ID, m)
		}
		return nil
	}

	// Take over what the open run leaves: its fence, and the duty to start the servers that it has stopped.
	r := c.newRun(s, cl, steps)
	if c.keepsSite(s, cl) {
		r.Mode = Forced // as in a run of the kind RunFollow
		s.inheritFromStoppedRun(r, cl, m)
	}
	if open, ok := s.OpenRun(cl.Name); ok {
		f, _ := s.Failover(open.Failover)
		r.Halted = open.Halted && f.SwitchedAt == 0
	}

	if first := &r.Steps[0]; first.Kind == StepFailover {
		r.Failover = r.ID
		first.setState(StepRunning, nil, m)
	}
	return r
}

func (c RequestFailover) newRun(s *State, cl *Cluster, steps []Step) *Run {
	return &Run{
		ID:          c.ID,
		Cluster:     cl.Name,
		Kind:        RunFailover,
		From:        cl.ActiveBackendID,
		Target:      c.targetSite(s),
		Mode:        c.Mode,
		Reason:      c.Reason,
		RequestedBy: c.RequestedBy,
		Options:     c.runOptions(s, cl),
		Contact:     c.Contact,
		Steps:       steps,
		Completes:   c.isCompletion(s, cl),
		Attached:    c.Attached && s.has(asksAboutWriters),
	}
}

func (s *State) supersedeOpenRun(cluster, by string, m Meta) {
	if open, ok := s.OpenRun(cluster); ok {
		s.abandonRun(open, RunSuperseded, refuse(ErrConflict, RunTakenOver, by), m)
	}
}

// addRun stores a new run, which supersedes the cluster's open run and inherits its unfinished servers.
func (s *State) addRun(r *Run, m Meta) {
	r.State = RunRunning
	r.RequestedAt = m.At
	r.RequestedIn = m.Index
	r.AskedTerm = s.requestTerm(m)
	if r.Options.Servers {
		r.Servers = s.inheritedServers(r.Cluster, r.Kind, m)
	}
	s.supersedeOpenRun(r.Cluster, r.ID, m)
	s.putRun(r, m)
	s.trimRuns(r.Cluster)
}

// UnfinishedServers returns the servers that a new run would take over from the last one that had any.
func (s *State) UnfinishedServers(cluster string, kind RunKind, now Time) []RunServer {
	return s.inheritedServers(cluster, kind, Meta{Term: s.currentRunClock().Term, At: now})
}

// inheritedServers returns the servers that the last run has not settled. Once that run has given up, users may
// start and stop them. So it passes on only those that it has touched, and to another switch not for long.
func (s *State) inheritedServers(cluster string, kind RunKind, m Meta) (servers []RunServer) {
	r := s.lastRunWithServers(cluster)
	cl, _ := s.Cluster(cluster)
	lastSwitch := ""
	if f, ok := s.switchOf(cluster, cl.SiteEpoch); ok {
		lastSwitch = f.ID
	}
	stillWorking := !r.State.Terminal() && !r.isReplaceable()
	followsSameSwitch := kind == RunFollow && lastSwitch == r.Failover
	stillValid := followsSameSwitch || !s.serversExpired(&r, m)
	for _, v := range r.Servers {
		if !v.State.Settled() && (stillWorking || (stillValid && v.touchedByRun())) {
			servers = append(servers, v.resetForRetry())
		}
	}
	return servers
}

func (s *State) lastRunWithServers(cluster string) Run {
	for r := range s.Runs(0) {
		if r.Cluster == cluster && r.Options.Servers {
			return r
		}
	}
	return Run{}
}

// renewServersExpiry restarts [inheritedServersTTL] if the entry has changed a step that works on servers.
func (s *State) renewServersExpiry(r *Run, m Meta) {
	changed := slices.ContainsFunc(r.Steps, func(st Step) bool { return st.Kind.needsNova() && st.ChangedAt == m.At })
	if changed && s.has(comparesNoClocks) {
		r.ServersExpiry = s.currentRunClock().elapsedAt(m) + inheritedServersTTL
	}
}

func (s *State) serversExpired(r *Run, m Meta) bool {
	if r.ServersExpiry != 0 {
		return s.currentRunClock().elapsedAt(m) >= r.ServersExpiry
	}

	// A run from before log format 5 has only the times of its steps.
	return !slices.ContainsFunc(r.Steps, func(st Step) bool {
		return st.Kind.needsNova() && m.At.Sub(st.ChangedAt) < inheritedServersTTL
	})
}

// touchedByRun reports whether a run may have changed the server in Nova.
func (v RunServer) touchedByRun() bool {
	return v.Sent != "" || (v.State != ServerWaiting && v.State != ServerBlocked)
}

// FollowServers opens a run that moves servers to the site that a cluster uses. Repeating it with
// the same id is harmless. The state rejects it during a failover, while the gates are held, and
// while a run is open, unless that has stopped with only fences and servers left.
type FollowServers struct {
	ID          string     `cbor:"1,keyasint,omitempty"`
	Cluster     string     `cbor:"2,keyasint,omitempty"`
	Options     RunOptions `cbor:"3,keyasint,omitempty"` // Servers is implied
	Reason      string     `cbor:"4,keyasint,omitempty"`
	RequestedBy string     `cbor:"5,keyasint,omitempty"`

	Epoch uint64 `cbor:"6,keyasint,omitempty" json:",omitempty" since:"7"` // as in [RequestFailover]
}

func (c FollowServers) apply(s *State, m Meta) error {
	if old, ok := s.runs.Get(c.ID); ok && old.Kind == RunFollow && old.Cluster == c.Cluster {
		return nil
	}
	cl, ok := s.clusters.Get(c.Cluster)
	if !ok {
		return refuseField(ErrNotFound, ClusterOrHostNotFound, "cluster", c.Cluster)
	}
	c.Options.Servers = true
	if err := cmp.Or(cl.checkEpoch(c.Epoch), s.refuseRun(c.ID, cl), s.refuseAhead(cl.Name), s.admitRun(cl.Name, c.Options)); err != nil {
		return err
	}
	r := &Run{
		ID: c.ID, Cluster: cl.Name, Kind: RunFollow, Target: cl.ActiveBackendID, Mode: Forced,
		Reason: c.Reason, RequestedBy: c.RequestedBy, Options: c.Options,
	}

	// The run continues the last switch. It takes over the fence and the enable step of the run that it replaces.
	open, _ := s.OpenRun(cl.Name)
	if f, ok := s.switchOf(cl.Name, cl.SiteEpoch); ok {
		r.Failover = f.ID
		r.From = f.From
		r.Contact = f.Contact
		if open.Failover == f.ID && s.fenceIsRecent(cl, m) {
			r.Fenced = open.Fenced
		}
	}
	s.inheritFromStoppedRun(r, cl, m)
	if st := open.firstStep(StepEnable); st != nil && st.State == StepWaiting {
		r.Options.Enable = true
	}

	r.Steps = r.Options.requestedSteps(StepList, StepMove, StepEnable)
	s.addRun(r, m)
	return nil
}

// inheritFromStoppedRun gives a run without a switch the clusters and the fence of the stopped run that it replaces.
func (s *State) inheritFromStoppedRun(r *Run, cl *Cluster, m Meta) {
	open, _ := s.OpenRun(cl.Name)
	if !s.has(movesTogether) || !open.isReplaceable() || !r.Options.Servers {
		return
	}
	r.Options.With = union(r.Options.With, open.Options.With)
	if s.fenceIsRecent(cl, m) {
		r.Fenced = open.Fenced
	}
}

// fenceIsRecent reports whether the last switch is known to be younger than [inheritedFenceTTL]. Only the leader that
// began it knows that, because the deployment may have been without a leader for any length of time.
func (s *State) fenceIsRecent(cl *Cluster, m Meta) bool {
	f, ok := s.switchOf(cl.Name, cl.SiteEpoch)
	if ok && f.AskedTerm != m.Term && s.has(comparesNoClocks) {
		return false
	}
	return ok && m.At.Sub(f.RequestedAt).Abs() < inheritedFenceTTL
}

// refuseRun returns why no run without a failover of its own can open with an id.
func (s *State) refuseRun(id string, cl *Cluster) error {
	_, isRun := s.RunOnRecord(id)
	_, isFailover := s.failovers.Get(id)
	f, unfinished := s.unfinished(cl.Name)
	switch {
	case id == "" || len(id) > 64:
		return refuseField(ErrInvalid, FailoverIDInvalid, "id", id)
	case isRun || isFailover:
		return refuseField(ErrConflict, FailoverDiffers, "id", id)
	case unfinished:
		return failingOver(f)
	case cl.Held:
		return refuseField(ErrHeld, ClusterHeld, "cluster", cl.Name)
	}
	return nil
}

// checkRetryOfRun returns an error unless the request is the one that opened a run.
func (c RequestFailover) checkRetryOfRun(r *Run) error {
	sameCluster := r.Cluster == c.Cluster && c.Group == ""
	sameTarget := c.Target == "" || c.Target == r.Target
	if r.Kind == RunFailover && sameCluster && sameTarget && r.Mode == c.Mode {
		return nil
	}
	return refuseField(ErrConflict, FailoverDiffers, "id", c.ID)
}
