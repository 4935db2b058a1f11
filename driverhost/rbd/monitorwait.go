//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// monitorsWithin is how long a snapshot waits for the monitors. They commit once a second.
const monitorsWithin = 3 * time.Second

var errNoMonitors = errors.New("the monitors of Ceph do not answer in time: see ceph status")

// limitMonitorWait returns the context for a call that takes snapshots of a running guest's disks.
//
// A snapshot gets its id from the monitors, while the driver holds the image's lock and the guest's writes wait.
// Only the timeout of the connection ends that wait. An image with a journal then needs [pool.repairJournal].
func limitMonitorWait(ctx context.Context) context.Context {
	return context.WithValue(ctx, connectionKey{}, snapshotConnection)
}

// checkMonitors returns [errNoMonitors] unless the monitors have a quorum.
func (p *pool) checkMonitors() error {
	if err := p.askMonitor(map[string]string{"prefix": "osd stat"}, &struct{}{}); err != nil {
		return fmt.Errorf("%w: %w", errNoMonitors, err)
	}
	return nil
}

// awaitMonitors repeats [pool.checkMonitors] for up to [operationTimeout].
func (p *pool) awaitMonitors(ctx context.Context) error {
	return retry(ctx, operationTimeout, func() (again bool, err error) {
		err = p.checkMonitors()
		return cephCode(err) == codeTimedOut, err
	})
}
