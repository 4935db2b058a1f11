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
		ID:        n.cfg.ID,
		Raft:      string(n.cfg.Transport.LocalAddr()),
		API:       identity.APIURL(n.cfg.Meta.API),
		Release:   n.cfg.Release,
		Format:    fsm.Format,
		LeaseSpan: n.cfg.Lease.Span(),
		Directory: n.cfg.Directory,
		Site:      n.cfg.Site,
	}
	lastWarning := ""
	startRecorded := n.cfg.Registered == nil // a node without a disk has nothing to record
	recordStartOnce := func() {
		if !startRecorded {
			startRecorded = n.recordStart()
		}
	}
	defer recordStartOnce()

	for ctx.Err() == nil {
		if self, ok := n.peers.Peer(n.cfg.ID); ok {
			want.Gossip = self.Addr
		}
		var upToDate bool
		changed := n.replica.ViewNodes(func(s *fsm.State) { upToDate = n.isRegisteredAs(s, want) })
		if !upToDate {
			lastWarning = n.register(ctx, want, lastWarning)
			changed = nil // retry after a pause: an immediate answer would otherwise cause a busy loop
		}
		recordStartOnce()
		select {
		case <-changed:
		case <-time.After(10 * n.cfg.Interval):
		case <-ctx.Done():
		}
	}
}

// isRegisteredAs reports whether this node's registration matches want.
func (n *Node) isRegisteredAs(s *fsm.State, want fsm.Node) bool {
	got, ok := s.Node(want.ID)

	// Ignore the fields that the state machine and operators set.
	got.CreatedAt = 0
	got.UpdatedAt = 0
	got.Index = 0
	got.Vote = fsm.VoteByRule
	got.VoteReason = ""

	// A longer span stays registered while leases of an earlier process may still run.
	if n.uptime() < got.LeaseSpan {
		got.LeaseSpan = min(got.LeaseSpan, want.LeaseSpan)
	}
	return ok && got == want
}

// recordStart records on disk that the deployment has registered this start, if it has. It
// reports whether that is done. A failed write is not logged, because the disk watch reports the cause.
func (n *Node) recordStart() bool {
	registration, _ := n.registration(n.cfg.ID)
	return registration.Directory == n.cfg.Directory && n.cfg.Registered() == nil //mutant:start-never-counts
}

// register submits this node's registration. It returns the last warning that it logged,
// so that the next call does not repeat it.
func (n *Node) register(ctx context.Context, as fsm.Node, logged string) string {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.commitTimeout())
	defer cancel()
	_, err := n.proposeInAnyFormat(ctx, "", fsm.RegisterNode{Node: as, Running: n.uptime()})
	if err == nil {
		return ""
	}
	if fsm.CodeOf(err) == fsm.ErrConflict && logged != err.Error() {
		n.logger.Warn("the deployment knows another data directory of this node: "+
			"it has to be taken back as a new one", "error", err)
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
