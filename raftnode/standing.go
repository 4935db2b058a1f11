package raftnode

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
)

// authorizeProposal rejects a command from a node that is not a member, and one that this
// node may not propose. See [fsm.State.MayPropose].
func (n *Node) authorizeProposal(ctx context.Context, from string, cmd fsm.Command) error {
	if err := n.isMember(from); err != nil { //mutant:strangers-propose
		return err
	}
	var err error
	p := n.proposer(from)
	n.View(func(s *fsm.State) { err = cmp.Or(s.MayPropose(p, cmd), s.Screen(cmd)) })
	if err != nil { //mutant:refused-before-the-leader-knows
		// A leader that has not caught up may lack the records that the command refers to,
		// or the entry that finalized its format.
		if _, behind := n.leading(); behind != nil {
			return behind
		}
		// So may one that has been replaced and does not know it yet.
		if _, unproven := n.readIndex(ctx); unproven != nil { //mutant:replaced-leader-refuses
			return unproven
		}
	}
	return err
}

func (n *Node) proposer(node string) fsm.Proposer {
	_, behind := n.leading()
	return fsm.Proposer{Node: node, Leads: node == n.cfg.ID, Behind: behind != nil}
}

// SpeaksForUsers rejects what a node asks in the name of a user if an operator has taken its
// vote. The leader may ask everything. A recovery can make such a node the leader.
func (n *Node) SpeaksForUsers(from string) (err error) {
	leader, _ := n.leaderID()
	n.View(func(s *fsm.State) { err = s.SpeaksForUsers(fsm.Proposer{Node: from, Leads: from == leader}) })
	return err
}

// requireSelf rejects a request that a node makes on behalf of another.
func requireSelf(from, node string) error {
	if from == node {
		return nil
	}
	return &fsm.Refusal{
		Code: fsm.ErrInvalid, Field: "node", Value: node, Allowed: []string{from},
		Message: fmt.Sprintf("node %q may not speak for node %q", from, node),
	}
}

// MayAsk rejects questions from nodes that are not members, such as a removed node that
// still has its certificate. It accepts the current leader, which may have become a
// member while this node was away. A node without a log does not know the members. It
// answers every node of the deployment, because it has no state to protect.
func (n *Node) MayAsk(from string) error {
	if servers, err := n.servers(); err == nil && len(servers) == 0 {
		return nil
	}
	if leader, ok := n.leaderID(); ok && leader == from {
		return nil
	}
	return n.isMember(from)
}

// isMember rejects a node that is not in the latest Raft configuration. Its error allows
// a retry, because the leader removes a node that has lost its data directory and then
// adds it again.
func (n *Node) isMember(id string) error {
	servers, err := n.servers()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == id }) {
		return nil
	}
	return &fsm.Refusal{
		Code: fsm.ErrNoLeader, Field: "node", Value: id,
		Message: fmt.Sprintf("node %q is not a member of deployment %q", id, n.cfg.Deployment),
	}
}

const (
	// vouchTimeout is how long the voters have to answer whether a node is a voter.
	vouchTimeout = 500 * time.Millisecond
	// vouchedFor and deniedFor are how long this node relies on their answer. A confirmed
	// leader soon brings the log, which settles the question. A rejected node may try
	// again and again, so its answer is kept as well.
	vouchedFor = 30 * time.Second
	deniedFor  = 2 * time.Second
	// maxVouches limits how many answers this node remembers.
	maxVouches = 64
)

// electorate tells the guard of the transport what this node knows about the others.
type electorate struct{ *Node }

// Standing implements [raftshim.Electorate].
func (e electorate) Standing(ctx context.Context, node string) raftshim.Standing {
	return e.standing(ctx, node)
}

// CurrentTerm implements [raftshim.Electorate].
func (e electorate) CurrentTerm() uint64 { return e.raft.CurrentTerm() }

// Leads implements [raftshim.Electorate].
func (e electorate) Leads(node string) bool {
	leader, _ := e.leaderID()
	return leader == node
}

// MayLead implements [raftshim.Electorate]. Gossip must know the node, and most of the others
// must not deny that it is a voter. The first nodes of a deployment know no voters yet.
func (e electorate) MayLead(ctx context.Context, node string) bool {
	_, known := e.peers.Peer(node)
	return known && e.vouches.of("leader "+node, func() bool { return !e.disowned(ctx, node) })
}

// standing returns the role of a node. If this node does not know the other one as a
// voter, it asks the voters that it knows. Its own configuration may be out of date after
// an absence. Without the question, it could never accept the log from a leader that was
// added in the meantime.
func (n *Node) standing(ctx context.Context, node string) raftshim.Standing {
	servers, err := n.servers()
	if err != nil {
		return raftshim.Stranger
	}
	if len(servers) == 0 || n.joining() { //mutant:old-configuration-hears-no-leader
		return raftshim.Unknown
	}
	is := raftshim.Stranger
	if i := slices.IndexFunc(servers, func(s raft.Server) bool { return string(s.ID) == node }); i >= 0 {
		if is = raftshim.Nonvoter; servers[i].Suffrage == raft.Voter {
			return raftshim.Voter
		}
	}
	if n.raft.State() != raft.Leader && n.vouches.of(node, func() bool { return n.vouch(ctx, node, servers) }) {
		return raftshim.VouchedVoter
	}
	return is
}

// testimony is what a node says about another one, and how far it has applied the log.
type testimony struct {
	Yes   bool   `cbor:"1,keyasint,omitempty"`
	Index uint64 `cbor:"2,keyasint"`
}

// isVoter answers methodVoter.
func (n *Node) isVoter(node string) (testimony, error) {
	servers, err := n.servers()
	return testimony{
		Yes:   slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == node && s.Suffrage == raft.Voter }),
		Index: n.raft.AppliedIndex(),
	}, err
}

