package raftnode

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/gossip"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
	"github.com/lockstep-storage/lockstep/raftnode/internal/membership"
)

// watchMembers keeps the Raft configuration up to date while this node leads, one change
// at a time.
func (lead *leadership) watchMembers(ctx context.Context) {
	tick := time.NewTicker(max(lead.node.cfg.Interval, 250*time.Millisecond))
	defer tick.Stop()
	var seen memberTimers
	logged := map[raft.ServerID]string{}
	for receive(ctx, tick.C) {
		_ = lead.withMembershipLock(ctx, func() error { // reconcileMembers logs its errors, and the next tick retries
			lead.node.reconcileMembers(ctx, &seen, logged)
			return nil
		})
		lead.finalizeWhenDue(ctx)
	}
}

// withMembershipLock runs fn while it holds the lock for changes of the Raft configuration. Without
// the lock, a change based on stale input could add a node again that was just
// removed. Raft can compare the index of the configuration, but its API does not reveal
// that index.
func (lead *leadership) withMembershipLock(ctx context.Context, fn func() error) error {
	select {
	case lead.membershipLock <- struct{}{}:
		defer func() { <-lead.membershipLock }()
		lead.node.readLease.end() // the read lease relies on a majority of the current voters
		return fn()
	case <-ctx.Done():
		return fmt.Errorf("%w: another change of the membership is under way: %w", fsm.ErrNoLeader, context.Cause(ctx))
	}
}

// reconcileMembers makes the next due change of the Raft configuration. It records in
// logged why nodes cannot join, so that each reason is logged only once.
func (n *Node) reconcileMembers(ctx context.Context, timers *memberTimers, logged map[raft.ServerID]string) {
	in, err := n.observeMembers(ctx, timers)
	if err != nil {
		n.logger.Debug("membership unknown", "error", err)
		return
	}
	n.recordKeys(ctx, in.Servers)
	action := membership.Step(in)

	// The last probe may be out of date. Probe again, and continue only if the decision stays the same.
	if id := string(action.Server.ID); action.Change.NeedsProbe() && id != n.cfg.ID {
		n.probeNow(ctx, id) //mutant:member-changed-on-an-old-answer
		if action.Change == membership.Demote {
			n.probeVoters(ctx, in.Servers, id) // they must be a majority without it
		}
		in.Peers = n.reachableNodes()
		again := membership.Step(in)
		if again.Change != action.Change || again.Server != action.Server {
			return
		}
		action = again
	}

	// Log why nodes cannot join.
	if len(logged) > gossip.MaxNames { // logged also keeps names that are no longer seen
		clear(logged)
	}
	for id, why := range action.Blocked {
		if logged[id] != why {
			logged[id] = why
			n.logger.Warn("node cannot join", "peer", id, "reason", why)
		}
	}

	// Make the change.
	if action.Change == membership.Keep {
		return
	}
	server := action.Server
	err = n.changeMembers(ctx, action)
	switch {
	case errors.Is(err, fsm.ErrNotLeader):
		// Another leader makes the change.
	case err != nil:
		n.logger.Warn("membership not changed", "change", action.Change, "peer", server.ID, "error", err)
	default:
		n.logger.Info("membership changed", "change", action.Change, "peer", server.ID, "address", server.Address)
	}
}

// observeMembers collects the input for [membership.Step].
func (n *Node) observeMembers(ctx context.Context, timers *memberTimers) (membership.Input, error) {
	servers, err := n.servers()
	if err != nil {
		return membership.Input{}, err
	}
	in := membership.Input{
		Leader:     raft.ServerID(n.cfg.ID),
		Servers:    servers,
		Stuck:      map[raft.ServerID]bool{},
		Registered: map[raft.ServerID]string{},
		Sites:      map[raft.ServerID]string{},
		Votes:      map[raft.ServerID]fsm.Vote{},
	}

	// Read the rules and the registrations from the replicated state.
	selfRegistered := map[raft.ServerID]bool{}
	n.View(func(s *fsm.State) {
		in.Format = int(s.Format())
		rules := s.Autopilot().Over(n.cfg.autopilot()) //mutant:autopilot-of-one-file
		in.VoterLimit = *rules.Voters
		in.ReplaceAfter = *rules.ReplaceVoterAfter
		in.RemoveAfter = *rules.RemoveNodeAfter
		for node := range s.Nodes() {
			id := raft.ServerID(node.ID)
			in.Registered[id] = node.Directory.ID
			in.Sites[id] = node.Site
			in.Votes[id] = node.Vote
			selfRegistered[id] = node.LeaseSpan > 0 // only the node itself registers a span
		}
		for svc := range s.Services() {
			if svc.Stuck {
				in.Stuck[raft.ServerID(svc.Node)] = true
			}
		}
	})

	// Find the unreachable servers.
	in.Peers = n.reachableNodes()
	now := time.Now()
	var unreachable, unregistered []raft.ServerID
	for _, server := range servers {
		if slices.ContainsFunc(in.Peers, func(p identity.Peer) bool { return p.ID == string(server.ID) }) {
			continue
		}
		unreachable = append(unreachable, server.ID)
		if !selfRegistered[server.ID] { //mutant:peer-forgotten
			unregistered = append(unregistered, server.ID)
		}
	}

	// Measure how long each server has been in its condition.
	in.CaughtUpFor = timers.caughtUp.Observe(now, n.caughtUpNonvoters(ctx, servers))
	in.UnreachableUnregistered = timers.unregistered.Observe(now, unregistered)
	in.Unreachable = timers.unreachable.Observe(now, unreachable) //mutant:dead-voter-keeps-its-vote
	return in, nil
}

