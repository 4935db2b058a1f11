//go:build ceph

package rbd

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// librados ends each request after [operationTimeout], but librbd waits for locks and for other clients without
// a timeout, and cannot cancel. Only the end of the process ends such a wait, and releases what it holds.

const (
	// callStall is the deadline of every call to librbd: [Serve] ends the process if a call of the agent has stood
	// still for so long. The agent then starts the driver again, and repeats its calls.
	callStall = 3 * time.Minute
	// bulkDeadline replaces it for the calls to librbd that work through a whole image. See [inBulk].
	bulkDeadline = 6 * time.Hour
	// imageStall is shorter than callStall, so that a forced failover continues without an image that hangs.
	imageStall = 90 * time.Second
	// maxSiteCalls bounds the calls that use a site, including those that their callers have abandoned. Each
	// occupies a thread while it waits.
	maxSiteCalls = 1024
)

var (
	errHung         = errors.New("librbd has not returned from a request for the image: check its clients with rbd status")
	errTooManyCalls = errors.New("too many requests have not ended: see ceph health detail, and restart the agent if Ceph is healthy")
)

// inBulk makes a call to librbd whose duration grows with the image, such as a flattening.
func inBulk(ctx context.Context, call func() error) error {
	done := make(chan struct{})
	var keeper sync.WaitGroup
	defer keeper.Wait()
	defer close(done)
	keeper.Go(func() {
		for end := time.Now().Add(bulkDeadline); time.Now().Before(end); {
			select {
			case <-done:
				return
			case <-time.After(callStall / 6):
				process.ReportAlive(ctx)
			}
		}
	})
	return call()
}
