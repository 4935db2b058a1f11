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
// the lock, a change based on an earlier look could add a node again that was just
// removed. Raft can compare the index of the configuration, but its API does not reveal
// that index.
func (lead *leadership) withMembershipLock(ctx context.Context, fn func() error) error {
	select {
	case lead.membershipLock <- struct{}{}:
		defer func() { <-lead.membershipLock }()
		lead.node.readLease.end() // it relies on a majority of the present voters
		return fn()
	case <-ctx.Done():
		return fmt.Errorf("%w: another change of the membership is under way: %w", fsm.ErrNoLeader, context.Cause(ctx))
	}
}

// reconcileMembers makes the next due change of the Raft configuration. It records in
// logged why nodes cannot join, so that each reason is logged only once.
func (n *Node) reconcileMembers(ctx context.Context, seen *memberTimers, logged map[raft.ServerID]string) {
	in, err := n.observeMembers(ctx, seen)
	if err != nil {
		n.logger.Debug("membership unknown", "error", err)
		return
	}
	action := membership.Step(in)
	if id := string(action.Server.ID); action.Change.NeedsProbe() && id != n.cfg.ID {
		n.probeNow(ctx, id) // what was proved a while ago may be so no more //mutant:member-changed-on-an-old-answer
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
	if len(logged) > gossip.MaxNames { // logged also keeps names that are no longer seen
		clear(logged)
	}
	for id, why := range action.Blocked {
		if logged[id] != why {
			logged[id] = why
			n.logger.Warn("node cannot join", "peer", id, "reason", why)
		}
	}
	if action.Change == membership.Keep {
		return
	}
	switch err := n.changeMembers(ctx, action); {
	case errors.Is(err, fsm.ErrNotLeader):
		return // another leader makes the change
	case err != nil:
		n.logger.Warn("membership not changed", "change", action.Change, "peer", action.Server.ID, "error", err)
		return
	}
	n.logger.Info("membership changed", "change", action.Change, "peer", action.Server.ID, "address", action.Server.Address)
}

// observeMembers collects the input for [membership.Step].
func (n *Node) observeMembers(ctx context.Context, seen *memberTimers) (membership.Input, error) {
	servers, err := n.servers()
	if err != nil {
		return membership.Input{}, err
	}
	in := membership.Input{
		Stuck:      map[raft.ServerID]bool{},
		Registered: map[raft.ServerID]string{}, Sites: map[raft.ServerID]string{}, Votes: map[raft.ServerID]fsm.Vote{},
		Leader: raft.ServerID(n.cfg.ID), Servers: servers,
	}
	itself := map[raft.ServerID]bool{}
	n.View(func(s *fsm.State) {
		in.Format = int(s.Format())
		rules := s.Autopilot().Over(n.cfg.autopilot()) //mutant:autopilot-of-one-file
		in.VoterLimit, in.ReplaceAfter, in.RemoveAfter = *rules.Voters, *rules.ReplaceVoterAfter, *rules.RemoveNodeAfter
		for node := range s.Nodes() {
			id := raft.ServerID(node.ID)
			in.Registered[id], itself[id] = node.Directory.ID, node.LeaseSpan > 0 // only the node itself registers a span
			in.Sites[id], in.Votes[id] = node.Site, node.Vote
		}
		for svc := range s.Services() {
			if svc.Stuck {
				in.Stuck[raft.ServerID(svc.Node)] = true
			}
		}
	})
	present, now := n.reachableNodes(), time.Now()
	var unheard, silent []raft.ServerID
	for _, server := range servers {
		if slices.ContainsFunc(present, func(p identity.Peer) bool { return p.ID == string(server.ID) }) {
			continue
		}
		silent = append(silent, server.ID)
		if !itself[server.ID] { //mutant:peer-forgotten
			unheard = append(unheard, server.ID)
		}
	}
	in.Peers, in.CaughtUpFor = present, seen.caughtUp.Observe(now, n.caughtUpNonvoters(ctx, servers))
	in.UnreachableUnregistered, in.Unreachable = seen.unregistered.Observe(now, unheard), seen.unreachable.Observe(now, silent) //mutant:dead-voter-keeps-its-vote
	return in, nil
}

// memberTimers is what a leader remembers about other nodes during its term. The zero value
// is ready to use.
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

func (n *Node) changeMembers(ctx context.Context, action membership.Action) error {
	server := action.Server
	switch action.Change {
	case membership.Remove:
		_, err := await(ctx, n, func(timeout time.Duration) raft.IndexFuture { return n.raft.RemoveServer(server.ID, 0, timeout) })
		return err
	case membership.Demote:
		if string(server.ID) == n.cfg.ID {
			return n.transferLeadership(ctx, nil)
		}
		_, err := await(ctx, n, func(timeout time.Duration) raft.IndexFuture { return n.raft.DemoteVoter(server.ID, 0, timeout) })
		return err
	case membership.Forget:
		return n.removeUnregistered(ctx, server.ID)
	case membership.Retire:
		lead, err := n.leading()
		if err != nil {
			return err
		}
		return n.removeNode(ctx, lead, nodeRemoval{RemoveNode: fsm.RemoveNode{ID: string(server.ID), Directory: n.registeredDirectories()[server.ID]}})
	case membership.RegisterDirectory:
		return n.registerDirectory(ctx, string(server.ID))
	case membership.Add:
		if err := n.registerDirectory(ctx, string(server.ID)); err != nil { //mutant:added-before-registered
			return err
		}
	case membership.Keep, membership.Promote:
	}
	add := n.raft.AddNonvoter
	if action.Change == membership.Promote {
		add = n.raft.AddVoter
	}
	_, err := await(ctx, n, func(timeout time.Duration) raft.IndexFuture { return add(server.ID, server.Address, 0, timeout) })
	return err
}

// removeUnregistered removes a server that has never registered itself. It deletes the registration
// first. If the removal then fails, the server still counts as never heard, and the
// leader tries again.
func (n *Node) removeUnregistered(ctx context.Context, id raft.ServerID) error {
	node, registered := n.registration(string(id))
	if registered {
		if err := n.propose(ctx, fsm.RemoveNode{ID: node.ID, Directory: node.Directory.ID}); err != nil {
			return err
		}
	}
	_, err := await(ctx, n, func(timeout time.Duration) raft.IndexFuture { return n.raft.RemoveServer(id, 0, timeout) })
	return err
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
	if !registered {
		hint, _ := n.peers.Peer(id)
		node = fsm.Node{
			ID: id, Raft: reported.Meta.Raft, API: identity.APIURL(reported.Meta.API), Gossip: hint.Addr,
			Release: reported.Meta.Version, Format: uint8(max(0, min(reported.Meta.Format, math.MaxUint8))), //nolint:gosec // it fits
		}
	}
	node.Directory = fsm.Directory{ID: reported.Meta.Directory}
	return n.propose(ctx, fsm.RegisterNode{Node: node, Replaces: lost, Adds: !registered})
}
