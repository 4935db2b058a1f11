package sim

import (
	"errors"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// fault injects a random fault.
func (s *story) fault(m *Member, cluster string) {
	switch s.rnd.IntN(16) {
	case 0, 1:
		s.breaks(m, "cut", func() { s.c.Cut(m) }, func() { s.c.Heal(m) })
	case 2:
		s.cutOneWay(m)
	case 3:
		s.split()
	case 4:
		s.breaks(m, "kill", func() { s.c.Kill(m) }, func() { s.c.Restart(m) })
	case 5:
		s.breaks(m, "kill the agent, not the driver", func() { s.c.KillAgent(m) }, func() { s.c.Restart(m) })
	case 6, 7:
		what, machine := "stop the process", s.rnd.IntN(2) == 0
		if machine {
			what = "stop the machine"
		}
		s.breaks(m, what, func() { s.c.Pause(m, machine) }, func() { s.c.Resume(m) })
	case 8:
		s.breaks(m, "the disk hangs", func() { m.disk.stall(true) }, func() { m.disk.stall(false) })
	case 9:
		err := []error{errNoSpace, errIO}[s.rnd.IntN(2)]
		s.breaks(m, "the disk fails", func() { m.disk.fail(err) }, func() { s.mendDisk(m) })
	case 10:
		s.breaks(m, "hand over", func() { s.c.Stop(m) }, func() { s.c.Restart(m) })
	case 11:
		s.behave(m, cluster)
	case 12:
		s.member(m)
	case 14:
		if s.rnd.IntN(2) == 0 {
			s.storage(m, cluster)
		} else {
			s.stepWallClock(m)
		}
	case 15:
		s.stick(m)
	case 13:
		switch s.rnd.IntN(6) {
		case 0:
			s.blackout(cluster)
		case 1:
			s.powerCut()
		case 2:
			s.refuseAppends(m)
		case 3, 4:
			s.disaster(m)
		default:
			s.behave(m, cluster)
		}
	}
}

// stepWallClock moves a wall clock ahead or back by up to an hour.
func (s *story) stepWallClock(m *Member) {
	ahead := time.Duration(s.rnd.Int64N(int64(2*time.Hour))) - time.Hour
	s.note("wall clock: %s is ahead by %v", m.ID, ahead)
	s.stats.Add("fault: wall clock stepped", 1)
	s.c.StepWallClock(m, ahead)
}

// breaks breaks a member with apply, and records how to repair it. A majority usually
// remains.
func (s *story) breaks(m *Member, what string, apply, mend func()) {
	_, already := s.broken[m]
	if already || m == s.leaving || s.away() >= (len(s.c.voters())-1)/2 && s.rnd.IntN(8) > 0 {
		return
	}
	s.note("%s: %s", what, m.ID)
	s.stats.Add("fault: "+what, 1)
	s.broken[m] = func() {
		s.note("repaired: %s", m.ID)
		mend()
	}
	apply()
}

// mendDisk replaces a failed disk and restarts the process, as an operator would. A
// running Raft may not know what the disk holds.
func (s *story) mendDisk(m *Member) {
	m.disk.fail(nil)
	s.c.Kill(m)
	s.c.Restart(m)
}

// mendOne repairs a random fault.
func (s *story) mendOne() {
	if s.stuck != nil && s.rnd.IntN(8) == 0 {
		s.unstick(s.stuck)
		return
	}
	if s.unopened != nil && s.rnd.IntN(4) == 0 {
		s.reopenDriver()
		return
	}
	if s.rnd.IntN(3) == 0 {
		s.reprotect(s.someone(s.rnd.IntN(1000), false), s.c.opts.Clusters[s.rnd.IntN(len(s.c.opts.Clusters))])
	}
	for _, name := range s.c.opts.Clusters {
		if s.raised[name] && s.rnd.IntN(2) == 0 {
			s.adopt(s.someone(s.rnd.IntN(1000), false), name)
			return
		}
	}
	if len(s.links) > 0 && s.rnd.IntN(2) == 0 {
		s.links[0]()
		s.links = s.links[1:]
		return
	}
	for _, m := range s.c.members() { // in the order of members, so that a seed reproduces the run
		if mend, ok := s.broken[m]; ok && s.rnd.IntN(2) == 0 {
			delete(s.broken, m)
			mend()
			return
		}
	}
}

// cutOneWay keeps a node's messages from reaching another.
func (s *story) cutOneWay(from *Member) {
	to := s.someone(s.rnd.IntN(1000), false)
	if to == from {
		return
	}
	s.note("cut one way: %s to %s", from.ID, to.ID)
	s.stats.Add("fault: cut one way", 1)
	s.c.net.cut(from.ID, to.ID)
	s.links = append(s.links, func() { s.join(from, to) })
}

// join reconnects two nodes, unless one of them is separated from all others.
func (s *story) join(from, to *Member) {
	if s.c.isCut(from.ID) || s.c.isCut(to.ID) {
		return
	}
	s.note("joined: %s to %s", from.ID, to.ID)
	s.c.net.join(from.ID, to.ID)
}

// refuseAppends makes a node reject some of its leader's messages.
func (s *story) refuseAppends(m *Member) {
	messages := 1 + s.rnd.IntN(8)
	s.note("%s refuses the next %d messages with entries", m.ID, messages)
	s.stats.Add("fault: replicated with refused answers", 1)
	s.c.process(m).wire.refuse(messages)
}

// split separates the nodes into two groups.
func (s *story) split() {
	left := map[*Member]bool{}
	all := s.c.members()
	var names []string
	for _, m := range all {
		if left[m] = s.rnd.IntN(2) == 0; left[m] {
			names = append(names, m.ID)
		}
	}
	s.stats.Add("fault: split", 1)
	var cut [][2]*Member
	for _, a := range all {
		for _, b := range all {
			if left[a] && !left[b] {
				s.c.net.cut(a.ID, b.ID)
				s.c.net.cut(b.ID, a.ID)
				cut = append(cut, [2]*Member{a, b}, [2]*Member{b, a})
			}
		}
	}
	s.note("split: %v", names)
	s.links = append(s.links, func() {
		for _, l := range cut {
			s.join(l[0], l[1])
		}
	})
}

// behave changes the behaviour of the array.
func (s *story) behave(m *Member, cluster string) {
	a := s.c.Arrays[cluster]
	if s.rnd.IntN(4) > 0 {
		b := Behaviour(s.rnd.IntN(int(behaviours)))
		s.note("the next promotion of %s will %s", cluster, b)
		a.Next(b)
		return
	}
	host := m.HostIn(cluster)
	refuses := s.rnd.IntN(2) == 0
	s.note("failover_completed of %s is refused: %v", host, refuses)
	s.stats.Add("fault: failover_completed refused", 1)
	if refuses {
		a.RefuseSwitch(host, errRefused)
	} else {
		a.RefuseSwitch(host, nil)
	}
}

// powerCut kills every running node at the same moment, and restarts all of them.
func (s *story) powerCut() {
	s.note("power cut")
	s.stats.Add("fault: power cut", 1)
	var lost []*Member
	for _, m := range s.c.members() {
		if _, broken := s.broken[m]; !broken && m != s.leaving {
			s.c.PowerOff(m)
			s.unstick(m)
			lost = append(lost, m)
		}
	}
	for _, m := range lost {
		s.c.Restart(m)
	}
}

// blackout separates every node from all others, and sends requests nevertheless (G15).
func (s *story) blackout(cluster string) {
	s.note("blackout")
	s.stats.Add("fault: blackout", 1)
	for _, m := range s.c.members() {
		s.c.Cut(m)
	}
	<-time.After(answerTimeout) // pending requests have ended by then
	for _, m := range s.c.Live() {
		s.t.Errorf("%s is cut off, but counts as reachable", m.ID)
	}
	for _, m := range s.c.members() {
		if _, broken := s.broken[m]; broken || s.c.leases.isAlone(m.ID) {
			continue
		}
		s.clients.Go(func() { s.g15NothingWithoutAQuorum(m, cluster) })
	}
	<-time.After(blackoutTime + time.Duration(s.rnd.Int64N(int64(time.Second))))
	for _, m := range s.c.members() {
		s.c.Heal(m)
	}
	s.links = nil
}

// blackoutTime is how long a node tries to answer during a blackout. Together with the
// time before, it exceeds a lease.
const blackoutTime = time.Second

// g15NothingWithoutAQuorum checks that a node without contact to any other accepts no
// request, and serves nothing after its leases have ended.
func (s *story) g15NothingWithoutAQuorum(m *Member, cluster string) {
	err := s.c.Ask(m, blackoutTime-time.Millisecond, fsm.SetClusterDisabled{Cluster: cluster})
	if err == nil || errors.As(err, new(*fsm.Refusal)) {
		s.t.Errorf("G15: %s without any other node answers a request: %v", m.ID, err)
	}
	if _, serves := m.Hosts.Serves(cluster); serves {
		s.t.Errorf("G15: %s serves after %v without any other node", m.ID, answerTimeout+blackoutTime)
	}
}

// heal repairs all faults.
func (s *story) heal() {
	for _, mend := range s.links {
		mend()
	}
	s.links = nil
	for _, m := range s.c.members() {
		if mend, ok := s.broken[m]; ok {
			delete(s.broken, m)
			mend()
		}
		if _, up := s.c.node(m.ID); !up && m != s.leaving {
			s.c.Restart(m)
		}
		s.c.Heal(m)
	}
	for _, a := range s.c.everyone() {
		for _, b := range s.c.everyone() {
			s.c.net.join(a.ID, b.ID)
		}
	}
	for _, a := range s.c.Arrays {
		a.Heal()
	}
	s.c.net.setWeather(nil)
	s.operator.Wait()
	s.comeBack()
	s.turnAway()
	s.freeSurveys()
	s.adoptAll()
	s.withoutTheStuck()
	s.note("all faults are repaired")
}
