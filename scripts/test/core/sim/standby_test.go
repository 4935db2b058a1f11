package sim

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// TestG23_StandbyHistories aims its faults at the one member that runs a driver without active/active support.
func TestG23_StandbyHistories(t *testing.T) {
	t.Parallel()
	r := &runner{
		t: t, stats: NewCoverage(), began: time.Now(), prefix: "standby-",
		count: max(*seeds/10, 3), needed: []string{standbyTakesOver}, enough: 3,
	}
	r.begin = func(t *testing.T, seed int64) (*story, func()) {
		s := newStory(t, seed, r.stats, func(o *Options) {
			o.exclusive = true
			o.Earlier = false // standbys need the newest log format
		})
		return s, s.runWithStandbys
	}
	r.all()
}

func (s *story) runWithStandbys() {
	const rounds = 8
	for n := range rounds {
		s.rnd = chance(s.seed, n)
		active := s.c.activeMember()
		if n%4 == 3 {
			s.c.Failover(s.c.Leader(), []string{"site-b", "site-c"}[n/4], fsm.Forced)
		}
		repair := s.disruptMember(active)

		// Some faults end before the lease does, some during the takeover, and some after it.
		<-time.After(time.Duration(s.rnd.Int64N(int64(8 * time.Second))))
		if s.rnd.IntN(3) == 0 {
			s.c.Eventually("a standby takes over", func() bool { return s.c.hasStuckDriver() || s.c.activeMember() != active })
		}
		repair()
		s.c.Eventually("the active member serves", s.c.Quiet)
		s.check()
	}
}

func (s *story) disruptMember(m *Member) (repair func()) {
	faults := []struct {
		name       string
		begin, end func(*Member)
	}{
		{"power off", s.c.PowerOff, s.c.Restart},
		{"stop", s.c.Stop, s.c.Restart},
		{"kill only the agent of", s.c.KillAgent, s.c.Restart},
		{"cut off", s.c.Cut, s.c.Heal},
		{"pause the agent of", func(m *Member) { s.c.Pause(m, false) }, s.c.Resume},
		{"suspend the machine of", func(m *Member) { s.c.Pause(m, true) }, s.c.Resume},
	}
	fault := faults[s.rnd.IntN(len(faults))]
	s.note("%s %s", fault.name, m.ID)
	fault.begin(m)
	return func() { fault.end(m) }
}

// activeMember waits until the log shows an active member in the first cluster.
func (c *Cluster) activeMember() (active *Member) {
	c.Eventually("a member is active", func() bool {
		state := c.newestState()
		for _, m := range c.Members {
			if svc, _ := state.Service(m.Host()); svc.Role == fsm.RoleActive {
				active = m
			}
		}
		return active != nil
	})
	return active
}

// newestState does not ask the leader, because a suspended one still believes that it leads.
func (c *Cluster) newestState() *fsm.State {
	newest := fsm.NewState()
	for _, m := range c.Members {
		if m.Node == nil {
			continue
		}
		if state := m.Node.Applied(); state.Index() > newest.Index() {
			newest = state
		}
	}
	return newest
}

// hasStuckDriver reports whether a driver could not be killed. No standby may then take over.
func (c *Cluster) hasStuckDriver() bool {
	for svc := range c.newestState().Services() {
		if svc.Stuck {
			return true
		}
	}
	return false
}
