package raftnode

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

func TestBootTime(t *testing.T) {
	t.Parallel()
	var before, after unix.Timespec
	errBefore := unix.ClockGettime(unix.CLOCK_BOOTTIME, &before)
	now := int64(BootTime())
	errAfter := unix.ClockGettime(unix.CLOCK_BOOTTIME, &after)
	if errBefore != nil || errAfter != nil || now < before.Nano() || now > after.Nano() {
		t.Errorf("%d, while CLOCK_BOOTTIME went from %d to %d (%v, %v)", now, before.Nano(), after.Nano(), errBefore, errAfter)
	}
}

// losingLeases drops all lease requests of a node.
func (f *fleet) losingLeases(id string) {
	f.losing(func(from, _, method string) error {
		if from == id && method == methodLease {
			return errUnreachable
		}
		return nil
	})
}

func TestLeaseGoesByTheClock(t *testing.T) {
	t.Parallel()
	duration := fleetLease().Duration
	for name, rate := range map[string]float64{"a slow clock": -0.05, "a fast clock": 0.05} {
		story(t, name, 3, 3, func(t *testing.T, f *fleet) {
			for _, n := range f.nodes {
				n.clock.run(0, rate)
			}
			n, l := leased(t, f)
			f.losingLeases(n.id)
			held, _ := l.Current()
			until, _ := l.Deadline()
			<-held.Done()
			// A timer is as late as the node's clock is fast.
			late := n.cfg.Clock() - until
			if most := duration / 10; late < 0 || late > most || rate < 0 && late > time.Millisecond {
				t.Errorf("it ended %v after its deadline", late)
			}
			if until, _ := l.Deadline(); until != 0 || holds(l) {
				t.Errorf("after it has lapsed it ends at %v", until)
			}
		})
	}
	story(t, "a machine that slept, and no one asks", 3, 3, func(t *testing.T, f *fleet) {
		n, l := leased(t, f)
		f.losingLeases(n.id)
		held, _ := l.Current()
		n.clock.run(2*duration, 0)
		woke := time.Now()
		<-held.Done()
		if late := time.Since(woke); late > duration/3+10*time.Millisecond {
			t.Errorf("that it was over was noticed %v after the machine woke", late)
		}
	})
	story(t, "a machine that slept", 3, 3, func(t *testing.T, f *fleet) {
		n, l := leased(t, f)
		held, _ := l.Current()
		n.clock.run(duration, 0)
		if holds(l) || held.Err() == nil {
			t.Error("it was not over when the machine woke, before any timer fired")
		}
	})
}

func TestDeadline(t *testing.T) {
	t.Parallel()
	story(t, "it moves with every renewal, and is over with the lease", 3, 3, func(t *testing.T, f *fleet) {
		n, l := leased(t, f)
		duration := fleetLease().Duration
		last, renewed := l.Deadline()
		for range 10 {
			<-renewed
			var until time.Duration
			until, renewed = l.Deadline()
			if left := until - n.cfg.Clock(); until <= last || left <= duration/2 || left > duration {
				t.Errorf("it moved from %v to %v, which is in %v", last, until, left)
			}
			last = until
		}
		f.losingLeases(n.id)
		<-renewed
		if now := n.cfg.Clock(); now != last {
			t.Errorf("it lapsed at %v instead of %v", now, last)
		}
		if until, _ := l.Deadline(); until != 0 {
			t.Errorf("without a lease it ends at %v", until)
		}
	})
}

// longLease returns a lease that is longer than the grace of the fleet's leaders.
func longLease() LeaseTiming {
	return LeaseTiming{
		Duration: 6 * time.Second, Kill: 2 * time.Second, Grace: 9 * time.Second,
		ClockError: 0.01, Lateness: 50 * time.Millisecond,
	}
}

// with restarts a node with another lease timing.
func (f *fleet) with(n *fleetNode, timing LeaseTiming) {
	f.tb.Helper()
	f.kill(n)
	n.lease = timing
	f.start(n)
	f.until("a leader", func() bool { return f.leader() != nil })
}

// registered waits until all nodes know the span of a node's leases.
func (f *fleet) registered(n *fleetNode, span time.Duration) {
	f.tb.Helper()
	f.until("the span is registered", func() bool {
		for _, o := range f.nodes {
			if o.up && o.span(n.id) != span {
				return false
			}
		}
		return true
	})
}

func (n *fleetNode) span(id string) (span time.Duration) {
	n.View(func(s *fsm.State) { span = leaseSpanOf(s, id) })
	return span
}

// leads makes a node the leader.
func (f *fleet) leads(n *fleetNode) {
	f.tb.Helper()
	f.until(n.id+" leads", func() bool {
		if leader := f.leader(); leader != nil && leader != n {
			_ = leader.raft.LeadershipTransfer().Error()
		}
		return f.leader() == n
	})
}

