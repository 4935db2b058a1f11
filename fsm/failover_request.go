package fsm

import (
	"cmp"
	"slices"
	"time"
)

// RequestFailover requests the switch of a cluster, or of a service outside clusters, to
// another site. Repeating it with the same id is harmless. The state rejects any other
// request until the switch of the previous failover is committed (G1). From then on, a
// new request ends the previous failover in the same entry. A member that does not answer
// therefore cannot delay the response to a second site loss.
//
// A request for the site that is already active is done at once, unless the gates are held, or
// it is forced and a volume there could not be opened. It at most clears the error of an earlier
// failover. If Group is set, only that group switches, but the phases are the same and all
// members of the cluster follow.
type RequestFailover struct {
	ID          string `cbor:"1,keyasint"`
	Cluster     string `cbor:"2,keyasint"`
	Target      string `cbor:"3,keyasint"` // empty selects the only replication target
	Mode        Mode   `cbor:"4,keyasint"`
	Reason      string `cbor:"5,keyasint,omitempty"`
	RequestedBy string `cbor:"6,keyasint,omitempty"`
	Group       string `cbor:"7,keyasint,omitempty"` // switch only this group of the cluster
	Attached    bool   `cbor:"8,keyasint,omitempty"` // switch the group even if its volumes are in use

	Contact Contact `cbor:"9,keyasint,omitzero" since:"3"` // as the node that was asked knows it

	// Run asks for more than the switch. With it, or if members have announced steps, the request
	// opens a [Run] with the same id. A planned failover then begins when its step is in turn.
	Run *RunOptions `cbor:"10,keyasint,omitempty" json:",omitempty" since:"3"`
}

func (c RequestFailover) apply(s *State, m Meta) error {
	cl, ok := s.clusters.Get(c.Cluster)
	if !ok {
		return refuseField(ErrNotFound, ClusterOrHostNotFound, "cluster", c.Cluster)
	}
	if old, ok := s.failovers.Get(c.ID); ok {
		if old.Cluster == c.Cluster && old.Group == c.Group && (old.Target == c.Target || c.Target == "") && old.Mode == c.Mode {
			return nil
		}
		return refuseField(ErrConflict, FailoverDiffers, "id", c.ID)
	}
	return c.withRun(s, cl, m) // calls admit, and then begin
}

// admit returns why the failover cannot begin now.
func (c RequestFailover) admit(s *State, cl *Cluster) error {
	if f, ok := s.unfinished(c.Cluster); ok && f.Phase != Switching { //mutant:second-failover-accepted
		return failingOver(f)
	}
	if f, ok := s.unfinished(c.Cluster); ok && !s.has(succeedsSwitch) {
		return failingOver(f)
	}
	return cmp.Or(s.refuseAhead(cl.Name), c.check(s, cl), c.checkGroup(s, cl), c.checkSuspects(s)) //mutant:ahead-fails-over
}

func (c RequestFailover) record(s *State, cl *Cluster, m Meta) *Failover {
	return &Failover{
		ID: c.ID, Cluster: cl.Name, Group: c.Group, From: c.from(s, cl), Target: c.target(s), Mode: c.Mode,
		Reason: c.Reason, RequestedBy: c.RequestedBy, Phase: Draining, Contact: c.Contact,
		RequestedAt: m.At, StepAt: m.At, RequestedIn: m.Index, PreviousStatus: cl.ReplicationStatus,
		AskedTerm: s.askedIn(m),
	}
}

func (c RequestFailover) begin(s *State, cl *Cluster, m Meta) {
	f := c.record(s, cl, m)
	s.beginFailover(f, cl, m)
	s.putFailover(f, m)
	s.failoverOrder.Set(m.Index, f.ID)
	s.trimFailovers()
}

func (s *State) switchesNothing(f *Failover, cl *Cluster) bool {
	return f.Target == f.From && !cl.Held && !s.reopensMissed(f)
}

