package sim

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// dismiss has an operator try to remove a node without stopping it first, whatever its
// state. That succeeds only if its services hold no lease and the others have a majority.
// The operator gives up when the deployment refuses.
func (s *story) dismiss(m *Member) {
	back := s.rnd.IntN(2)
	if s.leaving != nil || s.stuck == m || s.misplaced == m || len(s.c.members()) < 4 {
		return
	}
	s.note("operator: removes %s without stopping it", m.ID)
	s.stats.Add("member: to be removed without a stop", 1)
	s.leaving = m
	s.operator.Go(func() {
		var err error = fsm.ErrNoLeader
		for end := s.c.now() + patience; answerOf(err).Unknown && s.c.now() < end; <-time.After(100 * time.Millisecond) {
			for _, at := range s.c.Live() {
				if err = s.c.askToRemove(at, m.ID); !answerOf(err).Unknown {
					break
				}
			}
		}
		s.left <- departure{member: m, back: back, dismissed: true, refused: err}
	})
}

// goes stops a node that was removed without a stop. It reports whether the node was removed.
func (s *story) goes(d departure) bool {
	s.note("removed without a stop: %s: %v", d.member.ID, d.refused)
	if d.refused != nil {
		s.doubted = append(s.doubted, d.member)
		return false
	}
	s.stats.Add("member: removed without a stop", 1)
	d.member.format.Store(uint32(fsm.Format)) // see comeBack
	delete(s.broken, d.member)
	s.c.PowerOff(d.member)
	s.c.forget(d.member)
	return true
}

// settleDoubts finds the nodes whose removal was refused, although an earlier request for it
// had an effect later.
func (s *story) settleDoubts() {
	peers, err := s.c.Leader().Node.Peers()
	if err != nil {
		s.t.Fatal(err)
	}
	for _, m := range s.doubted {
		if slices.Contains(s.c.members(), m) && !slices.ContainsFunc(peers, func(p raftnode.PeerStatus) bool { return p.ID == m.ID }) {
			s.note("removed by an earlier request: %s", m.ID)
			s.stats.Add("member: removed by an earlier request", 1)
			s.returned = append(s.returned, m)
		}
	}
}
