package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG5_PartnersWakeWhenAnotherClusterBeginsTheirFailover(t *testing.T) {
	l := newDeployment(t)
	step := func(host string) fsm.EndStep {
		l.assignSteps()
		task := l.s.StepsOf(host)[0].Task
		l.do(fsm.ClaimStep{Task: task}, fsm.ReportServers{Task: task, Servers: []fsm.RunServer{{ID: "shared", State: fsm.ServerWaiting}}})
		return fsm.EndStep{Task: task}
	}
	begins := func(cluster string, cmd fsm.Command) {
		t.Helper()
		_, before := l.s.Unfinished(cluster)
		woken, only := l.s.Concerns(cmd)
		l.do(cmd)
		_, after := l.s.Unfinished(cluster)
		equal(t, "the failover of "+cluster+" begins", after && !before, true)
		equal(t, "the members of "+cluster+" wake", !only || woken == cluster, true)
	}
	first := withServers("f1", "site-b", fsm.Planned)
	second := withServers("f2", "site-b", fsm.Planned)
	second.Cluster = lone
	first.Run.With = []string{lone}
	second.Run.With = []string{dev}
	l.do(fsm.AnnounceSteps{Host: n1, Offer: fsm.Offer{Nova: true}}, fsm.AnnounceSteps{Host: lone, Offer: fsm.Offer{Nova: true}}, first, second)
	l.do(step(n1), step(lone)) // both list the server
	l.do(step(n1))             // the first has stopped it
	begins(dev, step(lone))
	begins(lone, fsm.MemberDrained{Failover: "f1", Host: n1})
}
