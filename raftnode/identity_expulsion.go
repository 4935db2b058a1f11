package raftnode

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"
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

// encodeIdentityRequest returns the body of a probe from a node with the given data directory.
func encodeIdentityRequest(own fsm.Directory) ([]byte, error) {
	return cbor.Marshal(identityRequest{Directory: own.ID, Start: own.Start, Nonce: own.Nonce})
}

func (q identityRequest) directory() fsm.Directory {
	return fsm.Directory{ID: q.Directory, Start: q.Start, Nonce: q.Nonce}
}

// handleIdentity handles methodWho, which is another node's probe.
func (n *Node) handleIdentity(from string, q identityRequest) roster.Response {
	_, err := n.leading()
	return roster.Response{
		Identity:  n.ownIdentity(),
		Rejection: n.rejectionOf(from, q.directory()),
		IsLeader:  err == nil,
	}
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
		return fmt.Sprintf("node %q is not a member of deployment %q: it was removed, or has not joined yet",
			node, n.cfg.Deployment)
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

// set records a reason for which this node stops at once.
func (e *expulsion) set(why error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.why = why
}

// Expelled returns why the other nodes refuse this one, or nil if they accept it. If they
// keep refusing, the node soon stops.
func (n *Node) Expelled() error {
	n.expelled.mu.Lock()
	defer n.expelled.mu.Unlock()
	return n.expelled.why
}

// updateExpulsion records whether the other nodes reject this one, and reports whether they have
// done so for expelledAfter. The node must then stop. The leader must reject it, or a majority of
// the other voters that it knows; one other node is not enough. A node without a log knows no
// voters, and waits, unless its release is too old to join.
//
// Only responses from after the waiting time count. If this process was suspended in between,
// its older responses may be out of date.
func (n *Node) updateExpulsion(servers []raft.Server, now time.Time) (stop bool) {
	why := n.expulsionReason(servers, time.Time{})
	e := &n.expelled
	e.mu.Lock()
	defer e.mu.Unlock()
	if why == nil {
		if e.why != nil {
			n.logger.Info("accepted by the other nodes again")
		}
		e.since = time.Time{}
		e.why = nil
		return false
	}
	if e.since.IsZero() {
		e.since = now
	}

	// Report the rejection only after a later probe has confirmed it.
	if e.why == nil {
		if n.expulsionReason(servers, e.since.Add(roster.ProbeInterval)) == nil { //mutant:refusal-of-a-moment-ago-told
			return false // the others may have accepted this node since
		}
		n.logger.Error("the other nodes refuse this one", "stops_in", expelledAfter-roster.ProbeInterval, "error", why)
	}
	e.why = why
	return n.expulsionReason(servers, e.since.Add(expelledAfter)) != nil //mutant:expelled-at-once,expelled-by-what-was-heard-before
}

// isPlausibleLeader reports whether to believe a server that claims to be the leader. It must be
// the leader that this node knows. If this node knows none, it must be a voter.
func (n *Node) isPlausibleLeader(s raft.Server) bool {
	leader, known := n.leaderID()
	return (!known && s.Suffrage == raft.Voter) || leader == string(s.ID) //mutant:one-liar-ends-all,spare-poses-as-the-leader
}

// expulsionReason returns why this node must stop: its release is too old, or its peers reject
// it. It ignores responses from before since.
func (n *Node) expulsionReason(servers []raft.Server, since time.Time) error {
	if err := n.checkOwnRelease(servers, since); err != nil {
		return err
	}
	return n.rejectedByPeers(servers, since)
}

// rejectedByPeers returns an error if the leader rejects this node, or a majority of the other
// voters does. It ignores responses from before since.
func (n *Node) rejectedByPeers(servers []raft.Server, since time.Time) error {
	var voters, rejectingVoters int
	var leaderRejects bool
	reasons := map[string][]string{} // the nodes that give each reason

	for _, s := range servers {
		id := string(s.ID)
		if id == n.cfg.ID {
			continue
		}
		if s.Suffrage == raft.Voter {
			voters++
		}

		response := n.roster.ResponseSince(id, since)
		if response.Rejection == "" {
			continue
		}
		if s.Suffrage == raft.Voter {
			rejectingVoters++
		}
		if response.IsLeader && n.isPlausibleLeader(s) {
			leaderRejects = true
		}
		reasons[response.Rejection] = append(reasons[response.Rejection], id)
	}

	if !leaderRejects && (rejectingVoters == 0 || 2*rejectingVoters <= voters) { //mutant:one-refusal-expels
		return nil
	}
	return fmt.Errorf("%w: %s: if node %q is to take part, stop it, empty its data directory and start it again: "+
		"the leader takes it in as a new one; otherwise leave it stopped",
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
