package fsm_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// amendsARun adds to the golden log.
func (l *log) amendsARun() {
	const member = "node7@amended"
	l.do(fsm.RegisterService{Host: member, Node: "node7", Targets: []string{"far"}},
		fsm.AnnounceSteps{Host: member, Offer: fsm.Offer{Nova: true}},
		fsm.FollowServers{ID: "amended", Cluster: member, Options: fsm.RunOptions{LostHosts: []string{"c2"}}},
		fsm.AmendRun{ID: "amended", LostHosts: []string{"c1"}, HostsOff: true, OldDisksRemoved: true},
		fsm.CancelRun{ID: "amended"})
}

// recovering returns a log whose run f1 is moving servers, and has found the server a blocked.
func recovering(t *testing.T) *log {
	t.Helper()
	l := newDeployment(t)
	l.do(fsm.AnnounceSteps{Host: n1, Offer: fsm.Offer{Nova: true}},
		fsm.FollowServers{ID: "f1", Cluster: dev, Options: fsm.RunOptions{LostHosts: []string{"c2"}}})
	l.runsStep("list", fsm.RunServer{ID: "a", State: fsm.ServerWaiting})
	l.do(fsm.ReportServers{Task: l.claimStep("move"), Servers: []fsm.RunServer{{ID: "a", State: fsm.ServerBlocked}}})
	return l
}

func TestARunAcceptsFurtherLostHostsAndRetriesItsBlockedServers(t *testing.T) {
	t.Parallel()
	l := recovering(t)
	if r, ok := l.s.RunToAmend(dev); !ok || r.ID != "f1" {
		t.Fatalf("got the run %q, %t; want f1", r.ID, ok)
	}

	l.do(fsm.AmendRun{ID: "f1", LostHosts: []string{"c2"}})
	equal(t, "after a repeated host", l.lastRun().Servers[0].State, fsm.ServerBlocked)

	l.do(fsm.AmendRun{ID: "f1", LostHosts: []string{"c1"}})
	r := l.lastRun()
	equal(t, "after a new host", r.Servers[0].State, fsm.ServerWaiting)
	if got := r.DeadHosts(); !slices.Equal(got, []string{"c1", "c2"}) {
		t.Errorf("the lost hosts are %q", got)
	}
	l.runIs(fsm.RunRunning, stepIn("move", fsm.StepRunning))
}

func TestAmendingARunIsRefusedWithoutAChange(t *testing.T) {
	t.Parallel()
	l := recovering(t)
	var hosts []string
	for n := range 1000 {
		hosts = append(hosts, fmt.Sprint("host", n))
	}
	l.refused(fsm.AmendRun{ID: "f1", LostHosts: hosts}, fsm.ErrTooLarge)
	l.refused(fsm.AmendRun{ID: "other", HostsOff: true}, fsm.ErrNotFound)
	l.do(fsm.CancelRun{ID: "f1"})
	l.refused(fsm.AmendRun{ID: "f1", HostsOff: true}, fsm.ErrConflict)
	if got := l.lastRun().Options; got.HostsOff || len(got.LostHosts) != 1 {
		t.Errorf("the options are %+v", got)
	}
}
