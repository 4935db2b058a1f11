//go:build ceph

package rbd

import (
	"context"
	"errors"
	"maps"
	"sync/atomic"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// imageSize is the size of an image at some time.
type imageSize struct {
	gib            float64
	hasCompleteKey bool      // it has completeKey
	mirrored       bool      // it was read while the image was mirrored, when it should have had completeKey
	at             time.Time // zero if it was not read
}

// sizeOf reads the size of an image. The result has a zero time if the image was deleted meanwhile, or must
// be read again.
func (p *pool) sizeOf(ctx context.Context, name string) imageSize {
	s, err := unlessUnreadable(ctx, p, name, func(context.Context) (imageSize, error) { return p.readSize(name) })
	if err == nil {
		s.at = time.Now()
	}
	if err == nil || isUnreadable(err) {
		driverhost.ReportProgress(ctx)
	}
	return s
}

func (p *pool) readSize(name string) (s imageSize, err error) {
	err = p.viewImage(name, func(i *rbd.Image) error {
		_, err := i.GetMetadata(completeKey)
		if err != nil && cephCode(err) != codeNotFound {
			return err
		}
		s.hasCompleteKey = err == nil
		size, err := i.GetSize()
		s.gib = float64(size) / gib
		return err
	})
	return s, err
}

// sizeLifetime is how long the driver relies on the size of an image. To read it, librbd has to
// open the image, which is too slow for every measurement of thousands.
const sizeLifetime = 10 * time.Minute

// imagesPerRenewal lets measurements that are two seconds apart renew all sizes within sizeLifetime.
const imagesPerRenewal = 300

// provisionedGiB returns the sum of the sizes of all volumes at the active site, or of all images if
// Cinder's options say that the pool is shared.
func (d *Driver) provisionedGiB(ctx context.Context, p *pool) (sum float64, err error) {
	list := p.listVolumes
	if d.cfg.cinder != nil && d.cfg.cinder.SharedPool {
		list = func() ([]string, error) { return rbd.GetImageNames(p.io) }
	}
	names, err := list()
	if err != nil {
		return 0, err
	}
	d.mu.Lock()
	known := maps.Clone(d.sizes)
	d.mu.Unlock()

	// New images are read at once. The others are renewed a few at a time, so that no measurement takes long.
	var renewals atomic.Int64
	renewals.Store(int64(1 + len(names)/imagesPerRenewal))
	fresh := inParallel(names, func(name string) imageSize {
		s := known[name]
		if time.Since(s.at) < sizeLifetime || ctx.Err() != nil {
			return s
		}
		if !s.at.IsZero() { // it is a renewal
			remaining := renewals.Add(-1)
			if remaining < 0 {
				return s
			}
		}
		return p.sizeOf(ctx, name)
	})

	sizes := make(map[string]imageSize, len(names))
	for i, s := range fresh {
		sizes[names[i]] = s
		sum += s.gib
	}
	d.mu.Lock()
	d.sizes = sizes
	d.mu.Unlock()
	return sum, nil
}

var errNoCompleteKey = errors.New("a forced failover would leave it behind: set its metadata " + completeKey + " to true, or stop mirroring it if it is no volume")

// lackingCompleteKey returns the primary images that lack [completeKey], and so would miss a forced
// failover. It opens only those that were last seen without the key.
func (d *Driver) lackingCompleteKey(ctx context.Context, p *pool, images map[string]mirroredImage) imageSet {
	const recheckEvery = 30 * time.Second
	var toRead, lacking []string
	d.mu.Lock()
	for name, image := range images {
		last := d.sizes[name]
		if !image.primary || last.hasCompleteKey {
			continue
		}
		if last.mirrored && time.Since(last.at) < recheckEvery {
			lacking = append(lacking, name)
		} else {
			toRead = append(toRead, name)
		}
	}
	d.mu.Unlock()

	sizes := inParallel(toRead, func(name string) imageSize { return p.sizeOf(ctx, name) })

	d.mu.Lock()
	defer d.mu.Unlock()
	for i, size := range sizes {
		size.mirrored = true
		d.sizes[toRead[i]] = size
		if !size.hasCompleteKey && !size.at.IsZero() {
			lacking = append(lacking, toRead[i])
		}
	}
	return only(lacking)
}
