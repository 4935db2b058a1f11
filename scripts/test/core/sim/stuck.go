package sim

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// lateness says since when an agent should report that a driver process survived a kill.
// The zero value is a process that exits in time.
type lateness struct {
	since time.Duration
	agent *process // the last agent that noticed it, or would have if it had been alive
}

// toReport records that a process did not exit in time, from an agent's point of view.
func (a *Array) toReport(d *driver, agent *process) {
	if d == nil {
		return // the process has just exited
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if d.late.agent == nil {
		a.stats.Add("driver: stuck", 1)
	}
	d.late = lateness{a.leases.now(), agent}
}

// sleptPast reports whether a call's machine was suspended past the time of the kill. The
// kernel then kills the process as soon as the machine resumes. No guarantee covers a
// request that is in transit at that moment.
func (c *call) sleptPast() bool {
	agent := c.driver.agent
	return c.slept != agent.slept() && agent.clock() >= c.driver.deadline()+killAfter()
}

// mayOverlap reports whether a promotion may begin during a call. A call from a suspended
// machine changes nothing. If the machine resumes after the time of the kill, storage with
// fencing tokens would reject the call. The caller holds a.mu.
func (a *Array) mayOverlap(o, promotion *call) bool {
	if o.in() != promotion.in() { // the storage decides between incarnations, by their tokens
		o.fenced = true
		return true
	}
	if o.active() {
		return a.excused(o, promotion)
	}
	o.fenced = o.fenced || o.sleptPast()
	return true
}

// excused reports whether a promotion may begin although a call is running. There are two
// such cases: the machine was suspended past the time of the kill, or the process survived
// the kill and its agent could not report that before the claim committed. The agent had
// no contact to the others, or the cluster had no leader. No guarantee covers these cases.
// Storage with fencing tokens would reject the later requests of such a process. The
// caller holds a.mu.
func (a *Array) excused(o, promotion *call) bool {
	if o.sleptPast() {
		a.stats.Add("driver: of a machine that was stopped past its kill", 1)
		o.fenced = true
		return true
	}
	late := o.driver.late
	if late.agent == nil {
		return false
	}
	in := promotion.in()
	claim := in.oracle.moments.ofClaim(promotion.claim - in.fence)
	if told, in := late.agent.couldTell(a.touch, max(late.since, claim.led)); in && claim.at-told >= reportTime {
		return false
	}
	a.stats.Add("driver: stuck, without contact to report it", 1)
	o.fenced = true
	return true
}

// reportTime is enough for a member with contact to the others to commit a report. It
// covers an election, a request whose answer was lost, and the lease of a member that has
// just started.
const reportTime = 5 * time.Second

// couldTell returns since when an agent has been able to report what it noticed, if it
// still can.
func (p *process) couldTell(touch func(string) (time.Duration, bool), saw time.Duration) (since time.Duration, can bool) {
	since, can = touch(p.node)
	return max(since, saw), can && p.lives()
}

// isFenced reports whether another promotion began during a call from a process that
// survived a kill.
func (a *Array) isFenced(c *call) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return c.fenced
}

// unreported returns a host with a stuck driver process whose agent has had enough time to
// report it, or "".
func (a *Array) unreported(shown func(host string) bool) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	for host, d := range a.drivers {
		if d.late.agent == nil || shown(host) {
			continue
		}
		if since, can := d.late.agent.couldTell(a.touch, d.late.since); can && a.leases.now()-since >= reportTime {
			return host
		}
	}
	return ""
}

// stuckIsReported checks that a member with contact to the others reports its stuck
// drivers.
func (c *Cluster) stuckIsReported() {
	if !c.majorityInTouch() {
		return
	}
	for name, a := range c.Arrays {
		if host := a.unreported(c.oracle.showsStuck); host != "" {
			c.tb.Errorf("%s: the driver of %s cannot be ended, and its member did not report that within %v", name, host, reportTime)
		}
	}
}

