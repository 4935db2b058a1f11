package fsm

import (
	"cmp"
	"slices"
	"time"
)

// fenceLasts is for how long after a failover its dead hosts pass to a run that follows it. Later,
// somebody may have powered them on again.
const fenceLasts = time.Hour

// serversLast is for how long the servers that a run has given up pass to the run of another switch.
const serversLast = 24 * time.Hour

// PlannedSteps returns the steps of the run that a request would open now, or nil if it would open none.
func (s *State) PlannedSteps(c RequestFailover) []Step {
	cl, ok := s.clusters.Get(c.Cluster)
	if !ok || c.Group != "" {
		return nil
	}
	o := c.options(s, cl)
	programs := func(kind StepKind) []Step {
		if c.keepsSite(s, cl) || kind == StepFence && c.targetSite(s) == cl.ActiveBackendID { // it would fence the target
			return nil
		}
		if kind == StepFence {
			return s.fenceSteps(cl.Name)
		}
		return s.programs(cl.Name, kind)
	}
	failover := []Step{builtIn(StepFailover)}
	steps := slices.Concat(failover, programs(StepFence), o.steps(StepList))
	if c.Mode == Planned && !c.idle(s, cl) {
		steps = slices.Concat(programs(StepBefore), o.steps(StepList, StepStop), failover)
	}
	if steps = slices.Concat(steps, programs(StepAfter), o.steps(StepMove, StepEnable)); len(steps) == 1 {
		return nil
	}
	return steps
}

// steps returns those of some built-in steps that the options ask for.
func (o RunOptions) steps(kinds ...StepKind) (steps []Step) {
	for _, kind := range kinds {
		if o.Servers && kind.needsNova() || o.Enable && kind == StepEnable {
			steps = append(steps, builtIn(kind))
		}
	}
	return steps
}

// idle reports whether the failover would be done at once, because its target is in use.
func (c RequestFailover) idle(s *State, cl *Cluster) bool {
	return s.switchesNothing(c.newRecord(s, cl, Meta{}), cl)
}

// keepsSite reports whether the request leaves an earlier switch in force, with its hooks, its fence and its run.
func (c RequestFailover) keepsSite(s *State, cl *Cluster) bool {
	return c.idle(s, cl) || c.completes(s, cl)
}

// overrides reports whether the request supersedes any open run.
func (c RequestFailover) overrides(s *State, cl *Cluster) bool {
	return c.Mode == Forced && !c.keepsSite(s, cl)
}

// options returns what the request asks for. If it overrides a run that is at work on servers, it
// takes these over unasked: nothing else would start them again.
func (c RequestFailover) options(s *State, cl *Cluster) RunOptions {
	o, _ := deref(c.Run, true)
	if open, _ := s.OpenRun(cl.Name); !o.Servers && open.Options.Servers && !open.yields() && c.overrides(s, cl) {
		o.Servers, o.Leave = true, open.Options.Leave
	}
	return o
}

// checkRun returns why the state would refuse a request because of its run, or of an open one.
func (s *State) checkRun(c RequestFailover) error {
	cl, ok := s.clusters.Get(c.Cluster)
	o, _ := deref(c.Run, true)
	asks := o.Servers || o.Enable
	switch {
	case !o.Servers && (len(o.LostHosts)+len(o.Leave)+len(o.With) > 0 || o.HostsOff || o.OldDisksRemoved):
		return refuse(ErrInvalid, RunWithoutServers)
	case c.Group != "" && asks:
		return refuseField(ErrInvalid, RunOfGroup, "group", c.Group)
	case !ok, c.Group != "", !asks && c.keepsSite(s, cl), c.overrides(s, cl):
		return nil
	}
	return s.admitRun(cl.Name, o)
}

func (s *State) admitRun(cluster string, o RunOptions) error {
	if open, ok := s.OpenRun(cluster); ok && !open.yields() {
		return open.inTheWay()
	}
	if o.Servers && !s.HasNova(cluster) {
		return refuseField(ErrConflict, RunWithoutNova, "cluster", cluster)
	}
	return nil
}

func (r *Run) inTheWay() error {
	if r.Drill != nil {
		return refuseField(ErrConflict, DrillOpen, "cluster", r.Cluster, r.ID)
	}
	return refuseField(ErrConflict, RunOpen, "cluster", r.Cluster, r.ID, r.State)
}

// yields reports whether any new run may supersede r: it has stopped after its switch, and owes no
// program but a fence.
func (r *Run) yields() bool {
	return r.State == RunStopped && !slices.ContainsFunc(r.Steps, func(st Step) bool {
		return (st.Kind == StepFailover || st.Kind == StepAfter) && !st.State.passed()
	})
}

// open begins an admitted failover, or the run that will.
func (c RequestFailover) open(s *State, cl *Cluster, m Meta) {
	if !c.idle(s, cl) { //mutant:drill-outlives-a-failover
		s.cutDrill(cl.Name, RunSuperseded, refuse(ErrConflict, DrillTakenOver, c.ID), m)
	}
	steps := s.PlannedSteps(c)
	if steps == nil {
		if c.Group == "" && !c.keepsSite(s, cl) {
			s.supersede(cl.Name, c.ID, m)
		}
		c.begin(s, cl, m)
		return
	}
	r := c.run(s, cl, steps)
	if c.keepsSite(s, cl) {
		r.Mode = Forced // as in a run that follows
		s.inherit(r, cl, m)
	}
	if open, ok := s.OpenRun(cl.Name); ok {
		f, _ := s.Failover(open.Failover)
		r.Halted = open.Halted && f.SwitchedAt == 0
	}
	if steps[0].Kind == StepFailover {
		r.Failover = r.ID
		steps[0].enter(StepRunning, nil, m)
		c.begin(s, cl, m)
	}
	s.addRun(r, m)
}

