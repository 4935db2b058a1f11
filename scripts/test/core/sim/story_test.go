package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/scripts/internal/history"
)

// story is one random history of a deployment.
type story struct {
	t         testing.TB
	c         *Cluster
	seed      int64
	events    int        // how many faults and requests the history has
	rnd       *rand.Rand // random numbers for the current event
	stats     *Coverage
	clients   sync.WaitGroup
	operator  sync.WaitGroup
	broken    map[*Member]func() // by member: how to repair its fault
	links     []func()           // how to repair each broken link
	leaving   *Member            // stopped for good and not removed yet, or nil
	left      chan departure     // receives the member after its removal
	returned  []*Member          // members that returned with their old data after a removal
	doubted   []*Member          // members whose removal was refused, perhaps after it had begun
	stuck     *Member            // member with stuck drivers, or nil
	misplaced *Member            // member with a wrong configuration, or nil
	unopened  *Member            // member that cannot open a driver, or nil
	raised    map[string]bool    // clusters whose storage is ahead of the log
	backup    *backup            // the last backup of the deployment, or nil
	backAgain bool               // the nodes that a recovery left behind have returned with their old data
	joined    int
	serial    int
	drawn     []string // the random choices of each event, made before it reads any state

	mu        sync.Mutex
	notes     strings.Builder
	asked     []asked // failovers that clients requested
	volumes   []string
	snapshots []string
	servers   machines
	unknown   map[string]unanswered // by request
}

// unanswered is a request without an answer, and the deployment that got it.
type unanswered struct {
	*history.Pending
	in   *incarnation
	anew bool          // the API would send it again under another id
	at   time.Duration // when it ended
}

// asked is a failover that a client requested.
type asked struct{ id, cluster string }

// newStory starts the deployment for a seed. change may adjust its options.
func newStory(t testing.TB, seed int64, stats *Coverage, change func(*Options)) *story {
	rnd := rand.New(rand.NewPCG(uint64(seed), 0))
	opts := Options{
		Size: 3 + 2*rnd.IntN(2), Seed: uint64(seed), Logger: nodeLog(t), Stats: stats,
		Snapshots: rnd.IntN(2) == 0,
	}
	if rnd.IntN(2) == 0 {
		opts.Drift = lease().ClockError
	}
	if rnd.IntN(4) == 0 {
		opts.Clusters = []string{ClusterName, "other@bb"}
	}
	opts.Earlier = rnd.IntN(4) == 0
	if opts.Size == 5 && seed%2 == 0 {
		opts.Sites = 2 + int(seed/2%3)
	}
	opts.Far = seed%8 == 7
	change(&opts)
	s := &story{
		t: t, seed: seed, events: *events, rnd: rnd, stats: stats, broken: map[*Member]func(){}, left: make(chan departure, 1),
		unknown: map[string]unanswered{}, raised: map[string]bool{},
	}
	s.c = Start(t, opts)
	t.Cleanup(s.operator.Wait) // after a failure, the operator must end before the deployment
	t.Cleanup(s.clients.Wait)
	t.Cleanup(s.c.thaw) // they may wait for a process that stands still
	weather := weathers[rnd.IntN(len(weathers))]
	if opts.Liars && weather == nil {
		// Raft resends without a pause to a log that has lost entries, so messages must
		// take time.
		weather = weathers[1]
	}
	if opts.Far {
		weather = lossy
	}
	s.c.net.setWeather(weather)
	letGo := time.Duration(rnd.Int64N(int64(lease().Kill)))
	for i, name := range s.c.opts.Clusters {
		s.c.Arrays[name].UseLocks(seed%5 == 1)
		if rnd.IntN(4) > 0 {
			s.c.Arrays[name].Moody(rand.New(rand.NewPCG(uint64(seed), 10+uint64(i))), letGo)
		}
	}
	for _, m := range s.c.Members {
		if rnd.IntN(4) == 0 {
			m.disk.setLatency(time.Duration(rnd.Int64N(int64(10 * time.Millisecond))))
		}
	}
	return s
}

// weathers are the network conditions for a whole history.
var weathers = []Weather{
	nil,
	func(rnd *rand.Rand) (time.Duration, bool, bool) {
		return time.Duration(rnd.Int64N(int64(20 * time.Millisecond))), rnd.IntN(100) == 0, rnd.IntN(50) == 0
	},
	func(rnd *rand.Rand) (time.Duration, bool, bool) {
		if rnd.IntN(10) > 0 {
			return time.Duration(rnd.Int64N(int64(5 * time.Millisecond))), false, false
		}
		return time.Duration(rnd.Int64N(int64(lease().Duration))), rnd.IntN(5) == 0, rnd.IntN(5) == 0
	},
}

