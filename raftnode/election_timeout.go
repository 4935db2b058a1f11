package raftnode

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
)

// syncsPerElection is how many syncs an election takes in a row. The candidate and then a voter
// each write the term, and two parts of the vote. Each write takes two syncs.
const syncsPerElection = 12

// adjustElectionTimeout keeps the election timeout long enough until ctx ends. The timeout
// allows for the slowest disk, and doubles with each term that passes without a leader.
func (n *Node) adjustElectionTimeout(ctx context.Context) {
	n.enableElectionsWhenAllowed(ctx)
	tick := time.NewTicker(n.cfg.Timing.Heartbeat / 4)
	defer tick.Stop()
	lastTermWithLeader := n.raft.CurrentTerm()
	current := n.cfg.Timing.Election
	for {
		if now := n.leaderTerm(); now.leader != "" {
			lastTermWithLeader = now.term
		}
		timeout := electionTimeout(n.cfg.Timing.Election, n.slowestSync(), n.raft.CurrentTerm()-lastTermWithLeader)

		// The timeout may always grow, but does not shrink during an election.
		if !n.isJoining() && (timeout > current || (timeout < current && n.raft.State() != raft.Candidate)) {
			current = timeout
			if err := n.setElectionTimeout(timeout); err != nil {
				n.logger.Error("election timeout not changed", "timeout", timeout, "error", err)
			}
		}
		if !receive(ctx, tick.C) {
			return
		}
	}
}

// setElectionTimeout changes the timeout, even for an election that is under way, because disks
// may become slow just when the leader is lost. A Raft candidate reloads its election timeout
// only when the heartbeat timeout shrinks. So this first raises the heartbeat timeout by 1 ns.
func (n *Node) setElectionTimeout(timeout time.Duration) error {
	timing := n.raft.ReloadableConfig()
	timing.ElectionTimeout = max(timeout, timing.HeartbeatTimeout)
	if n.raft.State() == raft.Candidate && timing.ElectionTimeout > timing.HeartbeatTimeout {
		longer := timing
		longer.HeartbeatTimeout++
		if err := n.raft.ReloadConfig(longer); err != nil {
			return err
		}
	}
	return n.raft.ReloadConfig(timing)
}

// electionTimeout returns how long a candidate waits for votes after some terms without a leader.
func electionTimeout(configured, sync time.Duration, failed uint64) time.Duration {
	timeout := configured + syncsPerElection*min(sync, raftshim.MaxElectionTimeout) //mutant:election-ignores-the-disks
	return min(timeout<<min(failed, 12), raftshim.MaxElectionTimeout)               //mutant:election-timeout-stays
}

// slowestSync returns how long a sync takes on the slowest disk of the nodes that answer.
func (n *Node) slowestSync() time.Duration {
	slowest := n.cfg.watch.Status().SlowSync
	for _, p := range n.roster.ReachablePeers() {
		reported, _ := n.roster.LastIdentity(p.ID)
		slowest = max(slowest, reported.SlowSync)
	}
	return slowest
}

// hasQuorumWithoutSelf reports whether the other reachable voters are a majority of all voters.
func (n *Node) hasQuorumWithoutSelf() bool {
	voters, err := n.voters()
	if err != nil {
		return false
	}
	others := 0
	for _, id := range voters {
		if reachable, _, _ := n.roster.Reachability(id); reachable && id != n.cfg.ID {
			others++
		}
	}
	return others > len(voters)/2
}
