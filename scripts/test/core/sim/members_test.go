package sim

import (
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// member adds a node, or removes one for good.
func (s *story) member(m *Member) {
	leaves, dismissed := s.rnd.IntN(2) == 0, s.rnd.IntN(3) == 0
	switch {
	case len(s.c.behind) > 0: // a new node could join the deployment that was left behind
		return
	case dismissed:
		s.dismiss(m)
		return
	case leaves:
		s.leave(m)
		return
	case s.joined == 2:
		return
	}
	s.joined++
	joins := s.c.Join(fmt.Sprintf("new%d", s.joined))
	s.note("joins: %s", joins.ID)
	s.stats.Add("member: joins", 1)
}

// away returns the number of members that are not working.
func (s *story) away() int {
	if s.leaving != nil {
		return len(s.broken) + 1
	}
	return len(s.broken)
}

// leave stops a node for good, at most one at a time. An operator then tries to remove it
// until that succeeds.
func (s *story) leave(m *Member) {
	_, broken := s.broken[m]
	back := s.rnd.IntN(4)
	if broken || s.leaving != nil || len(s.c.members()) < 4 || !s.c.canSpare(m) {
		return
	}
	s.note("leaves: %s", m.ID)
	s.stats.Add("member: leaves", 1)
	s.leaving = m
	m.format.Store(uint32(fsm.Format)) // see comeBack
	s.c.PowerOff(m)
	s.unstick(m)
	s.operator.Go(func() {
		if err := s.c.Remove(m); err != nil {
			s.t.Error(err)
			return
		}
		s.note("removed: %s", m.ID)
		s.stats.Add("member: removed", 1)
		s.left <- departure{member: m, back: back}
	})
}

// departure is a removed member, with the way in which it returns.
type departure struct {
	member    *Member
	back      int
	dismissed bool  // it was not stopped before
	refused   error // why it stays
}

// comeBack restarts a removed node, or leaves it off. The node returns as a new one with
// an empty disk, or with its old disk, which the others reject.
func (s *story) comeBack() {
	select {
	case d := <-s.left:
		s.leaving = nil
		if d.dismissed && !s.goes(d) {
			return
		}
		s.returned = slices.DeleteFunc(s.returned, func(m *Member) bool { return m == d.member })
		switch d.back {
		case 0:
			s.note("comes back with its old disk: %s", d.member.ID)
			s.stats.Add("member: comes back with its old disk", 1)
			s.returned = append(s.returned, d.member)
		case 1:
			s.note("comes back with an empty disk: %s", d.member.ID)
			s.stats.Add("member: comes back with an empty disk", 1)
			d.member.disk.wipe()
		default:
			return
		}
		s.c.comeBack(d.member)
	default:
	}
}

// admit empties the disks of nodes that returned with their old data after their removal,
// as their log tells the operator to do. All other nodes join by themselves.
func (s *story) admit() {
	s.settleDoubts()
	for _, m := range s.returned {
		if !m.disk.used() || !slices.Contains(s.c.members(), m) {
			continue // it never had any data, or was removed again
		}
		s.note("locked out: %s", m.ID)
		s.stats.Add("member: locked out", 1)
		s.c.Kill(m)
		m.disk.wipe()
		s.c.Restart(m)
	}
}
