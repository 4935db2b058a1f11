package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
)

// moveVotes has an operator change the rules of the autopilot, the vote of a node or the
// leader, amid the faults. It has its own random numbers, so the other events of a seed do
// not depend on it.
func (s *story) moveVotes(rnd *rand.Rand) {
	what, at, whom := rnd.IntN(24), s.someone(rnd.IntN(1000), false), s.someone(rnd.IntN(1000), false)
	rules := fsm.Autopilot{Voters: new(3 + rnd.IntN(5)), ReplaceVoterAfter: new(time.Duration(1+rnd.IntN(3)) * time.Second)}
	node, up := s.c.node(at.ID)
	if s.c.opts.Sites == 0 || !up || what > 3 {
		return
	}
	s.clients.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		var did string
		var err error
		switch what {
		case 0:
			did = "rules set"
			_, err = node.Propose(ctx, uuid.NewString(), fsm.SetAutopilot{Rules: rules})
		case 1:
			did, err = "node promoted", node.SetVote(ctx, "", fsm.SetVote{Node: whom.ID, Vote: fsm.VotePreferred})
		case 2: // always the same node, so that enough others may vote
			did, err = "node demoted", node.SetVote(ctx, "", fsm.SetVote{Node: "vol1", Vote: fsm.VoteNever})
		default:
			did, err = "leader chosen", node.TransferLeadership(ctx, whom.ID)
		}
		s.note("operator at %s: %s (%s, %d voters): %v", at.ID, did, whom.ID, *rules.Voters, err)
		if err == nil {
			s.stats.Add("autopilot: "+did, 1)
		}
	})
}

// votesFollowTheRules checks the voters once all faults are repaired.
func (s *story) votesFollowTheRules() {
	if s.c.opts.Sites == 0 {
		return
	}
	last := ""
	s.c.Eventually("the voters follow the rules of the autopilot", func() bool {
		wrong := s.wrongVotes()
		if wrong != "" && wrong != last {
			s.note("votes: %s", wrong)
		}
		last = wrong
		return wrong == ""
	})
}

// wrongVotes returns a rule that the present voters break, or "".
func (s *story) wrongVotes() string {
	state, voters := s.c.Leader().Node.Applied(), s.votingMembers()
	mayVote, sites, votesAt := map[*Member]bool{}, map[string]bool{}, map[string]int{}
	for _, m := range s.c.members() {
		if node, _ := state.Node(m.ID); node.Vote != fsm.VoteNever {
			mayVote[m], sites[m.site] = true, true
		}
	}
	for _, m := range voters {
		if !mayVote[m] {
			return m.ID + " votes against the operator's wish"
		}
		if votesAt[m.site]++; len(sites) >= 3 && 2*votesAt[m.site] > len(voters) {
			return m.site + " holds a majority"
		}
	}
	limit := state.Autopilot().Voters
	if limit != nil && len(voters) > *limit || len(mayVote) >= 3 && (len(voters) < 3 || len(voters)%2 == 0) {
		return fmt.Sprintf("%d of %d nodes vote", len(voters), len(mayVote))
	}
	return ""
}

// demoted reports whether the leader has refused a request because its node may not speak
// for users. The API then sends the request to the leader anew.
func demoted(err error) bool {
	refusal, ok := errors.AsType[*fsm.Refusal](err)
	return ok && refusal.Reason == fsm.DemotedForwards
}
