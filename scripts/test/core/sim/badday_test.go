package sim

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// What the default settings must outlast.
const (
	longestStall = 10 * time.Second
	longestSync  = 3 * time.Second
	longestTrip  = 300 * time.Millisecond
)

// TestBadDayHistories checks progress with the default settings (G5). A member dies, and the
// last majority suffers stalls, slow disks and a restart for as long as the failover lasts.
func TestBadDayHistories(t *testing.T) {
	t.Parallel()
	r := &runner{t: t, prefix: "bad-day-", stats: NewCoverage(), began: time.Now(), count: max(*seeds/20, 3), enough: 20}
	r.needed = []string{"bad day: stall", "bad day: slow disk", "bad day: restart", "bad day: the leader dies"}
	r.begin = func(t *testing.T, seed int64) (*story, func()) {
		s := newBadDay(t, seed, r.stats)
		return s, s.failOverOnABadDay
	}
	r.all()
}

// TestSlowDayHistories checks that one kind of fault at a time makes a whole deployment slow,
// and costs no lease.
func TestSlowDayHistories(t *testing.T) {
	t.Parallel()
	r := &runner{t: t, prefix: "slow-day-", stats: NewCoverage(), began: time.Now(), count: max(*seeds/40, 2), enough: 10}
	r.needed = []string{"bad day: stall", "bad day: slow disk"}
	r.begin = func(t *testing.T, seed int64) (*story, func()) {
		s := newBadDay(t, seed, r.stats)
		return s, s.serveOnASlowDay
	}
	r.all()
}

func newBadDay(t *testing.T, seed int64, stats *Coverage) *story {
	t.Helper()
	s := &story{t: t, seed: seed, rnd: chance(seed, 0), stats: stats}
	s.c = Start(t, Options{Size: 3, Seed: uint64(seed), Logger: nodeLog(t), Stats: stats, Defaults: true})
	t.Cleanup(s.clients.Wait)
	t.Cleanup(s.calm)
	trip := s.upTo(longestTrip)
	s.note("a round trip takes %v", trip)
	s.c.net.setWeather(func(*rand.Rand) (time.Duration, bool, bool) { return trip / 2, false, false })
	<-time.After(5 * time.Second)
	return s
}

// upTo returns a random duration, and the limit itself in one of three cases.
func (s *story) upTo(limit time.Duration) time.Duration {
	return min(time.Duration(s.rnd.Int64N(int64(limit*3/2))), limit)
}

func (s *story) stall(m *Member) {
	takes := s.upTo(longestStall)
	s.note("%s stalls for %v", m.ID, takes)
	s.stats.Add("bad day: stall", 1)
	s.c.Pause(m, s.rnd.IntN(2) == 0)
	<-time.After(takes)
	s.c.Resume(m)
}

func (s *story) slowDown(m *Member) {
	takes := s.upTo(longestSync)
	s.note("a sync of %s takes %v", m.ID, takes)
	s.stats.Add("bad day: slow disk", 1)
	m.disk.setLatency(takes)
}

func (s *story) calm() {
	for _, m := range s.c.members() {
		m.disk.setLatency(0)
	}
}

func (s *story) failOverOnABadDay() {
	const within = 15 * time.Minute
	c := s.c
	c.Array.mu.Lock()
	c.Array.slow = s.upTo(20 * time.Second)
	c.Array.mu.Unlock()
	dead := c.Members[s.rnd.IntN(len(c.Members))]
	if dead == c.Leader() {
		s.stats.Add("bad day: the leader dies", 1)
	}
	s.note("%s dies", dead.ID)
	c.PowerOff(dead)
	left, restartAt := c.Live(), s.rnd.IntN(5)
	s.slowDown(left[0])
	ended := make(chan fsm.Failover, 1)
	s.clients.Go(func() { ended <- s.forceFailover(left[0], within) })
	began := time.Now()
	for n := 0; len(ended) == 0; n++ {
		switch m := left[s.rnd.IntN(len(left))]; {
		case n == restartAt:
			s.note("%s restarts", m.ID)
			s.stats.Add("bad day: restart", 1)
			c.Kill(m)
			c.Restart(m)
		case s.rnd.IntN(3) == 0:
			s.slowDown(m)
		default:
			s.stall(m)
		}
		<-time.After(s.upTo(max(10*time.Second, time.Since(began)/5))) // the day calms down slowly
	}
	s.stats.Add("bad day: seconds", int(time.Since(began).Seconds()))
	if f := <-ended; f.Phase != fsm.Done || c.Array.Promoted() != "site-b" {
		s.t.Errorf("G5: after %v the failover is %q at attempt %d: %v\n%s", time.Since(began), f.Phase, f.Attempt, f.Error, c.describe())
	}
	s.check()
}

// forceFailover returns the end of a forced failover, or what it is after some time. Like the command,
// it repeats its request, and makes a new one if that has expired.
func (s *story) forceFailover(at *Member, within time.Duration) (f fsm.Failover) {
	request := fsm.RequestFailover{ID: "f", Cluster: ClusterName, Target: "site-b", Mode: fsm.Forced}
	accepted := false
	for end := time.Now().Add(within); time.Now().Before(end); <-time.After(time.Second) {
		p := s.c.process(at)
		accepted = accepted || s.c.ask(p, time.Minute, request.ID, request) == nil
		switch f, _ = p.peer.Applied().Failover(request.ID); {
		case f.Error != nil && f.Error.Reason == fsm.RequestExpired:
			request.ID, accepted = request.ID+"f", false
		case f.Phase.Terminal():
			return f
		}
	}
	return f
}

func (s *story) serveOnASlowDay() {
	c := s.c
	opened := func() (all uint64) {
		for _, m := range c.Members {
			all += m.Hosts.Drivers()[m.Host()].Opened
		}
		return all
	}
	var leases []func() error
	for _, m := range c.Members {
		held, _ := c.process(m).services[0].Lease.Current()
		leases = append(leases, held.Err)
	}
	before := opened()
	for i := range 6 {
		if m := c.Members[s.rnd.IntN(len(c.Members))]; s.seed%2 == 0 {
			s.stall(m)
		} else {
			s.slowDown(m)
		}
		if err := c.Ask(c.Members[i%len(c.Members)], time.Minute, note(i)); err != nil {
			s.t.Errorf("change %d: %v", i, err)
		}
		<-time.After(5 * time.Second)
	}
	for i, ended := range leases {
		if ended() != nil || opened() != before {
			s.t.Errorf("%s has lost its lease, or a driver was opened again", c.Members[i].ID)
		}
	}
	s.check()
}
