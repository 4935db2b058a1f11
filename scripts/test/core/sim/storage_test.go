package sim

import (
	"errors"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/scripts/internal/history"
)

// storage injects a random problem with the storage of a member or a cluster.
func (s *story) storage(m *Member, cluster string) {
	switch s.rnd.IntN(7) {
	case 0, 1:
		s.misplace(m)
	case 2:
		s.raise(m, cluster)
	case 3:
		s.unopen(m)
	case 4:
		s.succeed(m, cluster)
	case 5, 6:
		away := s.rnd.IntN(3) > 0
		s.note("the old sites of %s are lost: %v", cluster, away)
		s.stats.Add("fault: old sites are lost", 1)
		s.c.Arrays[cluster].LoseOldSites(away)
	}
}

// reprotect has the old sites of a cluster resynchronised, as an operator does.
func (s *story) reprotect(m *Member, cluster string) {
	if _, up := s.c.node(m.ID); !up {
		return
	}
	within, site := s.within(), sites()[s.rnd.IntN(3)]
	s.clients.Go(func() {
		s.note("reprotect %s of %s at %s: %v", site, cluster, m.ID, s.c.Reprotect(m, cluster, site, within))
	})
}

// misplace restarts a member with a wrong configuration, at most one at a time.
func (s *story) misplace(m *Member) {
	as := misplacement(1 + s.rnd.IntN(int(misplacements)-1))
	if s.misplaced != nil || s.stuck == m || !s.c.oracle.settled(m) {
		return
	}
	_, before := s.broken[m]
	s.breaks(m, "restarts with "+as.String(), func() { s.restartAs(m, as) }, func() {
		s.restartAs(m, wellPlaced)
		s.misplaced = nil
	})
	if _, now := s.broken[m]; now && !before {
		s.misplaced = m
		s.stats.Add("fault: a member is misplaced", 1)
	}
}

func (s *story) restartAs(m *Member, as misplacement) {
	s.c.Kill(m)
	s.c.Misplace(m, as)
	s.c.Restart(m)
}

// raise simulates another log that has used a cluster's storage. A member detects that at
// its start, or when it should promote a failover.
func (s *story) raise(m *Member, cluster string) {
	by, site, restart := 1+s.rnd.Uint64N(3)*8, sites()[s.rnd.IntN(3)], s.rnd.IntN(2) == 0
	if s.raised[cluster] {
		return
	}
	s.note("storage: another log raises the tokens of %s by %d, with %q in use", cluster, by, site)
	s.stats.Add("fault: storage ahead of the log", 1)
	s.raised[cluster] = true
	s.c.Arrays[cluster].Raise(by, site)
	if _, broken := s.broken[m]; restart && !broken && m != s.leaving && m != s.stuck {
		s.restartAs(m, wellPlaced)
	}
}

// adopt adopts the storage's state as an operator does, once a member has reported that
// the storage is ahead, and where it is active. An adoption without that site is tested in
// fsm (TestAdoptingAStorageWithoutASiteInUse).
func (s *story) adopt(m *Member, cluster string) {
	if _, up := s.c.node(m.ID); !up || !s.raised[cluster] {
		return
	}
	state := m.Node.Applied()
	most, ahead := state.Ahead(cluster)
	if !ahead {
		return
	}
	active, found := state.InUse(cluster)
	if !found || s.c.number > 0 && !s.mayAdopt(cluster, most, active.BackendID) {
		return
	}
	s.note("operator: adopts %s with %q in use, above epoch %d", cluster, active.BackendID, most.Seen.Epoch)
	s.do(m, history.Request{Kind: history.AdoptCluster, Cluster: cluster, Target: active.BackendID, Epoch: most.Seen.Epoch + 1},
		fsm.AdoptCluster{Cluster: cluster, ActiveBackendID: active.BackendID, Epoch: most.Seen.Epoch, Claim: most.Seen.Claim}, nil)
}

// adoptAll adopts every cluster whose storage another log has used. If no member has
// detected that yet, it restarts one.
func (s *story) adoptAll() {
	for _, name := range s.c.opts.Clusters {
		for end := s.c.now() + patience; s.raised[name]; {
			if s.c.now() > end {
				s.t.Fatalf("gave up adopting %s\n%s", name, s.c.describe())
			}
			if s.c.number > 0 {
				// A failover from before the recovery may find out only now, and end for that reason.
				s.c.Eventually("G5: a failover that the recovered log has begun ends", s.c.noneUnfinished)
				s.c.Eventually("the members have measured the storage", func() bool { return s.measured(name) })
			}
			ahead, found := s.seenAhead(name)
			if s.raised[name] = ahead; !ahead {
				break
			}
			if !found {
				s.restartAs(s.c.Follower(), wellPlaced)
				s.c.Eventually("storage that is ahead is found", func() bool {
					ahead, found := s.seenAhead(name)
					return found || !ahead // an adoption whose answer was lost may commit only now
				})
			}
			s.c.Eventually("G5: a failover whose storage is ahead ends", s.c.noneUnfinished)
			s.adopt(s.c.Leader(), name)
			s.clients.Wait()
			<-time.After(100 * time.Millisecond)
		}
	}
}

// seenAhead reports whether the storage of a cluster is ahead of the leader's state, and
// whether the log shows it.
func (s *story) seenAhead(cluster string) (ahead, found bool) {
	state := s.c.Leader().Node.Applied()
	cl, _ := state.Cluster(cluster)
	_, found = state.Ahead(cluster)
	_, fails := state.Unfinished(cluster)
	refused := !cl.Held && !fails && s.c.refuses(cluster, driverhost.Token{Epoch: cl.Epoch, Claim: state.Fence(cl.Claim)})
	return found || refused || s.c.Arrays[cluster].aheadOf(cl.Epoch), found
}

