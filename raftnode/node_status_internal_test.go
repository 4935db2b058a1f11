package raftnode

import (
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
)

// After a restart of all nodes, the first ones have asked the last one for its vote in vain.
func TestFollowerShowsNoOldDialOfALivePeer(t *testing.T) {
	t.Parallel()
	s := &site{tb: t, api: map[string]*Process{}}
	a, _ := s.run(t.TempDir(), "a", disk.LogStoreBoltDB, 1)
	commit(t, a, "by-a")
	b, _ := s.run(t.TempDir(), "b", disk.LogStoreBoltDB, 0, a.gossip.Addr())
	commit(t, b, "by-b")
	dir := t.TempDir()
	c, stop := s.run(dir, "c", disk.LogStoreBoltDB, 0, a.gossip.Addr())
	commit(t, c, "by-c")
	address, term := c.wire.LocalAddr(), b.raft.CurrentTerm()
	stop()
	if b.wire.RequestVote("c", address, new(raft.RequestVoteRequest), new(raft.RequestVoteResponse)) == nil {
		t.Fatal("a stopped node has answered")
	}

	s.run(dir, "c", disk.LogStoreBoltDB, 0, a.gossip.Addr())
	waitFor(t, "b shows c without a failure", func() bool {
		peers, _ := b.Peers()
		return slices.ContainsFunc(peers, func(p PeerStatus) bool { return p.ID == "c" && p.Alive && p.Failure == "" })
	})
	if _, failure := b.wire.Dialled("c", string(address)); failure == "" && b.raft.CurrentTerm() == term { // an election dials again
		t.Error("b has shown the failure until it expired")
	}
}