// TestLeastGraceForTwoClocks combines the slowest permitted clock of a member with the
// fastest permitted clock of a leader.
func TestLeastGraceForTwoClocks(t *testing.T) {
	t.Parallel()
	errs := []float64{0, 0.001, 0.01, 0.1}
	for _, slow := range errs {
		for _, fast := range errs {
			member := LeaseTiming{Duration: 3 * time.Second, Kill: 2 * time.Second, ClockError: slow}
			leader := LeaseTiming{ClockError: fast, Lateness: 100 * time.Millisecond}
			ends := float64(member.Duration+member.Kill) / (1 - slow)
			waited := float64(leader.LeastGrace(member.Span())) / (1 + fast)
			if margin := time.Duration(waited - ends); margin < leader.Lateness || margin > leader.Lateness*5/4 {
				t.Errorf("clocks off by %v and %v: the leader waits %v longer than calls run", slow, fast, margin)
			}
		}
	}
}

func TestLeaseBetweenNodesConfiguredDifferently(t *testing.T) {
	t.Parallel()
	story(t, "a leader waits longer for a lease that outlasts its grace", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		f.with(n, longLease())
		leader, host := f.leader(), f.service(n)
		f.registered(n, longLease().Span())
		<-time.After(2 * longLease().Grace)
		granted := leader.clock.now()
		if _, err := leader.grantLease(t.Context(), n.NewLease(host, "c@aa").request()); err != nil {
			t.Fatal(err)
		}
		if lead := leader.leadership; lead.leases.Gone(host, longLease().Span(), granted+longLease().Span()) {
			t.Error("the member is gone while its calls may run")
		}
	})
	story(t, "a leader after one with a longer grace waits as long as that one would have", 3, 3, func(t *testing.T, f *fleet) {
		old, n, next := f.nodes[0], f.nodes[1], f.nodes[2]
		f.with(n, longLease())
		f.with(old, longLease())
		f.leads(old)
		host := f.service(n)
		f.registered(n, longLease().Span())
		granted := next.clock.now()
		if _, err := old.grantLease(t.Context(), n.NewLease(host, "c@aa").request()); err != nil {
			t.Fatal(err)
		}
		f.kill(old)
		f.leads(next)
		lead, err := next.leading()
		if err != nil {
			t.Fatal(err)
		}
		gone := func() (gone bool) {
			next.View(func(s *fsm.State) { gone = lead.observe(s).LeaseExpired[host] })
			return gone
		}
		f.until("the member is gone", gone)
		if waited := next.clock.now() - granted; waited < longLease().Span() {
			t.Errorf("a member whose leases span %v was gone %v after the grant", longLease().Span(), waited)
		}
	})
	story(t, "none is granted before the span is registered", 3, 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		host := f.service(n)
		f.registered(n, fleetLease().Span())
		q := f.question(host, n.id)
		if _, err := leader.grantLease(t.Context(), q); err != nil {
			t.Fatal(err)
		}
		q.Duration++
		if _, err := leader.grantLease(t.Context(), q); !errors.Is(err, fsm.ErrNotFound) {
			t.Errorf("grant = %v, want %v", err, fsm.ErrNotFound)
		}
		q.Duration = 0
		if _, err := leader.grantLease(t.Context(), q); !errors.Is(err, fsm.ErrInvalid) {
			t.Errorf("grant of no lease = %v, want %v", err, fsm.ErrInvalid)
		}
	})
	story(t, "a span is shortened once an earlier run's leases are over", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		f.with(n, longLease())
		f.registered(n, longLease().Span())
		f.with(n, fleetLease())
		began := n.began
		f.registered(n, fleetLease().Span())
		if passed := n.clock.now() - began; passed < longLease().Span() {
			t.Errorf("shortened %v after the node had started again", passed)
		}
	})
}

func TestDefaultTimingIsWhatRaftAccepts(t *testing.T) {
	t.Parallel()
	if err := DefaultTiming().validate(); err != nil {
		t.Fatal(err)
	}
	cfg := raftConfig("node1", DefaultTiming(), hclog.NewNullLogger())
	if err := raft.ValidateConfig(cfg); err != nil {
		t.Fatal(err)
	}
	if cfg.PreVoteDisabled || cfg.ShutdownOnRemove || !cfg.BatchApplyCh || cfg.NotifyCh != nil {
		t.Errorf("the configuration is not the one the node relies on: %+v", cfg)
	}
}

// TestLeaderOutlivesAStall checks that a short stall does not depose the leader. A new
// one would have to wait for all leases to expire.
func TestLeaderOutlivesAStall(t *testing.T) {
	t.Parallel()
	story(t, "the only survivor is silent for a moment", 3, 3, func(t *testing.T, f *fleet) {
		leader := f.leader()
		term := leader.raft.CurrentTerm()
		f.kill(f.follower())
		for range 5 {
			f.unplug(leader)
			<-time.After(190 * time.Millisecond)
			f.connect(leader)
			<-time.After(2 * time.Second)
		}
		if got := leader.raft.CurrentTerm(); got != term || leader.raft.State() != raft.Leader {
			t.Errorf("term %d, %v; want to lead in term %d", got, leader.raft.State(), term)
		}
	})
}

