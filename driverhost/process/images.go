package process

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// WriteImage implements [driverhost.ImageCopier].
func (r *remote) WriteImage(ctx context.Context, req driverhost.ImageRequest) (driverhost.VolumeUpdate, error) {
	out, err := r.driver.WriteImage(ctx, imageRequestToWire(req))
	return updateOf(out.GetUpdate()), err
}

// WriteImage implements [driverpb.ImagesServer].
func (s *server) WriteImage(ctx context.Context, req *driverpb.ImageRequest) (*driverpb.VolumeResponse, error) {
	return updated(optional(ctx, s.driver, driverhost.ImageCopier.WriteImage, imageRequestOf(req)))
}

// ReadImage implements [driverhost.ImageCopier].
func (r *remote) ReadImage(ctx context.Context, req driverhost.ImageRequest) error {
	_, err := r.driver.ReadImage(ctx, imageRequestToWire(req))
	return err
}

// ReadImage implements [driverpb.ImagesServer].
func (s *server) ReadImage(ctx context.Context, req *driverpb.ImageRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.ImageCopier.ReadImage, imageRequestOf(req))
}

// CloneImage implements [driverhost.ImageCloner].
func (r *remote) CloneImage(ctx context.Context, req driverhost.ImageRequest) (driverhost.VolumeUpdate, error) {
	out, err := r.driver.CloneImage(ctx, imageRequestToWire(req))
	return updateOf(out.GetUpdate()), err
}

// CloneImage implements [driverpb.ImagesServer].
func (s *server) CloneImage(ctx context.Context, req *driverpb.ImageRequest) (*driverpb.VolumeResponse, error) {
	return updated(optional(ctx, s.driver, driverhost.ImageCloner.CloneImage, imageRequestOf(req)))
}

func imageRequestToWire(req driverhost.ImageRequest) *driverpb.ImageRequest {
	i := req.Image
	return &driverpb.ImageRequest{
		Call: callWith(req.Token), Volume: volumeToWire(req.Volume), Replace: req.Replace, Path: utf8Of(req.Path), Locations: each(req.Locations, utf8Of),
		Image: &driverpb.Image{
			Id: i.ID, DiskFormat: i.DiskFormat, ContainerFormat: i.ContainerFormat, Size: i.Size,
			HashAlgorithm: i.HashAlgorithm, Hash: i.Hash, Checksum: i.Checksum,
		},
	}
}

func imageRequestOf(req *driverpb.ImageRequest) driverhost.ImageRequest {
	i := req.GetImage()
	return driverhost.ImageRequest{
		Token: tokenIn(req), Volume: volumeOf(req.GetVolume()), Replace: req.GetReplace(), Path: req.GetPath(), Locations: req.GetLocations(),
		Image: driverhost.Image{
			ID: i.GetId(), DiskFormat: i.GetDiskFormat(), ContainerFormat: i.GetContainerFormat(), Size: i.GetSize(),
			HashAlgorithm: i.GetHashAlgorithm(), Hash: i.GetHash(), Checksum: i.GetChecksum(),
		},
	}
}
