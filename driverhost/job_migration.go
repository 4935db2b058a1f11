package driverhost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/internal/luks"
	"github.com/lockstep-storage/lockstep/fsm"
)

// awaitReplicaFor is how long a migration waits for the replica of its copy. It then keeps its source.
const awaitReplicaFor = 24 * time.Hour

// migrates reports whether an operation is a job of a migration, and does not just create its copy.
func migrates(op fsm.Operation) bool { return op.Job.Migration != "" && op.Kind != fsm.OpCreateVolume }

// workOnMigration does what is left of one operation of a migration.
func workOnMigration(ctx context.Context, j *job) (did done, _ error) {
	if j.op.Kind == fsm.OpAwaitReplica {
		return did, j.unlessCancelled(ctx, j.awaitReplica)
	}
	if err := j.beginHere(ctx); err != nil {
		return did, err
	}
	defer j.closeBlocks(ctx)
	if j.op.Kind == fsm.OpReceiveVolume {
		return did, j.decide(ctx, j.receive)
	}
	if err := j.unlessCancelled(ctx, j.lend); !errors.Is(err, errCancelled) { // that is how a loan ends
		return did, err
	}
	return did, nil
}

// receive fills the copy from the source, and then compares all of it. If Nova will fill it, receive only
// opens it, see [job.disguise].
func (j *job) receive(ctx context.Context) error {
	s := j.cfg.State.Applied()
	mg, _ := s.Migration(j.op.Job.Migration)
	if mg.Server != "" {
		_, err := j.openBlocks(ctx, 0)
		return err
	}
	loan, lent := s.Operation(mg.Loan)
	if !lent || loan.Job.Total == 0 {
		return errors.New("the source is no longer open")
	}
	source, _ := s.Volume(mg.VolumeID)
	made, _ := s.Volume(mg.CopyID)
	if source.KeyID == made.KeyID { // the bytes stay as they are
		source.KeyID, made.KeyID = "", ""
	}
	from, err := j.openSource(ctx, sizedDisk{borrowedDisk{job: j, loan: loan.ID}, loan.Job.Total}, source.KeyID)
	if err != nil {
		return err
	}
	to, err := j.openCopy(ctx, from.size, made.KeyID)
	if err != nil {
		return err
	}
	if err := j.atStore(ctx, func(ctx context.Context) error { return mirror(ctx, from, to, j.flush, j.resumed()) }); err != nil {
		return err
	}
	return j.copied(ctx, 0)
}

func (j *job) openSource(ctx context.Context, stored sizedDisk, key string) (from sizedDisk, err error) {
	passphrase, err := j.passphrase(ctx, key)
	if err != nil {
		return from, err
	}
	err = j.atStore(ctx, func(ctx context.Context) (err error) {
		from, err = unlock(ctx, stored, passphrase)
		return err
	})
	return from, err
}

// openCopy returns a disk for some bytes. With a key it encrypts them, under the header that the storage has.
func (j *job) openCopy(ctx context.Context, size int64, key string) (to sizedDisk, err error) {
	if key == "" {
		return j.openWithRoom(ctx, size)
	}
	passphrase, err := j.passphrase(ctx, key)
	if err != nil {
		return to, err
	}
	if to, err = j.openWithRoom(ctx, size+luks.HeaderSize); err == nil && j.progress.Done == 0 {
		err = format(ctx, to, passphrase)
	}
	if err != nil {
		return to, err
	}
	to, err = unlock(ctx, to, passphrase)
	to.size = size // the rest stays thin
	return to, err
}

// disguise gives a volume an id that its driver has never seen, as the switch will. A driver that ignores
// the name id then fails now. Later it would lose the volume, or delete it in place of its source.
func (j *job) disguise(v *Volume) {
	v.ID, v.NameID = j.name(), v.StorageID()
}

// awaitReplica returns once a target has all writes from before this phase of the migration.
func (j *job) awaitReplica(ctx context.Context) error {
	mg, _ := j.cfg.State.Applied().Migration(j.op.Job.Migration)
	v, _ := j.cfg.State.Applied().Volume(j.op.VolumeID)
	for since := mg.PhaseAt.Time(); ctx.Err() == nil; receive(ctx, time.After(j.cfg.StatsEvery/2)) {
		stats, measured := j.lastStats()
		next, untold := j.progress, measured && len(stats.Targets) > 0
		next.Waits = ""
		for _, t := range stats.Targets {
			if t.Healthy && stats.Replicated(cmp.Or(v.NameID, v.ID), t.BackendID, since) { //mutant:older-replica-counts
				return nil
			}
			next.Waits, untold = cmp.Or(next.Waits, text(t.Error)), untold && t.Unknown && t.Error == ""
		}
		switch {
		case untold:
			return Because(fsm.ReplicaUnconfirmed, errors.New("the driver cannot tell whether a target follows"))
		case time.Since(since) > awaitReplicaFor:
			return Because(fsm.ReplicaUnconfirmed, fmt.Errorf("gave up after %v", awaitReplicaFor))
		case (next.Waits == "") != (j.progress.Waits == ""): // its words may change with each measurement
			_ = j.commit(ctx, next) // a failure ends the context
		}
	}
	return context.Cause(ctx)
}