// memberTimers measures, during one term, how long other nodes have been in a condition. The zero
// value is ready to use.
type memberTimers struct {
	caughtUp     membership.Stopwatch // non-voters that keep up
	unregistered membership.Stopwatch // unreachable servers that have never registered themselves
	unreachable  membership.Stopwatch // unreachable servers
}

// caughtUpNonvoters asks all non-voters in parallel how far they have applied the log, and returns
// those that follow this leader and keep up.
func (n *Node) caughtUpNonvoters(ctx context.Context, servers []raft.Server) (current []raft.ServerID) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.rpcTimeout())
	defer cancel()

	commit := n.raft.CommitIndex()
	keepsUp := make([]bool, len(servers))
	var wg sync.WaitGroup
	for i, server := range servers {
		if server.Suffrage == raft.Voter {
			continue
		}
		wg.Go(func() {
			a, err := ask[appliedResponse](ctx, n, string(server.ID), methodApplied, struct{}{})
			keepsUp[i] = err == nil && a.Leader == n.cfg.ID && membership.CaughtUp(a.Index, commit) //mutant:vote-for-a-node-without-entries
		})
	}
	wg.Wait()

	for i, server := range servers {
		if keepsUp[i] {
			current = append(current, server.ID)
		}
	}
	return current
}

// changeMembers makes one change of the membership. The caller holds the membership lock.
func (n *Node) changeMembers(ctx context.Context, action membership.Action) error {
	server := action.Server
	switch action.Change {
	case membership.Remove:
		return n.removeServer(ctx, server.ID)
	case membership.Demote:
		if string(server.ID) == n.cfg.ID {
			return n.transferLeadership(ctx, nil)
		}
		_, err := await(ctx, n, func(timeout time.Duration) raft.IndexFuture {
			return n.raft.DemoteVoter(server.ID, 0, timeout)
		})
		return err
	case membership.Forget:
		return n.removeUnregistered(ctx, server.ID)
	case membership.Retire:
		lead, err := n.leading()
		if err != nil {
			return err
		}
		removal := fsm.RemoveNode{ID: string(server.ID), Directory: n.registeredDirectories()[server.ID]}
		return n.removeNode(ctx, lead, nodeRemoval{RemoveNode: removal})
	case membership.RegisterDirectory:
		return n.registerDirectory(ctx, string(server.ID))
	case membership.Add:
		if err := n.registerDirectory(ctx, string(server.ID)); err != nil { //mutant:added-before-registered
			return err
		}
	case membership.Keep, membership.Promote:
	}

	// What remains is to add a non-voter, or to promote one.
	add := n.raft.AddNonvoter
	if action.Change == membership.Promote {
		add = n.raft.AddVoter
	}
	_, err := await(ctx, n, func(timeout time.Duration) raft.IndexFuture {
		return add(server.ID, server.Address, 0, timeout)
	})
	return err
}

// removeServer removes a server from the Raft configuration.
func (n *Node) removeServer(ctx context.Context, id raft.ServerID) error {
	_, err := await(ctx, n, func(timeout time.Duration) raft.IndexFuture { return n.raft.RemoveServer(id, 0, timeout) })
	return err
}

// removeUnregistered removes a server that has never registered itself. It first deletes the
// registration that the leader made for it. If the removal then fails, the server still counts as
// unregistered, and the leader tries again.
func (n *Node) removeUnregistered(ctx context.Context, id raft.ServerID) error {
	node, registered := n.registration(string(id))
	if registered {
		if err := n.propose(ctx, fsm.RemoveNode{ID: node.ID, Directory: node.Directory.ID}); err != nil {
			return err
		}
	}
	return n.removeServer(ctx, id)
}

// registerDirectory registers the data directory that a node has now. The node can then join, and a
// late removal that names an earlier directory does not affect it.
func (n *Node) registerDirectory(ctx context.Context, id string) error {
	reported, ok := n.roster.LastIdentity(id)
	if !ok {
		return fmt.Errorf("node %q does not say which data directory it has: %w", id, fsm.ErrNotFound)
	}

	node, registered := n.registration(id)
	lost := node.Directory.ID
	if registered && lost == reported.Meta.Directory {
		return nil
	}

	// A new node is registered by the leader, with what the node has reported about itself.
	if !registered {
		hint, _ := n.peers.Peer(id)
		node = fsm.Node{
			ID:      id,
			Raft:    reported.Meta.Raft,
			API:     identity.APIURL(reported.Meta.API),
			Gossip:  hint.Addr,
			Release: reported.Meta.Version,
			Format:  uint8(max(0, min(reported.Meta.Format, math.MaxUint8))), //nolint:gosec // it fits
		}
	}

	node.Directory = fsm.Directory{ID: reported.Meta.Directory}
	return n.propose(ctx, fsm.RegisterNode{Node: node, Replaces: lost, Adds: !registered})
}
