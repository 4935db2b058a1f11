package raftshim

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/internal/replica"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// follower is a Raft server whose leader is the test.
type follower struct {
	t       *testing.T
	raft    *raft.Raft
	logs    *raft.InmemStore
	leader  *raft.InmemTransport
	entries []*raft.Log
}

const playedTerm = 100 // the leader's term, higher than any election here reaches

// anyLeader accepts the first entries from every leader.
func anyLeader(context.Context, string) error { return nil }

// freeVotes are those of a node that started long ago.
func freeVotes() *Votes {
	v := NewVotes(func() time.Duration { return time.Hour })
	v.until = 0
	return v
}

// configOf returns the configuration of a server that keeps some entries behind its
// snapshots.
func configOf(trailing uint64) *raft.Config {
	cfg := raft.DefaultConfig()
	cfg.LocalID, cfg.TrailingLogs, cfg.Logger = "here", trailing, hclog.NewNullLogger()
	return cfg
}

// newFollower starts a follower that has applied six entries. The first five are only in
// its snapshot. Its log also has two entries that are not committed.
func newFollower(t *testing.T) *follower {
	t.Helper()
	f := compacted(t, 1)
	f.send(6, 1, f.entries[7:], 6)
	return f
}

// compacted starts a follower that has applied six entries. All of them are in its
// snapshot, and the last few, as many as trailing, are also in its log.
func compacted(t *testing.T, trailing uint64) *follower {
	t.Helper()
	f := &follower{t: t, logs: raft.NewInmemStore()}
	_, here := raft.NewInmemTransport("here")
	_, f.leader = raft.NewInmemTransport("there")
	f.leader.Connect("here", here)
	transport := NewTransport(here, f.logs, raft.NewInmemSnapshotStore(), freeVotes(), anyLeader)
	r, err := raft.NewRaft(configOf(trailing), replica.New(hclog.NewNullLogger()), transport.Logs, f.logs, transport.Snapshots, transport)
	if err != nil {
		t.Fatal(err)
	}
	f.raft = r
	ctx, stop := context.WithCancel(context.Background())
	go transport.Serve(ctx, r)
	t.Cleanup(func() {
		_ = r.Shutdown().Error()
		stop()
	})
	servers := raft.Configuration{Servers: []raft.Server{{ID: "here", Address: "here"}, {ID: "there", Address: "there"}}}
	f.entries = append(f.entries, nil, &raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(servers)})
	for i := uint64(2); i <= 8; i++ {
		f.entries = append(f.entries, &raft.Log{Index: i, Term: 1, Type: raft.LogCommand, Data: testkit.Register(t, i, "a").Data})
	}
	f.send(0, 0, f.entries[1:7], 6)
	f.applied(6)
	if err := r.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	if first, _ := f.logs.FirstIndex(); first != 6*trailing {
		t.Fatalf("the log begins at %d, want %d", first, 6*trailing)
	}
	return f
}

// send sends the entries after prev, and fails the test unless the follower accepts them.
func (f *follower) send(prev, prevTerm uint64, entries []*raft.Log, commit uint64) {
	f.t.Helper()
	var answer raft.AppendEntriesResponse
	err := f.leader.AppendEntries("here", "here", &raft.AppendEntriesRequest{
		ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("there"), Addr: []byte("there"),
		Term: playedTerm, PrevLogEntry: prev, PrevLogTerm: prevTerm, Entries: entries, LeaderCommitIndex: commit,
	}, &answer)
	if err != nil || !answer.Success {
		f.t.Fatalf("entries after %d: %+v, %v", prev, answer, err)
	}
}

func (f *follower) applied(want uint64) {
	f.t.Helper()
	synctest.Wait()
	if is := f.raft.AppliedIndex(); is != want {
		f.t.Errorf("applied up to %d, want %d", is, want)
	}
}

// TestG5_EntriesThatFollowASnapshotAreTaken sends entries again because their answer was
// lost. The entry before them is only in the follower's snapshot.
func TestG5_EntriesThatFollowASnapshotAreTaken(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name            string
		prev, upTo      uint64
		conflict        bool // entry 7 has another term
		commit, applied uint64
	}{
		{name: "from right behind the snapshot", prev: 5, upTo: 8, conflict: false, commit: 8, applied: 8},
		{name: "from within the snapshot", prev: 3, upTo: 8, conflict: false, commit: 8, applied: 8},
		{name: "all within the snapshot", prev: 2, upTo: 4, conflict: false, commit: 8, applied: 6},
		{name: "another end than the follower's", prev: 4, upTo: 7, conflict: true, commit: 7, applied: 7},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := newFollower(t)
				entries := append([]*raft.Log(nil), f.entries[test.prev+1:test.upTo+1]...)
				if test.conflict {
					entries[len(entries)-1] = &raft.Log{Index: 7, Term: 2, Type: raft.LogNoop}
				}
				f.send(test.prev, 1, entries, test.commit)
				f.applied(test.applied)
				var last raft.Log
				if err := f.logs.GetLog(7, &last); err != nil || (last.Term == 2) != test.conflict {
					t.Errorf("entry 7 is of term %d, %v", last.Term, err)
				}
			})
		})
	}
}

