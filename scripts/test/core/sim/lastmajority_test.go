package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// lastMajority has an operator try to remove every voter, live or dead, while hardly more
// than half of them are up. One live voter has no lease, so only the rule about majorities
// protects it. After each attempt the rest must commit: a removal that would leave it
// without a live majority must be refused.
func (s *story) lastMajority() {
	if s.rnd.IntN(4) > 0 {
		return
	}
	s.c.Eventually("all nodes quiet before an operator removes voters", s.c.Quiet)
	s.c.Eventually("all nodes know who votes", s.votersAreKnown)
	voters := s.votingMembers()
	if len(voters) < 3 {
		return // a recovered deployment gives votes only one by one
	}
	s.rnd.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	idle, down := voters[0], voters[1:1+(len(voters)-1)/2]
	s.note("up without a lease: %s", idle.ID)
	s.restartAs(idle, foreign)
	for _, m := range down {
		s.note("down: %s", m.ID)
		s.c.PowerOff(m)
	}
	<-time.After(2 * lease().Grace) // the idle voter and the dead ones hold no lease any more
	for _, i := range s.rnd.Perm(len(voters)) {
		s.removes(voters[i])
	}
	s.c.Misplace(idle, wellPlaced)
	for _, m := range voters {
		_, up := s.c.node(m.ID)
		switch {
		case !slices.Contains(s.c.members(), m):
			m.disk.wipe()
			s.c.comeBack(m)
		case m == idle || !up:
			s.restartAs(m, wellPlaced)
		}
	}
}

// votersAreKnown reports whether every node has the leader's voters in its log. Until then, a
// majority of them may be unable to elect a leader, see the limits in raftnode/DESIGN.md.
func (s *story) votersAreKnown() bool {
	voters := s.votingMembers()
	return !slices.ContainsFunc(s.c.Live(), func(at *Member) bool {
		peers, err := at.Node.Peers()
		return err != nil || slices.ContainsFunc(peers, func(p raftnode.PeerStatus) bool {
			return p.Voter != slices.Contains(voters, s.c.member(p.ID))
		})
	})
}

// votingMembers returns the members that vote, as the leader sees it.
func (s *story) votingMembers() (all []*Member) {
	peers, err := s.c.Leader().Node.Peers()
	if err != nil {
		s.t.Fatal(err)
	}
	for _, p := range peers {
		if m := s.c.member(p.ID); p.Voter && m != nil {
			all = append(all, m)
		}
	}
	return all
}

// removes asks for the removal of a voter until the answer is known, and checks that the
// others commit afterwards. If the node was live, an operator then stops it.
func (s *story) removes(m *Member) {
	err := s.c.askToRemove(s.c.Leader(), m.ID)
	for end := s.c.now() + patience; answerOf(err).Unknown && s.c.now() < end; {
		err = s.c.askToRemove(s.c.Leader(), m.ID)
	}
	s.note("operator: removes %s: %v", m.ID, err)
	switch refusal := (*fsm.Refusal)(nil); {
	case err == nil:
		s.stats.Add("member: removed among the last", 1)
		s.c.PowerOff(m)
		s.c.forget(m)
	case errors.As(err, &refusal) && refusal.Field == "node":
		s.stats.Add("member: kept for the majority", 1)
	default:
		s.stats.Add("member: kept for its lease", 1)
	}
	s.commits(m)
}

// commits checks that some node accepts a change after an attempt to remove a voter.
func (s *story) commits(after *Member) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for ctx.Err() == nil {
		for _, m := range s.c.Live() {
			if s.c.Ask(m, 5*time.Second, fsm.SetClusterDisabled{Cluster: s.c.opts.Clusters[0]}) == nil {
				return
			}
		}
		<-time.After(100 * time.Millisecond)
	}
	s.t.Fatalf("members: after an operator tried to remove %s, nothing is committed any more\n%s", after.ID, s.c.describe())
}
