package raftnode

import (
	"slices"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/internal/lease"
)

// lastGrant has the leader grant a lease that only the backers confirm, some time after all
// voters last did. It returns the service, and when its calls must have ended on heir's clock.
func (f *fleet) lastGrant(heir *fleetNode, backers ...*fleetNode) (host string, ended time.Duration) {
	f.tb.Helper()
	old := f.leader()
	host = f.service(old)
	f.registered(old, fleetLease().Span())
	<-time.After(time.Minute)
	f.losing(func(from, to, method string) error {
		if from == old.id && method == methodTerm && !slices.ContainsFunc(backers, func(n *fleetNode) bool { return n.id == to }) {
			return errUnreachable
		}
		return nil
	})
	ended = heir.clock.now() + fleetLease().Span()
	if _, err := old.grantLease(f.tb.Context(), f.question(host, old.id)); err != nil {
		f.tb.Fatal(err)
	}
	return host, ended
}

// succeeds kills the leader, and returns the leadership of its heir. The other node misses the
// last entry, so it cannot win.
func (f *fleet) succeeds(old, heir, other *fleetNode) *leadership {
	f.tb.Helper()
	f.unplug(other)
	if err := old.raft.Barrier(0).Error(); err != nil {
		f.tb.Fatal(err)
	}
	f.kill(old)
	f.connect(other)
	f.until(heir.id+" leads", heir.Leads)
	return heir.leadership
}

// followers returns the nodes that do not lead.
func (f *fleet) followers() []*fleetNode {
	leader := f.leader()
	return slices.DeleteFunc(slices.Clone(f.nodes), func(n *fleetNode) bool { return n == leader })
}

func TestNewLeaderWaitsFromTheLastLease(t *testing.T) {
	t.Parallel()
	span, grace := fleetLease().Span(), fleetLease().Grace
	story(t, "that another voter has confirmed, and no longer", 3, 3, func(t *testing.T, f *fleet) {
		old, others := f.leader(), f.followers()
		host, ended := f.lastGrant(others[0], others[1])
		lead := f.succeeds(old, others[0], others[1])
		if lead.leases.Gone(host, span, ended) {
			t.Error("the member is gone while its calls may run")
		}
		if most := max(ended-span+grace, lead.leases.Since()+grace/3) + 50*time.Millisecond; !lead.leases.Gone(host, span, most) {
			t.Error("the wait counts from the election")
		}
	})
	story(t, "of that member, however recent those of others are", 3, 3, func(t *testing.T, f *fleet) {
		old, others := f.leader(), f.followers()
		dead := f.service(others[0])
		if _, err := old.grantLease(t.Context(), f.question(dead, others[0].id)); err != nil {
			t.Fatal(err)
		}
		f.lastGrant(others[0], others[1])
		if lead := f.succeeds(old, others[0], others[1]); !lead.leases.Gone(dead, span, lead.leases.Since()+grace/3) {
			t.Error("a lease that has long expired costs another wait")
		}
	})
	story(t, "that a voter of an earlier release has confirmed", 3, 3, func(t *testing.T, f *fleet) {
		old, others := f.leader(), f.followers()
		host, ended := f.lastGrant(others[0], others[1])
		f.tamper(func(_, _, method string, answer []byte) ([]byte, error) {
			var a termResponse
			if method != methodTerm {
				return answer, nil
			}
			if err := cbor.Unmarshal(answer, &a); err != nil {
				return nil, err
			}
			a.Leases = nil
			return answerOf(a)
		})
		if f.succeeds(old, others[0], others[1]).leases.Gone(host, span, ended) {
			t.Error("the member is gone while its calls may run")
		}
	})
	story(t, "that a voter has confirmed before it restarted", 3, 3, func(t *testing.T, f *fleet) {
		old, others := f.leader(), f.followers()
		host, ended := f.lastGrant(others[0], others[1])
		f.kill(others[1])
		f.start(others[1])
		if f.succeeds(old, others[0], others[1]).leases.Gone(host, span, ended) {
			t.Error("the member is gone while its calls may run")
		}
	})
	story(t, "that a former voter has confirmed", 3, 3, func(t *testing.T, f *fleet) {
		old, others := f.leader(), f.followers()
		heir := others[0]
		host, ended := f.lastGrant(heir, others[1])
		f.losing(func(_, _, _ string) error { return errUnreachable })
		for _, n := range []*fleetNode{others[1], old} {
			if err := old.raft.RemoveServer(raft.ServerID(n.id), 0, 0).Error(); err != nil {
				t.Fatal(err)
			}
		}
		f.kill(others[1])
		f.kill(old)
		f.until("the last voter leads", heir.Leads)
		if heir.leadership.leases.Gone(host, span, ended) {
			t.Error("the member is gone while its calls may run")
		}
	})
	story(t, "but members have time to ask it", 3, 3, func(t *testing.T, f *fleet) {
		old, others := f.leader(), f.followers()
		f.lastGrant(others[0], others[1])
		f.losing(func(from, _, _ string) error {
			if from == old.id {
				return errUnreachable
			}
			return nil
		})
		<-time.After(grace)
		lead := f.succeeds(old, others[0], others[1])
		if lead.leases.Gone("h", span, lead.leases.Since()+grace/3-1) {
			t.Error("a member is gone before it could ask")
		}
	})
	story(t, "even if the clock of a voter is fast", 3, 3, func(t *testing.T, f *fleet) {
		old, others := f.leader(), f.followers()
		others[1].clock.run(0, fleetLease().ClockError)
		host, _ := f.lastGrant(others[0], others[1])
		confirmed := time.Now()
		f.succeeds(old, others[0], others[1])
		if quiet := others[1].recordTermConfirmation(termRequest{Scope: lease.Scope{Named: true}, Inherits: true}).Leases.Hosts[host]; quiet == 0 || quiet > time.Since(confirmed)+stragglerTimeout/10 {
			t.Errorf("it claims %v after %v", quiet, time.Since(confirmed))
		}
	})
}
