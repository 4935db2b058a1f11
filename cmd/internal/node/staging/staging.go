// Package staging moves images between Glance and drivers: through a raw local file, or straight to
// and from the blocks of a volume.
//
// A user has chosen every byte of an image. So no program guesses its format, and qemu-img sees it
// only after this package has read its header: merely to describe an image, some versions open the
// files that it names.
package staging

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
)

// pause is the time after which a copy is tried again while Glance is away.
const pause = 5 * time.Second

// The statuses of an image that matter here.
const (
	queued = "queued" // it waits for its data
	saving = "saving" // its data is arriving
	active = "active"
)

// Config configures [Images].
type Config struct {
	Glance  *openstack.Glance
	Dir     string // absolute; New removes all that it holds
	Size    int64  // bytes that all copies may take together
	Spare   int64  // bytes that stay free on the disk of Dir
	QemuImg string // name or path of the program
	RawOnly bool   // refuse images that need a conversion
	Logger  hclog.Logger
}

// Images stages the images of one node.
type Images struct {
	glance  *openstack.Glance
	folder  *folder
	qemu    qemuImg
	rawOnly bool
	logger  hclog.Logger
}

var _ worker.ImageService = (*Images)(nil)

// New removes what a crash has left in the folder. A folder that cannot be used fails only the
// copies, since the node must be there for a failover.
func New(cfg Config) *Images {
	return &Images{glance: cfg.Glance, folder: newFolder(cfg), qemu: qemuImg(cfg.QemuImg), rawOnly: cfg.RawOnly, logger: cfg.Logger}
}

// allowedFormat returns the format of an image, unless the configuration forbids its conversion.
func (s *Images) allowedFormat(image driverhost.Image) (string, error) {
	format, err := formatOf(image)
	if err == nil && s.rawOnly && format != raw {
		return "", fmt.Errorf("the disk format %s needs a conversion, which openstack.staging.raw_only forbids: use raw", image.DiskFormat)
	}
	return format, err
}

// Locations implements [worker.ImageService].
func (s *Images) Locations(ctx context.Context, image driverhost.Image) ([]string, error) {
	if _, err := s.allowedFormat(image); err != nil {
		return nil, err
	}
	now, err := s.usable(ctx, image)
	if err != nil {
		return nil, err
	}
	locations, err := s.glance.Locations(ctx, image.ID)
	if err == nil {
		return locations, nil
	}

	// Glance has just accepted the node's token, so a 401 is about its use as a service token.
	lacksRole := openstack.Status(err) == http.StatusForbidden || openstack.Status(err) == http.StatusUnauthorized
	if !lacksRole && !openstack.Final(err) {
		return nil, judged(err)
	}

	// Glance is too old for the location API, or refuses it. Its options may put the locations into the record.
	if lacksRole && len(now.Locations) == 0 {
		s.logger.Warn("image not cloned, because Glance hides its locations: give the account of auth.keystone the role service",
			"image", image.ID, "error", err)
	}
	return now.Locations, nil
}

// usable returns the record of an image that is still the one that its user was allowed to read.
// The node's account could also read one that an administrator has deactivated since.
func (s *Images) usable(ctx context.Context, image driverhost.Image) (openstack.Image, error) {
	now, err := s.glance.Describe(ctx, image.ID)
	switch {
	case err != nil:
		return openstack.Image{}, judged(err)
	case now.Status != active:
		return openstack.Image{}, fmt.Errorf("the image is %.40s by now: use an active one", now.Status)
	}
	return now, nil
}

// judged asks for another try after an error of Glance, unless that is useless.
func judged(err error) error {
	switch status := openstack.Status(err); {
	case status == http.StatusForbidden, status == http.StatusNotFound:
		return fmt.Errorf("%w: if the image still exists, give the account of auth.keystone the role admin", err)
	case openstack.Final(err) && status != http.StatusConflict:
		return err
	}
	return driverhost.RetryAfter(pause, err)
}
