//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Stats implements [driverhost.Driver]. The capacity is that of the volumes' pool. The replication is that of both pools.
func (t *twoPools) Stats(ctx context.Context) (driverhost.Stats, error) {
	var disks driverhost.Stats
	var disksErr error
	var calls sync.WaitGroup
	calls.Go(func() {
		// A pool that hangs must not use up the time of the whole measurement.
		ctx, cancel := driverhost.WithProgressTimeout(ctx, viewStall)
		defer cancel()
		disks, disksErr = t.disks.Stats(ctx)
	})
	stats, err := t.Driver.Stats(ctx)
	calls.Wait()

	// If Nova's pool cannot be read, its replicas are missing from the report, and so do not count as protected.
	if disksErr != nil && err == nil {
		disks.SetupFaults = append(disks.SetupFaults, driverhost.SetupFault{
			Code:      driverhost.SetupNovaPool,
			BackendID: t.activeSite().id,
			Message:   "the pool of Nova's disks cannot be read: " + disksErr.Error(),
			Remedy:    "check nova_pool, and that the driver's Ceph user has profile rbd for that pool",
		})
	}
	addDiskStats(&stats, disks)
	return stats, err
}

// addDiskStats adds the measurement of Nova's pool to that of the volumes.
func addDiskStats(stats *driverhost.Stats, disks driverhost.Stats) {
	hasReplicas := len(disks.Replicas) > 0
	for _, fault := range disks.SetupFaults {
		if !hasReplicas {
			fault.Code = driverhost.SetupNovaPool // the other codes could block the failover of the volumes
		}
		stats.SetupFaults = append(stats.SetupFaults, fault)
	}
	stats.NoPoints = cmp.Or(stats.NoPoints, disks.NoPoints)
	stats.PointSnapshots = max(stats.PointSnapshots, disks.PointSnapshots)
	stats.TrimBacklog = max(stats.TrimBacklog, disks.TrimBacklog)
	stats.Replicas = append(stats.Replicas, disks.Replicas...)
	stats.Strays = append(stats.Strays, disks.Strays...)
	stats.Unreadable = append(stats.Unreadable, disks.Unreadable...)
	if hasReplicas {
		stats.Targets[0] = joinTargets(stats.Targets[0], disks.Targets[0]) // the backend has two sites
	}

	for _, journals := range disks.Journals {
		i := slices.IndexFunc(stats.Journals, func(j driverhost.JournalStats) bool { return j.BackendID == journals.BackendID })
		if i < 0 {
			stats.Journals = append(stats.Journals, journals)
			continue
		}
		stats.Journals[i].Bytes += journals.Bytes
		stats.Journals[i].FreeBytes = min(stats.Journals[i].FreeBytes, journals.FreeBytes)
	}
}

// joinTargets returns the worse of each figure. As within one pool, replicas that are still in their first
// copy do not affect the lag of the others.
func joinTargets(volumes, disks driverhost.TargetStats) driverhost.TargetStats {
	both := volumes
	both.Healthy = volumes.Healthy && disks.Healthy
	both.Unknown = volumes.Unknown || disks.Unknown
	both.Error = cmp.Or(volumes.Error, disks.Error)
	both.ObservedAt = earlierTime(volumes.ObservedAt, disks.ObservedAt)
	both.Volumes += disks.Volumes
	both.Unhealthy += disks.Unhealthy
	both.LastSync = earlierTime(volumes.LastSync, disks.LastSync)
	both.Lag = max(volumes.Lag, disks.Lag)
	if volumes.Volumes == 0 {
		both.LastSync = disks.LastSync
		both.Lag = disks.Lag
	}
	return both
}
