package raftnode

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
	"github.com/lockstep-storage/lockstep/raftnode/internal/roster"
)

const (
	// probeTick is how often a node checks which probes are due. A probe asks another node for
	// its identity; see package roster.
	probeTick = 250 * time.Millisecond
	// nonMembersPerRound limits how many nodes outside the Raft configuration are asked
	// per round, because anyone with the gossip key can invent names.
	nonMembersPerRound = 8
)

// probePeers probes the other nodes until ctx ends. It allows Raft to run once the probes show
// no recovery without this node. If this node must stop for good, it calls expelled and returns.
func (n *Node) probePeers(ctx context.Context, expelled func()) {
	tick := time.NewTicker(max(n.cfg.Interval, probeTick))
	defer tick.Stop()
	save, stop := n.startSaver()
	defer stop()
	for {
		servers := n.probeDuePeers(ctx)
		if err := n.checkOutdatedMajority(servers); err != nil {
			n.expelled.set(err)
			expelled()
			return
		}
		save()

		// Raft may run if no peer reports a later incarnation, and none is left to wait for.
		laterPeer := n.peerOfLaterIncarnation(servers)
		if laterPeer == "" && (n.allProbesConclusive(servers) || n.uptime() >= startupProbeTimeout) {
			n.allowRaft()
		}

		// A starting node does not stop at once for such a peer. An established leader that
		// contradicts the peer may still be elected again.
		waitedEnough := n.isRaftAllowed() || n.uptime() >= expelledAfter
		rejected := n.updateExpulsion(servers, time.Now())
		if rejected || (laterPeer != "" && waitedEnough) {
			n.recordLeftBehind(laterPeer)
			expelled()
			return
		}
		if !receive(ctx, tick.C) {
			return
		}
	}
}

// startSaver starts a goroutine that saves the roster and the commit index after each call of
// save, so that a slow disk delays no probe. stop waits for the last save.
func (n *Node) startSaver() (save, stop func()) {
	due := make(chan struct{}, 1)
	var saving sync.WaitGroup
	saving.Go(func() {
		for range due {
			n.roster.Save()
			n.saveCommitted()
		}
	})
	return func() { notify(due) }, func() {
		close(due)
		saving.Wait()
	}
}

// probeDuePeers probes all members that are due, and a limited number of non-members. It returns
// the Raft configuration that it used.
func (n *Node) probeDuePeers(ctx context.Context) []raft.Server {
	servers, err := n.servers()
	if err != nil {
		return nil
	}
	members, nonMembers := n.probeTargets(servers)
	n.roster.Retain(members, nonMembers)
	now := time.Now()
	n.roster.SortByLastProbe(nonMembers)

	// Without a leader, operators must see at once which voters are lost. So reachable members
	// are then probed in every round.
	_, hasLeader := n.leaderID()
	members = slices.DeleteFunc(members, func(p identity.Peer) bool {
		reachable, _, _ := n.roster.Reachability(p.ID)
		due := n.roster.ProbeDue(p, now) || (!hasLeader && reachable)
		return !due
	})
	nonMembers = slices.DeleteFunc(nonMembers, func(p identity.Peer) bool { return !n.roster.ProbeDue(p, now) })
	nonMembers = nonMembers[:min(len(nonMembers), nonMembersPerRound)]

	var wg sync.WaitGroup
	for _, p := range slices.Concat(members, nonMembers) {
		wg.Go(func() { n.probeAndRecord(ctx, p) })
	}
	wg.Wait()
	return servers
}

// probeTargets returns the other nodes in the Raft configuration, and the live nodes outside it
// that gossip reports. It includes the latter only if this node needs them: a leader may
// add them, and a node without a log may start a deployment with them.
func (n *Node) probeTargets(servers []raft.Server) (peers, nonMembers []identity.Peer) {
	isPeer := map[string]bool{n.cfg.ID: true}
	for _, server := range servers {
		if id := string(server.ID); id != n.cfg.ID {
			hint, _ := n.peers.Peer(id)
			hint.ID = id
			isPeer[id] = true
			peers = append(peers, hint)
		}
	}
	if n.raft.State() != raft.Leader && n.raft.LastIndex() > 0 {
		return peers, nil
	}
	for _, p := range n.peers.Peers() {
		if p.Alive && !isPeer[p.ID] {
			nonMembers = append(nonMembers, p)
		}
	}
	return peers, nonMembers
}

// reachableNodes returns this node and the nodes whose last probe succeeded. Their metadata comes
// from their own responses, not from gossip.
func (n *Node) reachableNodes() []identity.Peer {
	self := n.ownIdentity()
	return append(n.roster.ReachablePeers(), identity.Peer{ID: self.Node, Meta: self.Meta, Alive: true}) //mutant:gossip-changes-members
}

// bootstrapPeers returns the nodes that matter for the start of a deployment. It includes nodes
// that have state according to gossip alone, because waiting is always safe.
func (n *Node) bootstrapPeers() []identity.Peer {
	all := n.reachableNodes()
	for _, p := range n.peers.Peers() {
		if p.Meta.HasState && !slices.ContainsFunc(all, func(q identity.Peer) bool { return q.ID == p.ID }) {
			all = append(all, p)
		}
	}
	return all
}