// run breaks and repairs the deployment, and checks it.
func (s *story) run() {
	for n := range s.events {
		s.rnd = chance(s.seed, n)
		pause := time.Duration(s.rnd.Int64N(int64(500 * time.Millisecond)))
		<-time.After(pause)
		s.event(pause)
		s.moveVotes(chance(^s.seed, n))
		s.check()
	}
	s.rnd = chance(s.seed, s.events)
	for _, a := range s.c.Arrays {
		a.UseLocks(false)
	}
	s.heal()
	s.clients.Wait()
	s.admit()
	s.withoutADriver()
	s.finalize()
	s.votesFollowTheRules()
	s.lastMajority()
	s.groupAlone()
	s.settle()
	s.check()
	s.learnUnknown()
}

// chance returns the random numbers for the n-th event of a history. They do not depend on
// earlier events.
func chance(seed int64, n int) *rand.Rand {
	return rand.New(rand.NewPCG(uint64(seed), 1000+uint64(n))) //nolint:gosec // a seed must reproduce the run
}

// learnUnknown settles the requests without an answer, once no message is in transit any
// more.
func (s *story) learnUnknown() {
	for request, pending := range s.unknown {
		e, committed := pending.in.oracle.effectOf(request)
		if !committed {
			pending.Void()
			continue
		}
		if pending.anew && e.refusal == nil && e.from < pending.at { // unlike TCP, this network may deliver a copy later
			s.t.Errorf("G7: request %s had an effect, and its demoted node was told to send it anew", request)
		}
		pending.Settle(answerOf(e.refusal), e.from, e.by)
	}
}

// check reports the violations so far.
func (s *story) check() {
	s.c.stuckIsReported()
	s.c.misplacedIsShown()
	for name, a := range s.c.Arrays {
		for _, v := range a.Violations() {
			s.t.Errorf("%s: %s", name, v)
		}
	}
	for _, in := range s.c.incarnations() {
		for _, v := range in.oracle.Violations() {
			s.t.Error(v)
		}
	}
	if s.t.Failed() {
		s.note("FAILED")
		s.t.FailNow()
	}
}

func (s *story) note(format string, args ...any) {
	line := fmt.Sprintf("%8.3fs %s", s.c.now().Seconds(), fmt.Sprintf(format, args...))
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintln(&s.notes, line)
	if *verbose {
		s.t.Log(line)
	}
}

// text returns everything that is known about the history.
func (s *story) text() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var text strings.Builder
	text.WriteString(s.notes.String())
	text.WriteString("\ndisks:\n")
	for _, m := range s.c.everyone() {
		fmt.Fprintf(&text, "%s: %s\n", m.ID, m.disk.describe())
	}
	for _, in := range s.c.incarnations() {
		fmt.Fprintf(&text, "\nclients of incarnation %d:\n", in.number)
		for _, op := range in.History.Operations() {
			fmt.Fprintf(&text, "%8.3fs %8.3fs client %d: %+v: %+v\n", op.Begin.Seconds(), op.End.Seconds(), op.Client, op.Request, op.Answer)
		}
		text.WriteString("\ncommitted:\n")
		in.oracle.write(&text)
		for _, v := range in.oracle.Violations() {
			fmt.Fprintln(&text, v)
		}
	}
	for name, a := range s.c.Arrays {
		for _, v := range a.Violations() {
			fmt.Fprintf(&text, "%s: %s\n", name, v)
		}
	}
	return text.String()
}

// event does one random thing. It records the random choices that it makes before it reads
// any state, because only those depend on the seed alone.
func (s *story) event(after time.Duration) {
	s.comeBack()
	s.carryOn()
	s.upgrade()
	who, leader, which, what := s.rnd.IntN(1000), s.rnd.IntN(3) == 0, s.rnd.IntN(len(s.c.opts.Clusters)), s.rnd.IntN(100)
	s.drawn = append(s.drawn, fmt.Sprintf("after %v: %d, leader %v, cluster %d, event %d", after, who, leader, which, what))
	m, cluster := s.someone(who, leader), s.c.opts.Clusters[which]
	if left := s.c.behind; what >= 40 && len(left) > 0 && who%2 == 0 {
		m = left[who/2%len(left)] // some clients still use the nodes that were left behind
	}
	switch {
	case what < 24:
		s.fault(m, cluster)
	case what < 40:
		s.mendOne()
	case what < 54:
		s.failover(m, cluster)
	case what < 57:
		s.abort(m)
	case what < 60:
		s.freeze(m, cluster)
	case what < 72:
		s.volume(m, cluster)
	case what < 88:
		s.server(m, cluster)
	default:
		s.read(m, cluster)
	}
}

