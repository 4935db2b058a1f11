package raftshim

import (
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// MaxElectionTimeout is the longest time that a node gives an election.
const MaxElectionTimeout = 2 * time.Minute

// campaign lets a candidate outlast slow disks.
//
// Raft asks each voter once per election timeout. But a vote takes three synced writes on each
// side, so on slow disks it needs a timeout of many seconds. With such a timeout, one lost or
// refused request would cost as long. So a candidate repeats its request until the voter grants
// it or the round is over. And a node that has just supported another candidate gives it time.
type campaign struct {
	mu          sync.Mutex
	latest      map[raft.ServerID]*voteRequest // of Raft to each voter
	pausedUntil time.Time                      // until then this node begins no election
}

// voteRequest is one call of Raft for a vote or a pre-vote.
type voteRequest struct {
	term    uint64 // the candidate's current one
	preVote bool
}

// isEarlierThan reports whether a request belongs to an earlier round. Within a term, the vote comes
// first, and the pre-vote for the next term follows.
func (r voteRequest) isEarlierThan(other voteRequest) bool {
	if r.term != other.term {
		return r.term < other.term
	}
	return !r.preVote && other.preVote
}

// errRoundOver ends a request whose candidate has given up while it wrote its own vote.
var errRoundOver = errors.New("the election has timed out")

// errNotServing is the answer to a candidate whose node does not take part yet.
var errNotServing = errors.New("this node does not take part yet")

// errSupportsOther ends a pre-vote of a node that waits for another candidate.
var errSupportsOther = errors.New("this node supports another candidate")

// RequestVote implements [raft.Transport]. A node asks for no vote before it serves, nor
// while it withholds its own, which every candidate counts.
func (p *Transport) RequestVote(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	return p.repeatVoteRequest(id, &voteRequest{term: args.Term}, func() (decided bool, err error) {
		p.votes.waitUntilFree()
		*resp = raft.RequestVoteResponse{}
		err = p.Transport.RequestVote(id, target, args, resp)
		return err == nil && (resp.Granted || resp.Term > args.Term), err
	})
}

// RequestPreVote implements [raft.WithPreVote]. Its request names the term after the current one.
func (p *Transport) RequestPreVote(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	return p.repeatVoteRequest(id, &voteRequest{term: args.Term - 1, preVote: true}, func() (decided bool, err error) {
		if p.campaign.isPaused() {
			return false, errSupportsOther
		}
		*resp = raft.RequestPreVoteResponse{}
		if err := p.WithPreVote.RequestPreVote(id, target, args, resp); err != nil {
			return false, err
		}
		// If two pre-votes have crossed, both candidates would then vote for themselves.
		if resp.Granted && p.campaign.isPaused() {
			return false, errSupportsOther
		}
		return resp.Granted || resp.Term > args.Term, nil
	})
}

// repeatVoteRequest asks a voter until it has decided, or until this node's round as a candidate
// is over. It returns the error of the last attempt.
func (p *Transport) repeatVoteRequest(
	id raft.ServerID, asked *voteRequest, ask func() (decided bool, err error),
) error {
	r := p.serving.Load()
	if r == nil {
		return errNotServing
	}
	if !p.campaign.beginRequest(id, asked) {
		return errRoundOver
	}

	for {
		decided, err := ask()
		if decided {
			return err
		}

		select {
		case <-time.After(p.Heartbeat/4 + rand.N(p.Heartbeat/4+1)):
		case <-p.stopped:
			return err
		}
		if !p.campaign.isLatest(id, asked) || r.State() != raft.Candidate || r.CurrentTerm() != asked.term { //mutant:vote-asked-once
			return err
		}
	}
}

// beginRequest notes a request of Raft, unless one of a later round has overtaken it. Each has its own goroutine.
func (c *campaign) beginRequest(id raft.ServerID, asked *voteRequest) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.latest == nil {
		c.latest = map[raft.ServerID]*voteRequest{}
	}
	if last := c.latest[id]; last != nil && asked.isEarlierThan(*last) {
		return false
	}
	c.latest[id] = asked
	return true
}

func (c *campaign) isLatest(id raft.ServerID, asked *voteRequest) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest[id] == asked
}

// revokeRivalPreVote takes back a pre-vote for the term in which this node collects votes itself. Raft grants
// it, and the rival would then split the vote.
func (c *campaign) revokeRivalPreVote(command, answer any, r *raft.Raft) {
	asked, _ := command.(*raft.RequestPreVoteRequest)
	granted, _ := answer.(*raft.RequestPreVoteResponse)
	if asked == nil || granted == nil || r.State() != raft.Candidate || asked.Term != r.CurrentTerm() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	// A candidate that is back at the pre-vote has given up this term, and has no rival in it.
	last := c.latest[raft.ServerID(asked.ID)]
	gaveUp := last != nil && *last == voteRequest{term: asked.Term, preVote: true}
	if !gaveUp {
		granted.Granted = false
	}
}

func (c *campaign) isPaused() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Now().Before(c.pausedUntil)
}

// recordResponse pauses this node's own elections after it has granted a vote or a pre-vote. The
// pause ends when the node accepts a leader's request. The timeouts are those of this node.
func (c *campaign) recordResponse(answer any, heartbeat, election time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch a := answer.(type) {
	case *raft.RequestPreVoteResponse:
		if until := time.Now().Add(heartbeat / 2); a.Granted && until.After(c.pausedUntil) {
			c.pausedUntil = until
		}
	case *raft.RequestVoteResponse:
		if a.Granted { // the candidate may still be writing its own vote
			c.pausedUntil = time.Now().Add(min(election, MaxElectionTimeout))
		}
	case *raft.AppendEntriesResponse:
		if a.Success {
			c.pausedUntil = time.Time{}
		}
	}
}
