package raftnode

import (
	"context"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
)

// While d is away, b loses its data directory, is taken back with a new one, and becomes the
// leader. Now only b can send d the log, so d must believe the others that the new directory
// is b's.
func TestNodeThatWasAwayFollowsALeaderWithANewDirectory(t *testing.T) {
	t.Parallel()
	s, dirs, at, stop := trio(t)
	dirs["d"] = t.TempDir()
	d, stopD := s.run(dirs["d"], "d", disk.LogStoreWAL, 0, at["a"].gossip.Addr())
	commit(t, d, "by-d")
	waitFor(t, "d is registered", func() bool { return registered(at["a"], "d") == d.claim.Directory })
	stopD()

	stop["b"]()
	empty(t, dirs["b"])
	b, _ := s.run(dirs["b"], "b", disk.LogStoreWAL, 3, at["a"].gossip.Addr())
	waitFor(t, "b votes with its new directory", func() bool {
		return registered(at["a"], "b") == b.claim.Directory && votes(at["a"], "b")
	})
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := at["a"].TransferLeadership(ctx, "b"); err != nil {
		t.Fatal(err)
	}
	stop["a"]() // it would still send d what it had when it led
	commit(t, b, "while-d-was-away")
	s.run(dirs["a"], "a", disk.LogStoreWAL, 3, b.gossip.Addr())

	d, _ = s.run(dirs["d"], "d", disk.LogStoreWAL, 0, b.gossip.Addr())
	waitFor(t, "d has what it missed", func() bool { return hasQuota(d, "while-d-was-away") })
}