// vouch asks the known voters whether a node is a voter now.
func (n *Node) vouch(ctx context.Context, node string, servers []raft.Server) bool {
	return n.testified(ctx, node, servers, n.raft.AppliedIndex(), methodVoter, node)
}

// testified asks the known voters about another node. It believes the answer of the voter
// that has applied the most, if that voter has applied the log up to an index.
func (n *Node) testified(ctx context.Context, node string, servers []raft.Server, upTo uint64, method string, question any) bool {
	ctx, cancel := context.WithTimeout(ctx, vouchTimeout)
	defer cancel()
	answers := make([]testimony, len(servers))
	var wg sync.WaitGroup
	for i, server := range servers {
		if id := string(server.ID); server.Suffrage == raft.Voter && id != n.cfg.ID && id != node {
			wg.Go(func() {
				if a, err := ask[testimony](ctx, n, id, method, question); err == nil {
					answers[i] = a
				}
			})
		}
	}
	wg.Wait()
	newest := slices.MaxFunc(answers, func(a, b testimony) int { return cmp.Compare(a.Index, b.Index) })
	return newest.Yes && newest.Index >= upTo
}

// vouches caches the voters' answers about other nodes.
type vouches struct {
	mu   sync.Mutex
	said map[string]vouchsafed
}

type vouchsafed struct {
	voter bool
	until time.Time
}

// of returns the cached answer about a node, or calls ask if that has expired.
func (v *vouches) of(node string, ask func() bool) bool {
	v.mu.Lock()
	was, ok := v.said[node]
	v.mu.Unlock()
	if ok && time.Now().Before(was.until) {
		return was.voter
	}
	is := ask()
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.said == nil || len(v.said) >= maxVouches {
		v.said = map[string]vouchsafed{}
	}
	until := time.Now().Add(deniedFor)
	if is {
		until = time.Now().Add(vouchedFor)
	}
	v.said[node] = vouchsafed{is, until}
	return is
}

// peerQuestion asks whether the membership of a node with an empty log is committed.
type peerQuestion struct {
	Node      string `cbor:"1,keyasint"`
	Directory string `cbor:"2,keyasint,omitempty"` // the id of its data directory
}

// isPeer checks the leader that sends this node its first entries, and asks it whether
// this node's membership is committed.
//
// Raft sends entries as soon as the leader has added the node to its own log, and for a
// moment after it has removed the node. If that leader then loses its term, the node
// could have a log without being a member. No leader would add it again with that log. So
// until the leader confirms the membership, the node rejects the entries, and the leader
// retries.
func (n *Node) isPeer(ctx context.Context, leader string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if n.disowned(ctx, leader) {
		return fmt.Errorf("most other nodes say that node %q is not a voter: %w", leader, fsm.ErrNotLeader)
	}
	_, err := ask[struct{}](ctx, n, leader, methodPeer, peerQuestion{Node: n.cfg.ID, Directory: n.cfg.Directory.ID})
	return err
}

// disowned reports whether most of the other nodes that have a log deny that the leader
// is a voter. A node that was removed keeps its certificate. With a gossip key as well,
// it could otherwise start the empty log of a new node, and the deployment would then
// refuse that node.
func (n *Node) disowned(ctx context.Context, leader string) bool {
	ctx, cancel := context.WithTimeout(ctx, vouchTimeout)
	defer cancel()
	var confirm, deny atomic.Int32
	var wg sync.WaitGroup
	for _, p := range n.peers.Peers() {
		if !p.Alive || p.ID == leader || p.ID == n.cfg.ID {
			continue
		}
		wg.Go(func() {
			a, err := ask[testimony](ctx, n, p.ID, methodVoter, leader)
			switch {
			case err != nil || a.Index == 0: // it knows no voters
			case a.Yes:
				confirm.Add(1)
			default:
				deny.Add(1)
			}
		})
	}
	wg.Wait()
	return deny.Load() > confirm.Load() //mutant:new-node-believes-its-first-leader
}

// committedPeer returns an error unless the node's membership is committed. It reads the
// configuration in the current term, and then commits an entry in the same term. That
// entry also commits everything before it, including the configuration.
func (n *Node) committedPeer(ctx context.Context, q peerQuestion) error {
	term := n.raft.CurrentTerm()
	servers, err := n.servers()
	if err != nil {
		return err
	}
	var known fsm.Node
	n.View(func(s *fsm.State) { known, _ = s.Node(q.Node) })
	isPeer := slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == q.Node })
	if !isPeer || identity.OtherDirectory(known.Directory.ID, q.Directory) {
		return &fsm.Refusal{
			Code: fsm.ErrConflict, Field: "node", Value: q.Node,
			Message: fmt.Sprintf("node %q, with this data directory, is no peer of the deployment", q.Node),
		}
	}
	if n.startedWith(servers) {
		return nil
	}
	return n.commitsIn(ctx, term) //mutant:configuration-of-an-earlier-term
}

// startedWith reports whether the servers are those with which the deployment started.
// That first configuration needs no commit as a proof. A commit would need a majority,
// which cannot exist until these servers have a log.
func (n *Node) startedWith(servers []raft.Server) bool {
	first := n.firstServers()
	return len(first) > 0 && slices.Equal(first, servers)
}

// firstServers returns the servers with which the deployment started, or none if the log does
// not reach back so far.
func (n *Node) firstServers() []raft.Server {
	var first raft.Log
	if err := n.cfg.Storage.Logs.GetLog(1, &first); err != nil || first.Type != raft.LogConfiguration {
		return nil
	}
	return raft.DecodeConfiguration(first.Data).Servers
}