// beginFailover closes the gates of a cluster for a new failover. If the target is
// already active and the gates are not held, it ends f at once instead.
func (s *State) beginFailover(f *Failover, cl *Cluster, m Meta) {
	if s.switchesNothing(f, cl) {
		f.Phase, f.Epoch, f.FinishedAt = Done, cl.Epoch, m.At
		if f.Group == "" {
			s.forgetFailoverError(cl, m)
		}
		return
	}
	s.endSwitched(cl, f.ID, m) //mutant:switching-failover-left-unfinished
	next := new(*cl)
	next.Failover, next.ReplicationStatus = f.ID, ReplicationFailingOver
	for svc := range s.Members(cl.Name) {
		f.Members = append(f.Members, Member{Host: svc.Host, State: MemberStateWaiting, At: m.At})
	}
	s.putCluster(next, m)
}

// endSwitched ends the previous failover of cl, whose switch is committed, because
// failover next begins. Members that have not reported the committed epoch stay listed
// with an error.
func (s *State) endSwitched(cl *Cluster, next string, m Meta) {
	old, ok := s.unfinished(cl.Name)
	if !ok {
		return
	}
	var silent []string
	for svc := range s.Members(cl.Name) {
		silent = append(silent, svc.Host)
	}
	s.finish(old, silent, refuse(ErrConflict, NoAnswerBefore, next), m)
}

func (c RequestFailover) check(s *State, cl *Cluster) error {
	if c.ID == "" || len(c.ID) > 64 {
		return refuseField(ErrInvalid, FailoverIDInvalid, "id", c.ID)
	}
	if c.Mode != Forced && c.Mode != Planned {
		return refuseField(ErrInvalid, ModeInvalid, "mode", c.Mode).allowing(string(Forced), string(Planned))
	}
	allowed := s.BackendIDs(cl.Name)
	target := c.target(s)
	if target == "" {
		return refuseField(ErrInvalid, TargetNotNamed, "backend_id", c.Target, cl.Name, len(allowed)-1).allowing(allowed...)
	}
	if !slices.Contains(allowed, target) { //mutant:unknown-target-accepted
		return refuseField(ErrInvalid, TargetUnknown, "backend_id", target, cl.Name).allowing(allowed...)
	}
	if c.Mode == Planned && (target != c.from(s, cl) || cl.Held) && s.allReport(cl.Name, func(r *Report) bool { return r.ForcedOnly }) { //mutant:held-gates-opened-as-planned
		return refuseField(ErrInvalid, PlannedUnsupported, "mode", c.Mode, cl.Name).allowing(string(Forced))
	}
	return c.checkProtected(s, target)
}

func (c RequestFailover) screen(s *State) error {
	_, repeated := s.failovers.Get(c.ID)
	if !repeated && c.Group != "" && s.allReport(c.Cluster, func(r *Report) bool { return r.WholeOnly }) {
		return refuseField(ErrInvalid, GroupUnsupported, "group", c.Group, c.Cluster)
	}
	return nil
}

// target returns the requested site, or the only replication target if the request names
// none. Cinder's drivers take the first of several targets, which is a guess.
func (c RequestFailover) target(s *State) string {
	if c.Target != "" {
		return c.Target
	}
	if all := s.Targets(c.Cluster); len(all) == 1 {
		return all[0]
	}
	return ""
}

// forgetFailoverError clears the error of a failover that promoted nothing. The new
// request confirms the site that is still active.
func (s *State) forgetFailoverError(cl *Cluster, m Meta) {
	if cl.ReplicationStatus != ReplicationFailoverError {
		return
	}
	next := new(*cl)
	s.followSite(next, m)
	s.putCluster(next, m)
}

// RequestLifetime is how long a request for a failover or a run may take to commit. The leader ends
// one that took longer, see [ExpireRequest]. The time covers an election on slow disks.
const RequestLifetime = 90 * time.Second

// askedIn returns the term that a record keeps of its request, or zero if the format has no such field.
func (s *State) askedIn(m Meta) uint64 {
	if !s.has(expiresRequests) {
		return 0
	}
	return m.Term
}

// checkSuspects rejects a planned failover to replicas that a drill has found faulty, unless the
// driver mends them first.
func (c RequestFailover) checkSuspects(s *State) error {
	if can, _ := s.Abilities(c.Cluster); c.Mode != Planned || can.Ancestry { //mutant:suspect-promoted-by-plan
		return nil
	}
	for f := range s.Suspects(c.Cluster, c.Group, c.target(s)) {
		return refuseField(ErrConflict, ReplicaSuspect, "backend_id", f.Site, c.Cluster, f.VolumeID, f.Drill)
	}
	return nil
}