// probeNow probes a node, even if its last probe is recent.
func (n *Node) probeNow(ctx context.Context, id string) {
	hint, _ := n.peers.Peer(id)
	hint.ID = id
	n.probeAndRecord(ctx, hint)
}

// probeAndRecord probes a node and records the result in the roster.
func (n *Node) probeAndRecord(ctx context.Context, hint identity.Peer) {
	probed := n.probe(ctx, hint)
	if ctx.Err() != nil {
		return
	}
	alreadyLogged := n.roster.IsOutdated(hint.ID)
	n.roster.Record(hint, probed, time.Now())
	if !alreadyLogged && n.roster.IsOutdated(hint.ID) {
		n.logger.Error("refused a peer", "peer", hint.ID, "error", identity.ErrOutdated)
	}
}

// probe asks a node for its identity at every address that it may have: from gossip, from its
// last verified identity and from its registration. A response with the registered data directory
// identifies the node. Other responses under the same name then do not matter.
func (n *Node) probe(ctx context.Context, hint identity.Peer) roster.ProbeResult {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.rpcTimeout())
	defer cancel()
	addresses := n.apiAddresses(hint)
	request, err := encodeIdentityRequest(n.cfg.Directory)
	if err != nil {
		return roster.EvaluateProbe(fsm.Directory{}, nil, []error{fmt.Errorf("encode %s: %w", methodWho, err)})
	}

	responses := make([]roster.Response, len(addresses))
	errs := make([]error, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() {
			raw, err := n.asker.Ask(ctx, hint.ID, address, methodWho, request)
			if err == nil {
				responses[i], err = roster.DecodeResponse(raw, hint.ID, n.cfg.Deployment)
			} else if isUnknownQuestion(err) && n.wasOutdated(hint.ID) {
				err = identity.ErrOutdated
			}
			if err != nil {
				errs[i] = fmt.Errorf("ask node %s at %s who it is: %w", hint.ID, address, err)
			}
		})
	}
	wg.Wait()

	// An earlier probe may have verified a later start than the registered one.
	known := n.cfg.directories.Registered(hint.ID)
	if earlier, ok := n.roster.Verified(hint.ID); ok && known.ID != "" && earlier.Directory().Follows(known) {
		known = earlier.Directory()
	}
	return roster.EvaluateProbe(known, responses, errs)
}

// apiAddresses returns the addresses at which a node's API may be.
func (n *Node) apiAddresses(hint identity.Peer) (addresses []string) {
	proof, _ := n.roster.Verified(hint.ID)
	for _, address := range []string{hint.Meta.API, proof.Meta.API, n.registeredAPI(hint.ID)} {
		if address != "" && !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// registeredAPI returns the host:port that a node has registered for its API.
func (n *Node) registeredAPI(id string) (address string) {
	if n.wasOutdated(id) { // such a node is probed before Raft runs, so the log may not be applied yet
		return identity.APIAddress(n.cfg.directories.Registration(id).API)
	}
	node, _ := n.registration(id)
	return identity.APIAddress(node.API)
}

// ownIdentity returns this node's identity.
func (n *Node) ownIdentity() roster.Identity {
	meta := n.cfg.Meta
	meta.HasState = meta.HasState || n.raft.LastIndex() > 0
	meta.Directory = n.cfg.Directory.ID
	meta.Incarnation = n.incarnation()
	i := roster.Identity{
		Node:        n.cfg.ID,
		Meta:        meta,
		Start:       n.cfg.Directory.Start,
		Nonce:       n.cfg.Directory.Nonce,
		Log:         n.logEnd(),
		Established: n.uptime() >= probationPeriod,
	}

	i.Leader, _ = n.leaderID()
	if own := n.diskSpace(); own.isLow() {
		i.LowSpace = own.String()
	}

	i.FinalizedFormat = n.finalizedFormat()
	i.SlowSync = n.cfg.watch.Status().SlowSync
	if lead, err := n.leading(); err == nil {
		i.FinalizesIn = lead.finalizesIn()
	}
	return i
}

// logEnd returns the end of this node's log.
func (n *Node) logEnd() LogEnd {
	stats := n.raft.Stats() // only there does Raft tell the term of its last entry
	term, _ := strconv.ParseUint(stats["last_log_term"], 10, 64)
	index, _ := strconv.ParseUint(stats["last_log_index"], 10, 64)
	return LogEnd{Term: term, Index: index}
}

// probeVoters probes all voters but this node and except.
func (n *Node) probeVoters(ctx context.Context, servers []raft.Server, except string) {
	n.probeAll(ctx, slices.DeleteFunc(slices.Clone(servers), func(s raft.Server) bool {
		return s.Suffrage != raft.Voter || string(s.ID) == except
	}))
}

// probeAll probes all servers but this node.
func (n *Node) probeAll(ctx context.Context, servers []raft.Server) {
	var wg sync.WaitGroup
	for _, server := range servers {
		if id := string(server.ID); id != n.cfg.ID {
			wg.Go(func() { n.probeNow(ctx, id) })
		}
	}
	wg.Wait()
}
