package raftshim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/internal/replica"
)

// slowTerms is a stable store whose writes take longer than any heartbeat timeout.
type slowTerms struct{ raft.StableStore }

func (s slowTerms) SetUint64(key []byte, value uint64) error {
	<-time.After(6 * time.Second)
	return s.StableStore.SetUint64(key, value)
}

// beating is a transport with a separate path for heartbeats, like that of the network.
type beating struct {
	*raft.InmemTransport
	handle func(raft.RPC)
}

func (b *beating) SetHeartbeatHandler(handle func(raft.RPC)) { b.handle = handle }

// beat sends one heartbeat of the node "there", and waits for the answer.
func (b *beating) beat(term uint64) error {
	answer := make(chan raft.RPCResponse, 1)
	from := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("there"), Addr: []byte("there")}
	b.handle(raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: from, Term: term}, RespChan: answer})
	return (<-answer).Error
}

// slowFollower starts one of two voters in term 1.
func slowFollower(t *testing.T) (*raft.Raft, *beating) {
	t.Helper()
	store, snapshots, wire := raft.NewInmemStore(), raft.NewInmemSnapshotStore(), new(beating)
	_, wire.InmemTransport = raft.NewInmemTransport("here")
	cfg := configOf(1)
	servers := raft.Configuration{Servers: []raft.Server{{ID: "here", Address: "here"}, {ID: "there", Address: "there"}}}
	if err := raft.BootstrapCluster(cfg, store, store, snapshots, wire, servers); err != nil {
		t.Fatal(err)
	}
	transport := NewTransport(wire, store, snapshots, freeVotes(), anyLeader)
	r, err := raft.NewRaft(cfg, replica.New(cfg.Logger), transport.Logs, ChangesOnly{slowTerms{store}}, transport.Snapshots, transport)
	if err != nil {
		t.Fatal(err)
	}
	go transport.Serve(t.Context(), r)
	t.Cleanup(func() { _ = r.Shutdown().Error() })
	synctest.Wait()
	return r, wire
}

func TestG5_SlowNodeForgetsALeaderThatSentOneHeartbeat(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, wire := slowFollower(t)
		elections := make(chan raft.Observation, 1)
		r.RegisterObserver(raft.NewObserver(elections, false, func(o *raft.Observation) bool { return o.Data == raft.Candidate }))
		if err := wire.beat(2); err != nil {
			t.Fatal(err)
		}
		if len(elections) > 0 {
			t.Error("an election began while the term was being written")
		}
		<-time.After(time.Minute)
		if _, leader := r.LeaderWithID(); leader != "" || r.CurrentTerm() != 2 {
			t.Errorf("%v in term %d with the leader %q, want none in term 2", r.State(), r.CurrentTerm(), leader)
		}
	})
}

func TestCandidateReturnsToItsLeaderWithoutAWrite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, wire := slowFollower(t)
		for r.State() != raft.Candidate {
			<-time.After(time.Second)
		}
		began := time.Now()
		if err := wire.beat(1); err != nil || time.Since(began) > 0 || r.State() != raft.Follower {
			t.Errorf("%v after %v: %v, want a follower at once", r.State(), time.Since(began), err)
		}
	})
}
