package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
	"github.com/lockstep-storage/lockstep/raftnode/internal/roster"
)

const (
	// meetEvery is how often a node checks which other nodes it must ask for their
	// identity.
	meetEvery = 250 * time.Millisecond
	// meetTimeout is the time limit for one question.
	meetTimeout = time.Second
	// strangersPerRound limits how many nodes outside the Raft configuration are asked
	// per round, because anyone with the gossip key can invent names.
	strangersPerRound = 8
)

// meet keeps asking the other nodes for their identity until ctx ends. It calls expelled
// and returns once they refuse this node for good.
func (n *Node) meet(ctx context.Context, expelled func()) {
	tick := time.NewTicker(max(n.cfg.Interval, meetEvery))
	defer tick.Stop()
	for {
		servers := n.meetDue(ctx)
		if n.outnumbered(servers) {
			expelled()
			return
		}
		n.roster.Save()
		n.saveCommitted(time.Now())
		later := n.leftBehind(servers)
		if later == "" && (n.settled(servers) || n.running() >= hearFor) {
			n.heard()
		}
		// Until then, an old leader that contradicts the later peer may be elected again.
		decided := n.takesPart() || n.running() >= expelledAfter
		if n.judge(servers, time.Now()) || later != "" && decided {
			n.blame(later)
			expelled()
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// meetDue asks all peers that are due and a limited number of other nodes. It returns the
// Raft configuration that it used.
func (n *Node) meetDue(ctx context.Context) []raft.Server {
	servers, err := n.servers()
	if err != nil {
		return nil
	}
	peers, strangers := n.others(servers)
	n.roster.Keep(peers, strangers)
	now := time.Now()
	n.roster.OldestFirst(strangers)
	notDue := func(p identity.Peer) bool { return !n.roster.Due(p, now) }
	_, led := n.leaderID()
	peers, strangers = slices.DeleteFunc(peers, func(p identity.Peer) bool {
		alive, _, _ := n.roster.Reached(p.ID)
		return notDue(p) && (led || !alive) // without a leader, operators must see at once which voters are lost
	}), slices.DeleteFunc(strangers, notDue)
	var wg sync.WaitGroup
	for _, p := range slices.Concat(peers, strangers[:min(len(strangers), strangersPerRound)]) {
		wg.Go(func() { n.meetOne(ctx, p) })
	}
	wg.Wait()
	return servers
}

// others returns the other nodes in the Raft configuration, and the live nodes outside it
// that gossip reports. It includes the latter only if this node needs them: a leader may
// add them, and a node without a log may start a deployment with them.
func (n *Node) others(servers []raft.Server) (peers, strangers []identity.Peer) {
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
			strangers = append(strangers, p)
		}
	}
	return peers, strangers
}

// present returns this node and the nodes that answered the last question, each with its
// own answer.
func (n *Node) present() []identity.Peer {
	self := n.introduce()
	return append(n.roster.Answering(), identity.Peer{ID: self.Node, Meta: self.Meta, Alive: true}) //mutant:gossip-changes-members
}

// founders returns the nodes that matter for the start of a deployment. It includes nodes
// that have state according to gossip alone, because waiting is always safe.
func (n *Node) founders() []identity.Peer {
	all := n.present()
	for _, p := range n.peers.Peers() {
		if p.Meta.HasState && !slices.ContainsFunc(all, func(q identity.Peer) bool { return q.ID == p.ID }) {
			all = append(all, p)
		}
	}
	return all
}

// meetNow asks a node at once, even if its last answer is recent.
func (n *Node) meetNow(ctx context.Context, id string) {
	hint, _ := n.peers.Peer(id)
	hint.ID = id
	n.meetOne(ctx, hint)
}

// meetOne asks a node for its identity and records the result.
func (n *Node) meetOne(ctx context.Context, hint identity.Peer) {
	m := n.introducedBy(ctx, hint)
	if ctx.Err() != nil {
		return
	}
	knew := n.roster.FirstRelease(hint.ID)
	n.roster.Note(hint, m, time.Now())
	if !knew && n.roster.FirstRelease(hint.ID) {
		n.logger.Error("refused a peer", "peer", hint.ID, "error", identity.ErrFirstRelease)
	}
}

// introducedBy asks a node for its identity at every address that it may have: from
// gossip, from its last proof and from its registration. An answer with the known data
// directory identifies the node. Other answers under the same name then do not matter.
func (n *Node) introducedBy(ctx context.Context, hint identity.Peer) roster.Meeting {
	ctx, cancel := context.WithTimeout(ctx, meetTimeout)
	defer cancel()
	addresses := n.apiAddresses(hint)
	answers := make([]roster.Answer, len(addresses))
	is := n.cfg.Directory
	question, err := cbor.Marshal(whoQuestion{Directory: is.ID, Start: is.Start, Nonce: is.Nonce})
	if err != nil {
		return roster.Hear(fsm.Directory{}, nil, []error{fmt.Errorf("encode %s: %w", methodWho, err)})
	}
	errs := make([]error, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() {
			raw, err := askWho(ctx, n.asker, hint.ID, address, question)
			if err == nil {
				answers[i], err = roster.Read(raw, hint.ID, n.cfg.Deployment)
			}
			if err != nil {
				errs[i] = fmt.Errorf("ask node %s at %s who it is: %w", hint.ID, address, err)
			}
		})
	}
	wg.Wait()
	known := n.cfg.known.Of(hint.ID)
	if before, ok := n.roster.Proven(hint.ID); ok && known.ID != "" && before.Directory().Follows(known) {
		known = before.Directory()
	}
	return roster.Hear(known, answers, errs)
}

