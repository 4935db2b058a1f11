package worker_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/lockstep-storage/lockstep/driverhost/worker"
)

// Run must not return early on a node without services, because that would stop the rest
// of the node.
func TestAHostWithoutServicesRunsUntilItIsStopped(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		h, err := worker.New(worker.Config{State: w, Proposer: w, Logger: nullLogger()})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			h.Run(ctx)
		}()
		synctest.Wait()
		select {
		case <-ended:
			t.Error("the host ended by itself")
		default:
		}
		cancel()
		<-ended
	})
}
