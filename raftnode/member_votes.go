package raftnode

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// voteChange asks the leader to change whether a node votes. The log keeps the ID of the
// client's request.
type voteChange struct {
	fsm.SetVote

	Request string `cbor:"100,keyasint,omitempty"`
}

// SetVote records whether an operator wants a node to vote, and why. The leader then
// changes the voters as far as a majority stays up, and keeps to that wish in later terms.
// The ID of the client's request may be empty.
func (n *Node) SetVote(ctx context.Context, request string, change fsm.SetVote) error {
	if err := fsm.Check(fsm.Meta{}, change); err != nil {
		return err
	}
	return n.tellLeader(ctx, methodVote, voteChange{change, request})
}

// setVote handles methodVote: it checks and commits an operator's choice if this node leads.
func (n *Node) setVote(ctx context.Context, change voteChange) error {
	lead, err := n.leading()
	if err != nil {
		return err
	}

	return lead.withMembershipLock(ctx, func() error {
		servers, err := n.servers()
		if err != nil {
			return err
		}
		server, voters := findServer(servers, change.Node)

		// A node must be reachable to get a vote. It may lose its vote only if the other voters keep a quorum.
		switch {
		case server == nil:
			return nodeNotFound(change.Node)
		case change.Vote != fsm.VoteNever:
			err = n.requireReachable(ctx, change.Node)
		case server.Suffrage == raft.Voter && voters == 1:
			err = refuseNode(change.Node, "node %q is the only voter: "+
				"let another one vote first, with 'lockstep node promote NODE'",
				change.Node)
		default:
			err = n.checkQuorumWithout(ctx, change.Node)
		}
		if err != nil {
			return err
		}

		return n.proposeFor(ctx, change.Request, change.SetVote)
	})
}

// TransferLeadership makes a voter the leader. It returns once that node leads.
func (n *Node) TransferLeadership(ctx context.Context, id string) error {
	return n.tellLeader(ctx, methodLead, id)
}

// handleTransfer transfers the leadership to a voter. It returns nil only on that voter itself,
// once it leads.
func (n *Node) handleTransfer(ctx context.Context, id string) error {
	lead, err := n.leading()
	if err != nil || id == n.cfg.ID {
		return err
	}

	return lead.withMembershipLock(ctx, func() error {
		servers, err := n.servers()
		if err != nil {
			return err
		}
		server, _ := findServer(servers, id)
		switch {
		case server == nil:
			return nodeNotFound(id)
		case server.Suffrage != raft.Voter:
			return refuseNode(id, "node %q does not vote, so it cannot lead: "+
				"let it vote with 'lockstep node promote %s'",
				id, id)
		}
		if err := n.requireReachable(ctx, id); err != nil {
			return err
		}

		return n.transferLeadership(ctx, server)
	})
}

// transferLeadership transfers leadership to a voter, or with nil to the one that has the most of
// the log. A leader cannot remove or demote itself, because it could not commit anything
// afterwards. It returns [fsm.ErrNotLeader] after a transfer, [fsm.ErrNoLeader] if ctx
// ended first, and otherwise the reason for the failure.
func (n *Node) transferLeadership(ctx context.Context, to *raft.Server) error {
	_, err := await(ctx, n, func(time.Duration) raft.Future { return n.transport.TransferLeadership(n.raft, to) })
	switch {
	case err == nil:
		return fsm.ErrNotLeader // even if ctx ended: nil would tell the caller that its change is made
	case ctx.Err() != nil:
		return err // the transfer may still succeed
	}
	return refuseNode(n.cfg.ID, "node %q leads and no other node could take over: %v", n.cfg.ID, err)
}

// requireReachable rejects a change that relies on a node that does not answer now.
func (n *Node) requireReachable(ctx context.Context, id string) error {
	if id == n.cfg.ID {
		return nil
	}
	n.probeNow(ctx, id)
	if alive, _, why := n.roster.Reachability(id); !alive {
		return refuseNode(id, "node %q does not answer: start it, and try again: %s", id, why)
	}
	return nil
}

// findServer returns the server with the given id or nil, and the number of voters.
func findServer(servers []raft.Server, id string) (server *raft.Server, voters int) {
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			voters++
		}
	}
	if i := slices.IndexFunc(servers, func(s raft.Server) bool { return string(s.ID) == id }); i >= 0 {
		server = &servers[i]
	}
	return server, voters
}

func nodeNotFound(id string) error {
	return &fsm.Refusal{
		Code:    fsm.ErrNotFound,
		Field:   "node",
		Value:   id,
		Message: fmt.Sprintf("node %q could not be found", id),
	}
}

func refuseNode(id, format string, args ...any) error {
	return &fsm.Refusal{Code: fsm.ErrConflict, Field: "node", Value: id, Message: fmt.Sprintf(format, args...)}
}

// hasVoter reports whether the server with the given id is a voter.
func hasVoter(servers []raft.Server, id string) bool {
	return slices.ContainsFunc(servers, func(s raft.Server) bool {
		return string(s.ID) == id && s.Suffrage == raft.Voter
	})
}

func hasServer(servers []raft.Server, id string) bool {
	server, _ := findServer(servers, id)
	return server != nil
}
