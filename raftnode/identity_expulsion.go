package raftnode

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/roster"
)

// expelledAfter is how long the other nodes must refuse this one before it stops. It is
// longer than the interval between two questions to a peer. So a single answer from an
// outgoing leader or a lagging node cannot stop this one.
const expelledAfter = 2 * roster.ProbeInterval

// errExpelled is the reason to stop when the other nodes refuse this one for good.
var errExpelled = errors.New("the other nodes refuse this one")

// identityRequest asks another node for its identity, and names the data directory of the
// node that asks.
type identityRequest struct {
	Directory string `cbor:"1,keyasint,omitempty"`
	Start     uint64 `cbor:"2,keyasint,omitempty"`
	Nonce     string `cbor:"3,keyasint,omitempty"`
}

func (q identityRequest) directory() fsm.Directory {
	return fsm.Directory{ID: q.Directory, Start: q.Start, Nonce: q.Nonce}
}

// handleIdentity answers the identity question of another node.
func (n *Node) handleIdentity(from string, q identityRequest) roster.Response {
	_, err := n.leading()
	return roster.Response{Identity: n.ownIdentity(), Rejection: n.rejectionOf(from, q.directory()), IsLeader: err == nil}
}

// rejectionOf returns why this node rejects Raft messages from another node. It is empty if
// this node accepts them, or does not know any members yet.
func (n *Node) rejectionOf(node string, directory fsm.Directory) string {
	servers, err := n.servers()
	if err != nil || len(servers) == 0 || node == n.cfg.ID {
		return ""
	}
	known := n.cfg.directories.Registered(node)
	if !known.Left() && !hasServer(servers, node) {
		return fmt.Sprintf("node %q is not a member of deployment %q: it was removed, or has not joined yet", node, n.cfg.Deployment)
	}
	if err := n.cfg.directories.Check(node, directory); err != nil {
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

// updateExpulsion reports whether the other nodes have refused this one for so long that it must
// stop. The leader must refuse it, or a majority of the other voters that it knows; one
// other node is not enough. A node without a log knows no voters, and waits, unless its
// release is too old to join.
//
// Only answers from after the waiting time count. If this process was suspended in
// between, its older answers may be out of date.
func (n *Node) updateExpulsion(servers []raft.Server, now time.Time) (stop bool) {
	why := n.expulsionReason(servers, time.Time{})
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
		if n.expulsionReason(servers, e.since.Add(roster.ProbeInterval)) == nil { //mutant:refusal-of-a-moment-ago-told
			return false // the others may have accepted this node since
		}
		n.logger.Error("the other nodes refuse this one", "stops_in", expelledAfter-roster.ProbeInterval, "error", why)
	}
	e.why = why
	return n.expulsionReason(servers, e.since.Add(expelledAfter)) != nil //mutant:expelled-at-once,expelled-by-what-was-heard-before
}

// isPlausibleLeader reports whether a node can be the leader, as it says. If this node follows
// another one, it is not: its answer is then old or false. Neither is a node without a vote.
func (n *Node) isPlausibleLeader(s raft.Server) bool {
	leader, known := n.leaderID()
	return !known && s.Suffrage == raft.Voter || leader == string(s.ID) //mutant:one-liar-ends-all,spare-poses-as-the-leader
}

// expulsionReason returns why the leader, or a majority of the other voters, refuses this node,
// or why this release is too old for them. It considers only answers from after then.
func (n *Node) expulsionReason(servers []raft.Server, since time.Time) error {
	if err := n.checkOwnRelease(servers, since); err != nil {
		return err
	}
	return n.rejectedByPeers(servers, since)
}

func (n *Node) rejectedByPeers(servers []raft.Server, then time.Time) error {
	var voters, refusing int
	var led bool
	reasons := map[string][]string{} // the nodes that give each reason
	for _, s := range servers {
		id := string(s.ID)
		if id == n.cfg.ID {
			continue
		}
		verdict := n.roster.ResponseSince(id, then)
		if s.Suffrage == raft.Voter {
			voters++
			if verdict.Rejection != "" {
				refusing++
			}
		}
		if verdict.Rejection != "" {
			led = led || verdict.IsLeader && n.isPlausibleLeader(s)
			reasons[verdict.Rejection] = append(reasons[verdict.Rejection], id)
		}
	}
	if !led && (refusing == 0 || 2*refusing <= voters) { //mutant:one-refusal-expels
		return nil
	}
	return fmt.Errorf("%w: %s: if node %q is to take part, stop it, empty its data directory and start it again: the leader takes it in as a new one; otherwise leave it stopped",
		errExpelled, formatRejections(reasons), n.cfg.ID)
}

// formatRejections returns the reasons, each with the nodes that give it.
func formatRejections(reasons map[string][]string) string {
	var all []string
	for reason, nodes := range reasons {
		slices.Sort(nodes)
		all = append(all, fmt.Sprintf("%s (says %s)", reason, strings.Join(nodes, ", ")))
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}
