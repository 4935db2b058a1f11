package worker_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The outcome of a call is reported even if the driver's process ends before the report is committed.
func TestOutcomeOutlivesTheDriver(t *testing.T) {
	t.Parallel()
	for report, answer := range map[string]error{
		"FailoverCompleted": nil, "FailoverRefused": driverhost.ErrUnableToFailOver, "AttemptEnded": driverhost.ErrDriverLost,
	} {
		bubble(t, report, func(t *testing.T) {
			d, lost := newDriver(), make(chan chan struct{}, 2)
			n := start(newWorld(t), d, func(_ *worker.Config, svc *worker.Service) {
				svc.Open = func(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
					p := process{driver: d, lost: make(chan struct{})}
					lost <- p.lost
					return opener(d, p)(ctx, req)
				}
			})
			n.lease.grant()
			first := <-lost
			die := sync.OnceFunc(func() { close(first) })
			n.on("failover", answers(answer))
			n.loseCommands(func(cmd fsm.Command) error {
				if fmt.Sprintf("%T", cmd) == "fsm."+report {
					die()
					time.Sleep(time.Second) // the commit is slow
				}
				return nil
			})
			n.promote(fsm.Forced)
			time.Sleep(time.Minute)
			if n.count("failover") != 1 || n.proposed(report) != 1 {
				t.Errorf("%d reports after the calls %q", n.proposed(report), n.heard())
			}
		})
	}
}
