package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/luks"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

// replicaTimeout is how long a migration waits for its destination to be replicated. After that, the
// migration keeps its source.
const replicaTimeout = 24 * time.Hour

// isMigrationJob reports whether an operation is a step of a migration, other than creating the destination.
func isMigrationJob(op fsm.Operation) bool {
	return op.Job.Migration != "" && op.Kind != fsm.OpCreateVolume
}

// runMigrationJob serves the source, fills the destination, or waits for the destination's replica.
func runMigrationJob(ctx context.Context, j *job) (callOutput, error) {
	if j.op.Kind == fsm.OpAwaitReplica {
		return callOutput{}, j.runCancellable(ctx, j.awaitReplica)
	}
	if err := j.commitStart(ctx); err != nil {
		return callOutput{}, err
	}
	defer j.closeDisk(ctx)
	if j.op.Kind == fsm.OpReceiveVolume {
		return callOutput{}, j.copyUnlessFinished(ctx, j.copyFromSource)
	}

	// Cancellation is the normal end: the migration no longer needs to read its source.
	err := j.runCancellable(ctx, j.serveSource)
	if errors.Is(err, errCancelled) {
		return callOutput{}, nil
	}
	return callOutput{}, err
}

// copyFromSource fills the destination volume, and verifies all of it.
func (j *job) copyFromSource(ctx context.Context) error {
	s := j.env.state.Applied()
	migration, _ := s.Migration(j.op.Job.Migration)

	// Nova copies an attached volume. Opening the destination only tests the driver: see [addressByNameID].
	if migration.Server != "" {
		_, err := j.openDisk(ctx, 0)
		return err
	}
	serving, ok := s.Operation(migration.Loan)
	if !ok || serving.Job.Total == 0 {
		return errors.New("the source is no longer open")
	}

	// With the same key on both sides, the ciphertext is copied as it is.
	sourceVolume, _ := s.Volume(migration.VolumeID)
	destinationVolume, _ := s.Volume(migration.CopyID)
	var decryptKeyID, encryptKeyID string
	if sourceVolume.KeyID != destinationVolume.KeyID {
		decryptKeyID = sourceVolume.KeyID
		encryptKeyID = destinationVolume.KeyID
	}

	source, err := j.openSource(ctx, serving, decryptKeyID)
	if err != nil {
		return err
	}
	destination, err := j.openDestination(ctx, source.size, encryptKeyID)
	if err != nil {
		return err
	}
	err = j.callWithRetry(ctx, func(ctx context.Context) error {
		return copyAndVerify(ctx, source, destination, j.flushDisk, j.transfer.resumePoint())
	})
	if err != nil {
		return err
	}
	return j.commitSuccess(ctx, 0)
}

// openSource returns the disk that another operation serves. With a key, the disk decrypts what it reads.
func (j *job) openSource(ctx context.Context, serving fsm.Operation, keyID string) (sizedDisk, error) {
	passphrase, err := j.fetchPassphrase(ctx, keyID)
	if err != nil {
		return sizedDisk{}, err
	}
	stored := sizedDisk{Disk: sourceDisk{env: j.env, operation: serving.ID}, size: serving.Job.Total}
	var source sizedDisk
	err = j.callWithRetry(ctx, func(ctx context.Context) (err error) {
		source, err = openLUKS(ctx, stored, passphrase)
		return err
	})
	return source, err
}

// openDestination returns a disk for size bytes of data. With a key, the disk encrypts what it writes.
func (j *job) openDestination(ctx context.Context, size int64, keyID string) (sizedDisk, error) {
	if keyID == "" {
		return j.openOrExtendDisk(ctx, size)
	}
	passphrase, err := j.fetchPassphrase(ctx, keyID)
	if err != nil {
		return sizedDisk{}, err
	}
	stored, err := j.openOrExtendDisk(ctx, size+luks.HeaderSize)
	if err != nil {
		return sizedDisk{}, err
	}

	// A resumed copy keeps its header, because a new one would make the copied data unreadable.
	if j.progress.Done == 0 {
		if err := formatLUKS(ctx, stored, passphrase); err != nil {
			return sizedDisk{}, err
		}
	}
	destination, err := openLUKS(ctx, stored, passphrase)
	destination.size = size // encrypted zeros beyond the data would allocate the rest of the volume
	return destination, err
}

// addressByNameID gives a volume an id that its driver has never seen, so that only NameID locates its
// storage. A migrated volume is addressed that way. A driver that ignores NameID therefore fails during the
// copy. After the migration it would lose the volume, or delete the destination instead of the source.
func addressByNameID(volume driverhost.Volume, unknownID string) driverhost.Volume {
	volume.NameID = volume.StorageID()
	volume.ID = unknownID
	return volume
}

// awaitReplica returns once a target has all writes from before this phase of the migration.
func (j *job) awaitReplica(ctx context.Context) error {
	s := j.env.state.Applied()
	migration, _ := s.Migration(j.op.Job.Migration)
	volume, _ := s.Volume(j.op.VolumeID)
	storageID := cmp.Or(volume.NameID, volume.ID)
	since := migration.PhaseAt.Time()

	for ctx.Err() == nil {
		stats, measured := j.env.measurements.lastStats()
		var problem string
		allUnknown := measured && len(stats.Targets) > 0
		for _, target := range stats.Targets {
			if target.Healthy && stats.Replicated(storageID, target.BackendID, since) { //mutant:older-replica-counts
				return nil
			}
			problem = cmp.Or(problem, sanitizeText(target.Error))
			allUnknown = allUnknown && target.Unknown && target.Error == ""
		}
		if allUnknown {
			return WithCause(fsm.ReplicaUnconfirmed, errors.New("the driver cannot tell whether a target replicates"))
		}
		if time.Since(since) > replicaTimeout {
			return WithCause(fsm.ReplicaUnconfirmed, fmt.Errorf("gave up after %v", replicaTimeout))
		}

		// Commit only the start and the end of a problem, because its text may change with each measurement.
		hasProblem := problem != ""
		hadProblem := j.progress.Waits != ""
		if hasProblem != hadProblem {
			next := j.progress
			next.Waits = problem
			_ = j.commitProgress(ctx, next) // a failure ends ctx
		}
		_ = sleep.For(ctx, j.env.statsInterval/2)
	}
	return context.Cause(ctx)
}
