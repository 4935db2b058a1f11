package raftnode

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// restartFromOldLog stops all nodes, and gives each the log of an earlier release with a format. It
// starts the first ones, as many as count.
func (f *fleet) restartFromOldLog(format uint8, count int) {
	f.tb.Helper()
	var voters raft.Configuration
	var commands []fsm.Command
	if format > 1 {
		commands = append(commands, fsm.FirstCommand(format))
	}
	for _, n := range f.nodes {
		f.kill(n)
		voters.Servers = append(voters.Servers, raft.Server{ID: raft.ServerID(n.id), Address: raftAddress(n.id)})
		commands = append(commands, fsm.RegisterNode{Node: fsm.Node{ID: n.id, API: "http://" + n.id + ":80", Format: format}})
	}

	entries := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(voters)}}
	for i, cmd := range commands {
		entries = append(entries, testkit.CommandEntry(f.tb, uint64(i+2), 1, cmd))
	}

	for _, n := range f.nodes {
		n.store = raft.NewInmemStore()
		n.snaps = raft.NewInmemSnapshotStore()
		if err := errors.Join(n.store.SetUint64([]byte("CurrentTerm"), 1), n.store.StoreLogs(entries)); err != nil {
			f.tb.Fatal(err)
		}
	}
	for _, n := range f.nodes[:count] {
		f.start(n)
	}
}

// commandsOfLaterTerms returns the commands that leaders of this release have added to an old log.
func (f *fleet) commandsOfLaterTerms(n *fleetNode) (commands []fsm.Command) {
	f.tb.Helper()
	for index := uint64(1); index <= n.raft.LastIndex(); index++ {
		var entry raft.Log
		if err := n.store.GetLog(index, &entry); err != nil {
			f.tb.Fatal(err)
		}
		if entry.Type != raft.LogCommand || entry.Term == 1 {
			continue
		}
		_, cmd, err := fsm.Decode(entry.Data)
		if err != nil {
			f.tb.Fatal(err)
		}
		commands = append(commands, cmd)
	}
	return commands
}

func TestALeaderLeavesAnOldFormatBeforeAllOtherCommands(t *testing.T) {
	t.Parallel()
	previous := fsm.FinalizeFormat{Format: fsm.PreviousFormat}
	tests := map[string]struct {
		format uint8
		first  []fsm.Command
	}{
		"the first format":    {1, []fsm.Command{fsm.FinalizeFormat{Format: 2}, previous}},
		"the last old format": {fsm.PreviousFormat - 1, []fsm.Command{previous}},
	}
	for name, test := range tests {
		story(t, name, 3, 3, func(t *testing.T, f *fleet) {
			f.restartFromOldLog(test.format, 2)
			f.propose(f.nodes[0], newcomer("x"))
			commands := f.commandsOfLaterTerms(f.nodes[0])
			if len(commands) < len(test.first) || !slices.Equal(commands[:len(test.first)], test.first) {
				t.Errorf("got the commands %+v, want %+v first", commands, test.first)
			}

			// The absent node follows, and the newest format still waits for an operator.
			f.start(f.nodes[2])
			<-time.After(time.Minute)
			f.use(fsm.PreviousFormat)
		})
	}
}

// giveOldFormat replaces the applied state of a running node by one with the first log format.
func (f *fleet) giveOldFormat(n *fleetNode) {
	f.tb.Helper()
	old := fsm.NewState()
	if err := old.Apply(fsm.Meta{Index: n.replica.Index()}, fsm.RegisterNode{Node: fsm.Node{ID: "x"}}); err != nil {
		f.tb.Fatal(err)
	}
	var snapshot bytes.Buffer
	if _, err := old.WriteTo(&snapshot); err != nil {
		f.tb.Fatal(err)
	}
	if err := n.replica.Restore(io.NopCloser(&snapshot)); err != nil {
		f.tb.Fatal(err)
	}
}

// The leader would answer the node, as one of the previous release does in an old format.
func TestANodeWithAnOldFormatServesNothing(t *testing.T) {
	t.Parallel()
	story(t, "while it knows the leader", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		host := f.service(n)
		<-time.After(time.Minute) // no further entry is under way
		f.giveOldFormat(n)

		var questions atomic.Int64
		f.losing(func(from, _, method string) error {
			if from == n.id && method == methodLease {
				questions.Add(1)
			}
			return nil
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := n.NewLease(host, "c@aa").renew(ctx); !errors.Is(err, fsm.ErrNoLeader) || questions.Load() > 0 {
			t.Errorf("a lease: got %v after %d questions, want no question", err, questions.Load())
		}
		if err := f.submit(n, time.Second, "", newcomer("x")); !errors.Is(err, fsm.ErrNoLeader) {
			t.Errorf("a command: got %v, want %v", err, fsm.ErrNoLeader)
		}

		reading, stop := context.WithTimeout(t.Context(), time.Second)
		defer stop()
		if err := n.Linearize(reading); !errors.Is(err, fsm.ErrNoLeader) {
			t.Errorf("a read: got %v, want %v", err, fsm.ErrNoLeader)
		}
	})
}
