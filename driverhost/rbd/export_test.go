//go:build ceph

package rbd

import "time"

// AwaitLastData changes how long a forced failover waits for the data of a site that it has closed.
func (d *Driver) AwaitLastData(within time.Duration) (was time.Duration) {
	was, d.lastData = d.lastData, within
	return was
}
