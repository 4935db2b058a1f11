package driverhost

import (
	"context"

	"github.com/lockstep-storage/lockstep/fsm"
)

// streamer returns the image service if a job can copy an image, which then needs no staged file.
func (w *worker) streamer(driver Driver, image Image) (ImageStreamer, bool) {
	service, ok := w.cfg.Images.(ImageStreamer)
	return service, ok && service.Streams(image) && driver.Capabilities().Drafts && w.supports(fsm.ReportJob{})
}

// drafts reports whether the job gives its volume all new bytes.
func (j *job) drafts() bool { return copiesImage(j.op) && j.op.Kind != fsm.OpUploadVolume }

// copyImage moves the bytes of an image from their beginning, because one hash covers them all. A draft
// is published only after the log says that it is whole.
func (j *job) copyImage(ctx context.Context, service ImageStreamer, image Image, size int64) (did done, err error) {
	if err := j.beginHere(ctx); err != nil {
		return did, err
	}
	defer j.closeBlocks(ctx)
	if !j.drafts() {
		return did, j.decide(ctx, func(ctx context.Context) error { return j.stream(ctx, service.Send, image, size) })
	}
	if err := j.decide(ctx, func(ctx context.Context) error { return j.fetch(ctx, service, image, size) }); err != nil { //mutant:unchecked-draft-published
		return did, err
	}
	if did.VolumeUpdate, err = j.publish(ctx); err != nil {
		return did, j.fail(ctx, err) // or the next try would take the removed draft for a published one
	}
	return did, nil
}

// fetch first reads the image of a reimage only to check it, because a driver may write a draft in place.
func (j *job) fetch(ctx context.Context, service ImageStreamer, image Image, size int64) error {
	if j.op.Kind == fsm.OpReimageVolume && !j.progress.Opened {
		if err := j.atStore(ctx, func(ctx context.Context) error {
			return service.Fetch(ctx, image, size, nowhere{}, j.resumed())
		}); err != nil {
			return err
		}
	}
	return j.stream(ctx, service.Fetch, image, size)
}

func (j *job) stream(ctx context.Context, move func(context.Context, Image, int64, Disk, Progress) error, image Image, size int64) error {
	disk, err := j.openBlocks(ctx, size)
	if err != nil {
		return err
	}
	if err := j.atStore(ctx, func(ctx context.Context) error { return move(ctx, image, size, disk, j.resumed()) }); err != nil {
		return err
	}
	return j.copied(ctx, 0)
}

func (j *job) publish(ctx context.Context) (update VolumeUpdate, _ error) {
	drafter, err := offered[Drafter](j.driver, j.driver.Capabilities().Drafts, "drafts")
	if err != nil {
		return update, err
	}
	req, err := j.blocksJob(ctx)
	if err != nil {
		return update, err
	}
	err = j.call(ctx, func(ctx context.Context, _ BlockDriver) (err error) {
		update, err = drafter.PublishBlocks(ctx, req)
		return err
	})
	return update, err
}
