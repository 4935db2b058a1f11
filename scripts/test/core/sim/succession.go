package sim

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

// b1EndsTheOneBefore checks that a new failover replaces an unfinished one only if the old
// switch is committed. The same entry ends the old failover, which then lists the members
// that have not reported.
func (o *oracle) b1EndsTheOneBefore(s *step) {
	cmd, isRequest := s.cmd.(fsm.RequestFailover)
	if !isRequest {
		o.b1RunEndsTheOneBefore(s)
		return
	}
	old, unfinished := s.before.Unfinished(cmd.Cluster)
	_, knowsFailover := s.before.Failover(cmd.ID)
	_, knowsRun := s.before.Run(cmd.ID)
	if !unfinished || knowsFailover || knowsRun {
		return
	}
	o.stats.Add(fmt.Sprintf("failover: requested while the previous one is %s", old.Phase), 1)
	if s.refused != nil {
		return
	}
	o.b1Replaces(s, old, cmd.ID)
}

// b1RunEndsTheOneBefore checks a failover that its run begins after the steps that precede it.
func (o *oracle) b1RunEndsTheOneBefore(s *step) {
	for cl := range s.before.Clusters() {
		old, wasUnfinished := s.before.Unfinished(cl.Name)
		next, isUnfinished := s.after.Unfinished(cl.Name)
		_, hasRun := s.before.Run(next.ID)
		if wasUnfinished && isUnfinished && next.ID != old.ID && hasRun {
			o.b1Replaces(s, old, next.ID)
		}
	}
}

// b1Replaces checks an entry that accepts the failover with an ID while an old one is unfinished.
func (o *oracle) b1Replaces(s *step, old fsm.Failover, id string) {
	if old.Phase != fsm.Switching {
		o.violate("B1: entry %d takes failover %s while %s is %s", s.index, id, old.ID, old.Phase)
	}
	next, hasBegun := s.after.Failover(id)
	if !hasBegun || next.Phase.Terminal() {
		return // its run begins it later, or there was nothing to do
	}
	was, _ := s.after.Failover(old.ID)
	if was.Phase != fsm.Done || was.Epoch != old.Epoch {
		o.violate("B1: entry %d takes failover %s and leaves %s %s in epoch %d", s.index, id, old.ID, was.Phase, was.Epoch)
	}
	for svc := range s.after.Members(old.Cluster) {
		if svc.Reported.Epoch != old.Epoch && !listed(was, svc.Host) {
			o.violate("B1: entry %d ends failover %s and does not list %s, which has not reported epoch %d: %+v", s.index, old.ID, svc.Host, old.Epoch, was.Members)
		}
	}
}

// listed reports whether a failover lists a member as one that did not follow.
func listed(f fsm.Failover, host string) bool {
	for _, m := range f.Members {
		if m.Host == host {
			return m.State == fsm.MemberStateError
		}
	}
	return false
}