// apiAddresses returns the addresses at which a node's API may be.
func (n *Node) apiAddresses(hint identity.Peer) (addresses []string) {
	proof, _ := n.roster.Proven(hint.ID)
	for _, address := range []string{hint.Meta.API, proof.Meta.API, n.registeredAPI(hint.ID)} {
		if address != "" && !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// registeredAPI returns the host:port that a node has registered for its API.
func (n *Node) registeredAPI(id string) (address string) {
	if n.mayRunFirst(id) { // gossip has no address of such a node, and the log may not be applied yet
		return identity.APIAddress(n.cfg.known.Registration(id).API)
	}
	n.View(func(s *fsm.State) {
		node, _ := s.Node(id)
		address = identity.APIAddress(node.API)
	})
	return address
}

// introduce returns this node's identity.
func (n *Node) introduce() roster.Introduction {
	meta := n.cfg.Meta
	meta.HasState = meta.HasState || n.raft.LastIndex() > 0
	meta.Directory, meta.Incarnation = n.cfg.Directory.ID, n.incarnation()
	i := roster.Introduction{Node: n.cfg.ID, Meta: meta, Start: n.cfg.Directory.Start, Nonce: n.cfg.Directory.Nonce, Log: n.logEnd(), Proven: n.running() >= onTrial, TakesMany: true}
	i.Follows, _ = n.leaderID()
	if own := n.space(); own.short() {
		i.Short = own.String()
	}
	i.Finalized = n.finalized()
	if lead, err := n.leading(); err == nil {
		i.Finalizes = lead.finalizesIn()
	}
	return i
}

// logEnd returns the end of this node's log.
func (n *Node) logEnd() LogEnd {
	is := n.raft.Stats() // only there does Raft tell the term of its last entry
	term, _ := strconv.ParseUint(is["last_log_term"], 10, 64)
	index, _ := strconv.ParseUint(is["last_log_index"], 10, 64)
	return LogEnd{Term: term, Index: index}
}

// expelledAfter is how long the other nodes must refuse this one before it stops. It is
// longer than the interval between two questions to a peer. So a single answer from an
// outgoing leader or a lagging node cannot stop this one.
const expelledAfter = 2 * roster.AskEvery

// errExpelled is the reason to stop when the other nodes refuse this one for good.
var errExpelled = errors.New("the other nodes refuse this one")

// whoQuestion asks another node for its identity, and names the data directory of the
// node that asks.
type whoQuestion struct {
	Directory string `cbor:"1,keyasint,omitempty"`
	Start     uint64 `cbor:"2,keyasint,omitempty"`
	Nonce     string `cbor:"3,keyasint,omitempty"`
}

func (q whoQuestion) directory() fsm.Directory {
	return fsm.Directory{ID: q.Directory, Start: q.Start, Nonce: q.Nonce}
}

// answerWho answers the identity question of another node.
func (n *Node) answerWho(from string, q whoQuestion) roster.Answer {
	_, err := n.leading()
	return roster.Answer{Introduction: n.introduce(), Refuses: n.refusal(from, q.directory()), Leads: err == nil}
}

// refusal returns why this node rejects Raft messages from another node. It is empty if
// this node accepts them, or does not know any members yet.
func (n *Node) refusal(node string, is fsm.Directory) string {
	servers, err := n.servers()
	if err != nil || len(servers) == 0 || node == n.cfg.ID {
		return ""
	}
	known := n.cfg.known.Of(node)
	if !known.Left() && !slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == node }) {
		return fmt.Sprintf("node %q is not a member of deployment %q: it was removed, or has not joined yet", node, n.cfg.Deployment)
	}
	if err := n.cfg.known.Check(node, is); err != nil {
		return err.Error()
	}
	return ""
}

