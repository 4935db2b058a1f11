package worker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// keepStaged is how long a staged file or a stream waits at a closed gate. That outlasts a failover,
// and a frozen backend does not keep the room from the others.
const keepStaged = 5 * time.Minute

// errPostponed ends a copy that must begin again.
var errPostponed = errors.New("the service may not work now")

// copiesImage reports whether an operation moves the bytes of an image.
func copiesImage(op fsm.Operation) bool { return op.Image.ID != "" }

// imageCopy is one try of an operation with an image. Only its driver calls pass the gate, so no
// drain waits for the image service.
type imageCopy struct {
	*member

	operations *operationRunner
	images     ImageService // nil without Glance
	driver     driverhost.Process
	op         fsm.Operation
	image      driverhost.Image
	size       int64 // of the volume, in bytes

	untouched bool   // no call can have changed the volume
	postponed bool   // a driver call has no result
	last      result // of the last driver call
}

// tryCopy is [operationRunner.tryOperation] for an operation with an image.
func (r *operationRunner) tryCopy(ctx context.Context, driver driverhost.Process, op fsm.Operation) (result, error) {
	ctx, stop := r.state.contextWhile(ctx, r.owes(op))
	defer stop()

	s := r.cfg.State.Applied()
	i := op.Image
	v, _ := s.Volume(op.VolumeID)
	c := &imageCopy{
		member: r.member, operations: r, images: r.cfg.Images, driver: driver, op: op, size: v.Size << 30,
		untouched: driverhost.FirstTry(ctx), last: result{token: tokenOf(s, r.svc.Host)},
		image: driverhost.Image{
			ID: i.ID, DiskFormat: i.DiskFormat, ContainerFormat: i.ContainerFormat, Size: i.Size,
			HashAlgorithm: i.HashAlgorithm, Hash: i.Hash, Checksum: i.Checksum, Signature: driverhost.ImageSignature(i.Signature),
		},
	}
	if op.Kind == fsm.OpUploadVolume {
		c.image.Store = imageStoreOf(s, &v)
	}

	// An unavailable image service delays the copy, and does not fail it.
	logger := r.logger.With("volume", op.VolumeID, "image", i.ID)
	noProgress := func() int64 { return 0 }
	failure := retryWhileUnavailable(ctx, logger, "image service", noProgress, func() error { return c.transfer(ctx) })
	if c.postponed || ctx.Err() != nil {
		return result{}, errPostponed
	}

	// The image of a failed upload would never get its data.
	if failure != nil && op.Kind == fsm.OpUploadVolume && r.cfg.Images != nil {
		if err := r.cfg.Images.Abandon(ctx, c.image); err != nil {
			r.logger.Warn("image of a failed upload not deleted, delete it by hand", "image", i.ID, "error", err)
		}
	}
	c.last.failure = failure
	return c.last, nil
}

// imageStoreOf returns the image store that a volume's type names for uploads, or "".
func imageStoreOf(s *fsm.State, v *fsm.Volume) string {
	volumeType, _ := s.VolumeType(v.VolumeType)
	for _, spec := range volumeType.ExtraSpecs {
		if spec.Key == "image_service:store_id" {
			return spec.Value
		}
	}
	return ""
}

func (c *imageCopy) transfer(ctx context.Context) error {
	copier, ok := c.driver.(driverhost.ImageCopier)
	service, streams := c.streamer()
	now, _ := c.cfg.State.Applied().Operation(c.op.ID)

	switch {
	case c.images == nil:
		return fmt.Errorf("node %s has no image service: set openstack.glance in its configuration", c.svc.Node)
	case !ok || !c.driver.Capabilities().Images:
		return errors.New("the driver cannot copy images: use another backend")
	case streams && (now.IsListedJob() || c.op.Kind == fsm.OpUploadVolume || c.encrypted()):
		return c.asJob(ctx, service)
	case now.IsListedJob(), c.encrypted(): // a staged copy would ignore a cancel, and the key
		return fmt.Errorf("the driver of node %s cannot continue the job: upgrade it, and ask again", c.svc.Node)
	case c.op.Kind == fsm.OpUploadVolume:
		return c.images.Upload(ctx, c.image, c.size, func(path string) error {
			read := func(ctx context.Context, req driverhost.ImageRequest) (driverhost.VolumeUpdate, error) {
				return driverhost.VolumeUpdate{}, c.read(ctx, copier, req)
			}
			return c.call(ctx, driverhost.ImageRequest{Path: path}, read)
		})
	}
	return c.write(ctx, copier)
}

// write gives a volume its image in the quickest way that there is.
func (c *imageCopy) write(ctx context.Context, copier driverhost.ImageCopier) error {
	if err := c.clone(ctx); !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	if err := c.copyCached(ctx); err == nil || c.postponed {
		return err
	}
	if service, streams := c.streamer(); streams {
		return c.asJob(ctx, service)
	}
	return c.images.Download(ctx, c.image, c.size, func(path string) error {
		return c.call(ctx, driverhost.ImageRequest{Path: path}, func(ctx context.Context, req driverhost.ImageRequest) (driverhost.VolumeUpdate, error) {
			c.untouched = false //mutant:half-written-volume-looks-untouched
			return copier.WriteImage(ctx, req)
		})
	})
}

