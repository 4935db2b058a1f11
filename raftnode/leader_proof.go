package raftnode

import (
	"cmp"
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
	request, round := n.readLease.newRequest(term, began, n.cfg.Timing.ReadLease) // must come before the look at the voters
	request.Scope = n.requests.Scope()
	_, err := n.askVoters(ctx, request, func(votes termTally) {
		if votes.withheld > votes.voters/2 {
			n.readLease.extend(round, term, began+n.cfg.Lease.rules().Shortened(request.Withhold))
		}
	})
	return err
}

// askVoters returns the answers of a majority that is in the term of the question. It calls
// early with them before it may have to wait for the stragglers.
func (n *Node) askVoters(ctx context.Context, request termRequest, onTally func(termTally)) (termTally, error) {
	voters, err := n.voters()
	if err != nil {
		return termTally{}, err
	}
	asking, cancel := context.WithTimeout(context.WithoutCancel(ctx), n.cfg.Timing.rpcTimeout())
	defer context.AfterFunc(ctx, cancel)()
	open := &pendingRequests{cancel: cancel}
	votes := countTerms(n.askTerms(asking, &open.running, voters, request), request.Term, len(voters))
	onTally(votes)
	n.stragglers.adopt(open)
	if votes.confirmed <= len(voters)/2 { //mutant:majority-of-one
		return votes, fmt.Errorf("%d of %d voters confirm term %d: %w", votes.confirmed, len(voters), request.Term, fsm.ErrNotLeader)
	}
	return votes, nil
}

// readRequester is a node that asks the leader on behalf of reads, with its term after they began.
type readRequester struct {
	id string
	termResponse
}

// readerTerm returns the body of such a question. Earlier releases neither send nor read it.
func (n *Node) readerTerm() termResponse {
	if n.cfg.watch.Unusable() {
		return termResponse{}
	}
	return termResponse{Term: n.raft.CurrentTerm(), Directory: n.cfg.Directory}
}

// isQuorumWith reports whether this leader and a reader are a majority of the voters in its term.
// That proves as much for the reads of that node as [Node.confirmTerm] would.
func (n *Node) isQuorumWith(r readRequester, term uint64) bool {
	if r.Term != term || r.id == n.cfg.ID || n.cfg.directories.Check(r.id, r.Directory) != nil { //mutant:reader-of-any-term
		return false
	}
	voters, err := n.voters()
	return err == nil && len(voters) <= 3 && slices.Contains(voters, r.id) && slices.Contains(voters, n.cfg.ID) //mutant:reader-and-leader-of-five
}

// askTerms asks each voter for its term. An answer that does not count has the term zero.
func (n *Node) askTerms(ctx context.Context, wg *sync.WaitGroup, voters []string, request termRequest) <-chan termResponse {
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

// termTally sums up the answers of the voters that confirm a term.
type termTally struct {
	voters, confirmed int
	withheld          int                      // of those that confirm it
	ages              []lease.ConfirmationAges // of each of them
}

// countTerms returns as soon as a majority has confirmed a term, or no longer can.
func countTerms(answers <-chan termResponse, term uint64, voters int) termTally {
	t := termTally{voters: voters}
	for denied := 0; t.confirmed <= voters/2 && denied < (voters+1)/2; {
		a := <-answers
		if a.Term != term {
			denied++
			continue
		}
		t.confirmed++
		t.ages = append(t.ages, *cmp.Or(a.Leases, &lease.ConfirmationAges{All: a.EarlierTermAge}))
		if a.Withheld {
			t.withheld++
		}
	}
	return t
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