// majorityInTouch reports whether a majority of the voters has had contact to all others
// for reportTime, and the leader that they follow has, too. A leader whose disk hangs
// commits nothing, and the simulation has no disk watchdog to depose it.
func (c *Cluster) majorityInTouch() bool {
	long := func(id string) bool {
		since, is := c.inTouch(id)
		return is && c.now()-since >= reportTime
	}
	in := false
	for _, m := range c.members() {
		node, up := c.node(m.ID)
		if !up || !long(m.ID) {
			continue
		}
		peers, err := node.Peers()
		voters := slices.DeleteFunc(peers, func(p raftnode.PeerStatus) bool { return !p.Voter })
		all := len(voters)
		voters = slices.DeleteFunc(voters, func(p raftnode.PeerStatus) bool { return !long(p.ID) })
		if leader := node.Status().Leader; err != nil || 2*len(voters) <= all || leader != "" && !long(leader) {
			return false
		}
		in = true
	}
	return in
}

// showsStuck reports whether the committed state shows a host's driver as stuck.
func (o *oracle) showsStuck(host string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	svc, _ := o.state.Service(host)
	return svc.Stuck
}

// stuckStopsFailovers checks the rules while a member's driver is stuck. No attempt
// begins, and the member's work is not given to others. A failover that ends for this
// reason tells the operator what to do.
func (o *oracle) stuckStopsFailovers(s *step) {
	if s.refused != nil || s.repeats {
		return
	}
	id := ""
	switch cmd := s.cmd.(type) {
	case fsm.Assign:
		id = cmd.Failover
	case fsm.Claim:
		id = cmd.Failover
	case fsm.GiveUp:
		o.givesAdvice(s, cmd)
	case fsm.MoveOperations:
		o.stats.Add("operation: moved from a lost member", len(s.before.Owed(cmd.From, 1)))
		if svc, _ := s.before.Service(cmd.From); svc.Stuck {
			o.violate("stuck: entry %d moves the operations of %s, whose driver cannot be ended, to %s", s.index, cmd.From, cmd.To)
		}
	}
	f, _ := s.before.Failover(id)
	if host := stuckMember(s.before, f.Cluster); host != "" {
		o.violate("stuck: entry %d (%T) begins an attempt of failover %s although the driver of %s cannot be ended", s.index, s.cmd, id, host)
	}
}

// givesAdvice checks that a failover that ended because of a stuck driver names the host
// and the remedy.
func (o *oracle) givesAdvice(s *step, cmd fsm.GiveUp) {
	f, _ := s.before.Failover(cmd.Failover)
	host := stuckMember(s.before, f.Cluster)
	if _, ahead := s.before.Ahead(f.Cluster); ahead || host == "" {
		return // the advice is then to adopt the cluster first
	}
	f, _ = s.after.Failover(cmd.Failover)
	o.stats.Add("failover: failed for a stuck driver", 1)
	if f.Error == nil || f.Error.Reason != fsm.ServiceStuck || f.Error.Value != host {
		o.violate("stuck: entry %d ends failover %s for the driver of %s without saying so: %v", s.index, f.ID, host, f.Error)
	}
}

// stuckMember returns a member of a cluster with a stuck driver, or "".
func stuckMember(s *fsm.State, cluster string) string {
	for svc := range s.Members(cluster) {
		if svc.Stuck {
			return svc.Host
		}
	}
	return ""
}

// mood returns the duration and the result of a volume call.
func (a *Array) mood(host string) (wait time.Duration, answer error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.stuck[host]:
		return time.Hour, nil
	case a.rnd == nil:
		return a.opTime, nil
	}
	switch a.rnd.IntN(6) {
	case 0:
		a.stats.Add("driver: volume call fails", 1)
		return a.opTime, errRefused
	case 1:
		a.stats.Add("driver: volume call hangs", 1)
		return 10 * time.Second, nil
	case 2, 3:
		a.stats.Add("driver: volume call is slow", 1)
		return time.Duration(a.rnd.Int64N(int64(3 * time.Second))), nil
	}
	return a.opTime, nil
}
