package raftnode

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// leases registers a service on every node, and keeps their leases until the test ends or
// the node stops.
func (f *fleet) leases(t *testing.T) map[*fleetNode]*Lease {
	t.Helper()
	all := map[*fleetNode]*Lease{}
	ctx, cancel := contextOf(t)
	var wg sync.WaitGroup
	for _, n := range f.nodes {
		l := n.NewLease(f.service(n), "c@aa")
		all[n] = l
		wg.Go(func() { l.Run(ctx) })
	}
	t.Cleanup(func() { cancel(); wg.Wait() })
	for _, l := range all {
		f.until("all hold leases", func() bool { return holds(l) })
	}
	return all
}

func TestPresence(t *testing.T) {
	t.Parallel()
	duration := fleetLease().Duration
	story(t, "a service is up on every node exactly while its lease is current", 3, 3, func(t *testing.T, f *fleet) {
		leases := f.leases(t)
		n := f.follower()
		host := leases[n].host
		var log uint64
		<-time.After(QuickTiming().firstRenewalWait() + 123*time.Millisecond) // avoids a whole second
		first, err := f.leader().handlePresence(t.Context(), readRequester{})
		if err != nil {
			t.Fatal(err)
		}
		for _, at := range f.nodes {
			seen, err := at.Presence(t.Context())
			if p := seen[host]; err != nil || !p.Up || time.Since(p.LastSeen.Time()) > duration/2 {
				t.Errorf("at %s: %+v, %v", at.id, p, err)
			}
			if got, want := seen[host].LastSeen, first.Seen[host].LastSeen; got != want {
				t.Errorf("at %s: last seen %v, want %v", at.id, got, want)
			}
			log = at.raft.LastIndex()
		}
		<-time.After(time.Minute)
		if now := f.leader().raft.LastIndex(); now != log {
			t.Errorf("the log has grown from %d to %d by heartbeats", log, now)
		}
		f.isolate(n)
		until, _ := leases[n].Deadline()
		for _, at := range f.nodes {
			if at == n {
				continue
			}
			for n.clock.now() < until-20*time.Millisecond {
				if seen, err := at.Presence(t.Context()); err != nil || !seen[host].Up {
					t.Fatalf("at %s, %v before its lease ends: %+v, %v", at.id, until-n.clock.now(), seen[host], err)
				}
				synctestPause()
			}
		}
		f.until("its lease is over", func() bool { return !holds(leases[n]) })
		<-time.After(time.Millisecond)
		for _, at := range f.nodes {
			if at == n {
				continue // Presence retries for as long as an election takes
			}
			seen, err := at.Presence(t.Context())
			if p := seen[host]; err != nil || p.Up || p.LastSeen == 0 {
				t.Errorf("at %s, after its lease: %+v, %v", at.id, p, err)
			}
		}
		f.heal(n)
		f.until("it is up again", func() bool {
			seen, err := n.Presence(t.Context())
			return err == nil && seen[host].Up
		})
	})
	story(t, "no service goes down, nor back in time, with its leader", 3, 3, func(t *testing.T, f *fleet) {
		leases := f.leases(t)
		<-time.After(2 * duration)
		old := f.leader()
		f.kill(old)
		killed := time.Now()
		at := f.follower()
		ctx, cancel := contextOf(t)
		defer cancel()
		first := true
		for end := time.Now().Add(10 * time.Second); time.Now().Before(end); synctestPause() {
			seen, err := at.Presence(ctx)
			if err != nil {
				t.Fatalf("%v after the leader was killed: %v", time.Since(killed), err)
			}
			for n, l := range leases {
				p := seen[l.host]
				if n != old && (!p.Up || time.Since(p.LastSeen.Time()) > 2*time.Second) {
					t.Fatalf("%v after the leader was killed, %s is %+v", time.Since(killed), l.host, p)
				}
				if n == old && (p.Up || p.LastSeen < fsm.TimeOf(killed.Add(-2*duration)) || p.LastSeen > fsm.TimeOf(killed)) {
					t.Fatalf("%v after it was killed, the old leader's is %+v", time.Since(killed), p)
				}
			}
			if took := time.Since(killed); first && took > 5*time.Second {
				t.Errorf("the first answer took %v", took)
			}
			first = false
		}
	})
	story(t, "no service goes down while leadership is handed over", 3, 3, func(t *testing.T, f *fleet) {
		leases := f.leases(t)
		for range 10 {
			old := f.leader()
			if err := old.raft.LeadershipTransfer().Error(); err != nil {
				t.Fatal(err)
			}
			handed := time.Now()
			for end := handed.Add(duration); time.Now().Before(end); synctestPause() {
				seen, err := old.Presence(t.Context())
				for _, l := range leases {
					if !seen[l.host].Up {
						t.Fatalf("%v after the handover %s is %+v, %v", time.Since(handed), l.host, seen[l.host], err)
					}
				}
			}
		}
	})
	story(t, "not without a leader", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		f.isolate(n)
		ctx, cancel := contextOf(t)
		time.AfterFunc(10*time.Second, cancel)
		if _, err := n.Presence(ctx); !errors.Is(err, fsm.ErrNoLeader) {
			t.Errorf("Presence = %v, want %v", err, fsm.ErrNoLeader)
		}
	})
}