// expulsion records since when and why the other nodes refuse this one.
type expulsion struct {
	mu    sync.Mutex
	since time.Time // zero while they accept it
	why   error
}

// Expelled returns why the other nodes refuse this one, or nil if they accept it. If they
// keep refusing, the node soon stops.
func (n *Node) Expelled() error {
	n.expelled.mu.Lock()
	defer n.expelled.mu.Unlock()
	return n.expelled.why
}

// judge reports whether the other nodes have refused this one for so long that it must
// stop. The leader must refuse it, or a majority of the other voters that it knows; one
// other node is not enough. A node without a log knows no voters, and waits, unless its
// release is too old to join.
//
// Only answers from after the waiting time count. If this process was suspended in
// between, its older answers may be out of date.
func (n *Node) judge(servers []raft.Server, now time.Time) (stop bool) {
	why := n.refusedBy(servers, time.Time{})
	e := &n.expelled
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case why == nil:
		if e.why != nil {
			n.logger.Info("accepted by the other nodes again")
		}
		e.since, e.why = time.Time{}, nil
		return false
	case e.since.IsZero():
		e.since = now
	}
	if e.why == nil {
		if n.refusedBy(servers, e.since.Add(roster.AskEvery)) == nil { //mutant:refusal-of-a-moment-ago-told
			return false // the others may have accepted this node since
		}
		n.logger.Error("the other nodes refuse this one", "stops_in", expelledAfter-roster.AskEvery, "error", why)
	}
	e.why = why
	return n.refusedBy(servers, e.since.Add(expelledAfter)) != nil //mutant:expelled-at-once,expelled-by-what-was-heard-before
}

// mayLead reports whether a node can be the leader, as it says. If this node follows
// another one, it is not: its answer is then old or false. Neither is a node without a vote.
func (n *Node) mayLead(s raft.Server) bool {
	leader, known := n.leaderID()
	return !known && s.Suffrage == raft.Voter || leader == string(s.ID) //mutant:one-liar-ends-all,spare-poses-as-the-leader
}

// refusedBy returns why the leader, or a majority of the other voters, refuses this node,
// or why this release is too old for them. It considers only answers from after then.
func (n *Node) refusedBy(servers []raft.Server, then time.Time) error {
	if err := n.outdatedFor(servers, then); err != nil {
		return err
	}
	return n.refusals(servers, then)
}

func (n *Node) refusals(servers []raft.Server, then time.Time) error {
	var voters, refusing int
	var led bool
	reasons := map[string][]string{} // the nodes that give each reason
	for _, s := range servers {
		id := string(s.ID)
		if id == n.cfg.ID {
			continue
		}
		verdict := n.roster.Verdict(id, then)
		if s.Suffrage == raft.Voter {
			voters++
			if verdict.Refuses != "" {
				refusing++
			}
		}
		if verdict.Refuses != "" {
			led = led || verdict.Leads && n.mayLead(s)
			reasons[verdict.Refuses] = append(reasons[verdict.Refuses], id)
		}
	}
	if !led && (refusing == 0 || 2*refusing <= voters) { //mutant:one-refusal-expels
		return nil
	}
	return fmt.Errorf("%w: %s: if node %q is to take part, stop it, empty its data directory and start it again: the leader takes it in as a new one; otherwise leave it stopped",
		errExpelled, attributed(reasons), n.cfg.ID)
}

// attributed returns the reasons, each with the nodes that give it.
func attributed(reasons map[string][]string) string {
	var all []string
	for reason, nodes := range reasons {
		slices.Sort(nodes)
		all = append(all, fmt.Sprintf("%s (says %s)", reason, strings.Join(nodes, ", ")))
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}
