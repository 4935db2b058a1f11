package raftnode

import (
	"context"
	"fmt"
	"time"
)

// A node with a new data directory gets the log from its beginning. There, its name can be
// that of the only voter: on the deployment's first day, or after a recovery. The node would
// elect itself at once and continue the deployment from that point, beside the others. So it
// starts no election before its log registers the new directory.

// keyJoining is the stable store's key for whether this still holds.
const keyJoining = "LockstepJoining"

// infiniteElectionTimeout is an election timeout that does not expire.
const infiniteElectionTimeout = 1000 * time.Hour

// loadJoining reports whether a node must not start an election yet, and saves that for its next
// start.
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
	is, err := s.loadUint64(keyJoining)
	if err != nil {
		return true, fmt.Errorf("read whether the node joins: %w", err)
	}
	return is == 1, nil
}

// loadUint64 returns a number from the stable store. It is zero if none was saved.
func (s Storage) loadUint64(key string) (uint64, error) {
	n, err := s.Stable.GetUint64([]byte(key))
	if err != nil && err.Error() != "not found" { // as Raft recognizes a missing key
		return 0, err
	}
	return n, nil
}

// isJoining reports whether this node has yet to reach its own registration in the log. It then
// knows an old configuration and old data directories of the others.
func (n *Node) isJoining() bool {
	return n.raft.ReloadableConfig().ElectionTimeout == infiniteElectionTimeout
}

// enableElectionsWhenAllowed lets this node start elections as soon as it may.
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

// enableElections gives this node its normal election timeout.
func (n *Node) enableElections() {
	err := n.cfg.Storage.Stable.SetUint64([]byte(keyJoining), 0)
	if err == nil {
		timing := n.raft.ReloadableConfig()
		timing.HeartbeatTimeout, timing.ElectionTimeout = n.cfg.Timing.Heartbeat, n.cfg.Timing.Election
		err = n.raft.ReloadConfig(timing)
	}
	if err != nil {
		n.logger.Error("node starts no elections until it is restarted", "error", err)
	}
}

// mayCampaign reports whether this node may start an election: its directory is registered, or
// it is one of several nodes that start the deployment, and none is registered in its name.
func (n *Node) mayCampaign() bool {
	servers, err := n.servers()
	if err != nil || len(servers) == 0 {
		return false
	}
	known := n.cfg.directories.Registered(n.cfg.ID).ID
	return known == n.cfg.Directory.ID || known == "" && len(servers) > 1 && n.isFoundingMember()
}

// isFoundingMember reports whether this node and the leader that it follows are in the deployment's
// first configuration.
func (n *Node) isFoundingMember() bool {
	leader, _ := n.leaderID()
	first := n.bootstrapServers()
	return hasServer(first, n.cfg.ID) && hasServer(first, leader)
}
