package raftnode

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
	"github.com/lockstep-storage/lockstep/raftnode/internal/membership"
	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
)

// DiskStatus is the condition of the disk that holds the data directory.
type DiskStatus = disk.Status

// Status describes a node's view of the deployment and its disk.
type Status struct {
	Node         string
	Deployment   string
	Leader       string // empty if unknown
	Term         uint64
	AppliedIndex uint64
	CommitIndex  uint64
	LastContact  time.Time // when this node last heard from the leader; zero if never
	Disk         DiskStatus
	Tolerance    int                    // how many more voters may be lost; -1: too many are lost already
	NotStarted   string                 // why the deployment has not started; empty if this node has a log or joins a deployment
	AwaitedNodes int                    // how many more nodes with bootstrap_expect must start before the deployment does
	Refused      []raftshim.RefusedPeer // nodes whose Raft messages this node has rejected since it started
}

// Status returns this node's current status.
func (n *Node) Status() Status {
	leader, _ := n.leaderID()
	status := Status{
		Node:         n.cfg.ID,
		Deployment:   n.cfg.Deployment,
		Leader:       leader,
		Term:         n.raft.CurrentTerm(),
		AppliedIndex: n.replica.Index(),
		CommitIndex:  n.raft.CommitIndex(),
		LastContact:  n.LastContact(),
		Disk:         n.cfg.watch.Status(),
		Tolerance:    n.tolerance(),
	}

	if n.raft.LastIndex() == 0 {
		n.mu.Lock()
		status.NotStarted = n.notStarted
		status.AwaitedNodes = n.awaitedNodes
		n.mu.Unlock()
	}
	if n.cfg.wire != nil {
		status.Refused = n.cfg.wire.Guard.RefusedPeers()
	}
	return status
}

// LastContact returns when this node last heard from the leader, or zero if it never did.
func (n *Node) LastContact() time.Time {
	if n.raft.State() == raft.Leader {
		return time.Now()
	}
	return n.raft.LastContact()
}

// PeerStatus describes a member of the deployment, as this node sees it.
type PeerStatus struct {
	ID          string
	Raft        string    // address in the Raft configuration
	Dialled     string    // address at which this node's Raft dials the peer
	Failure     string    // why the peer is unreachable or has a problem; otherwise empty
	LastContact time.Time // when the peer last answered this node; zero if never
	API         string
	Gossip      string
	Site        string
	Voter       bool
	NoVote      string // why it does not vote; empty for a voter
	Leader      bool
	Alive       bool
	End         LogEnd // of its log
	Release     string
	Format      int
	SlowSync    time.Duration // how long a sync of its disk takes; 0 unless that is slow

	Incompatible bool // its release is too old to work with this one
}

// Peers returns the nodes in the Raft configuration, sorted by id.
func (n *Node) Peers() ([]PeerStatus, error) {
	servers, err := n.servers()
	if err != nil {
		return nil, err
	}
	leader, _ := n.leaderID()
	var all []PeerStatus
	for _, server := range servers {
		p := PeerStatus{
			ID: string(server.ID), Raft: string(server.Address),
			Voter: server.Suffrage == raft.Voter, Leader: string(server.ID) == leader,
		}
		if seen, ok := n.peers.Peer(p.ID); ok {
			p.Gossip = seen.Addr
		}
		n.fillPeerStatus(&p)
		all = append(all, p)
	}
	slices.SortFunc(all, func(a, b PeerStatus) int { return strings.Compare(a.ID, b.ID) })
	return all, nil
}

// fillPeerStatus adds what the probes and the Raft transport know about a peer.
func (n *Node) fillPeerStatus(p *PeerStatus) {
	reported, _ := n.roster.LastIdentity(p.ID)
	p.Alive, p.LastContact, p.Failure = n.roster.Reachability(p.ID)
	p.Incompatible = n.roster.IsOutdated(p.ID)

	// A failed dial takes precedence over a failed probe, unless the dial may be long ago.
	// Followers do not dial, and no node connects to an outdated peer.
	p.Dialled = p.Raft
	if n.cfg.wire != nil {
		var dialFailure string
		p.Dialled, dialFailure = n.cfg.wire.Dialled(p.ID, p.Raft)
		dialIsStale := (p.Alive && n.raft.State() == raft.Follower) || n.roster.IsOutdated(p.ID)
		if !dialIsStale {
			p.Failure = cmp.Or(dialFailure, p.Failure)
		}
	}

	// This node does not probe itself.
	if p.ID == n.cfg.ID {
		reported = n.ownIdentity()
		p.Alive = true
		p.Dialled = n.cfg.Meta.Raft
	}

	// Without a failure so far, show a problem that the peer reports.
	if rejection := n.roster.ResponseSince(p.ID, time.Time{}).Rejection; rejection != "" {
		p.Failure = cmp.Or(p.Failure, "it refuses this node: "+rejection)
	}
	if reported.LowSpace != "" {
		p.Failure = cmp.Or(p.Failure, "its disk runs full: "+reported.LowSpace)
	}

	if p.Alive {
		p.SlowSync = max(reported.SlowSync, 0)
	}
	p.API, _ = n.addressOf(p.ID)
	p.End = reported.Log
	p.Release = reported.Meta.Version
	p.Format = reported.Meta.Format
	node, _ := n.registration(p.ID)
	p.Site = node.Site
	p.NoVote = n.nonvoterReason(*p, node, reported.Leader)
}

// nonvoterReason returns why a peer does not vote, or "" for a voter. The leader is the one that
// the peer follows.
func (n *Node) nonvoterReason(p PeerStatus, node fsm.Node, leader string) string {
	switch {
	case p.Voter:
		return ""
	case node.Vote == fsm.VoteNever && node.VoteReason != "":
		return "demoted by an operator: " + node.VoteReason
	case node.Vote == fsm.VoteNever:
		return "demoted by an operator"
	case !p.Alive:
		return "does not answer"
	case leader == "":
		return "follows no leader"
	case !membership.CaughtUp(p.End.Index, n.raft.CommitIndex()):
		return "catching up"
	}
	return "spare"
}

// tolerance returns how many more voters the deployment may lose and still have a
// majority. It returns -1 if too few voters are up for one.
func (n *Node) tolerance() int {
	servers, err := n.servers()
	if err != nil {
		return -1
	}
	voters, up := n.voterHealth(servers).CountVoters()
	quorum := voters/2 + 1
	return max(up-quorum, -1)
}

// servers returns the latest Raft configuration, which may not be committed yet.
func (n *Node) servers() ([]raft.Server, error) {
	future := n.raft.GetConfiguration()
	if err := future.Error(); err != nil {
		return nil, fmt.Errorf("read the raft configuration: %w", err)
	}
	return future.Configuration().Servers, nil
}
