package worker

import (
	"cmp"
	"context"
	"fmt"

	"github.com/google/uuid"
	"golang.org/x/time/rate"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// maxOpenSteps bounds how often a driver may answer [driverhost.OpenedBlocks].Again.
const maxOpenSteps = 16

// driverJobID returns the UUID by which the driver knows the job. It is the same in every attempt. A backup
// uses its own id, so that an incremental backup can ask for the changes since its parent.
func (j *job) driverJobID() string {
	if j.op.Kind == fsm.OpRestoreVolume || j.op.Job.BackupID == "" {
		return uuid.NewSHA1(uuid.NameSpaceOID, fmt.Appendln(nil, j.op.VolumeID, j.op.ID)).String()
	}
	return j.op.Job.BackupID
}

func (j *job) writesVolume() bool {
	return j.op.Kind == fsm.OpRestoreVolume || j.op.Kind == fsm.OpReceiveVolume || j.initializesVolume()
}

// describeForDriver returns the request that opens, publishes or closes the job's disk. It fails if this
// member's driver does not have the volume.
func (j *job) describeForDriver(ctx context.Context) (driverhost.BlocksJob, error) {
	records := j.env.records.describer(ctx, j.driver)
	backup, _ := records.VolumeBackup(j.op.Job.BackupID)
	volume, _ := records.Volume(cmp.Or(j.op.VolumeID, backup.VolumeID))
	if volume.ClusterName() != j.op.Cluster {
		return driverhost.BlocksJob{}, fmt.Errorf("volume %s is not in %s", backup.VolumeID, j.op.Cluster)
	}
	volume.Size = cmp.Or(volume.Size, j.adoptedGiB)

	req := driverhost.BlocksJob{
		Token:  j.token,
		Job:    j.driverJobID(),
		Volume: records.volume(volume),
		Note:   j.progress.Note,
		Write:  j.writesVolume(),
		Draft:  j.usesDraft(),
		Freeze: j.op.Freezes(),
		Resume: j.progress.Opened,
	}

	switch {
	case j.op.Kind == fsm.OpDeleteBackup:
		req.Note = backup.Remains
	case isMigrationJob(j.op):
		req.Volume = addressByNameID(req.Volume, req.Job)
	case j.op.SnapshotID != "":
		req.Snapshot = new(records.snapshot(j.op.SnapshotID))
	case j.op.Kind == fsm.OpUploadVolume && len(records.Attachments(volume.ID)) > 0:
		// Each attempt starts at the first byte, so it may read a new frozen copy.
		req.Freeze = true
		req.Resume = false
	case j.op.BacksUp():
		req.Track = true
		req.Since = backup.ParentID
	}
	return req, records.inReach(volume.ID)
}

// openDisk opens the job's volume or snapshot, which must have at least minSize bytes.
func (j *job) openDisk(ctx context.Context, minSize int64) (sizedDisk, error) {
	if err := refuseBlockedInput(j.env.state.Applied(), j.op); err != nil {
		return sizedDisk{}, err
	}

	for range maxOpenSteps + 1 {
		opened, err := j.runOpenStep(ctx)
		switch {
		case err != nil && j.startedBeforeFailover():
			return sizedDisk{}, fmt.Errorf("the job cannot continue after the failover, so make a new backup: %w", err)
		case err != nil:
			return sizedDisk{}, err
		case opened.Again:
			continue
		case opened.Size < minSize:
			return sizedDisk{}, fmt.Errorf("the storage has %d bytes of the volume, and the copy needs %d",
				opened.Size, minSize)
		}
		disk := driverDisk{job: j, limiter: rate.NewLimiter(rate.Inf, driverhost.MaxBlocks)}
		return sizedDisk{Disk: disk, size: opened.Size}, nil
	}
	return sizedDisk{}, fmt.Errorf("the driver has not opened the volume after %d steps", maxOpenSteps)
}

// runOpenStep calls OpenBlocks once. It commits the driver's note before the next step, so that another
// member can undo that step after a crash.
func (j *job) runOpenStep(ctx context.Context) (driverhost.OpenedBlocks, error) {
	req, err := j.describeForDriver(ctx)
	if err != nil {
		return driverhost.OpenedBlocks{}, err
	}
	var opened driverhost.OpenedBlocks
	err = j.callDriver(ctx, func(ctx context.Context, driver driverhost.BlockDriver) (err error) {
		opened, err = driver.OpenBlocks(ctx, req)
		return err
	})
	if err != nil {
		return driverhost.OpenedBlocks{}, err
	}

	next := j.progress
	next.Note = opened.Note
	if !opened.Again {
		next.Opened = true
	}
	if next == j.progress {
		return opened, nil
	}
	return opened, j.commitProgress(ctx, next)
}

// closeDisk removes what the storage keeps for the job, unless the attempt was interrupted. A failure is
// only logged, because the copied data are unaffected.
func (j *job) closeDisk(ctx context.Context) {
	req, err := j.describeForDriver(ctx)
	if err != nil || ctx.Err() != nil || !j.driver.Capabilities().Blocks {
		return
	}

	// Only a backup that was made entirely at this site can be the base for change tracking.
	req.Track = req.Track && j.progress.Copied && !j.startedBeforeFailover()
	err = j.callDriver(ctx, func(ctx context.Context, driver driverhost.BlockDriver) error { return driver.CloseBlocks(ctx, req) })

	// Clear the note. A second close with the same note could remove the attachment of a later job.
	if err == nil && j.progress.Note != "" {
		next := j.progress
		next.Note = ""
		err = j.commitProgress(ctx, next)
	}
	if err != nil && ctx.Err() == nil {
		j.env.logger.Warn("job not closed, the storage may keep a copy or an attachment",
			"job", req.Job, "volume", req.Volume.ID, "error", err)
	}
}

// flushDisk makes the job's writes durable, if there are any.
func (j *job) flushDisk(ctx context.Context) error {
	if !j.writesVolume() || !j.progress.Opened {
		return nil
	}
	return j.callDriver(ctx, func(ctx context.Context, driver driverhost.BlockDriver) error {
		return driver.FlushBlocks(ctx, j.blocksRequest(driverhost.Extent{}))
	})
}

func (j *job) blocksRequest(part driverhost.Extent) driverhost.BlocksRequest {
	return driverhost.BlocksRequest{Extent: part, Token: j.token, Job: j.driverJobID()}
}