func (c RequestFailover) run(s *State, cl *Cluster, steps []Step) *Run {
	return &Run{
		ID: c.ID, Cluster: cl.Name, Kind: RunFailover, From: cl.ActiveBackendID, Target: c.targetSite(s), Mode: c.Mode,
		Reason: c.Reason, RequestedBy: c.RequestedBy, Options: c.options(s, cl), Contact: c.Contact, Steps: steps,
		Completes: c.completes(s, cl),
	}
}

func (s *State) supersede(cluster, by string, m Meta) {
	if open, ok := s.OpenRun(cluster); ok {
		s.abandonRun(open, RunSuperseded, refuse(ErrConflict, RunTakenOver, by), m)
	}
}

func (s *State) addRun(r *Run, m Meta) {
	r.State, r.RequestedAt, r.RequestedIn = RunRunning, m.At, m.Index
	r.AskedTerm = s.requestTerm(m)
	if r.Options.Servers {
		r.Servers = s.inheritedServers(r.Cluster, r.Kind, m)
	}
	s.supersede(r.Cluster, r.ID, m)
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
	atWork := !r.State.Terminal() && !r.yields()
	followsSameSwitch := kind == RunFollow && lastSwitch == r.Failover
	valid := followsSameSwitch || !s.serversExpired(&r, m)
	for _, v := range r.Servers {
		if !v.State.Settled() && (atWork || (valid && v.touched())) {
			servers = append(servers, v.again())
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

// renewServersExpiry restarts [serversLast] if the entry has changed a step that works on servers.
func (s *State) renewServersExpiry(r *Run, m Meta) {
	changed := slices.ContainsFunc(r.Steps, func(st Step) bool { return st.Kind.needsNova() && st.ChangedAt == m.At })
	if changed && s.has(comparesNoClocks) {
		r.ServersExpiry = s.currentRunClock().elapsedAt(m) + serversLast
	}
}

func (s *State) serversExpired(r *Run, m Meta) bool {
	if r.ServersExpiry != 0 {
		return s.currentRunClock().elapsedAt(m) >= r.ServersExpiry
	}

	// A run from before log format 5 has only the times of its steps.
	return !slices.ContainsFunc(r.Steps, func(st Step) bool {
		return st.Kind.needsNova() && m.At.Sub(st.ChangedAt) < serversLast
	})
}

func (v RunServer) touched() bool {
	return v.Sent != "" || v.State != ServerWaiting && v.State != ServerBlocked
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
	if err := cmp.Or(s.refuseRun(c.ID, cl), s.refuseAhead(cl.Name), s.admitRun(cl.Name, c.Options)); err != nil {
		return err
	}
	r := &Run{
		ID: c.ID, Cluster: cl.Name, Kind: RunFollow, Target: cl.ActiveBackendID, Mode: Forced,
		Reason: c.Reason, RequestedBy: c.RequestedBy, Options: c.Options,
	}
	open, _ := s.OpenRun(cl.Name)
	if f, ok := s.switchOf(cl.Name, cl.SiteEpoch); ok {
		r.Failover, r.From, r.Contact = f.ID, f.From, f.Contact
		if open.Failover == f.ID && s.fenceHolds(cl, m) {
			r.Fenced = open.Fenced
		}
	}
	s.inherit(r, cl, m)
	if st := open.step(StepEnable); st != nil && st.State == StepWaiting {
		r.Options.Enable = true
	}
	r.Steps = r.Options.steps(StepList, StepMove, StepEnable)
	s.addRun(r, m)
	return nil
}

// inherit gives a run without a switch the clusters and the fence of the stopped run that it replaces.
func (s *State) inherit(r *Run, cl *Cluster, m Meta) {
	open, _ := s.OpenRun(cl.Name)
	if !s.has(movesTogether) || !open.yields() || !r.Options.Servers {
		return
	}
	if r.Options.With = union(r.Options.With, open.Options.With); s.fenceHolds(cl, m) {
		r.Fenced = open.Fenced
	}
}

// fenceHolds reports whether the last switch is known to be younger than [fenceLasts]. Only the leader that
// began it knows that, because the deployment may have been without a leader for any length of time.
func (s *State) fenceHolds(cl *Cluster, m Meta) bool {
	f, ok := s.switchOf(cl.Name, cl.SiteEpoch)
	if ok && f.AskedTerm != m.Term && s.has(comparesNoClocks) {
		return false
	}
	return ok && m.At.Sub(f.RequestedAt).Abs() < fenceLasts
}

// refuseRun returns why no run without a failover of its own can open with an id.
func (s *State) refuseRun(id string, cl *Cluster) error {
	_, isRun := s.RunOnRecord(id)
	_, isFailover := s.failovers.Get(id)
	switch f, unfinished := s.unfinished(cl.Name); {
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

// repeats returns an error unless the request is the one that opened a run.
func (c RequestFailover) repeats(r *Run) error {
	if r.Kind == RunFailover && r.Cluster == c.Cluster && c.Group == "" && (r.Target == c.Target || c.Target == "") && r.Mode == c.Mode {
		return nil
	}
	return refuseField(ErrConflict, FailoverDiffers, "id", c.ID)
}
