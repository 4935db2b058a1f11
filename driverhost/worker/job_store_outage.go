package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func (j *job) storeMonitor() storeMonitor { return j.env.monitorOfBackup(j.op.Job.BackupID) }

// awaitStore waits until the job's store is available.
func (j *job) awaitStore(ctx context.Context) error {
	return j.callWithRetry(ctx, func(context.Context) error { return nil })
}

// callGuarded makes one attempt at a call. If the job uses a backup store, that must be the right one.
func (j *job) callGuarded(ctx context.Context, call func(context.Context) error) error {
	if !j.op.UsesBackupStore() {
		return call(ctx)
	}
	monitor := j.storeMonitor()
	if err := j.giveUpOnStore(monitor.name); err != nil {
		return err
	}
	err := monitor.guardCall(ctx, call)
	if isRetryable(err) {
		return cmp.Or(j.giveUpOnStore(monitor.name), err)
	}
	return err
}

// giveUpOnStore returns an error if a backup must stop waiting for its store, because it locks its volume.
// The time in the queue counts, so all queued backups end together and not four at a time. After a
// failover, instances need their volumes at once.
func (j *job) giveUpOnStore(store string) error {
	s := j.env.state.Applied()
	outage, isDown := s.StoreOutage(store, j.env.host)
	if !isDown || !j.op.BacksUp() {
		return nil
	}
	backup, _ := s.VolumeBackup(j.op.Job.BackupID)
	cluster, _ := s.Cluster(j.op.Cluster)
	volume, _ := s.Volume(j.op.VolumeID)
	group, _ := s.Group(volume.ReplicaGroup)
	cause := driverhost.RetryAfter(0, errors.New(outage.Error)) // an outage says nothing about the backup's parents
	switch {
	case max(cluster.SwitchedAt, group.Switch.At) > backup.CreatedAt:
		return fmt.Errorf("%w on backup store %s to release the volume after a failover: %w", errGaveUp, store, cause)
	case time.Since(max(outage.Since, backup.CreatedAt).Time()) >= outageTimeout:
		return fmt.Errorf("%w on backup store %s after %v: %w", errGaveUp, store, outageTimeout, cause)
	}
	return nil
}