func TestPresenceForgetsServicesThatAreRemoved(t *testing.T) {
	t.Parallel()
	story(t, "and so do its grants", 3, 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		host := f.service(n)
		if _, err := leader.grantLease(t.Context(), f.question(host, n.id)); err != nil {
			t.Fatal(err)
		}
		f.until("all know that it was seen", func() bool { return n.lastPresence()[host].LastSeen != 0 })
		f.until("it is removed", func() bool { return n.RemoveService(t.Context(), "", host) == nil })
		if seen, err := n.Presence(t.Context()); err != nil || len(seen) != 0 {
			t.Errorf("the leader speaks of %v, %v", seen, err)
		}
		lead, err := leader.leading()
		if err != nil {
			t.Fatal(err)
		}
		f.until("nothing is remembered of it", func() bool {
			last, _ := lead.leases.Last(host)
			return last.Until == 0 && len(n.lastPresence()) == 0
		})
	})
}

func TestPresenceCountsGrantedLeasesOnly(t *testing.T) {
	t.Parallel()
	story(t, "an unconfirmed leader does not make a service up", 3, 3, func(t *testing.T, f *fleet) {
		leader := f.leader()
		host := f.service(leader)
		f.losing(func(_, _, method string) error {
			if method == methodTerm {
				return errUnreachable
			}
			return nil
		})
		if _, err := leader.grantLease(t.Context(), f.question(host, leader.id)); err == nil {
			t.Fatal("granted though no voter confirms the term")
		}
		f.losing(nil)
		<-time.After(QuickTiming().firstRenewalWait())
		if seen, err := leader.Presence(t.Context()); err != nil || seen[host].Up {
			t.Errorf("it is %+v, %v", seen[host], err)
		}
	})
}

// stalling is a transport that delivers heartbeats but no entries to one node.
type stalling struct {
	*raft.InmemTransport
	victim *atomic.Pointer[string]
}

// AppendEntries implements [raft.Transport].
func (s stalling) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if victim := s.victim.Load(); victim != nil && string(id) == *victim && len(args.Entries) > 0 {
		return errUnreachable
	}
	return s.InmemTransport.AppendEntries(id, target, args, resp)
}

// AppendEntriesPipeline implements [raft.Transport].
func (stalling) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// A node that receives heartbeats but no entries must report that. Its service must count
// as down, and then as gone when its last lease has expired, even though it keeps
// requesting another.
func TestNodeWhoseReplicationStandsStillSaysSo(t *testing.T) {
	t.Parallel()
	var victim atomic.Pointer[string]
	adaptedStory(t, 3, func(_ *fleet, n *fleetNode, cfg *Config) {
		cfg.Transport = stalling{n.trans, &victim}
	}, func(t *testing.T, f *fleet) {
		n, l := leased(t, f)
		<-time.After(time.Minute)
		if err := n.Lags(); err != nil {
			t.Fatalf("it keeps up: %v", err)
		}
		victim.Store(&n.id)
		f.propose(f.leader(), newcomer("x"))
		<-time.After(10 * time.Second)
		if _, led := n.leaderID(); !led {
			t.Fatal("it gets no heartbeats")
		}
		if err := n.Lags(); err == nil || !strings.Contains(err.Error(), "replication stands still") {
			t.Errorf("it says %v", err)
		}
		if err := n.LeaseRefused(); err == nil || !strings.Contains(err.Error(), "replication stands still") || holds(l) {
			t.Errorf("its lease is refused for %v, held %v", err, holds(l))
		}
		seen, err := f.leader().Presence(t.Context())
		if err != nil || seen[l.host].Up {
			t.Errorf("its service is shown as %+v, %v", seen[l.host], err)
		}
		lead, err := f.leader().leading()
		if err != nil || !lead.leases.Gone(l.host, 0, f.leader().cfg.Clock()) {
			t.Errorf("its service is not gone: %v", err)
		}
		victim.Store(nil)
		f.until("it has its lease again", func() bool { return holds(l) })
		f.until("it keeps up", func() bool { return n.Lags() == nil })
	})
}

