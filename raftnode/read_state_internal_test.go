package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/replica"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// asked records the questions of rounds, and makes each take a second.
type asked struct {
	mu    sync.Mutex
	terms []uint64
	err   error
}

func (r *asked) confirm(ctx context.Context, term uint64) (uint64, error) {
	r.mu.Lock()
	r.terms = append(r.terms, term)
	r.mu.Unlock()
	select {
	case <-time.After(time.Second):
		return term, r.err
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
}

func TestRounds(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		asked map[time.Duration][]uint64 // terms to prove, by the time of the request
		err   error
		want  []uint64 // terms of the expected rounds
		last  time.Duration
	}{
		"one round serves all who wait": {
			asked: map[time.Duration][]uint64{0: {5, 5, 5, 5}}, want: []uint64{5}, last: time.Second,
		},
		"a request that arrives during a round gets a later one": {
			asked: map[time.Duration][]uint64{0: {5}, 500 * time.Millisecond: {5, 5}}, want: []uint64{5, 5}, last: 2 * time.Second,
		},
		"terms are proven one by one": {
			asked: map[time.Duration][]uint64{0: {5, 6, 5}}, want: []uint64{5, 6}, last: 2 * time.Second,
		},
		"all readers get the same refusal": {
			asked: map[time.Duration][]uint64{0: {5, 5}}, err: fsm.ErrNotLeader, want: []uint64{5}, last: time.Second,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := &asked{err: test.err}
				p := newBatcher(r.confirm)
				ctx, cancel := context.WithCancel(t.Context())
				var run, calls sync.WaitGroup
				for when, terms := range test.asked {
					for _, term := range terms {
						calls.Go(func() {
							<-time.After(when)
							if got, err := p.get(ctx, term); !errors.Is(err, test.err) || got != term {
								t.Errorf("get = %d, %v, want %d, %v", got, err, term, test.err)
							}
						})
					}
				}
				synctest.Wait()
				began := time.Now()
				run.Go(func() { p.run(ctx) })
				calls.Wait()
				slices.Sort(r.terms)
				if took := time.Since(began); !slices.Equal(r.terms, test.want) || took != test.last {
					t.Errorf("rounds %v in %v, want %v in %v", r.terms, took, test.want, test.last)
				}
				cancel()
				run.Wait()
			})
		})
	}
	t.Run("callers are not left waiting at the end", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			p := newBatcher((&asked{}).confirm)
			over, cancel := context.WithCancel(t.Context())
			early := make(chan error, 1)
			get := func() error { _, err := p.get(t.Context(), 1); return err }
			go func() { early <- get() }()
			synctest.Wait()
			cancel()
			p.run(over)
			for _, err := range []error{<-early, get()} {
				if err == nil {
					t.Error("answered without a question")
				}
			}
		})
	})
}

func TestProofCountsVotersOnly(t *testing.T) {
	t.Parallel()
	story(t, "two of three voters are silent, two non-voters answer", 5, 3, func(t *testing.T, f *fleet) {
		f.until("d and e are peers", func() bool { return len(suffrage(t, f)) == 5 })
		leader := f.leader()
		term := leader.raft.CurrentTerm()
		if err := leader.confirmTerm(t.Context(), term); err != nil {
			t.Fatalf("with all voters: %v", err)
		}
		lost := func(silent int) func(from, to, method string) error {
			return func(_, to, method string) error {
				others := slices.DeleteFunc([]string{"a", "b", "c"}, func(id string) bool { return id == leader.id })
				if method == methodTerm && slices.Contains(others[:silent], to) {
					return errUnreachable
				}
				return nil
			}
		}
		f.losing(lost(1))
		if err := leader.confirmTerm(t.Context(), term); err != nil {
			t.Errorf("with two of three voters: %v", err)
		}
		f.losing(lost(2))
		if err := leader.confirmTerm(t.Context(), term); !errors.Is(err, fsm.ErrNotLeader) {
			t.Errorf("with itself and the non-voters: %v, want %v", err, fsm.ErrNotLeader)
		}
		f.losing(nil)
		if err := leader.confirmTerm(t.Context(), term-1); !errors.Is(err, fsm.ErrNotLeader) {
			t.Errorf("of a term that is over: %v, want %v", err, fsm.ErrNotLeader)
		}
	})
}

// A voter with an older copy of its directory may have forgotten its vote for a newer
// leader. Its answer must not count.
func TestProofCountsKnownDirectoriesOnly(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		is   fsm.Directory
		want error
	}{
		"an older copy":          {fsm.Directory{ID: "d", Start: 1, Nonce: "n"}, fsm.ErrNotLeader},
		"a copy of this start":   {fsm.Directory{ID: "d", Start: 2, Nonce: "m"}, fsm.ErrNotLeader},
		"another directory":      {fsm.Directory{ID: "e", Start: 3, Nonce: "n"}, fsm.ErrNotLeader},
		"the one that is known":  {fsm.Directory{ID: "d", Start: 2, Nonce: "n"}, nil},
		"the same, started anew": {fsm.Directory{ID: "d", Start: 3, Nonce: "m"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := startAdapted(t, 3, 3, func(_ *fleet, _ *fleetNode, cfg *Config) {
					cfg.Directory = fsm.Directory{ID: "d", Start: 2, Nonce: "n"}
				})
				leader, silent := f.leader(), f.follower()
				f.losing(func(_, to, method string) error {
					if method == methodTerm && to == silent.id {
						return errUnreachable
					}
					return nil
				})
				term := leader.raft.CurrentTerm()
				f.tamper(func(_, _, method string, answer []byte) ([]byte, error) {
					if method == methodTerm {
						return answerOf(termResponse{Term: term, Directory: test.is})
					}
					return answer, nil
				})
				if err := leader.confirmTerm(t.Context(), term); !errors.Is(err, test.want) {
					t.Errorf("confirmTerm = %v, want %v", err, test.want)
				}
			})
		})
	}
}

