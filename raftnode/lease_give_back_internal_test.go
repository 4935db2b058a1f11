package raftnode

import (
	"errors"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestLeaseThatIsGivenBackCostsNoWait(t *testing.T) {
	t.Parallel()
	gone := func(f *fleet, l *Lease) bool {
		leader := f.leader()
		return leader.leadership.leases.Gone(l.host, fleetLease().Span(), leader.clock.now())
	}
	story(t, "and never returns", 3, 3, func(t *testing.T, f *fleet) {
		_, l := leased(t, f)
		if err := l.GiveBack(t.Context()); err != nil || !gone(f, l) {
			t.Errorf("gone: %v, error: %v", gone(f, l), err)
		}
		if <-time.After(fleetLease().Duration); holds(l) {
			t.Error("the service holds a lease that it has given back")
		}
	})
	story(t, "unless the message is of another term or node", 3, 3, func(t *testing.T, f *fleet) {
		_, l := leased(t, f)
		leader := f.leader()
		back := leaseReturn{Host: l.host, Holder: l.holder.ID(), Term: leader.raft.CurrentTerm()}
		if err := leader.handleLeaseReturn("z", back); !errors.Is(err, fsm.ErrInvalid) || gone(f, l) {
			t.Errorf("from another node: %v", err)
		}
		back.Term--
		if err := leader.handleLeaseReturn(l.node.cfg.ID, back); !errors.Is(err, fsm.ErrNotLeader) || gone(f, l) {
			t.Errorf("for an earlier term: %v", err)
		}
	})
}