// A node must report when its leader does not answer, or has no majority that confirms
// it.
func TestNodeThatReachesNoLeaderSaysSo(t *testing.T) {
	t.Parallel()
	for name, method := range map[string]string{"that answers": methodPresence, "that a majority confirms": methodTerm} {
		story(t, name, 5, 5, func(t *testing.T, f *fleet) { // of three, the follower itself would confirm it
			n := f.follower()
			<-time.After(10 * time.Second)
			if err := n.Lags(); err != nil {
				t.Fatalf("it reaches its leader: %v", err)
			}
			f.losing(func(_, _, asked string) error {
				if asked == method {
					return errUnreachable
				}
				return nil
			})
			<-time.After(10 * time.Second)
			if err := n.Lags(); err == nil || !strings.Contains(err.Error(), "no leader") {
				t.Errorf("it says %v", err)
			}
			if method == methodTerm {
				if _, err := f.leader().handlePresence(t.Context(), readRequester{}); err == nil {
					t.Error("a leader without a majority reports which services are up")
				}
			}
			f.losing(nil)
			f.until("it says nothing more", func() bool { return n.Lags() == nil })
		})
	}
}

// A single election costs one answer, and must not cause a report.
func TestKeepingUp(t *testing.T) {
	t.Parallel()
	lost := errors.New("no answer")
	for name, rounds := range map[string][]struct {
		applied, committed uint64
		err                error
		says               string
	}{
		"in time": {{
			applied:   5,
			committed: 9,
			err:       nil,
			says:      "",
		}, {
			applied:   9,
			committed: 20,
			err:       nil,
			says:      "",
		}, {
			applied:   21,
			committed: 22,
			err:       nil,
			says:      "",
		}},
		"one entry late": {{
			applied:   5,
			committed: 9,
			err:       nil,
			says:      "",
		}, {
			applied:   8,
			committed: 20,
			err:       nil,
			says:      "up to entry 8, and entry 9",
		}, {
			applied:   20,
			committed: 20,
			err:       nil,
			says:      "",
		}},
		"an election": {{
			applied:   5,
			committed: 9,
			err:       nil,
			says:      "",
		}, {
			applied:   5,
			committed: 0,
			err:       lost,
			says:      "",
		}, {
			applied:   9,
			committed: 9,
			err:       nil,
			says:      "",
		}, {
			applied:   9,
			committed: 0,
			err:       lost,
			says:      "",
		}},
		"no leader for long": {{
			applied:   5,
			committed: 9,
			err:       nil,
			says:      "",
		}, {
			applied:   5,
			committed: 0,
			err:       lost,
			says:      "",
		}, {
			applied:   5,
			committed: 0,
			err:       fsm.ErrNotLeader,
			says:      "no leader",
		}, {
			applied:   9,
			committed: 9,
			err:       nil,
			says:      "",
		}},
		"late after no leader": {{
			applied:   5,
			committed: 9,
			err:       nil,
			says:      "",
		}, {
			applied:   5,
			committed: 0,
			err:       lost,
			says:      "",
		}, {
			applied:   5,
			committed: 12,
			err:       nil,
			says:      "up to entry 5, and entry 9",
		}},
		"a node that has started": {{applied: 0, committed: 900, err: nil, says: ""}, {applied: 900, committed: 900, err: nil, says: ""}},
	} {
		var kept lagDetector
		for i, round := range rounds {
			err := kept.check(round.applied, round.committed, round.err)
			if (err == nil) != (round.says == "") || err != nil && !strings.Contains(err.Error(), round.says) {
				t.Errorf("%s, round %d: says %v, want %q", name, i, err, round.says)
			}
		}
	}
}
