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
	question, round := n.reads.question(term, began, n.cfg.Timing.ReadLease) // must come before the look at the voters
	question.For = n.requests.Purpose()
	_, err := n.askVoters(ctx, question, func(votes tally) {
		if votes.withheld > votes.voters/2 {
			n.reads.extend(round, term, began+n.cfg.Lease.rules().Shortened(question.Withhold))
		}
	})
	return err
}

// askVoters returns the answers of a majority that is in the term of the question. It calls
// early with them before it may have to wait for the stragglers.
func (n *Node) askVoters(ctx context.Context, question termQuestion, early func(tally)) (tally, error) {
	voters, err := n.voters()
	if err != nil {
		return tally{}, err
	}
	asking, cancel := context.WithTimeout(context.WithoutCancel(ctx), n.cfg.Timing.answerWithin())
	defer context.AfterFunc(ctx, cancel)()
	open := &openQuestions{cancel: cancel}
	votes := countTerms(n.askTerms(asking, &open.asking, voters, question), question.Term, len(voters))
	early(votes)
	n.stragglers.leave(open)
	if votes.confirmed <= len(voters)/2 { //mutant:majority-of-one
		return votes, fmt.Errorf("%d of %d voters confirm term %d: %w", votes.confirmed, len(voters), question.Term, fsm.ErrNotLeader)
	}
	return votes, nil
}

// reader is a node that asks the leader on behalf of reads, with its term after they began.
type reader struct {
	id string
	termAnswer
}

// asReader returns the body of such a question. Earlier releases neither send nor read it.
func (n *Node) asReader() termAnswer {
	if n.cfg.watch.Dead() {
		return termAnswer{}
	}
	return termAnswer{Term: n.raft.CurrentTerm(), Directory: n.cfg.Directory}
}

// provesWith reports whether this leader and a reader are a majority of the voters in its term.
// That proves as much for the reads of that node as [Node.confirmTerm] would.
func (n *Node) provesWith(r reader, term uint64) bool {
	if r.Term != term || r.id == n.cfg.ID || n.cfg.known.Check(r.id, r.Directory) != nil { //mutant:reader-of-any-term
		return false
	}
	voters, err := n.voters()
	return err == nil && len(voters) <= 3 && slices.Contains(voters, r.id) && slices.Contains(voters, n.cfg.ID) //mutant:reader-and-leader-of-five
}

// askTerms asks each voter for its term. An answer that does not count has the term zero.
func (n *Node) askTerms(ctx context.Context, wg *sync.WaitGroup, voters []string, question termQuestion) <-chan termAnswer {
	answers := make(chan termAnswer, len(voters))
	for _, id := range voters {
		if id == n.cfg.ID {
			answers <- n.ownTerm(question)
			continue
		}
		wg.Go(func() {
			a, err := ask[termAnswer](ctx, n, id, methodTerm, question)
			if err != nil || n.cfg.known.Check(id, a.Directory) != nil { //mutant:older-copy-proves-a-term
				a = termAnswer{}
			}
			answers <- a
		})
	}
	return answers
}

// tally sums up the answers of the voters that confirm a term.
type tally struct {
	voters, confirmed int
	withheld          int           // of those that confirm it
	quiet             []lease.Quiet // of each of them
}

// countTerms returns as soon as a majority has confirmed a term, or no longer can.
func countTerms(answers <-chan termAnswer, term uint64, voters int) tally {
	t := tally{voters: voters}
	for denied := 0; t.confirmed <= voters/2 && denied < (voters+1)/2; {
		a := <-answers
		if a.Term != term {
			denied++
			continue
		}
		t.confirmed++
		t.quiet = append(t.quiet, *cmp.Or(a.Leases, &lease.Quiet{All: a.Quiet}))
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
