package lease_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/raftnode/internal/lease"
)

const (
	began = time.Hour
	grace = 25 * time.Second
	span  = 22 * time.Second
)

func timing() lease.Timing {
	return lease.Timing{Duration: 20 * time.Second, Kill: 2 * time.Second, Grace: grace}
}

func newLeader(inherited lease.Inherited) *lease.Grants {
	t := lease.NewGrants(timing())
	t.Begin(began, inherited)
	return t
}

func wantGone(t *testing.T, grants *lease.Grants, host string, after time.Duration) {
	t.Helper()
	if got := grants.GoneAt(host, span) - began; got != after {
		t.Errorf("%s is gone %v after the leader began, want %v", host, got, after)
	}
}

func TestG3_AGrantNeverShortensAWait(t *testing.T) {
	t.Parallel()
	grants := newLeader(lease.InheritedAt(began))
	wantGone(t, grants, "h", grace)
	grants.Reserve("h", 1, span, began+time.Second)
	grants.Reserve("h", 1, span, began-time.Hour) // recorded late, after a faster request
	wantGone(t, grants, "h", grace+time.Second)
}

func TestOnlyAGrantedLeaseIsLive(t *testing.T) {
	t.Parallel()
	grants := newLeader(lease.InheritedAt(began))
	if grants.Reserve("h", 1, span, began); grants.Live("h", began) {
		t.Error("live before the lease was granted")
	}
	grants.Grant("h", lease.Granted{Until: began + 2}, 0)
	grants.Grant("h", lease.Granted{Until: began + 1}, 0) // granted late, after a faster request
	if !grants.Live("h", began+1) || grants.Live("h", began+2) || grants.Live("other", began) {
		t.Error("only services with a current lease are live")
	}
}

func TestBlockedServiceGetsNoLease(t *testing.T) {
	t.Parallel()
	grants, gone := newLeader(lease.InheritedAt(began)), began+grace
	if grants.Block("h", span, gone-1) {
		t.Error("blocked though it may hold a lease")
	}
	if !grants.Block("h", span, gone) || grants.Reserve("h", 1, span, gone) {
		t.Error("a service that is about to be deleted, or to owe nothing, is granted a lease")
	}
	grants.Block("h", span, gone)
	if grants.Unblock("h"); grants.Reserve("h", 1, span, gone) {
		t.Error("a service that is deleted twice is granted a lease before the second answer")
	}
	if grants.Unblock("h"); !grants.Reserve("h", 1, span, gone) {
		t.Error("a service that was not deleted is refused for ever")
	}
}

func TestG3_AReturnEndsOnlyTheWaitForItsHolder(t *testing.T) {
	t.Parallel()
	const first, next = 1, 2
	for name, test := range map[string]struct {
		asked []uint64 // one each second
		back  uint64
		gone  time.Duration
	}{
		"its own lease":                         {asked: []uint64{first}, back: first, gone: -began},
		"a lease of an earlier leader":          {asked: nil, back: first, gone: -began},
		"after the next holder has asked":       {asked: []uint64{first, next}, back: first, gone: grace + time.Second},
		"after a late question of its own":      {asked: []uint64{next, first}, back: first, gone: grace},
		"beside a holder of an earlier release": {asked: []uint64{0}, back: 0, gone: grace},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			grants := newLeader(lease.InheritedAt(began))
			for i, holder := range test.asked {
				grants.Reserve("h", holder, span, began+time.Duration(i)*time.Second)
			}
			grants.Release("h", test.back)
			wantGone(t, grants, "h", test.gone)
			wantGone(t, grants, "other", grace)
		})
	}
}

// voter returns the record of a voter that started long ago, and a function with which it confirms a term.
func voter() (*lease.Confirmations, func(lease.Scope, time.Duration)) {
	c := lease.NewConfirmations(timing(), 0)
	return c, func(p lease.Scope, ago time.Duration) {
		c.Confirm(p, func() (uint64, time.Duration) { return 1, began - ago })
	}
}

func TestG3_ANewLeaderWaitsForEachServiceFromItsLastLease(t *testing.T) {
	t.Parallel()
	named := func(hosts ...string) lease.Scope { return lease.Scope{Named: true, Hosts: hosts} }
	a, confirmA := voter()
	b, confirmB := voter()
	inherit := func() *lease.Grants {
		return newLeader(lease.Inherit([]lease.ConfirmationAges{a.Ages(began), b.Ages(began)}, began, 0, began))
	}
	confirmA(named("dead", "alive"), time.Minute)
	confirmA(named("alive"), time.Second)
	confirmB(named("alive"), 5*time.Second)
	wantGone(t, inherit(), "alive", grace-time.Second)
	wantGone(t, inherit(), "dead", 2*time.Second) // the time to ask

	confirmB(lease.Scope{}, 3*time.Second) // for a leader of an earlier release
	wantGone(t, inherit(), "dead", grace-3*time.Second)

	for i := range 5000 { // more than a voter keeps
		confirmA(named(fmt.Sprint(i)), 0)
	}
	wantGone(t, inherit(), "0", grace)
	if kept := len(a.Ages(began).Hosts); kept >= 5000 {
		t.Errorf("the voter keeps %d names", kept)
	}
}

func TestRemovedServiceIsForgottenOnceItIsGone(t *testing.T) {
	t.Parallel()
	grants := newLeader(lease.InheritedAt(0))
	grants.Reserve("h", 1, span, began)
	grants.Forget(nil, began+grace-1)
	wantGone(t, grants, "h", grace)
	grants.Forget(nil, began+grace)
	wantGone(t, grants, "h", 2*time.Second)
}