// unopen keeps a member from opening a driver, at most one at a time.
func (s *story) unopen(m *Member) {
	if s.unopened != nil || s.stuck == m || s.leaving == m {
		return
	}
	s.note("drivers of %s cannot be opened", m.ID)
	s.stats.Add("fault: a driver cannot be opened", 1)
	s.unopened = m
	s.c.Unopen(m)
}

// reopenDriver ends an unopen.
func (s *story) reopenDriver() {
	if s.unopened == nil {
		return
	}
	s.note("drivers of %s can be opened", s.unopened.ID)
	s.c.Reopen(s.unopened)
	s.unopened = nil
}

// unclaimedTime is long enough for a failover to replace an executor without a driver, and
// shorter than an executor's timeout for its call.
const unclaimedTime = 15 * time.Second

// withoutADriver requests a failover while one member's drivers cannot open and everything
// else works. The failover must not be delayed (F3).
func (s *story) withoutADriver() {
	if s.rnd.IntN(4) == 0 {
		s.unopen(s.someone(s.rnd.IntN(1000), true))
	}
	if s.unopened == nil {
		return
	}
	for _, name := range s.c.opts.Clusters {
		s.c.Eventually("all but one serve", func() bool { return s.othersServe(name) })
		cl, _ := s.c.Leader().Node.Applied().Cluster(name)
		target := sites()[s.rnd.IntN(3)]
		if target == cl.ActiveBackendID || cl.Held {
			continue
		}
		s.note("forced failover of %s to %s while %s opens no driver", name, target, s.unopened.ID)
		id, began := s.mustFailOver(name, target)
		s.c.Eventually("F3: a failover switches without the driver of a member", func() bool {
			f, _ := s.c.Leader().Node.Applied().Failover(id)
			return f.Phase == fsm.Switching || f.Phase == fsm.Done
		})
		if took := s.c.now() - began; took > unclaimedTime {
			s.t.Errorf("F3: failover %s took %v while %s opens no driver", id, took, s.unopened.ID)
		}
	}
	s.reopenDriver()
}

// othersServe reports whether every member with a driver serves the cluster, or the
// cluster's gates are held.
func (s *story) othersServe(cluster string) bool {
	state := s.c.Leader().Node.Applied()
	cl, _ := state.Cluster(cluster)
	if _, unfinished := state.Unfinished(cluster); unfinished {
		return false
	}
	for svc := range state.Members(cluster) {
		if svc.Stuck { // a failover fails at once until the member has reported that this is over
			return false
		}
	}
	for _, m := range s.c.Live() {
		if _, serves := m.Hosts.Serves(cluster); m != s.unopened && !serves && !cl.Held && !cl.Frozen {
			return false
		}
	}
	return true
}

// succeed requests a failover, and another one when the first has reached a random phase.
// Only a failover with a committed switch may be replaced (B1).
func (s *story) succeed(m *Member, cluster string) {
	first, second := s.name("f"), s.name("f")
	targets := s.rnd.Perm(3)
	phase := []fsm.Phase{fsm.Draining, fsm.Promoting, fsm.Switching}[s.rnd.IntN(3)]
	if _, up := s.c.node(m.ID); !up {
		return
	}
	s.note("forced failovers %s and, once that is %s, %s of %s requested at %s", first, phase, second, cluster, m.ID)
	patience := s.within()
	s.clients.Go(func() {
		_ = s.request(m, cluster, first, sites()[targets[0]], patience) // the history records the answer
		for end := s.c.now() + patience; s.c.now() < end; <-time.After(5 * time.Millisecond) {
			var f fsm.Failover
			if node, up := s.c.node(m.ID); up { // the story may restart it meanwhile
				node.View(func(st *fsm.State) { f, _ = st.Failover(first) })
			}
			if f.Phase == phase || f.Phase.Terminal() {
				break
			}
		}
		_ = s.request(m, cluster, second, sites()[targets[1]], patience)
	})
}

// mustFailOver requests a forced failover while no fault can hinder it, and returns its id
// and the time of the request. An earlier request whose client gave up may commit only
// now. mustFailOver then waits for that failover and tries again.
func (s *story) mustFailOver(cluster, target string) (id string, began time.Duration) {
	for {
		id, began = s.name("f"), s.c.now()
		err := s.request(s.c.Leader(), cluster, id, target, 20*time.Second)
		switch {
		case err == nil:
			return id, began
		case !errors.Is(err, fsm.ErrFailingOver):
			s.t.Fatalf("failover %s of %s to %s: %v", id, cluster, target, err)
		}
		s.c.Eventually("G5: a failover that was requested late ends", s.c.noneUnfinished)
	}
}

// request requests a forced failover.
func (s *story) request(m *Member, cluster, id, target string, within time.Duration) error {
	p := s.c.process(m)
	pending, request := p.in.History.Begin(8, history.Request{Kind: history.RequestFailover, Cluster: cluster, ID: id, Target: target}), uuid.NewString()
	err := s.c.ask(p, within, request, fsm.RequestFailover{ID: id, Cluster: cluster, Target: target, Mode: fsm.Forced})
	answer := answerOf(err)
	pending.End(answer)
	s.note("failover %s to %s at %s: %v", id, target, m.ID, err)
	s.mu.Lock()
	defer s.mu.Unlock()
	if answer.Unknown {
		s.unknown[request] = unanswered{pending, p.in, demoted(err), s.c.now()}
	}
	if answer.Code == "" && !answer.Unknown {
		s.asked = append(s.asked, asked{id, cluster})
	}
	return err
}
