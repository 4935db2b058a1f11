package wire

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
	"github.com/lockstep-storage/lockstep/raftnode/internal/replica"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// refusing is a transport whose node rejects a given number of messages with entries. A
// follower does that when its log is shorter than the leader expects.
type refusing struct {
	*Transport
	consumer chan raft.RPC
	left     atomic.Int64 // number of messages still to reject
}

// Consumer implements [raft.Transport].
func (r *refusing) Consumer() <-chan raft.RPC { return r.consumer }

// SetHeartbeatHandler implements [raft.Transport]. The node seems to be far.
func (r *refusing) SetHeartbeatHandler(handle func(raft.RPC)) {
	r.Transport.SetHeartbeatHandler(func(rpc raft.RPC) {
		<-time.After(6 * time.Millisecond)
		handle(rpc)
	})
}

func (r *refusing) run(end <-chan struct{}) {
	for {
		select {
		case rpc := <-r.Transport.Consumer():
			a, ok := rpc.Command.(*raft.AppendEntriesRequest)
			if ok && len(a.Entries) > 0 && r.left.Load() > 0 {
				r.left.Add(-1)
				rpc.Respond(&raft.AppendEntriesResponse{Term: a.Term, LastLog: a.PrevLogEntry, NoRetryBackoff: true}, nil)
				continue
			}
			select {
			case r.consumer <- rpc:
			case <-end:
				return
			}
		case <-end:
			return
		}
	}
}

// startBareRaft runs hashicorp/raft on our transport, without a disk.
func startBareRaft(t *testing.T, id raft.ServerID, trans raft.Transport) *raft.Raft {
	t.Helper()
	cfg := raft.DefaultConfig()
	cfg.LocalID, cfg.Logger = id, hclog.NewNullLogger()
	cfg.HeartbeatTimeout, cfg.ElectionTimeout, cfg.LeaderLeaseTimeout = 200*time.Millisecond, 200*time.Millisecond, 100*time.Millisecond
	store := raft.NewInmemStore()
	r, err := raft.NewRaft(cfg, replica.New(hclog.NewNullLogger()),
		store, store, raft.NewDiscardSnapshotStore(), trans)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Shutdown() }) // does not wait, because a leader that hangs would never end
	return r
}

// A far follower that has rejected entries must still get them, even if the leader is sending
// other messages at that moment.
func TestAFollowerThatRefusedEntriesUnderLoadGetsThem(t *testing.T) {
	t.Parallel()
	leads := startTransport(t, func(*Config) {})
	follows := &refusing{Transport: startTransport(t, func(c *Config) { c.Node = "node2" }), consumer: make(chan raft.RPC)}
	end := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() { follows.run(end) })
	shim := raftshim.NewTransport(leads, nil, nil, nil, nil)
	leader := startBareRaft(t, leads.name(), shim)
	follower := startBareRaft(t, follows.name(), follows)
	t.Cleanup(func() { close(end); running.Wait() }) // must run before Raft shuts down, which leaves calls unanswered
	// The leader alone is a majority, so it commits whatever the follower answers.
	servers := []raft.Server{
		{ID: leads.name(), Address: leads.LocalAddr()},
		{Suffrage: raft.Nonvoter, ID: follows.name(), Address: follows.LocalAddr()},
	}
	if err := leader.BootstrapCluster(raft.Configuration{Servers: servers}).Error(); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, func() bool { return leader.State() == raft.Leader })
	for range 4 {
		running.Go(func() {
			// The pause lets a follower on a busy machine keep up with the load.
			pause := time.NewTicker(2 * time.Millisecond)
			defer pause.Stop()
			for {
				select {
				case <-end:
					return
				case <-pause.C:
					_ = leader.Barrier(time.Second).Error()
				}
			}
		})
	}
	for range 20 {
		testkit.Eventually(t, shim.HasFarFollower)
		follows.left.Store(1)
		testkit.Eventually(t, func() bool { return follows.left.Load() == 0 })
		refused := leader.LastIndex()
		testkit.Eventually(t, func() bool { return follower.LastIndex() > refused })
	}
}
