package raftshim

import (
	"errors"
	"sync"

	"github.com/hashicorp/raft"
)

// roundsBetweenTransfers is how often a leader must have replicated to a voter since a transfer began,
// before another transfer may choose that voter.
const roundsBetweenTransfers = 4

// transfers prevents a transfer of leadership that could end a node's ability to lead.
//
// A transfer leaves a request for the goroutine that replicates to the successor, in a channel
// with room for one. While that goroutine waits for a silent voter, the request stays there,
// and a second transfer blocks. Raft then accepts no entries. If the term ends meanwhile, it
// accepts none in any later term of this process (hashicorp/raft 1.7.3, leadershipTransfer).
type transfers struct {
	mu     sync.Mutex
	term   uint64                // in which the last transfer began
	rounds map[raft.ServerID]int // of replication since then
}

func (h *transfers) recordReplication(id raft.ServerID, m *raft.AppendEntriesRequest) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if m.Term == h.term && m.PrevLogEntry > 0 { // heartbeats have a goroutine of their own
		h.rounds[id]++
	}
}

var errNoSuccessor = errors.New("no successor has followed the log since the last attempt; try again")

// TransferLeadership starts a transfer of leadership to a voter, or with nil to any that keeps up.
func (p *Transport) TransferLeadership(r *raft.Raft, to *raft.Server) raft.Future {
	to, err := p.transfers.begin(r, to)
	switch {
	case err != nil:
		return failedFuture{err}
	case to == nil:
		return r.LeadershipTransfer()
	}
	return r.LeadershipTransferToServer(to.ID, to.Address)
}

// begin records a transfer, and returns the successor. With nil, Raft may choose one.
func (h *transfers) begin(r *raft.Raft, to *raft.Server) (*raft.Server, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r.CurrentTerm() == h.term { //mutant:second-transfer-to-a-silent-voter
		to = h.bestSuccessor(r.GetConfiguration().Configuration(), to)
		if to == nil {
			return nil, errNoSuccessor
		}
	}
	h.term = r.CurrentTerm()
	h.rounds = map[raft.ServerID]int{}
	return to, nil
}

// bestSuccessor returns the voter with the most rounds, if it has enough. If wanted is set, no other
// voter counts.
func (h *transfers) bestSuccessor(cfg raft.Configuration, wanted *raft.Server) (best *raft.Server) {
	most := roundsBetweenTransfers - 1
	for _, s := range cfg.Servers {
		if s.Suffrage == raft.Voter && (wanted == nil || s.ID == wanted.ID) && h.rounds[s.ID] > most {
			best = &s
			most = h.rounds[s.ID]
		}
	}
	return best
}

// failedFuture is a future that has failed already.
type failedFuture struct{ err error }

func (f failedFuture) Error() error { return f.err }
