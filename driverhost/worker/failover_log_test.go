package worker_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The node's log reports each step of a failover and of a freeze once, and does not repeat
// it after a restart.
func TestLogShowsEachStepOfAFailover(t *testing.T) {
	t.Parallel()
	bubble(t, "from the request to the switch", func(t *testing.T) {
		w, d, lines := newWorld(t), newDriver(), &strings.Builder{}
		logging := func(cfg *worker.Config, _ *worker.Service) {
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: lines, Level: hclog.Info})
		}
		n := start(w, d, logging)
		n.lease.grant()
		synctest.Wait()
		d.on("failover", func(context.Context) error { time.Sleep(time.Second); return nil }) // slow enough to observe each step
		n.must(fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: fsm.Forced})
		synctest.Wait()
		n.assign("f", hostName)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		n.must(fsm.FinishFailover{Failover: "f", Attempt: 1, Term: 1}, fsm.SetFrozen{Cluster: clusterName, Frozen: true})
		synctest.Wait()
		for _, step := range []string{
			"failover=f phase=draining mode=forced from=default to=site-b epoch=1",
			"failover=f phase=promoting mode=forced from=default to=site-b epoch=1 executor=" + hostName,
			"failover=f phase=switching mode=forced from=default to=site-b epoch=2",
			"failover=f phase=done", "frozen=true",
		} {
			if got := strings.Count(lines.String(), step); got != 1 {
				t.Errorf("the log has %q %d times:\n%s", step, got, lines)
			}
		}
		lines.Reset()
		again := start(w, newDriver(), logging)
		again.lease.grant()
		synctest.Wait()
		if strings.Contains(lines.String(), "phase=done") {
			t.Errorf("the host logged an old failover again:\n%s", lines)
		}
	})
}
