package raftnode

import (
	"context"
	"fmt"
	"time"
)

// A node with a new data directory replays the log from its beginning. An old configuration in
// that log can name this node as the only voter: after a bootstrap with one node, or after a
// recovery. The node would elect itself at once, which is a split brain. So the node is
// "joining", and starts no election, until its log registers the new directory.

// keyJoining is a key in the stable store. Its value is 1 while the node is joining.
const keyJoining = "LockstepJoining"

// infiniteElectionTimeout keeps a joining node from starting an election.
const infiniteElectionTimeout = 1000 * time.Hour

// loadJoining reports whether the node is joining. A node without a log or a snapshot is, and
// loadJoining saves that for its next start.
func (s Storage) loadJoining() (bool, error) {
	hasState, err := s.hasState()
	if err != nil {
		return true, err
	}
	if !hasState {
		if err := s.Stable.SetUint64([]byte(keyJoining), 1); err != nil {
			return true, fmt.Errorf("save that the node joins: %w", err)
		}
		return true, nil
	}
	joining, err := s.loadUint64(keyJoining)
	if err != nil {
		return true, fmt.Errorf("read whether the node joins: %w", err)
	}
	return joining == 1, nil
}

// loadUint64 returns a number from the stable store. It is zero if none was saved.
func (s Storage) loadUint64(key string) (uint64, error) {
	n, err := s.Stable.GetUint64([]byte(key))
	if err != nil && err.Error() != "not found" { // as Raft recognizes a missing key
		return 0, err
	}
	return n, nil
}

// isJoining reports whether this node has yet to reach its own registration in the log. Its
// Raft configuration and its list of data directories may then be out of date.
func (n *Node) isJoining() bool {
	return n.raft.ReloadableConfig().ElectionTimeout == infiniteElectionTimeout
}

// enableElectionsWhenAllowed waits until a joining node may campaign, and then enables elections.
func (n *Node) enableElectionsWhenAllowed(ctx context.Context) {
	tick := time.NewTicker(n.cfg.Interval)
	defer tick.Stop()
	for n.isJoining() {
		if n.mayCampaign() {
			n.enableElections()
			return
		}
		if !receive(ctx, tick.C) {
			return
		}
	}
}

// enableElections ends the joining state, and gives this node its normal election timeout.
func (n *Node) enableElections() {
	err := n.cfg.Storage.Stable.SetUint64([]byte(keyJoining), 0)
	if err == nil {
		timing := n.raft.ReloadableConfig()
		timing.HeartbeatTimeout = n.cfg.Timing.Heartbeat
		timing.ElectionTimeout = n.cfg.Timing.Election
		err = n.raft.ReloadConfig(timing)
	}
	if err != nil {
		n.logger.Error("node starts no elections until it is restarted", "error", err)
	}
}

// mayCampaign reports whether a joining node may start elections from now on.
func (n *Node) mayCampaign() bool {
	servers, err := n.servers()
	if err != nil || len(servers) == 0 {
		return false
	}
	registered := n.cfg.directories.Registered(n.cfg.ID).ID
	if registered == n.cfg.Directory.ID {
		return true
	}
	// The nodes that bootstrap a deployment together may lose their leader before they have
	// registered. A node that is not the only server cannot elect itself alone.
	return registered == "" && len(servers) > 1 && n.isFoundingMember()
}

// isFoundingMember reports whether this node and the leader that it follows are in the deployment's
// first configuration.
func (n *Node) isFoundingMember() bool {
	leader, _ := n.leaderID()
	first := n.bootstrapServers()
	return hasServer(first, n.cfg.ID) && hasServer(first, leader)
}
