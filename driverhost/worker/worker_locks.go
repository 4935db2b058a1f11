package worker

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// acquireLock implements [driverhost.OpenRequest.Lock]. It records the request and waits for the grant.
// [conditionReporter.run] commits the commands.
func (cr *conditionReporter) acquireLock(ctx context.Context, name string) (unlock func(), err error) {
	take := fsm.TakeLock{Host: cr.svc.Host, Name: name, Ticket: rand.Uint64()}
	if err := fsm.Check(fsm.Meta{}, take); err != nil {
		return nil, fmt.Errorf("lock %q: %w", name, err)
	}

	cr.update(func(c *condition) {
		c.alone = true // a driver that asks for a lock is running, so its predecessor is gone
		c.locks[take.Ticket] = name
	})
	unlock = func() { cr.update(func(c *condition) { delete(c.locks, take.Ticket) }) }

	// The ticket tells this call's grant from one for another call of the same service.
	granted := func(s *fsm.State) bool {
		held, _ := s.Lock(cr.clusterName(s), name)
		return held.Host == take.Host && held.Ticket == take.Ticket //mutant:lock-of-another-call
	}
	acquired := cr.state.waitUntil(ctx, granted)
	if !acquired {
		unlock()
		return nil, fmt.Errorf("wait for lock %q: %w", name, context.Cause(ctx))
	}
	return unlock, nil
}

// nextLockCommand returns the next command that puts the member into the queues of the locks that
// its driver wants, and into no others. The result is nil if nothing is missing.
//
// A lock with an unknown ticket may be that of an earlier agent, whose driver may still
// run. The member releases such a lock only once it knows that no such driver is left.
func (c condition) nextLockCommand(s *fsm.State, svc *fsm.Service) fsm.Command {
	if !c.alone { //mutant:locks-of-a-running-predecessor-released
		return nil
	}
	queued := s.LocksOf(svc.Host)
	for _, l := range queued {
		if _, wanted := c.locks[l.Ticket]; !wanted {
			return fsm.ReleaseLock{Host: svc.Host, Ticket: l.Ticket}
		}
	}
	for ticket, name := range c.locks {
		isQueued := slices.ContainsFunc(queued, func(l fsm.Lock) bool { return l.Ticket == ticket })
		if !isQueued && len(queued) < fsm.MaxLocks {
			return fsm.TakeLock{Host: svc.Host, Name: name, Ticket: ticket}
		}
	}
	return nil
}
