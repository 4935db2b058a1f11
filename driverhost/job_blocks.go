package driverhost

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"
	"golang.org/x/time/rate"

	"github.com/lockstep-storage/lockstep/fsm"
)

// maxOpenings bounds how often a driver may answer [OpenedBlocks].Again.
const maxOpenings = 16

// name returns the job's name at the driver. A later backup finds the mark of its parent by that.
func (j *job) name() string {
	if j.op.Kind == fsm.OpRestoreVolume || j.op.Job.BackupID == "" {
		return uuid.NewSHA1(uuid.NameSpaceOID, fmt.Appendln(nil, j.op.VolumeID, j.op.ID)).String()
	}
	return j.op.Job.BackupID
}

func (j *job) writes() bool {
	return j.op.Kind == fsm.OpRestoreVolume || j.op.Kind == fsm.OpReceiveVolume || j.fills()
}

// blocksJob describes the job to the driver. It fails if the driver does not have the volume.
func (j *job) blocksJob(ctx context.Context) (BlocksJob, error) {
	s := j.describer(ctx, j.driver)
	b, _ := s.VolumeBackup(j.op.Job.BackupID)
	v, _ := s.Volume(cmp.Or(j.op.VolumeID, b.VolumeID))
	if cmp.Or(v.Cluster, v.Host) != j.op.Cluster {
		return BlocksJob{}, fmt.Errorf("volume %s is not in %s", b.VolumeID, j.op.Cluster)
	}
	req := BlocksJob{
		Token: j.token, Job: j.name(), Volume: s.volume(v), Note: j.progress.Note,
		Write: j.writes(), Draft: j.drafts(), Freeze: j.op.Freezes(), Resume: j.progress.Opened,
	}
	switch {
	case j.op.Kind == fsm.OpDeleteBackup:
		req.Note = b.Remains
	case migrates(j.op):
		j.disguise(&req.Volume)
	case j.op.SnapshotID != "":
		req.Snapshot = new(s.snapshot(j.op.SnapshotID))
	case j.op.BacksUp():
		req.Track, req.Since = true, b.ParentID
	}
	return req, s.inReach(v.ID)
}

// sizedDisk is a disk with its size in bytes.
type sizedDisk struct {
	Disk

	size int64
}

// openBlocks opens a disk of at least a size, and commits each note of the driver before its next step.
func (j *job) openBlocks(ctx context.Context, size int64) (none sizedDisk, _ error) {
	for range maxOpenings + 1 {
		opened, err := j.openOnce(ctx)
		switch {
		case err != nil && j.switched():
			return none, fmt.Errorf("it cannot continue after the failover, so make a new backup: %w", err)
		case err != nil:
			return none, err
		case opened.Again:
		case opened.Size < size:
			return none, fmt.Errorf("the storage has %d bytes of the volume, and the copy needs %d", opened.Size, size)
		default:
			return sizedDisk{jobDisk{j, rate.NewLimiter(rate.Inf, MaxBlocks)}, opened.Size}, nil
		}
	}
	return none, fmt.Errorf("the driver has not opened the volume after %d steps", maxOpenings)
}

func (j *job) openOnce(ctx context.Context) (opened OpenedBlocks, err error) {
	req, err := j.blocksJob(ctx)
	if err != nil {
		return opened, err
	}
	err = j.call(ctx, func(ctx context.Context, d BlockDriver) (err error) {
		opened, err = d.OpenBlocks(ctx, req)
		return err
	})
	next := j.progress
	if next.Note, next.Opened = opened.Note, next.Opened || !opened.Again; err != nil || next == j.progress {
		return opened, err
	}
	return opened, j.commit(ctx, next)
}

// closeBlocks removes what the storage has for the job. A failure does not spoil the copy.
func (j *job) closeBlocks(ctx context.Context) {
	req, err := j.blocksJob(ctx)
	if err != nil || ctx.Err() != nil || !j.driver.Capabilities().Blocks {
		return
	}
	req.Track = req.Track && j.progress.Copied && !j.switched()
	err = j.call(ctx, func(ctx context.Context, d BlockDriver) error { return d.CloseBlocks(ctx, req) })
	if next := j.progress; err == nil && next.Note != "" { // closing it again could end the attachment of a later job
		next.Note = ""
		err = j.commit(ctx, next)
	}
	if err != nil && ctx.Err() == nil {
		j.logger.Warn("job not closed, the storage may keep a copy or an attachment", "job", req.Job, "volume", req.Volume.ID, "error", err)
	}
}

// flush makes the job's writes durable, if it writes.
func (j *job) flush(ctx context.Context) error {
	if !j.writes() || !j.progress.Opened {
		return nil
	}
	return j.call(ctx, func(ctx context.Context, d BlockDriver) error { return d.FlushBlocks(ctx, j.request(Extent{})) })
}

func (j *job) request(part Extent) BlocksRequest {
	return BlocksRequest{Extent: part, Token: j.token, Job: j.name()}
}

// jobDisk is the [Disk] of a job. It splits ranges into calls that a failover can wait for.
type jobDisk struct {
	*job

	bandwidth *rate.Limiter // in bytes
}

func (d jobDisk) Extents(ctx context.Context, within Extent) ([]Extent, error) {
	return d.list(ctx, within, BlockDriver.Extents)
}

func (d jobDisk) Changed(ctx context.Context, within Extent) ([]Extent, error) {
	return d.list(ctx, within, BlockDriver.ChangedExtents)
}

func (d jobDisk) list(ctx context.Context, within Extent, method func(BlockDriver, context.Context, BlocksRequest) ([]Extent, error)) (all []Extent, _ error) {
	for part := range within.Split(MaxSpan) {
		if err := d.call(ctx, func(ctx context.Context, driver BlockDriver) error {
			found, err := method(driver, ctx, d.request(part))
			all = append(all, found...)
			return err
		}); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (d jobDisk) Read(ctx context.Context, into []byte, offset int64) error {
	return d.move(ctx, into, offset, BlockDriver.ReadBlocks)
}

func (d jobDisk) Write(ctx context.Context, data []byte, offset int64) error {
	return d.move(ctx, data, offset, BlockDriver.WriteBlocks)
}

func (d jobDisk) move(ctx context.Context, bytes []byte, offset int64, method func(BlockDriver, context.Context, BlocksRequest, []byte) error) error {
	for part := range (Extent{Offset: offset, Length: int64(len(bytes))}).Split(MaxBlocks) {
		if err := d.throttle(ctx, part.Length); err != nil {
			return err
		}
		if err := d.call(ctx, func(ctx context.Context, driver BlockDriver) error {
			return method(driver, ctx, d.request(part), bytes[part.Offset-offset:part.End()-offset])
		}); err != nil {
			return err
		}
	}
	return nil
}

func (d jobDisk) Zero(ctx context.Context, within Extent) error {
	for part := range within.Split(MaxSpan) {
		if err := d.call(ctx, func(ctx context.Context, driver BlockDriver) error { return driver.ZeroBlocks(ctx, d.request(part)) }); err != nil {
			return err
		}
	}
	return nil
}

// throttle waits outside the gate until the job may move some bytes.
func (d jobDisk) throttle(ctx context.Context, bytes int64) error {
	mib := d.steered().Bandwidth
	if mib == 0 && d.op.RunsJob() { // a server may be waiting for any other job
		mib = d.cfg.Backups.Bandwidth
	}
	if mib > 0 {
		d.bandwidth.SetLimit(rate.Limit(mib << 20))
		receive(ctx, time.After(d.bandwidth.ReserveN(time.Now(), int(bytes)).Delay()))
	}
	return context.Cause(ctx)
}
