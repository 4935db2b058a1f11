package raftnode

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// leased runs the lease of a follower's service and waits until it is granted.
func leased(t *testing.T, f *fleet) (*fleetNode, *Lease) {
	t.Helper()
	n := f.follower()
	l := n.NewLease(f.service(n), "c@aa")
	done := make(chan struct{})
	ctx, cancel := contextOf(t)
	go func() { defer close(done); l.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
	f.until("a lease", func() bool { return holds(l) })
	return n, l
}

func holds(l *Lease) bool {
	held, _ := l.Current()
	return held != nil
}

func TestG4_Lease(t *testing.T) {
	t.Parallel()
	const duration = 1500 * time.Millisecond
	story(t, "it is kept while it is renewed, and is the same one", 3, 3, func(t *testing.T, f *fleet) {
		_, l := leased(t, f)
		first, _ := l.Current()
		<-time.After(time.Minute)
		if now, _ := l.Current(); now != first || first.Err() != nil {
			t.Error("a lease that was renewed has ended")
		}
	})
	story(t, "it counts from before it was asked for", 3, 3, func(t *testing.T, f *fleet) {
		n, l := leased(t, f)
		var asked atomic.Pointer[time.Time]
		f.losing(func(from, _, method string) error {
			if from == n.id && method == methodLease {
				asked.Store(new(time.Now()))
				<-time.After(250 * time.Millisecond) // network delay, too short for a second question
			}
			return nil
		})
		<-time.After(3 * time.Second)
		f.losing(func(from, _, method string) error {
			if from == n.id && method == methodLease {
				return errUnreachable
			}
			return nil
		})
		held, changed := l.Current()
		<-changed
		last := *asked.Load()
		if end := last.Add(duration); !time.Now().Equal(end) || held.Err() == nil {
			t.Errorf("it ended %v after the last question, want %v", time.Since(last), duration)
		}
	})
	story(t, "it ends at its deadline though Run hangs", 3, 3, func(t *testing.T, f *fleet) {
		n, l := leased(t, f)
		over := make(chan struct{})
		var asked atomic.Pointer[time.Time]
		f.tamper(func(from, _, method string, answer []byte) ([]byte, error) {
			if from == n.id && method == methodLease {
				<-over
			}
			return answer, nil
		})
		f.losing(func(from, _, method string) error {
			if from == n.id && method == methodLease {
				asked.Store(new(time.Now()))
			}
			return nil
		})
		held, _ := l.Current()
		<-held.Done()
		if d := time.Since(*asked.Load()); d > duration || holds(l) {
			t.Errorf("it ended %v after the question that hangs", d)
		}
		close(over)
	})
	story(t, "after it has lapsed there is another one", 3, 3, func(t *testing.T, f *fleet) {
		n, l := leased(t, f)
		first, _ := l.Current()
		f.isolate(n)
		<-first.Done()
		if holds(l) {
			t.Error("a node that is cut off holds a lease")
		}
		f.heal(n)
		f.until("a lease", func() bool { return holds(l) })
		if second, _ := l.Current(); second == first || second.Err() != nil {
			t.Error("the new lease is the old one")
		}
	})
	story(t, "it has lapsed when the machine slept over its end, and is not revived by an answer", 3, 3, func(t *testing.T, f *fleet) {
		n, l := leased(t, f)
		<-time.After(duration) // only the first renewal comes earlier than after a fifth of the lease
		slept := sleepAtQuestion(f, n, duration*4/5, nil)
		first, _ := l.Current()
		<-slept
		<-time.After(50 * time.Millisecond)
		if first.Err() == nil {
			t.Error("a lease that had lapsed while the machine slept was renewed")
		}
		f.until("another lease", func() bool { return holds(l) })
	})
	story(t, "it ends soon after the machine wakes, though its timer stood still and no leader answers", 3, 3, func(t *testing.T, f *fleet) {
		n, l := leased(t, f)
		slept := sleepAtQuestion(f, n, duration, errUnreachable)
		first, _ := l.Current()
		<-slept
		<-time.After(duration / 10)
		if first.Err() == nil {
			t.Error("calls continue under an expired lease")
		}
	})
	story(t, "it is held only once what the leader had committed is applied", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		l := n.NewLease(f.service(n), "c@aa")
		ahead := n.replica.Index() + 1
		f.tamper(func(_, _, method string, answer []byte) ([]byte, error) {
			if method == methodLease {
				return answerOf(indexResponse{ahead})
			}
			return answer, nil
		})
		ctx, cancel := contextOf(t)
		done := make(chan struct{})
		go func() { defer close(done); l.Run(ctx) }()
		<-time.After(10 * time.Second)
		if holds(l) {
			t.Errorf("held at %d, though %d had been committed", n.replica.Index(), ahead)
		}
		f.propose(n, newcomer("x"))
		f.until("a lease", func() bool { return holds(l) })
		cancel()
		<-done
		if holds(l) {
			t.Error("it outlives Run")
		}
	})
}

// sleepAtQuestion suspends a machine while its node requests a lease. The node's clock
// keeps running, but its timers do not. This request and all later ones fail.
func sleepAtQuestion(f *fleet, n *fleetNode, long time.Duration, lost error) (slept <-chan struct{}) {
	done := make(chan struct{})
	sleep := sync.OnceFunc(func() {
		n.clock.run(long, 0)
		close(done)
	})
	f.losing(func(from, _, method string) error {
		if from != n.id || method != methodLease {
			return nil
		}
		sleep()
		return lost
	})
	return done
}

func second[A any](_ A, err error) error { return err }