// streamer returns the image service if a job must stream the image, instead of the driver copying a staged file.
func (c *imageCopy) streamer() (ImageStreamer, bool) {
	service, ok := c.images.(ImageStreamer)
	if !ok {
		return nil, false
	}
	if c.encrypted() {
		return service, true // drivers get no keys
	}
	return service, service.Streams(c.image) && c.driver.Capabilities().Drafts
}

func (c *imageCopy) encrypted() bool { return c.op.Formats || c.op.Image.Encrypted }

// copyCached creates the volume from the cache. It tries only once, because a download may have followed, and a
// driver takes an existing volume for a finished copy.
func (c *imageCopy) copyCached(ctx context.Context) error {
	if c.op.CachedID == "" || !c.untouched {
		return errors.ErrUnsupported
	}
	return c.call(ctx, driverhost.ImageRequest{}, func(ctx context.Context, req driverhost.ImageRequest) (driverhost.VolumeUpdate, error) {
		s := c.operations.records.describer(ctx, c.driver)
		entry, _ := s.Volume(c.op.CachedID)
		if entry.Status != fsm.StatusAvailable { // a failover has left it behind
			return driverhost.VolumeUpdate{}, errors.ErrUnsupported
		}
		c.untouched = false
		return c.driver.CreateVolumeFrom(ctx, driverhost.CopyRequest{
			Token:  req.Token,
			Volume: req.Volume,
			Source: new(s.volume(entry)),
		})
	})
}

func (c *imageCopy) asJob(ctx context.Context, service ImageStreamer) error {
	res, err := c.operations.tryJob(ctx, c.driver, c.op, func(ctx context.Context, j *job) (callOutput, error) {
		return j.copyImage(ctx, service, c.image, c.size)
	})
	c.last = res
	c.postponed = err != nil
	if c.postponed {
		return errPostponed
	}
	if res.failure != nil { // the job has waited for the service already
		return WithCause(causeOf(res.failure), errors.New(res.failure.Error()))
	}
	return nil
}

// read fills the file of an upload. It first removes what an interrupted call has left, because
// the driver may skip zeros.
func (c *imageCopy) read(ctx context.Context, copier driverhost.ImageCopier, req driverhost.ImageRequest) error {
	if err := os.Truncate(req.Path, 0); err != nil {
		return err
	}
	if err := copier.ReadImage(ctx, req); err != nil {
		return err
	}
	return os.Truncate(req.Path, c.size)
}

// clone copies the image inside the storage, or returns [errors.ErrUnsupported].
func (c *imageCopy) clone(ctx context.Context) error {
	cloner, ok := c.driver.(driverhost.ImageCloner)
	plain := c.image.DiskFormat == "raw" && c.image.ContainerFormat == "bare" && c.image.Size <= c.size
	plain = plain && c.image.Signature.Value == ""
	if !ok || !c.driver.Capabilities().CloneImage || !plain {
		return errors.ErrUnsupported
	}
	locations, err := c.images.Locations(ctx, c.image)
	if err != nil {
		return err
	}
	if len(locations) == 0 {
		return errors.ErrUnsupported
	}
	clone := func(ctx context.Context, req driverhost.ImageRequest) (driverhost.VolumeUpdate, error) {
		update, err := cloner.CloneImage(ctx, req)
		c.untouched = c.untouched && errors.Is(err, errors.ErrUnsupported)
		return update, err
	}
	return c.call(ctx, driverhost.ImageRequest{Locations: locations}, clone)
}

// call completes a request, and returns the driver's answer to it. It repeats a call that was
// interrupted, which after a failover reaches the new site.
func (c *imageCopy) call(
	ctx context.Context, req driverhost.ImageRequest, method func(context.Context, driverhost.ImageRequest) (driverhost.VolumeUpdate, error),
) error {
	req.Image = c.image
	req.Replace = c.op.Kind == fsm.OpReimageVolume

	call := func(ctx context.Context, s describer, token driverhost.Token) (did callOutput, err error) {
		if err := s.inReach(c.op.VolumeID); err != nil {
			return did, err
		}
		v, _ := s.Volume(c.op.VolumeID)
		req.Token = token
		req.Volume = s.volume(v)
		did.VolumeUpdate, err = method(driverhost.WithFirstTry(ctx, c.untouched), req)
		return did, err
	}

	for pause := newBackoff(c.cfg.Retry); c.operations.caller.awaitGate(ctx, c.op); pause.wait(ctx) {
		if res, err := c.operations.caller.callAlone(ctx, c.driver, c.op, call); err == nil {
			c.last = res
			return res.failure
		}
	}
	c.postponed = true
	return errPostponed
}
