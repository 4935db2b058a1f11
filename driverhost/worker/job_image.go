package worker

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/driverhost/internal/luks"
	"github.com/lockstep-storage/lockstep/fsm"
)

// initializesVolume reports whether the job replaces the volume's whole content with an image, an
// encryption header, or both.
func (j *job) initializesVolume() bool {
	downloadsImage := copiesImage(j.op) && j.op.Kind != fsm.OpUploadVolume
	return j.op.Formats || downloadsImage
}

// usesDraft reports whether the job writes to a temporary copy that later replaces the volume. See [driverhost.Drafter].
func (j *job) usesDraft() bool { return j.initializesVolume() && j.driver.Capabilities().Drafts }

// runFormatJob creates an empty encrypted volume.
func runFormatJob(ctx context.Context, j *job) (callOutput, error) {
	return j.initializeVolume(ctx, func(ctx context.Context) error {
		if _, err := j.openEmptyDisk(ctx, 0); err != nil {
			return err
		}
		return j.commitSuccess(ctx, 0)
	})
}

// copyImage streams an image into or out of a volume of size bytes.
func (j *job) copyImage(ctx context.Context, service ImageStreamer, image driverhost.Image, size int64) (callOutput, error) {
	if j.initializesVolume() {
		download := func(ctx context.Context) error { return j.downloadImage(ctx, service, image, size) }
		return j.initializeVolume(ctx, download)
	}
	if err := j.commitStart(ctx); err != nil {
		return callOutput{}, err
	}
	defer j.closeDisk(ctx)
	upload := func(ctx context.Context) error { return j.uploadImage(ctx, service, image, size) }
	return callOutput{}, j.copyUnlessFinished(ctx, upload)
}

// initializeVolume lets write fill the volume. It publishes a draft only after the Raft log has recorded
// that the draft is complete and verified.
func (j *job) initializeVolume(ctx context.Context, write func(context.Context) error) (output callOutput, err error) {
	if err := j.commitStart(ctx); err != nil {
		return output, err
	}
	defer j.closeDisk(ctx)
	if err := j.copyUnlessFinished(ctx, write); err != nil { //mutant:unchecked-draft-published
		return output, err
	}
	if !j.usesDraft() {
		return output, nil
	}
	output.VolumeUpdate, err = j.publishDraft(ctx)
	if err != nil {
		// Closing removes the draft. Without this record, the next attempt would assume that it was published.
		return output, j.commitFailure(ctx, err)
	}
	return output, nil
}

func (j *job) downloadImage(ctx context.Context, service ImageStreamer, image driverhost.Image, size int64) error {
	if j.op.Formats {
		size -= luks.HeaderSize
	}
	fetchInto := func(disk backupstore.Disk) error {
		return j.callWithRetry(ctx, func(ctx context.Context) error {
			return service.Fetch(ctx, image, size, disk, j.transfer.resumePoint())
		})
	}

	// A driver may reimage in place, so verify the whole image before the old data are overwritten.
	if j.op.Kind == fsm.OpReimageVolume && !j.progress.Opened {
		if err := fetchInto(nullDisk{}); err != nil {
			return err
		}
	}

	disk, err := j.openEmptyDisk(ctx, size)
	if err != nil {
		return err
	}
	if err := fetchInto(disk); err != nil {
		return err
	}
	return j.commitSuccess(ctx, 0)
}

func (j *job) uploadImage(ctx context.Context, service ImageStreamer, image driverhost.Image, size int64) error {
	disk, err := j.openDisk(ctx, size)
	if err != nil {
		return err
	}
	if j.op.Image.Encrypted {
		size = disk.size // the driver may have added the encryption header to the volume's size
	}
	err = j.callWithRetry(ctx, func(ctx context.Context) error {
		return service.Send(ctx, image, size, disk, j.transfer.resumePoint())
	})
	if err != nil {
		return err
	}
	return j.commitSuccess(ctx, 0)
}

// openEmptyDisk opens the volume that the job initializes, and creates and formats it as needed.
func (j *job) openEmptyDisk(ctx context.Context, minSize int64) (backupstore.Disk, error) {
	// Fetch the key first, so that a missing key leaves the storage unchanged.
	var keyID string
	if j.op.Formats {
		volume, _ := j.env.state.Applied().Volume(j.op.VolumeID)
		keyID = volume.KeyID
	}
	passphrase, err := j.fetchPassphrase(ctx, keyID)
	if err != nil {
		return nil, err
	}

	// Publishing a draft creates the volume. Without a draft, the volume must exist before it is opened.
	openedBefore := j.progress.Opened || j.progress.Note != ""
	if j.op.Kind == fsm.OpCreateVolume && !j.usesDraft() && !openedBefore {
		if err := j.changeVolume(ctx, j.driver.CreateVolume); err != nil {
			return nil, err
		}
	}
	disk, err := j.openDisk(ctx, minSize)
	if err != nil {
		return nil, err
	}
	if !j.op.Formats {
		return disk, nil
	}

	if err := formatLUKS(ctx, disk, passphrase); err != nil {
		return nil, err
	}
	plaintext, err := openLUKS(ctx, disk, passphrase)
	return emptyDisk{plaintext}, err
}

func (j *job) publishDraft(ctx context.Context) (driverhost.VolumeUpdate, error) {
	drafter, err := offered[driverhost.Drafter](j.driver, j.driver.Capabilities().Drafts, "drafts")
	if err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	req, err := j.describeForDriver(ctx)
	if err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	var update driverhost.VolumeUpdate
	err = j.callDriver(ctx, func(ctx context.Context, _ driverhost.BlockDriver) (err error) {
		update, err = drafter.PublishBlocks(ctx, req)
		return err
	})
	return update, err
}
