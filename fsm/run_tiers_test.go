package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// reportsMove reports servers for the move step that n1 has claimed.
func (l *log) reportsMove(servers ...fsm.RunServer) {
	l.tb.Helper()
	l.do(fsm.ReportServers{Task: l.s.StepsOf(n1)[0].Task, Servers: servers})
}

func TestARunAcceptsARetryWhileOnlyTierWaitsAreLeft(t *testing.T) {
	t.Parallel()
	l := recovering(t)
	task := l.s.StepsOf(n1)[0].Task
	l.reportsMove(fsm.RunServer{ID: "app", State: fsm.ServerWaiting, AwaitsTier: true}, fsm.RunServer{ID: "db", State: fsm.ServerMoving})
	l.refused(fsm.RetryRun{ID: "f1"}, fsm.ErrConflict)

	l.reportsMove(fsm.RunServer{ID: "db", State: fsm.ServerFollowed})
	l.do(fsm.RetryRun{ID: "f1", By: "op"})
	equal(t, "the blocked server", l.lastRun().Servers[0].State, fsm.ServerWaiting)
	equal(t, "the attempt", l.s.StepsOf(n1)[0].Task, task)
	l.runIs(fsm.RunRunning, stepIn("move", fsm.StepRunning))

	l.reportsMove(fsm.RunServer{ID: "a", State: fsm.ServerFollowed})
	l.refused(fsm.RetryRun{ID: "f1"}, fsm.ErrConflict) // nothing is left to retry
}