func TestTimingNamesEachFieldThatIsOutOfRange(t *testing.T) {
	t.Parallel()
	for field, change := range map[string]func(*Timing){
		"heartbeat":          func(t *Timing) { t.Heartbeat, t.LeaderLease = 10*time.Millisecond, 10*time.Millisecond },
		"election":           func(t *Timing) { t.Election = t.Heartbeat - 1 },
		"leader_lease":       func(t *Timing) { t.LeaderLease = time.Minute + 1 },
		"commit":             func(t *Timing) { t.Commit = 0 },
		"snapshot_interval":  func(t *Timing) { t.SnapshotInterval = time.Millisecond },
		"snapshot_threshold": func(t *Timing) { t.SnapshotThreshold = 0 },
		"trailing_logs":      func(t *Timing) { t.TrailingLogs = 0 },
		"max_append_entries": func(t *Timing) { t.MaxAppendEntries = 1025 },
		"read_lease":         func(t *Timing) { t.ReadLease = time.Second },
	} {
		timing := DefaultTiming()
		change(&timing)
		err := timing.validate()
		testkit.WantError(t, err, field+" ")
		if err != nil && strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: other fields are complained about too: %v", field, err)
		}
	}
}

func TestAValidTimingIsValidForRaft(t *testing.T) {
	t.Parallel()
	for name, timing := range map[string]Timing{
		"the least": {50 * time.Millisecond, 50 * time.Millisecond, 10 * time.Millisecond, time.Millisecond, time.Second, 1, 1, 1, 0},
		"the most":  {time.Minute, time.Minute, time.Minute, time.Second, 24 * time.Hour, 1 << 32, 1 << 32, 1024, 100 * time.Millisecond},
	} {
		if err := timing.validate(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if err := raft.ValidateConfig(raftConfig("node1", timing, hclog.NewNullLogger())); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestTimingIsReadFromYAML(t *testing.T) {
	t.Parallel()
	timing := DefaultTiming()
	text := "heartbeat: 1s\nelection: 2s\nleader_lease: 500ms\ncommit: 50ms\nsnapshot_interval: 2m\n" +
		"snapshot_threshold: 1\ntrailing_logs: 2\nmax_append_entries: 3\nread_lease: 4ms\n"
	if err := yaml.UnmarshalWithOptions([]byte(text), &timing, yaml.Strict()); err != nil {
		t.Fatal(err)
	}
	want := Timing{time.Second, 2 * time.Second, 500 * time.Millisecond, 50 * time.Millisecond, 2 * time.Minute, 1, 2, 3, 4 * time.Millisecond}
	if timing != want {
		t.Errorf("got %+v, want %+v", timing, want)
	}
}

// TestLeaseTimingIsSafe checks the inequality G(1-rho) >= (L+K)(1+rho)+q.
func TestLeaseTimingIsSafe(t *testing.T) {
	t.Parallel()
	const s, ms = time.Second, time.Millisecond
	tests := map[string]struct {
		in   LeaseTiming
		want string // part of the error; empty if the timing is safe
	}{
		"the default":              {in: DefaultLeaseTiming()},
		"the quick one":            {in: QuickLeaseTiming()},
		"just long enough":         {in: LeaseTiming{Duration: 3 * s, Kill: 2 * s, Grace: 5 * s}},
		"a nanosecond too short":   {in: LeaseTiming{Duration: 3 * s, Kill: 2 * s, Grace: 5*s - 1}, want: "grace"},
		"lateness not counted":     {in: LeaseTiming{Duration: 3 * s, Kill: 2 * s, Grace: 5 * s, Lateness: ms}, want: "grace"},
		"clock error not counted":  {in: LeaseTiming{Duration: 3 * s, Kill: 2 * s, Grace: 5 * s, ClockError: 0.001}, want: "grace"},
		"clock error, one side":    {in: LeaseTiming{Duration: 3 * s, Kill: 2 * s, Grace: 5*s + 5*ms, ClockError: 0.001}, want: "5.0100100"},
		"clock error, both sides":  {in: LeaseTiming{Duration: 3 * s, Kill: 2 * s, Grace: 5*s + 11*ms, ClockError: 0.001}},
		"kill not counted":         {in: LeaseTiming{Duration: 3 * s, Kill: 3 * s, Grace: 5 * s}, want: "grace"},
		"nothing set":              {want: "duration"},
		"a negative kill":          {in: LeaseTiming{Duration: s, Kill: -s, Grace: s}, want: "kill"},
		"a negative lateness":      {in: LeaseTiming{Duration: s, Grace: s, Lateness: -s}, want: "lateness"},
		"a clock that is no clock": {in: LeaseTiming{Duration: s, Grace: 9 * s, ClockError: 0.2}, want: "clock_error"},
	}
	for name, test := range tests {
		err := test.in.rules().Validate()
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %q", name, err, test.want)
		}
	}
}
