package raftnode

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
)

// The first node of a deployment was emptied, and joins again. In the oldest part of the log
// it is the only voter.
func TestG13_ANodeThatJoinsLeadsNoOldConfiguration(t *testing.T) {
	t.Parallel()
	story(t, "with the log of its first day", 1, 1, func(t *testing.T, f *fleet) {
		n := f.leader()
		restartIn := func(directory string) {
			f.kill(n)
			f.place(n, directory)
			f.start(n)
		}
		restartIn("first")
		f.until("its directory is registered", func() bool {
			node, _ := n.Applied().Node(n.id)
			return node.Directory.ID == "first"
		})
		if err := n.store.SetUint64([]byte(keyJoining), 1); err != nil {
			t.Fatal(err)
		}
		restartIn("second")
		<-time.After(time.Minute)
		if n.Status().Leader != "" || n.raft.CurrentTerm() > 3 {
			t.Errorf("it leads in term %d", n.raft.CurrentTerm())
		}
		restartIn("first")
		f.until("it leads with its own directory", func() bool { return n.Status().Leader == n.id })
	})
}

// The deployment began with one node, which was emptied. The log begins with a configuration
// that lacks all others, so this node must hear them nevertheless.
func TestTheFirstNodeJoinsAgain(t *testing.T) {
	t.Parallel()
	s := &site{tb: t, api: map[string]*Process{}}
	a, stop := s.run(t.TempDir(), "a", disk.LogStoreWAL, 1)
	for i := range 2 * QuickTiming().MaxAppendEntries { // the others are not in its first message
		commit(t, a, fmt.Sprint("p", i))
	}
	b, _ := s.run(t.TempDir(), "b", disk.LogStoreWAL, 0, a.gossip.Addr())
	s.run(t.TempDir(), "c", disk.LogStoreWAL, 0, a.gossip.Addr())
	waitFor(t, "all vote", func() bool {
		peers, err := b.Peers()
		return err == nil && len(peers) == 3 && !slices.ContainsFunc(peers, func(p PeerStatus) bool { return !p.Voter })
	})
	stop()
	waitFor(t, "it is removed", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		return b.RemovePeer(ctx, "", "a") == nil
	})
	again, _ := s.run(t.TempDir(), "a", disk.LogStoreWAL, 0, b.gossip.Addr())
	waitFor(t, "it has the log", func() bool { return !again.isJoining() && again.raft.AppliedIndex() >= b.raft.AppliedIndex() })
	commit(t, again, "once-more")
}
