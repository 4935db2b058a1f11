package raftnode

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/lease"
)

// confirmTerm proves that this node still leads in term. It asks every voter for its
// term, and a majority must name this one: a newer leader would have needed the vote of
// one of them. Raft's VerifyLeader proves less, because it counts non-voters.
//
// An answer counts only if it names the data directory that this node knows. An older copy
// of the directory may have forgotten a vote for a newer leader.
func (n *Node) confirmTerm(ctx context.Context, term uint64) error {
	began := n.cfg.Clock()
	// This must come before askVoters reads the voters, so that a change of them invalidates the round.
	request, round := n.readLease.newRequest(term, began, n.cfg.Timing.ReadLease)
	request.Scope = n.requests.Scope()
	_, err := n.askVoters(ctx, request, func(votes termTally) {
		// A majority that withholds its votes also extends the read lease.
		if votes.withheld > votes.voters/2 {
			n.readLease.extend(round, term, began+n.cfg.Lease.rules().Shortened(request.Withhold))
		}
	})
	return err
}

// askVoters asks all voters for their term, and fails unless a majority is in the request's term.
// It calls onTally as soon as the outcome is known, before it may have to wait for slower voters.
func (n *Node) askVoters(ctx context.Context, request termRequest, onTally func(termTally)) (termTally, error) {
	voters, err := n.voters()
	if err != nil {
		return termTally{}, err
	}

	// The requests end with ctx only until this function returns. Slow ones may outlive it.
	rpcCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), n.cfg.Timing.rpcTimeout())
	detach := context.AfterFunc(ctx, cancel)
	defer detach()

	pending := &pendingRequests{cancel: cancel}
	responses := n.askTerms(rpcCtx, &pending.running, voters, request)
	votes := countTerms(responses, request.Term, len(voters))
	onTally(votes)
	n.stragglers.adopt(pending)

	if votes.confirmed <= len(voters)/2 { //mutant:majority-of-one
		return votes, fmt.Errorf("%d of %d voters confirm term %d: %w",
			votes.confirmed, len(voters), request.Term, fsm.ErrNotLeader)
	}
	return votes, nil
}

// readRequester is a node that asks the leader for a read index. It reports the term that it was
// in after its reads began.
type readRequester struct {
	id string
	termResponse
}

// readerTerm returns the body of this node's request for a read index.
func (n *Node) readerTerm() termResponse {
	if n.cfg.watch.Unusable() {
		return termResponse{}
	}
	return termResponse{Term: n.raft.CurrentTerm(), Directory: n.cfg.Directory}
}

// isQuorumWith reports whether this leader and the requester are a majority of the voters, both in
// term. For the requester's reads, that proves as much as [Node.confirmTerm] would.
func (n *Node) isQuorumWith(r readRequester, term uint64) bool {
	if r.Term != term || r.id == n.cfg.ID || n.cfg.directories.Check(r.id, r.Directory) != nil { //mutant:reader-of-any-term
		return false
	}
	voters, err := n.voters()
	bothVote := slices.Contains(voters, r.id) && slices.Contains(voters, n.cfg.ID)
	return err == nil && len(voters) <= 3 && bothVote //mutant:reader-and-leader-of-five
}

// askTerms asks each voter for its term. An answer that does not count has the term zero.
func (n *Node) askTerms(
	ctx context.Context, wg *sync.WaitGroup, voters []string, request termRequest,
) <-chan termResponse {
	answers := make(chan termResponse, len(voters))
	for _, id := range voters {
		if id == n.cfg.ID {
			answers <- n.ownTerm(request)
			continue
		}
		wg.Go(func() {
			a, err := ask[termResponse](ctx, n, id, methodTerm, request)
			if err != nil || n.cfg.directories.Check(id, a.Directory) != nil { //mutant:older-copy-proves-a-term
				a = termResponse{}
			}
			answers <- a
		})
	}
	return answers
}

// termTally sums up the responses of the voters that confirm a term.
type termTally struct {
	voters    int                      // all voters
	confirmed int                      // voters that are in the term
	withheld  int                      // confirming voters that withhold their vote
	ages      []lease.ConfirmationAges // one for each confirming voter
}

// countTerms returns as soon as a majority has confirmed a term, or no longer can.
func countTerms(responses <-chan termResponse, term uint64, voters int) termTally {
	tally := termTally{voters: voters}
	quorum := voters/2 + 1
	denied := 0
	for tally.confirmed < quorum && voters-denied >= quorum {
		response := <-responses
		if response.Term != term {
			denied++
			continue
		}

		tally.confirmed++
		ages := lease.ConfirmationAges{All: response.EarlierTermAge}
		if response.Leases != nil {
			ages = *response.Leases
		}
		tally.ages = append(tally.ages, ages)
		if response.Withheld {
			tally.withheld++
		}
	}
	return tally
}

func (n *Node) voters() ([]string, error) {
	servers, err := n.servers()
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, server := range servers {
		if server.Suffrage == raft.Voter { //mutant:proof-counts-non-voters
			ids = append(ids, string(server.ID))
		}
	}
	return ids, nil
}
