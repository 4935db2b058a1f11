package agent

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth/session"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/members"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// apiNode adapts a node to the interfaces of package api.
type apiNode struct {
	*raftnode.Process
	hosts   *worker.Host
	peers   *api.PeerClient
	members *members.Members
	upkeep  *members.Upkeep
	guards  *guard.Voter

	sessions *session.Store // of the pages

	caughtUp atomic.Bool // see awaitCatchUp
}

// Answer implements [api.PeerPort].
func (n *apiNode) Answer(ctx context.Context, from, method string, body []byte) ([]byte, error) {
	return n.members.Answer(ctx, from, method, body)
}

var _ api.Node = (*apiNode)(nil)

// ready returns why this node or one of its drivers is not ready, or nil.
func (n *apiNode) ready() error {
	if err := n.checkRaft(); err != nil {
		return err
	}
	err := n.hosts.Ready()
	if refused := n.LeaseRefused(); err != nil && refused != nil {
		return fmt.Errorf("%w: %s", err, explain.Error(refused))
	}
	return err
}

// servesUsers reports whether the node and one of its drivers work. Nodes often have the same backends, so
// a load balancer that required them all would drop every node after the loss of one array.
func (n *apiNode) servesUsers() bool { return n.checkRaft() == nil && n.hosts.AnyReady() }

// checkRaft returns why this node cannot follow the log. For example, it knows no leader, or its disk hangs.
func (n *apiNode) checkRaft() error {
	if disk := n.Process.Status().Disk; !disk.StalledSince.IsZero() {
		return fmt.Errorf("the disk under %s has not answered for %v", disk.Dir, time.Since(disk.StalledSince).Round(time.Millisecond))
	}
	if err := n.Expelled(); err != nil {
		return err
	}
	if n.Process.Status().Leader == "" {
		return fsm.ErrNoLeader
	}
	if err := n.FormatProblem(); err != nil {
		return err
	}
	if !n.caughtUp.Load() {
		return errors.New("this node has not caught up with the leader since its start")
	}
	return n.Lags()
}

const (
	catchUpTimeout = 5 * time.Second
	catchUpPause   = 100 * time.Millisecond
)

// awaitCatchUp notes when this node has served its first consistent read. A node knows the leader
// long before that, if it has just joined or has much of the log to apply.
func (n *apiNode) awaitCatchUp(ctx context.Context) error {
	for !n.caughtUp.Load() && ticks.Sleep(ctx, catchUpPause) == nil {
		attempt, cancel := context.WithTimeout(ctx, catchUpTimeout)
		err := n.Linearize(attempt)
		cancel()
		n.caughtUp.Store(err == nil && n.Applied().Index() > 0)
	}
	<-ctx.Done()
	return nil
}

// Status implements [api.Node].
func (n *apiNode) Status() api.Status {
	s := n.Process.Status()
	refused := make([]api.RefusedPeer, len(s.Refused))
	for i, p := range s.Refused {
		refused[i] = api.RefusedPeer(p)
	}
	return api.Status{
		Node: s.Node, Deployment: s.Deployment, Leader: s.Leader, Term: s.Term,
		AppliedIndex: s.AppliedIndex, CommitIndex: s.CommitIndex, Ready: n.ready() == nil, LastContact: s.LastContact,
		Disk:    api.Disk{Dir: s.Disk.Dir, StalledSince: s.Disk.StalledSince, FreeBytes: s.Disk.Free, ReserveBytes: s.Disk.Reserve},
		Refused: refused, Expelled: n.Expelled() != nil, Tolerance: s.Tolerance, NotStarted: s.NotStarted,
		AwaitedNodes: s.AwaitedNodes,
	}
}

// Peers implements [api.Node].
func (n *apiNode) Peers(context.Context) ([]api.Peer, error) {
	seen, err := n.Process.Peers()
	if err != nil {
		return nil, err
	}
	peers := make([]api.Peer, len(seen))
	for i, p := range seen {
		peers[i] = api.Peer{
			ID: p.ID, Raft: p.Raft, Dialled: p.Dialled, Failure: p.Failure, Incompatible: p.Incompatible,
			LastContact: p.LastContact, API: p.API, Gossip: p.Gossip, Site: p.Site, Voter: p.Voter, NoVote: p.NoVote, Leader: p.Leader, Alive: p.Alive,
			Upkeep: n.upkeep.Of(p.ID), SlowSync: p.SlowSync, LastTerm: p.End.Term, LastIndex: p.End.Index, Release: p.Release, Format: uint8(p.Format), //nolint:gosec // formats are small
		}
	}
	return peers, nil
}

// Upgrade implements [api.Node].
func (n *apiNode) Upgrade(context.Context) (api.Upgrade, error) {
	u, err := n.Process.Upgrade()
	nodes := make([]api.NodeFormat, len(u.Nodes))
	for i, node := range u.Nodes {
		nodes[i] = api.NodeFormat{ID: node.ID, Version: node.Release, Format: node.Format, Alive: node.Alive, Problem: node.Problem}
	}
	return api.Upgrade{Finalized: u.Finalized, Next: u.Next, Due: u.Due, Nodes: nodes}, err
}

// Presence implements [api.Node].
func (n *apiNode) Presence(ctx context.Context) (map[string]api.Presence, error) {
	seen, err := n.Process.Presence(ctx)
	if err != nil {
		return nil, err
	}
	all := make(map[string]api.Presence, len(seen))
	for host, p := range seen {
		all[host] = api.Presence(p)
	}
	return all, nil
}
