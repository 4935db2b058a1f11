package raftnode

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// keepRegistered keeps this node's registration in the replicated state up to date.
func (n *Node) keepRegistered(ctx context.Context) {
	want := fsm.Node{
		ID: n.cfg.ID, Raft: string(n.cfg.Transport.LocalAddr()), API: identity.APIURL(n.cfg.Meta.API),
		Release: n.cfg.Release, Format: fsm.Format, LeaseSpan: n.cfg.Lease.Span(), Directory: n.cfg.Directory, Site: n.cfg.Site,
	}
	logged, recorded := "", n.cfg.Registered == nil
	record := func() { recorded = recorded || n.recordStart() }
	defer record()
	for ctx.Err() == nil {
		if self, ok := n.peers.Peer(n.cfg.ID); ok {
			want.Gossip = self.Addr
		}
		var same bool
		changed := n.replica.ViewNodes(func(s *fsm.State) {
			is, ok := s.Node(want.ID)
			is.CreatedAt, is.UpdatedAt, is.Index, is.Vote, is.VoteReason = 0, 0, 0, fsm.VoteByRule, ""
			if n.uptime() < is.LeaseSpan {
				is.LeaseSpan = min(is.LeaseSpan, want.LeaseSpan) // leases with the longer span may still run
			}
			same = ok && is == want
		})
		if !same {
			logged = n.register(ctx, want, logged)
			changed = nil // retry after a pause: an immediate answer would otherwise cause a busy loop
		}
		record()
		select {
		case <-changed:
		case <-time.After(10 * n.cfg.Interval):
		case <-ctx.Done():
		}
	}
}

// recordStart tells the disk if this start is registered, and reports whether it has. A failed
// write is not logged: the checks of the disk and of its space report the cause.
func (n *Node) recordStart() bool {
	registration, _ := n.registration(n.cfg.ID)
	return registration.Directory == n.cfg.Directory && n.cfg.Registered() == nil //mutant:start-never-counts
}

// register submits this node's registration. It returns the last warning that it logged,
// so that the next call does not repeat it.
func (n *Node) register(ctx context.Context, as fsm.Node, logged string) string {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.commitTimeout())
	defer cancel()
	_, err := n.Propose(ctx, "", fsm.RegisterNode{Node: as, Running: n.uptime()})
	if err == nil {
		return ""
	}
	if fsm.CodeOf(err) == fsm.ErrConflict && logged != err.Error() {
		n.logger.Warn("the deployment knows another data directory of this node: it has to be taken back as a new one", "error", err)
		return err.Error()
	}
	n.logger.Debug("node not registered yet", "error", err)
	return logged
}

// registration returns the record of a node in the applied state.
func (n *Node) registration(id string) (node fsm.Node, ok bool) {
	n.View(func(s *fsm.State) { node, ok = s.Node(id) })
	return node, ok
}