// someone returns a member, or the leader.
func (s *story) someone(who int, leader bool) *Member { //nolint:revive // the flag selects one of two members
	all := s.c.members()
	if leader {
		for _, o := range s.c.Live() {
			if o.Node.Status().Leader == o.ID {
				return o
			}
		}
	}
	return all[who%len(all)]
}

func (s *story) name(kind string) string {
	s.serial++
	return fmt.Sprintf("%s%d", kind, s.serial)
}

// settle waits until the deployment is quiet, opens closed gates, and compares the state
// with the expected one.
func (s *story) settle() {
	s.g5EveryFailoverEnds()
	for again := true; again; again = s.anyFrozen() {
		for _, name := range s.c.opts.Clusters {
			s.reopen(name)
		}
		// A freeze whose client gave up may commit only now.
		s.c.Eventually("every volume operation has ended", func() bool { return s.nothingOwed() || s.anyFrozen() })
	}
	for _, name := range s.c.opts.Clusters {
		s.c.Protect(name)
	}
	for _, name := range s.c.opts.Clusters {
		s.c.Eventually("the lock is free", func() bool { _, held := s.c.Leader().Node.Applied().Lock(name, lockName); return !held })
	}
	s.c.Eventually("all nodes quiet and in agreement", s.c.Quiet)
	leader := s.c.Leader()
	state := leader.Node.Applied()
	for _, in := range s.c.past {
		in.oracle.retire()
	}
	s.c.oracle.finish(s.c.members(), state.Index())
	s.c.oracle.g13Same(leader.ID, state)
	s.agreeOnAttachments(state)
	s.agreeOnData(state)
	for name, a := range s.c.Arrays {
		cl, _ := state.Cluster(name)
		if a.Promoted() != cl.ActiveBackendID {
			s.t.Errorf("G3: %s is on %q, its array on %q", name, cl.ActiveBackendID, a.Promoted())
		}
	}
}

// g5EveryFailoverEnds checks that every failover ends in bounded time after all faults are
// repaired.
func (s *story) g5EveryFailoverEnds() {
	s.c.Eventually("G5: all nodes quiet and in agreement", s.c.Quiet)
	state := s.c.Leader().Node.Applied()
	for _, a := range s.asked {
		if f, ok := state.Failover(a.id); ok && !f.Phase.Terminal() {
			s.t.Errorf("G5: failover %s is still %s", a.id, f.Phase)
		}
	}
}

// reopen thaws a cluster, and opens held gates with a failback (G9).
func (s *story) reopen(name string) {
	cl, _ := s.c.Leader().Node.Applied().Cluster(name)
	if cl.Frozen {
		s.must(fsm.SetFrozen{Cluster: name})
	}
	if !cl.Held {
		return
	}
	for _, m := range s.c.Live() {
		if _, serves := m.Hosts.Serves(name); serves {
			s.t.Errorf("G9: %s serves although something may be promoted", m.ID)
		}
	}
	id, _ := s.mustFailOver(name, fsm.DefaultBackendID)
	s.c.Eventually("G9: the failback opens the gates", s.c.Phase(id, fsm.Done))
}

// must sends a request that must succeed, because no fault remains.
func (s *story) must(cmd fsm.Command) {
	if err := s.c.Ask(s.c.Leader(), 20*time.Second, cmd); err != nil {
		s.t.Fatalf("%T: %v", cmd, err)
	}
}

func (s *story) anyFrozen() (frozen bool) {
	for cl := range s.c.Leader().Node.Applied().Clusters() {
		frozen = frozen || cl.Frozen
	}
	return frozen
}

func (s *story) nothingOwed() bool {
	state := s.c.Leader().Node.Applied()
	for v := range state.Volumes(0) {
		switch v.Status { //nolint:exhaustive // these announce an operation
		case fsm.StatusCreating, fsm.StatusDeleting, fsm.StatusExtending, fsm.StatusRetyping, fsm.StatusUnmanaging:
			return false
		}
	}
	for sn := range state.Snapshots(0) {
		if sn.Status == fsm.StatusCreating || sn.Status == fsm.StatusDeleting {
			return false
		}
	}
	return true
}