func TestG15_NoQuorumNoLease(t *testing.T) {
	t.Parallel()
	story(t, "not even for the leader itself", 3, 3, func(t *testing.T, f *fleet) {
		leader := f.leader()
		host := f.service(leader)
		if _, err := leader.grantLease(t.Context(), f.question(host, leader.id)); err != nil {
			t.Fatalf("with a quorum: %v", err)
		}
		f.isolate(leader)
		if _, err := leader.grantLease(t.Context(), f.question(host, leader.id)); err == nil {
			t.Error("granted by an unconfirmed leader")
		}
		<-time.After(10 * time.Second)
		if _, err := leader.grantLease(t.Context(), f.question(host, leader.id)); !errors.Is(err, fsm.ErrNotLeader) {
			t.Errorf("after it stepped down: %v", err)
		}
	})
}

func TestGrant(t *testing.T) {
	t.Parallel()
	story(t, "only to services that the state shows on that node", 3, 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		host := f.service(n)
		if _, err := leader.grantLease(t.Context(), f.question(host, "another")); !errors.Is(err, fsm.ErrNotFound) {
			t.Errorf("to another node: %v", err)
		}
		if _, err := leader.grantLease(t.Context(), f.question("other@aa", n.id)); !errors.Is(err, fsm.ErrNotFound) {
			t.Errorf("to a service that is not registered: %v", err)
		}
		for _, other := range []string{"other@aa", ""} {
			q := f.question(host, n.id)
			q.Cluster = other
			refusal, ok := errors.AsType[*fsm.Refusal](second(leader.grantLease(t.Context(), q)))
			if !ok || refusal.Reason != fsm.ServiceMisplaced || refusal.Value != other || !slices.Contains(refusal.Args, "c@aa") {
				t.Errorf("to a service that is configured with cluster %q: %v", other, refusal)
			}
		}
		if _, err := n.grantLease(t.Context(), f.question(host, n.id)); !errors.Is(err, fsm.ErrNotLeader) {
			t.Errorf("by a follower: %v", err)
		}
		index, err := leader.grantLease(t.Context(), f.question(host, n.id))
		if err != nil || index < leader.replica.Index() {
			t.Errorf("index %d, %v; want at least %d", index, err, leader.replica.Index())
		}
	})
	story(t, "it is noted before anybody confirms it", 3, 3, func(t *testing.T, f *fleet) {
		leader := f.leader()
		host := f.service(leader)
		var noted atomic.Bool
		f.losing(func(_, _, method string) error {
			if lead, err := leader.leading(); err == nil && method == methodTerm {
				noted.Store(!lead.leases.Gone(host, 0, leader.cfg.Clock()+leader.cfg.Lease.Grace-1))
				return errUnreachable
			}
			return nil
		})
		if _, err := leader.grantLease(t.Context(), f.question(host, leader.id)); err == nil {
			t.Error("granted though no voter confirms the term")
		}
		lead, _ := leader.leading()
		if !noted.Load() || lead == nil || lead.leases.Gone(host, 0, leader.cfg.Clock()+leader.cfg.Lease.Grace-time.Second) {
			t.Errorf("noted %v before the proof", noted.Load())
		}
	})
	story(t, "a failover says until when it waits for a member", 3, 3, func(t *testing.T, f *fleet) {
		leader := f.leader()
		host := f.service(leader)
		if _, err := leader.grantLease(t.Context(), f.question(host, leader.id)); err != nil {
			t.Fatal(err)
		}
		f.propose(leader, fsm.RequestFailover{ID: "f", Cluster: "c@aa", Target: "site-b", Mode: fsm.Forced})
		lease, drain := leader.cfg.Lease, leader.cfg.Limits.Drain
		for name, want := range []struct{ after, least, most time.Duration }{
			{
				after: 100 * time.Millisecond,
				least: drain - time.Second,
				most:  drain + lease.Grace + lease.Span(),
			}, // it is up, and has its time
			{after: lease.Duration, least: 1, most: lease.Grace}, // it is silent, and may still work
			{after: lease.Grace, least: 0, most: 0},              // it is given up
		} {
			<-time.After(want.after)
			answer, err := leader.handlePresence(t.Context(), readRequester{})
			if left := answer.Seen[host].GivenUpIn; err != nil || left < want.least || left > want.most {
				t.Errorf("%v: %v, %v; want %v to %v", name, left, err, want.least, want.most)
			}
		}
	})
	story(t, "a member that has had its time is refused", 3, 3, func(t *testing.T, f *fleet) {
		leader := f.leader()
		host := f.service(leader)
		f.propose(leader, fsm.RequestFailover{ID: "f", Cluster: "c@aa", Target: "site-b", Mode: fsm.Forced})
		<-time.After(leader.cfg.Limits.Drain)
		if _, err := leader.grantLease(t.Context(), f.question(host, leader.id)); !errors.Is(err, fsm.ErrConflict) {
			t.Errorf("grant = %v, want %v", err, fsm.ErrConflict)
		}
	})
}

// falseClock is the clock of a node. It follows the bubble's time at a rate of its own,
// even while the node is down.
type falseClock struct {
	mu    sync.Mutex
	since time.Time     // when the rate was set
	shown time.Duration // what the clock showed at that time
	rate  float64       // how much faster the clock runs, as a fraction
}

func (c *falseClock) now() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	passed := time.Since(c.since)
	return c.shown + passed + time.Duration(float64(passed)*c.rate)
}

// run moves the clock by jump, and then continues at another rate.
func (c *falseClock) run(jump time.Duration, rate float64) {
	now := c.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.since, c.shown, c.rate = time.Now(), now+jump, rate
}
