package raftnode

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
	"github.com/lockstep-storage/lockstep/raftnode/internal/roster"
)

const (
	// probeTick is how often a node checks which other nodes it must ask for their
	// identity.
	probeTick = 250 * time.Millisecond
	// nonMembersPerRound limits how many nodes outside the Raft configuration are asked
	// per round, because anyone with the gossip key can invent names.
	nonMembersPerRound = 8
)

// probePeers keeps asking the other nodes for their identity until ctx ends. It calls expelled
// and returns once they refuse this node for good.
func (n *Node) probePeers(ctx context.Context, expelled func()) {
	tick := time.NewTicker(max(n.cfg.Interval, probeTick))
	defer tick.Stop()
	save, stop := n.startSaver()
	defer stop()
	for {
		servers := n.probeDuePeers(ctx)
		if n.outnumberedByFirstRelease(servers) {
			expelled()
			return
		}
		save()
		later := n.peerOfLaterIncarnation(servers)
		if later == "" && (n.allProbesConclusive(servers) || n.uptime() >= startupProbeTimeout) {
			n.allowRaft()
		}
		// Until then, an old leader that contradicts the later peer may be elected again.
		decided := n.isRaftAllowed() || n.uptime() >= expelledAfter
		if n.updateExpulsion(servers, time.Now()) || later != "" && decided {
			n.recordLeftBehind(later)
			expelled()
			return
		}
		if !receive(ctx, tick.C) {
			return
		}
	}
}

// startSaver returns a function that has the roster and the commit index saved in the background, so
// that a slow disk holds up no question. stop waits for the last save.
func (n *Node) startSaver() (save, stop func()) {
	due := make(chan struct{}, 1)
	var saving sync.WaitGroup
	saving.Go(func() {
		for range due {
			n.roster.Save()
			n.saveCommitted()
		}
	})
	return func() { notify(due) }, func() { close(due); saving.Wait() }
}

// probeDuePeers asks all peers that are due and a limited number of other nodes. It returns the
// Raft configuration that it used.
func (n *Node) probeDuePeers(ctx context.Context) []raft.Server {
	servers, err := n.servers()
	if err != nil {
		return nil
	}
	peers, strangers := n.probeTargets(servers)
	n.roster.Retain(peers, strangers)
	now := time.Now()
	n.roster.SortByLastProbe(strangers)
	notDue := func(p identity.Peer) bool { return !n.roster.ProbeDue(p, now) }
	_, led := n.leaderID()
	peers, strangers = slices.DeleteFunc(peers, func(p identity.Peer) bool {
		alive, _, _ := n.roster.Reachability(p.ID)
		return notDue(p) && (led || !alive) // without a leader, operators must see at once which voters are lost
	}), slices.DeleteFunc(strangers, notDue)
	var wg sync.WaitGroup
	for _, p := range slices.Concat(peers, strangers[:min(len(strangers), nonMembersPerRound)]) {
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

// reachableNodes returns this node and the nodes that answered the last question, each with its
// own answer.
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

// probeNow asks a node at once, even if its last answer is recent.
func (n *Node) probeNow(ctx context.Context, id string) {
	hint, _ := n.peers.Peer(id)
	hint.ID = id
	n.probeAndRecord(ctx, hint)
}

// probeAndRecord asks a node for its identity and records the result.
func (n *Node) probeAndRecord(ctx context.Context, hint identity.Peer) {
	m := n.probe(ctx, hint)
	if ctx.Err() != nil {
		return
	}
	knew := n.roster.RunsFirstRelease(hint.ID)
	n.roster.Record(hint, m, time.Now())
	if !knew && n.roster.RunsFirstRelease(hint.ID) {
		n.logger.Error("refused a peer", "peer", hint.ID, "error", identity.ErrFirstRelease)
	}
}

// probe asks a node for its identity at every address that it may have: from
// gossip, from its last proof and from its registration. An answer with the known data
// directory identifies the node. Other answers under the same name then do not matter.
func (n *Node) probe(ctx context.Context, hint identity.Peer) roster.ProbeResult {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.rpcTimeout())
	defer cancel()
	addresses := n.apiAddresses(hint)
	answers := make([]roster.Response, len(addresses))
	is := n.cfg.Directory
	question, err := cbor.Marshal(identityRequest{Directory: is.ID, Start: is.Start, Nonce: is.Nonce})
	if err != nil {
		return roster.EvaluateProbe(fsm.Directory{}, nil, []error{fmt.Errorf("encode %s: %w", methodWho, err)})
	}
	errs := make([]error, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() {
			raw, err := requestIdentity(ctx, n.asker, hint.ID, address, question)
			if err == nil {
				answers[i], err = roster.DecodeResponse(raw, hint.ID, n.cfg.Deployment)
			}
			if err != nil {
				errs[i] = fmt.Errorf("ask node %s at %s who it is: %w", hint.ID, address, err)
			}
		})
	}
	wg.Wait()
	known := n.cfg.directories.Registered(hint.ID)
	if before, ok := n.roster.Verified(hint.ID); ok && known.ID != "" && before.Directory().Follows(known) {
		known = before.Directory()
	}
	return roster.EvaluateProbe(known, answers, errs)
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
	if n.mayRunFirstRelease(id) { // gossip has no address of such a node, and the log may not be applied yet
		return identity.APIAddress(n.cfg.directories.Registration(id).API)
	}
	node, _ := n.registration(id)
	return identity.APIAddress(node.API)
}

// ownIdentity returns this node's identity.
func (n *Node) ownIdentity() roster.Identity {
	meta := n.cfg.Meta
	meta.HasState = meta.HasState || n.raft.LastIndex() > 0
	meta.Directory, meta.Incarnation = n.cfg.Directory.ID, n.incarnation()
	i := roster.Identity{Node: n.cfg.ID, Meta: meta, Start: n.cfg.Directory.Start, Nonce: n.cfg.Directory.Nonce, Log: n.logEnd(), Established: n.uptime() >= probationPeriod, AcceptsBatches: true}
	i.Leader, _ = n.leaderID()
	if own := n.diskSpace(); own.isLow() {
		i.LowSpace = own.String()
	}
	i.FinalizedFormat, i.SlowSync = n.finalizedFormat(), n.cfg.watch.Status().SlowSync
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

// probeVoters asks all voters but this node and the one to leave out who they are.
func (n *Node) probeVoters(ctx context.Context, servers []raft.Server, except string) {
	n.probeAll(ctx, slices.DeleteFunc(slices.Clone(servers), func(s raft.Server) bool {
		return s.Suffrage != raft.Voter || string(s.ID) == except
	}))
}

// probeAll asks all servers but this node who they are.
func (n *Node) probeAll(ctx context.Context, servers []raft.Server) {
	var wg sync.WaitGroup
	for _, server := range servers {
		if id := string(server.ID); id != n.cfg.ID {
			wg.Go(func() { n.probeNow(ctx, id) })
		}
	}
	wg.Wait()
}
