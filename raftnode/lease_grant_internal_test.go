package raftnode

import (
	"errors"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestLeaderThatWinsTheNextTermKeepsItsGrants(t *testing.T) {
	t.Parallel()
	story(t, "the wait for a lost member does not start again", 3, 3, func(t *testing.T, f *fleet) {
		leader, lost := f.leader(), f.follower()
		host := f.service(lost)
		f.registered(lost, fleetLease().Span())
		f.kill(lost)
		<-time.After(2 * fleetLease().Grace)
		f.onlyCandidate(leader)
		granted := leader.clock.now()
		if _, err := leader.grantLease(t.Context(), f.question(host, lost.id)); err != nil {
			t.Fatal(err)
		}
		term := leader.raft.CurrentTerm()
		f.isolate(leader)
		f.until("the leader steps down", func() bool { return !leader.Leads() })
		f.heal(leader)
		f.until("it leads again", leader.Leads)
		lead, err := leader.leading()
		if err != nil || lead.term() != term+1 {
			t.Fatalf("leads in term %d after %d: %v", leader.raft.CurrentTerm(), term, err)
		}
		ends := max(granted+fleetLease().Grace, lead.leases.Since()+fleetLease().Grace/3)
		if lead.leases.Gone(host, fleetLease().Span(), ends-1) {
			t.Error("the member is gone before the grace of its last lease has passed")
		}
		if !lead.leases.Gone(host, fleetLease().Span(), ends) {
			t.Error("the leader waits beyond the grace of the last lease")
		}
	})
	story(t, "it does if another node has led in between", 3, 3, func(t *testing.T, f *fleet) {
		first, other := f.leader(), f.follower()
		host := f.service(other)
		f.registered(other, fleetLease().Span())
		f.leads(other)
		<-time.After(2 * fleetLease().Grace)
		granted := first.clock.now()
		if _, err := other.grantLease(t.Context(), f.question(host, other.id)); err != nil {
			t.Fatal(err)
		}
		f.leads(first)
		lead, err := first.leading()
		if err != nil {
			t.Fatal(err)
		}
		if lead.leases.Gone(host, fleetLease().Span(), granted+fleetLease().Span()) {
			t.Error("the member is gone while it may hold the other leader's lease")
		}
	})
}

func TestMemberThatAsksInVainHasTimeToReport(t *testing.T) {
	t.Parallel()
	story(t, "a whole grace after its lease, however often it asks", 3, 3, func(t *testing.T, f *fleet) {
		leader := f.leader()
		host, lease := f.service(leader), fleetLease()
		<-time.After(time.Minute)
		q, granted := f.question(host, leader.id), leader.clock.now()
		if _, err := leader.grantLease(t.Context(), q); err != nil {
			t.Fatal(err)
		}
		q.Applied = 0
		for range 3 {
			<-time.After(lease.Duration / 3)
			if _, err := leader.grantLease(t.Context(), q); !errors.Is(err, fsm.ErrBehind) {
				t.Fatalf("grant = %v, want %v", err, fsm.ErrBehind)
			}
		}
		ends := granted + lease.Duration + lease.Grace
		if lead := leader.leadership; lead.leases.Gone(host, lease.Span(), ends-1) || !lead.leases.Gone(host, lease.Span(), ends) {
			t.Errorf("it is not gone exactly %v after its last grant", ends-granted)
		}
	})
}

// onlyCandidate keeps all other nodes from starting an election.
func (f *fleet) onlyCandidate(candidate *fleetNode) {
	for _, n := range f.nodes {
		if n == candidate {
			continue
		}
		timing := n.raft.ReloadableConfig()
		timing.HeartbeatTimeout, timing.ElectionTimeout = time.Hour, time.Hour
		if err := n.raft.ReloadConfig(timing); err != nil {
			f.tb.Fatal(err)
		}
	}
}
