package driverhost

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost/internal/luks"
	"github.com/lockstep-storage/lockstep/fsm"
)

// streamer returns the image service if a job copies the image. The driver knows nothing of encryption, and
// a raw image needs no staged file.
func (c *imageCopy) streamer() (ImageStreamer, bool) {
	service, ok := c.cfg.Images.(ImageStreamer)
	return service, ok && (c.encrypted() || service.Streams(c.image) && c.driver.Capabilities().Drafts && c.supports(fsm.ReportJob{}))
}

// fills reports whether the job gives its volume all new bytes: an image, the header of its encryption, or both.
func (j *job) fills() bool {
	return j.op.Formats || copiesImage(j.op) && j.op.Kind != fsm.OpUploadVolume
}

func (j *job) drafts() bool { return j.fills() && j.driver.Capabilities().Drafts }

// formatVolume creates an encrypted volume without data.
func formatVolume(ctx context.Context, j *job) (done, error) {
	return j.fill(ctx, func(ctx context.Context) error {
		if _, err := j.openEmpty(ctx, 0); err != nil {
			return err
		}
		return j.copied(ctx, 0)
	})
}

// copyImage moves the bytes of an image from their beginning, because one hash covers them all.
func (j *job) copyImage(ctx context.Context, service ImageStreamer, image Image, size int64) (did done, err error) {
	if j.fills() {
		return j.fill(ctx, func(ctx context.Context) error { return j.fetch(ctx, service, image, size) })
	}
	if err := j.beginHere(ctx); err != nil {
		return did, err
	}
	defer j.closeBlocks(ctx)
	return did, j.decide(ctx, func(ctx context.Context) error {
		disk, err := j.openBlocks(ctx, size)
		if err != nil {
			return err
		}
		if !j.op.Image.Encrypted { // else the header may come on top of the size
			disk.size = size
		}
		return j.stream(ctx, service.Send, image, disk)
	})
}

// fill runs a copy into the volume. A draft is published only after the log says that it is whole.
func (j *job) fill(ctx context.Context, write func(context.Context) error) (did done, err error) {
	if err := j.beginHere(ctx); err != nil {
		return did, err
	}
	defer j.closeBlocks(ctx)
	if err := j.decide(ctx, write); err != nil { //mutant:unchecked-draft-published
		return did, err
	}
	if !j.drafts() {
		return did, nil
	}
	if did.VolumeUpdate, err = j.publish(ctx); err != nil {
		return did, j.fail(ctx, err) // or the next try would take the removed draft for a published one
	}
	return did, nil
}

// fetch first reads the image of a reimage only to check it, because a driver may write in place.
func (j *job) fetch(ctx context.Context, service ImageStreamer, image Image, size int64) error {
	if j.op.Formats {
		size -= luks.HeaderSize
	}
	if j.op.Kind == fsm.OpReimageVolume && !j.progress.Opened {
		if err := j.atStore(ctx, func(ctx context.Context) error {
			return service.Fetch(ctx, image, size, nowhere{}, j.resumed())
		}); err != nil {
			return err
		}
	}
	disk, err := j.openEmpty(ctx, size)
	if err != nil {
		return err
	}
	return j.stream(ctx, service.Fetch, image, sizedDisk{disk, size})
}

// openEmpty opens the volume that the job fills. It gets the key first, so that the lack of it changes nothing.
func (j *job) openEmpty(ctx context.Context, size int64) (_ Disk, err error) {
	var passphrase string
	if v, _ := j.cfg.State.Applied().Volume(j.op.VolumeID); j.op.Formats {
		passphrase, err = j.passphrase(ctx, v.KeyID)
	}
	if err == nil && j.op.Kind == fsm.OpCreateVolume && !j.drafts() && !j.progress.Opened && j.progress.Note == "" {
		err = j.change(ctx, j.driver.CreateVolume)
	}
	if err != nil {
		return nil, err
	}
	disk, err := j.openBlocks(ctx, size)
	if err != nil || !j.op.Formats {
		return disk, err
	}
	if err := format(ctx, disk, passphrase); err != nil {
		return nil, err
	}
	disk, err = unlock(ctx, disk, passphrase)
	return newDisk{disk}, err
}

func (j *job) stream(ctx context.Context, move func(context.Context, Image, int64, Disk, Progress) error, image Image, disk sizedDisk) error {
	if err := j.atStore(ctx, func(ctx context.Context) error { return move(ctx, image, disk.size, disk, j.resumed()) }); err != nil {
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
