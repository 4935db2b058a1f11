package raftshim

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/replica"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// TestSnapshotsThatComeTooLateAreNotInstalled sends a Raft server an older snapshot than
// what it has applied. A leader that was cut off for a long time can do that.
func TestSnapshotsThatComeTooLateAreNotInstalled(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name      string
		behind    int // how far the snapshot is behind what is applied
		term      uint64
		succeeds  bool
		installed bool
	}{
		{name: "late", behind: 1, term: 100, succeeds: true, installed: false},
		{name: "of what is applied", behind: 0, term: 100, succeeds: true, installed: false},
		{name: "late, of a leader that is deposed", behind: 1, term: 1, succeeds: false, installed: false},
		{name: "of what is not applied, and cannot be read", behind: -5, term: 100, succeeds: false, installed: false},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				store, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
				_, here := raft.NewInmemTransport("here")
				_, there := raft.NewInmemTransport("there")
				there.Connect("here", here)
				transport := NewTransport(here, store, snapshots, freeVotes(), anyLeader)
				r, err := raft.NewRaft(configOf(1), replica.New(hclog.NewNullLogger()), transport.Logs, store, transport.Snapshots, transport)
				if err != nil {
					t.Fatal(err)
				}
				ctx, stop := context.WithCancel(t.Context())
				go transport.Serve(ctx, r)
				defer stop()
				defer func() { _ = r.Shutdown().Error() }()
				servers := raft.Configuration{Servers: []raft.Server{{ID: "here", Address: "here"}}}
				if err := r.BootstrapCluster(servers).Error(); err != nil {
					t.Fatal(err)
				}
				for r.State() != raft.Leader {
					<-time.After(time.Second)
				}
				for range 3 {
					r.Apply(testkit.Register(t, 1, "a").Data, 0)
				}
				if err := r.Barrier(0).Error(); err != nil {
					t.Fatal(err)
				}
				before := r.AppliedIndex()
				term := test.term
				if term == 1 {
					term = r.CurrentTerm() - 1
				}
				var answer raft.InstallSnapshotResponse
				err = there.InstallSnapshot("here", "here", &raft.InstallSnapshotRequest{
					SnapshotVersion: raft.SnapshotVersionMax, Term: term, LastLogIndex: uint64(int(before) - test.behind), LastLogTerm: 1, Size: 1,
					Configuration: raft.EncodeConfiguration(servers),
				}, &answer, strings.NewReader("x"))
				if err != nil && test.behind >= 0 || answer.Success != test.succeeds {
					t.Errorf("the leader hears %+v, %v, want success %v", answer, err, test.succeeds)
				}
				end := before + 9
				if err := transport.Logs.StoreLog(&raft.Log{Index: end, Term: 1}); err != nil {
					t.Fatal(err)
				}
				if err := transport.Logs.DeleteRange(end, end); err != nil || !errors.Is(store.GetLog(end, new(raft.Log)), raft.ErrLogNotFound) {
					t.Errorf("after it, the end of the log cannot be cut off: %v", err)
				}
				if kept, _ := snapshots.List(); len(kept) != 0 || r.AppliedIndex() != before {
					t.Errorf("%d snapshots, applied %d, want none and %d", len(kept), r.AppliedIndex(), before)
				}
			})
		})
	}
}

// A candidate that receives a snapshot from the leader of its term must follow that
// leader. When the leader is lost, it must forget it. Otherwise it would refuse its vote
// to all others forever.
func TestCandidateFollowsWhoSendsASnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
		_, here := raft.NewInmemTransport("here")
		_, there := raft.NewInmemTransport("there")
		there.Connect("here", here)
		transport := NewTransport(here, store, snapshots, freeVotes(), anyLeader)
		r, err := raft.NewRaft(configOf(1), replica.New(hclog.NewNullLogger()), transport.Logs, store, transport.Snapshots, transport)
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		go transport.Serve(ctx, r)
		defer stop()
		defer func() { _ = r.Shutdown().Error() }()
		servers := raft.Configuration{Servers: []raft.Server{{ID: "here", Address: "here"}, {ID: "there", Address: "there"}, {ID: "nowhere", Address: "nowhere"}}}
		if err := r.BootstrapCluster(servers).Error(); err != nil {
			t.Fatal(err)
		}
		for r.State() != raft.Candidate {
			<-time.After(10 * time.Millisecond)
		}
		content := emptySnapshot(t)
		var answer raft.InstallSnapshotResponse
		err = there.InstallSnapshot("here", "here", &raft.InstallSnapshotRequest{
			ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("there"), Addr: []byte("there"),
			SnapshotVersion: raft.SnapshotVersionMax, Term: r.CurrentTerm(), LastLogIndex: 90, LastLogTerm: 1, Size: int64(len(content)),
			Configuration: raft.EncodeConfiguration(servers),
		}, &answer, strings.NewReader(content))
		if leader, _ := r.LeaderWithID(); err != nil || r.State() != raft.Follower || leader != "there" {
			t.Errorf("after the snapshot it is a %s of %q: %v", r.State(), leader, err)
		}
		<-time.After(time.Minute)
		if leader, _ := r.LeaderWithID(); leader != "" {
			t.Errorf("%q is silent and still its leader", leader)
		}
	})
}

// emptySnapshot returns the content of a snapshot of an empty state.
func emptySnapshot(t *testing.T) string {
	t.Helper()
	var content strings.Builder
	if _, err := fsm.NewState().WriteTo(&content); err != nil {
		t.Fatal(err)
	}
	return content.String()
}
