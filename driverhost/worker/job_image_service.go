package worker

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// ImageService moves images between the cloud's image service and local files. An error of
// [driverhost.RetryAfter] says that the service is away. Any other error fails the operation. A transfer
// that makes no progress must end with an error.
type ImageService interface {
	// Locations returns the URLs at which the service stores an image, if it tells them.
	Locations(ctx context.Context, image driverhost.Image) ([]string, error)

	// Download checks an image, and calls use with a raw file of at most size bytes. It then
	// removes the file, and returns the error of use.
	Download(ctx context.Context, image driverhost.Image, size int64, use func(path string) error) error

	// Upload calls fill with an empty file, which then has size raw bytes, and makes them the data
	// of an image. It returns the error of fill. If the image has its data already, Upload
	// succeeds without fill.
	Upload(ctx context.Context, image driverhost.Image, size int64, fill func(path string) error) error

	// Abandon deletes the image of an upload that has failed, unless it has its data.
	Abandon(ctx context.Context, image driverhost.Image) error
}

// ImageStreamer is an [ImageService] that moves some images without a local file. Each call begins
// at the first byte.
type ImageStreamer interface {
	// Streams reports whether an image needs no file. Send takes no other.
	Streams(image driverhost.Image) bool

	// Fetch gives a disk of size bytes the content of an image, and zeros after it. It may find
	// only at the end that those were the wrong bytes.
	Fetch(ctx context.Context, image driverhost.Image, size int64, to backupstore.Disk, progress backupstore.Progress) error

	// Send makes size bytes of a disk the data of an image, unless that has its data already.
	Send(ctx context.Context, image driverhost.Image, size int64, from backupstore.Disk, progress backupstore.Progress) error
}