// suffrage reports for each node whether it is a voter in the leader's configuration.
func suffrage(t *testing.T, f *fleet) map[string]bool {
	t.Helper()
	all := map[string]bool{}
	leader := f.leader()
	if leader == nil {
		return all
	}
	peers, err := leader.Peers()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range peers {
		all[p.ID] = p.Voter
	}
	return all
}

func TestLastCommand(t *testing.T) {
	t.Parallel()
	const command, noop, config = raft.LogCommand, raft.LogNoop, raft.LogConfiguration
	tests := map[string]struct {
		first uint64 // index of the first entry that is still in the log
		log   []raft.LogType
		want  uint64
	}{
		"all is applied":                    {first: 1, log: []raft.LogType{command, command}, want: 2},
		"a command":                         {first: 1, log: []raft.LogType{command, command, noop, command}, want: 4},
		"no command after the applied one":  {first: 1, log: []raft.LogType{command, command, noop, config}, want: 2},
		"a command before others":           {first: 1, log: []raft.LogType{command, command, noop, command, config, noop}, want: 4},
		"the rest is in a snapshot":         {first: 4, log: []raft.LogType{config, noop}, want: 2},
		"the rest is, but for a command":    {first: 4, log: []raft.LogType{command, noop}, want: 4},
		"nothing is committed that is kept": {first: 1, want: 2},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := raft.NewInmemStore()
			for i, kind := range test.log {
				if err := store.StoreLog(&raft.Log{Index: test.first + uint64(i), Type: kind}); err != nil {
					t.Fatal(err)
				}
			}
			n := &Node{replica: replica.New(hclog.NewNullLogger()), cfg: Config{Storage: Storage{Logs: store}}}
			n.replica.ApplyBatch([]*raft.Log{testkit.Register(t, 1, "a"), testkit.Register(t, 2, "b")})
			got, err := n.lastCommand(max(2, test.first+uint64(len(test.log))-1))
			if err != nil || got != test.want {
				t.Errorf("lastCommand = %d, %v; want %d", got, err, test.want)
			}
		})
	}
}

// With three voters, the leader asks no other node on behalf of a follower's read.
func TestG8_AReaderConfirmsTheTerm(t *testing.T) {
	t.Parallel()
	for voters, enough := range map[int]bool{3: true, 5: false} {
		story(t, fmt.Sprint(voters, " voters"), voters, voters, func(t *testing.T, f *fleet) {
			leader, follower := f.leader(), f.follower()
			f.losing(func(_, _, method string) error {
				if method == methodTerm {
					return errUnreachable
				}
				return nil
			})
			<-time.After(leader.cfg.Timing.ReadLease)
			if _, err := follower.askReadIndex(t.Context(), struct{}{}); (err == nil) != enough {
				t.Errorf("a read without the other voters: %v", err)
			}
			ahead := follower.readerTerm()
			ahead.Term++
			if _, err := leader.readIndex(t.Context(), readRequester{follower.id, ahead}); err == nil {
				t.Error("proven by a reader in a newer term")
			}
		})
	}
}

// A proof neither waits for a slow voter, nor hangs up on it.
func TestProofLeavesASlowVoterItsConnection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var slow atomic.Pointer[string]
		var ended atomic.Pointer[error]
		f := startAdapted(t, 3, 3, func(_ *fleet, _ *fleetNode, cfg *Config) { cfg.Asker = delaying{cfg.Asker, &slow, &ended} })
		leader := f.leader()
		slow.Store(&f.follower().id)
		began := time.Now()
		if err := leader.confirmTerm(t.Context(), leader.raft.CurrentTerm()); err != nil || time.Since(began) > 0 {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
		f.until("the slow question ends", func() bool { return ended.Load() != nil })
		if err := *ended.Load(); err != nil {
			t.Error(err)
		}
	})
}

// delaying holds up the questions about one node's term, and notes whether they were cancelled.
type delaying struct {
	Asker

	node  *atomic.Pointer[string]
	ended *atomic.Pointer[error]
}

func (d delaying) Ask(ctx context.Context, to, address, method string, body []byte) ([]byte, error) {
	if slow := d.node.Load(); slow != nil && *slow == to && method == methodTerm {
		<-time.After(150 * time.Millisecond)
		d.ended.Store(new(ctx.Err()))
	}
	return d.Asker.Ask(ctx, to, address, method, body)
}
