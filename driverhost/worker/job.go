package worker

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

var errCancelled = errors.New("the job was cancelled")

// job is one attempt at a long data transfer: a volume backup, a restore, an image copy or a step of a
// migration. An attempt lasts for at most one epoch, and ends in one of two ways:
//
//   - It finishes, with success or with an error for the user.
//   - It is interrupted, for example by a failover or a lost lease. The next attempt, perhaps on another
//     member, resumes from the progress in the Raft log.
//
// Only a job's driver calls pass the gate, so a drain never waits for a backup store or for Glance.
type job struct {
	env    jobEnv
	driver driverhost.Process
	op     fsm.Operation    // as it was when the attempt began
	token  driverhost.Token // every driver call of the attempt has this fencing token

	// progress equals the job's record in the Raft log. Only commitProgress changes it.
	progress fsm.JobProgress
	// transfer is the progress of the running transfer, which may be ahead of that record.
	transfer transferStatus

	adoptedGiB int64 // the size of a volume that the job has adopted, which its record lacks until the end

	interrupt    context.CancelCauseFunc // ends the attempt without a result
	onDriverLost func()                  // counts one loss of the driver's process, however many calls fail
	driverFailed atomic.Bool             // a driver call has failed, so a failed restore says nothing about the backup
}

// jobEnv holds the dependencies that all jobs of one member share.
type jobEnv struct {
	host   string // the member, as in node1@ceph
	node   string
	state  view
	logger hclog.Logger

	member       *member
	caller       *operationCaller
	records      *recordConverter
	measurements *measurementStore

	backups      Backups
	readKey      func(ctx context.Context, id string) ([]byte, error) // nil without Barbican
	checkSpare   func(ctx context.Context, id string) error           // likewise
	localSources *sourceTable
	sourcePeers  SourcePeers // nil if volumes migrate only within the node

	retryDelay    time.Duration
	statsInterval time.Duration
}

// isResumable reports whether the next attempt can continue where this one stops. An image copy cannot,
// because one hash covers all its bytes. It therefore waits at a closed gate instead of ending.
func isResumable(op fsm.Operation) bool { return !copiesImage(op) }

// callDriver makes a driver call through the gate, and returns the driver's error. If the call is not
// admitted or gets no answer, callDriver also interrupts the attempt.
func (j *job) callDriver(ctx context.Context, method func(context.Context, driverhost.BlockDriver) error) error {
	blocks, err := offered[driverhost.BlockDriver](j.driver, j.driver.Capabilities().Blocks, "blocks")
	if err != nil {
		return err
	}
	res, interruption := j.callThroughGate(ctx, func(ctx context.Context, token driverhost.Token) (callOutput, error) {
		if token != j.token {
			return callOutput{}, driverhost.ErrFenced
		}
		return callOutput{}, method(ctx, blocks)
	})

	// A call that its own caller has abandoned counts against neither the driver nor the attempt.
	if ctx.Err() == nil {
		if res.failure != nil {
			j.driverFailed.Store(true)
		}
		if interruption != nil {
			j.interrupt(interruption)
		}
	}
	return cmp.Or(interruption, res.failure)
}

// callThroughGate makes a call inside the gate. If the gate stops a job that is not resumable, the call is
// retried once the gate reopens.
func (j *job) callThroughGate(ctx context.Context, call gatedCall) (result, error) {
	retry := newBackoff(j.env.retryDelay)
	for {
		res, err := j.env.caller.inGate(ctx, j.driver, j.op, j.onDriverLost, call)
		stoppedByGate := err != nil && !errors.Is(err, driverhost.ErrDriverLost) && !errors.Is(err, driverhost.ErrFenced)
		if !stoppedByGate || isResumable(j.op) {
			return res, err
		}
		reopened := j.env.caller.awaitGate(ctx, j.op)
		if !reopened {
			return res, err
		}
		retry.wait(ctx)
	}
}

// volumeMethod is a driver method that changes a volume, such as CreateVolume.
type volumeMethod func(context.Context, driverhost.VolumeRequest) (driverhost.VolumeUpdate, error)

// changeVolume calls a method for the job's volume. It commits the driver's update at once, because the
// next driver call may need those fields.
func (j *job) changeVolume(ctx context.Context, method volumeMethod) error {
	records := j.env.records.describer(ctx, j.driver)
	volume, _ := records.Volume(j.op.VolumeID)

	var reported driverhost.VolumeUpdate
	err := j.callDriver(ctx, func(ctx context.Context, _ driverhost.BlockDriver) (err error) {
		reported, err = method(ctx, driverhost.VolumeRequest{Token: j.token, Volume: records.volume(volume)})
		return err
	})
	if err != nil {
		return err
	}

	update, err := j.env.records.updateOf(ctx, reported)
	if err != nil {
		return err
	}

	cmd := fsm.KeepExport{Host: j.env.host, Epoch: j.token.Epoch, VolumeID: volume.ID, Update: update, HasReplica: reported.HasReplica}
	if err := j.env.member.report(ctx, cmd); err != nil {
		return err
	}
	return checkCopyHasReplica(records.State, volume.ID, reported)
}

// currentRecord returns the job as the state has it now, including a user's cancellation or bandwidth limit.
func (j *job) currentRecord() fsm.Job {
	var op fsm.Operation
	j.env.state.View(func(s *fsm.State) { op, _ = s.Operation(j.op.ID) })
	return op.Job
}

// runCancellable runs work, and stops it with errCancelled if a user cancels the job.
func (j *job) runCancellable(ctx context.Context, work func(context.Context) error) error {
	if j.op.Job.Cancelled {
		return errCancelled
	}
	ctx, stop := j.env.state.contextWhile(ctx, func(s *fsm.State) bool {
		op, _ := s.Operation(j.op.ID)
		return !op.Job.Cancelled
	})
	defer stop()
	err := work(ctx)
	if err != nil && j.currentRecord().Cancelled {
		return errCancelled
	}
	return err
}