// TestG5_EntriesAreTakenWhenAllIsInTheSnapshot sends entries to a follower whose log is
// empty. The leader has an older snapshot, and sends all entries since that one.
func TestG5_EntriesAreTakenWhenAllIsInTheSnapshot(t *testing.T) {
	t.Parallel()
	for prev := range uint64(7) {
		synctest.Test(t, func(t *testing.T) {
			f := compacted(t, 0)
			f.send(prev, 1, f.entries[prev+1:], 8)
			f.applied(8)
			if first, _ := f.logs.FirstIndex(); first != 7 {
				t.Errorf("after entries that follow %d the log begins at %d", prev, first)
			}
		})
	}
}

// TestG13_InstallingASnapshotKeepsWhatFollowsIt installs a snapshot that ends before the
// log does. The follower must keep the later entries. It has acknowledged them, so the
// leader does not send them again.
func TestG13_InstallingASnapshotKeepsWhatFollowsIt(t *testing.T) {
	t.Parallel()
	for name, conflict := range map[string]bool{"the leader has it": false, "the leader has something else": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := newFollower(t)
				f.install(7)
				if first, _ := f.logs.FirstIndex(); first != 8 {
					t.Errorf("behind a snapshot of seven entries the log begins at %d", first)
				}
				last := f.entries[8]
				if conflict {
					last = &raft.Log{Index: 8, Term: 2, Type: raft.LogNoop}
				}
				f.send(7, 1, []*raft.Log{last}, 8)
				f.applied(8)
				var is raft.Log
				if err := f.logs.GetLog(8, &is); err != nil || is.Term != last.Term {
					t.Errorf("entry 8 is of term %d, %v, want term %d", is.Term, err, last.Term)
				}
			})
		})
	}
}

// A snapshot that ends after the log must replace the whole log. Otherwise the next entry
// leaves a gap.
func TestG13_NoGapAfterAnInstalledSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := compacted(t, 1)
		f.install(8)
		f.send(8, 1, []*raft.Log{{Index: 9, Term: 1, Type: raft.LogNoop}}, 9)
		f.applied(9)
		if first, _ := f.logs.FirstIndex(); first != 9 {
			t.Errorf("the log begins at %d", first)
		}
	})
}

// install sends a snapshot of all entries up to end.
func (f *follower) install(end uint64) {
	f.t.Helper()
	all := replica.New(hclog.NewNullLogger())
	all.ApplyBatch(f.entries[2 : end+1])
	store := raft.NewInmemSnapshotStore()
	sink, err := store.Create(raft.SnapshotVersionMax, end, 1, raft.Configuration{}, 1, nil)
	if err != nil {
		f.t.Fatal(err)
	}
	snapshot, err := all.Snapshot()
	if err != nil {
		f.t.Fatal(err)
	}
	if err := snapshot.Persist(sink); err != nil {
		f.t.Fatal(err)
	}
	meta, content, err := store.Open(sink.ID())
	if err != nil {
		f.t.Fatal(err)
	}
	var answer raft.InstallSnapshotResponse
	err = f.leader.InstallSnapshot("here", "here", &raft.InstallSnapshotRequest{
		ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("there"), Addr: []byte("there"),
		SnapshotVersion: raft.SnapshotVersionMax, Term: playedTerm, LastLogIndex: end, LastLogTerm: 1, Size: meta.Size,
		Configuration: f.entries[1].Data, ConfigurationIndex: 1,
	}, &answer, content)
	if err != nil || !answer.Success {
		f.t.Fatalf("a snapshot up to %d: %+v, %v", end, answer, err)
	}
}

// TestG13_OnlyWhatWasComparedIsCommitted sends a commit index beyond the entries that the
// leader has compared. The follower must not commit the rest of its own log.
func TestG13_OnlyWhatWasComparedIsCommitted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFollower(t)
		f.send(6, 1, nil, 8)
		f.applied(6)
		f.send(6, 1, f.entries[7:8], 8)
		f.applied(7)
	})
}
