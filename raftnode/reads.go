package raftnode

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// View calls fn with the current state. The function must neither keep nor modify it. The
// returned channel is closed at the first change after that.
func (n *Node) View(fn func(*fsm.State)) (changed <-chan struct{}) { return n.replica.View(fn) }

// ViewFor is like View, but changes that concern only other clusters than that of a service
// leave the channel open.
func (n *Node) ViewFor(host string, fn func(*fsm.State)) (changed <-chan struct{}) {
	return n.replica.ViewFor(host, fn)
}

// Applied returns the state that this node has applied. Readers share it. They may keep
// it, but must not modify it.
func (n *Node) Applied() *fsm.State { return n.replica.Applied() }

// Clone returns a copy of the state that the caller may modify.
func (n *Node) Clone() *fsm.State { return n.replica.Clone() }

// Wait blocks until this node has applied the command at index.
func (n *Node) Wait(ctx context.Context, index uint64) error { return n.replica.Wait(ctx, index) }

// Linearize waits until this node has applied everything that any node had committed
// before the call. A [Node.View] after it is therefore linearizable. It retries through
// elections until ctx ends, and then returns [fsm.ErrNoLeader].
func (n *Node) Linearize(ctx context.Context) error {
	return n.retry(ctx, func() error {
		index, leased := n.leasedIndex()
		if !leased {
			var err error
			if index, err = n.readers.get(ctx, struct{}{}); err != nil {
				return err
			}
		}
		return n.Wait(ctx, index)
	})
}

// askReadIndex asks the leader, which may be this node, for the index that a linearizable
// read must wait for.
func (n *Node) askReadIndex(ctx context.Context, _ struct{}) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*proofTimeout)
	defer cancel()
	read, err := askLeader[indexAnswer](ctx, n, methodRead, struct{}{})
	return read.Index, err
}

// leasedIndex returns the same index without a question, if this node may answer reads
// alone.
func (n *Node) leasedIndex() (index uint64, ok bool) {
	lead, err := n.leading()
	if err != nil {
		return 0, false
	}
	index, err = n.lastCommand(n.raft.CommitIndex())
	return index, err == nil && n.reads.holds(lead.term(), n.cfg.Clock()) // must come after the index
}

// readIndex returns, on the leader, the index that a linearizable read must wait for.
func (n *Node) readIndex(ctx context.Context) (indexAnswer, error) {
	lead, err := n.leading()
	if err != nil {
		return indexAnswer{}, err
	}
	index, ok := n.leasedIndex()
	if !ok {
		index, err = n.provenIndex(ctx, lead)
	}
	return indexAnswer{index}, err
}

// provenIndex returns the index of the last committed command, and proves that no newer
// leader had committed more by then. The proof holds because the voters confirm the term
// after this node has read the index.
func (n *Node) provenIndex(ctx context.Context, lead *leadership) (uint64, error) {
	index, err := n.lastCommand(n.raft.CommitIndex())
	if err != nil {
		return 0, err
	}
	_, err = n.prover.get(ctx, lead.term()) // each time //mutant:no-proof-by-voters,service-leases-under-a-read-lease
	return index, err
}

// lastCommand returns an index to wait for that covers every command up to commit. Only
// commands advance the state's index, so waiting for an entry of another kind would never
// end.
func (n *Node) lastCommand(commit uint64) (uint64, error) {
	applied := n.replica.Index()
	for i := commit; i > applied; i-- {
		var entry raft.Log
		err := n.cfg.Storage.Logs.GetLog(i, &entry)
		if errors.Is(err, raft.ErrLogNotFound) {
			break // the entry is in a snapshot, so this node has applied it
		}
		if err != nil {
			return 0, fmt.Errorf("read entry %d: %w", i, err)
		}
		if entry.Type == raft.LogCommand {
			return i, nil
		}
	}
	return n.replica.Index(), nil
}

// proofTimeout is how long voters have to confirm a term. After about that time, a leader
// without a majority steps down anyway.
const proofTimeout = time.Second

// stragglers is how long the remaining voters may still answer after the result is clear.
// Cancelling the slowest request in every round would cost a connection each time.
const stragglers = 5 * time.Millisecond

// confirmTerm proves that this node still leads in term. It asks every voter for its
// term, and a majority must name this one: a newer leader would have needed the vote of
// one of them. Raft's VerifyLeader proves less, because it counts non-voters.
//
// An answer counts only if it names the data directory that this node knows. An older copy
// of the directory may have forgotten a vote for a newer leader.
func (n *Node) confirmTerm(ctx context.Context, term uint64) error {
	began := n.cfg.Clock()
	question, round := n.reads.question(term, began, n.cfg.Timing.ReadLease) // must come before the look at the voters
	ctx, cancel := context.WithTimeout(ctx, proofTimeout)
	defer cancel()
	_, err := n.askVoters(ctx, question, func(votes tally) {
		if votes.withheld > votes.voters/2 {
			n.reads.extend(round, term, began+n.shortened(question.Withhold))
		}
	})
	return err
}

// askVoters returns the answers of a majority that is in the term of the question. It calls
// early with them before it waits for the stragglers.
func (n *Node) askVoters(ctx context.Context, question termQuestion, early func(tally)) (tally, error) {
	voters, err := n.voters()
	if err != nil {
		return tally{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg sync.WaitGroup
	votes := countTerms(n.askTerms(ctx, &wg, voters, question), question.Term, len(voters))
	early(votes)
	late := time.AfterFunc(stragglers, cancel)
	defer late.Stop()
	wg.Wait()
	if votes.confirmed <= len(voters)/2 { //mutant:majority-of-one
		return votes, fmt.Errorf("%d of %d voters confirm term %d: %w", votes.confirmed, len(voters), question.Term, fsm.ErrNotLeader)
	}
	return votes, nil
}

// askTerms asks each voter for its term. An answer that does not count has the term zero.
func (n *Node) askTerms(ctx context.Context, wg *sync.WaitGroup, voters []string, question termQuestion) <-chan termAnswer {
	answers := make(chan termAnswer, len(voters))
	for _, id := range voters {
		if id == n.cfg.ID {
			answers <- n.ownTerm()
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
	quiet             time.Duration // for which none of them has confirmed an earlier term
}

// countTerms returns as soon as a majority has confirmed a term, or no longer can.
func countTerms(answers <-chan termAnswer, term uint64, voters int) tally {
	t := tally{voters: voters, quiet: math.MaxInt64}
	for denied := 0; t.confirmed <= voters/2 && denied < (voters+1)/2; {
		a := <-answers
		if a.Term != term {
			denied++
			continue
		}
		t.confirmed++
		t.quiet = min(t.quiet, max(a.Quiet, 0)) //mutant:longest-quiet-counts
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
