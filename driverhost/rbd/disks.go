//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// This file reads Nova's pool. diskreplication.go changes it.

// ListDisks implements [driverhost.DiskReplicator].
func (t *twoPools) ListDisks(ctx context.Context, _ driverhost.DisksRequest) (driverhost.DisksResult, error) {
	return t.readNovaPool(ctx, func(s *site, p *pool) (result driverhost.DisksResult, err error) {
		names, err := p.listVolumes()
		if err != nil {
			return result, err
		}
		mirrored, err := p.listMirrored()
		if err != nil {
			return result, err
		}
		for _, name := range names {
			disk := newDisk(name)
			_, disk.Replicated = mirrored[name]
			result.Disks = append(result.Disks, disk)
		}
		result.Problem, err = s.whyNoNewDisks(p)
		return result, err
	})
}

// InspectDisks implements [driverhost.DiskReplicator].
func (t *twoPools) InspectDisks(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	return t.readNovaPool(ctx, func(s *site, p *pool) (result driverhost.DisksResult, err error) {
		names, err := p.disksOf(req.Instance)
		if err != nil {
			return result, err
		}
		for _, name := range names {
			disk, err := p.inspectDisk(ctx, name)
			if cephCode(err) == codeNotFound {
				continue
			}
			if err != nil {
				return result, s.explainGlancePool(name, err)
			}
			result.Disks = append(result.Disks, disk)
			driverhost.ReportProgress(ctx)
		}
		result.Recoverable, err = p.movesToTrash()
		return result, err
	})
}

// readNovaPool calls read with Nova's pool at the active site. It returns as soon as ctx ends.
func (t *twoPools) readNovaPool(ctx context.Context, read func(*site, *pool) (driverhost.DisksResult, error)) (driverhost.DisksResult, error) {
	s := t.disks.activeSite()
	result, err := runCancellable(ctx, func() (result driverhost.DisksResult, err error) {
		err = s.withPool(ctx, func(p *pool) (err error) {
			result, err = read(s, p)
			return err
		})
		return result, err
	})
	return result, inNovaPool(err)
}

func newDisk(name string) driverhost.InstanceDisk {
	return driverhost.InstanceDisk{ID: diskID(name), Name: name, Instance: instanceOfDisk(name)}
}

// imagesWithPrefix returns the names that begin with a prefix, in order. It does not read the whole directory.
func (p *pool) imagesWithPrefix(prefix string) ([]string, error) {
	const namePrefix = "name_"
	entries, err := p.io.GetAllOmapValues(directoryObject, "", namePrefix+prefix, listPage)
	if err != nil && cephCode(err) != codeNotFound {
		return nil, fmt.Errorf("list the images: %w", err)
	}
	names := slices.Sorted(maps.Keys(entries))
	for i, key := range names {
		names[i] = strings.TrimPrefix(key, namePrefix)
	}
	return names, nil
}

// imagesOfInstance returns all images that Nova would take for those of an instance, also those of a rescue.
func (p *pool) imagesOfInstance(instance string) ([]string, error) {
	if uuid.Validate(instance) != nil {
		return nil, fmt.Errorf("instance %q is no UUID: %w", instance, fs.ErrInvalid)
	}
	return p.imagesWithPrefix(instance + "_")
}

// disksOf returns the names of an instance's disks, in order.
func (p *pool) disksOf(instance string) ([]string, error) {
	names, err := p.imagesOfInstance(instance)
	return filterImages(names, p.isVolume), err
}

func (p *pool) inspectDisk(ctx context.Context, name string) (driverhost.InstanceDisk, error) {
	disk := newDisk(name)
	err := p.viewImage(name, func(i *rbd.Image) error {
		info, infoErr := i.GetMirrorImageInfo()
		features, featuresErr := i.GetFeatures()
		size, sizeErr := i.GetSize()
		label, labelErr := metadataOrEmpty(i, labelKey)
		if err := errors.Join(infoErr, featuresErr, sizeErr, labelErr); err != nil {
			return fmt.Errorf("read %s: %w", name, err)
		}
		disk.Replicated = info.State == rbd.MirrorImageEnabled
		disk.Writable = !disk.Replicated || (info.Primary && features&cls.FeatureNonPrimary == 0)
		disk.Size = int64(size) //nolint:gosec // no image has 8 EiB
		disk.Label = label
		if disk.Replicated {
			return nil
		}
		return inBulk(ctx, func() error { return measureDisk(i, &disk) })
	})
	return disk, err
}

// measureDisk sets the bytes that a disk uses, and those that it shares with its parent.
func measureDisk(image *rbd.Image, disk *driverhost.InstanceDisk) (err error) {
	own, err := allocatedBytes(image, disk.Size, rbd.ExcludeParent)
	if err != nil {
		return err
	}
	disk.UsedBytes = own
	if _, err := image.GetParent(); cephCode(err) == codeNotFound {
		return nil
	}
	if disk.UsedBytes, err = allocatedBytes(image, disk.Size, rbd.IncludeParent); err != nil {
		return err
	}
	disk.SharedBytes = max(1, disk.UsedBytes-own)
	return nil
}

// allocatedBytes counts whole objects, which the object maps tell without reading any data.
func allocatedBytes(image *rbd.Image, size int64, parent rbd.DiffIncludeParent) (int64, error) {
	var sum int64
	err := image.DiffIterate(rbd.DiffIterateConfig{
		Length: uint64(size), IncludeParent: parent, WholeObject: rbd.EnableWholeObject, //nolint:gosec // not negative
		Callback: func(_, length uint64, exists int, _ any) int {
			if exists != 0 {
				sum += int64(length) //nolint:gosec // at most the size
			}
			return 0
		},
	})
	if err != nil {
		return 0, fmt.Errorf("measure %s: %w", image.GetName(), err)
	}
	return sum, nil
}

func metadataOrEmpty(image *rbd.Image, key string) (string, error) {
	value, err := image.GetMetadata(key)
	if cephCode(err) == codeNotFound {
		return "", nil
	}
	return value, err
}

// trashOption makes librbd move a deleted image to the trash. If an evacuated guest fails to start, and Nova
// has created any of its disks, Nova deletes all of them. That deletion is replicated.
const trashOption = "rbd_move_to_trash_on_remove"

// movesToTrash reads the pool's own setting, because only that binds every client.
func (p *pool) movesToTrash() (bool, error) {
	value, err := rbd.GetPoolMetadata(p.io, "conf_"+trashOption)
	if err != nil && cephCode(err) != codeNotFound {
		return false, fmt.Errorf("read %s: %w", trashOption, err)
	}
	isSet, _ := strconv.ParseBool(strings.ToLower(value)) // any other text is false
	return isSet, nil
}

// shortestTrashExpiry is the time that an operator needs at least to notice a deleted disk, and to restore it.
const shortestTrashExpiry = time.Hour

// readTrashExpiry returns for how long no purge removes a deleted image. Ceph's default is zero.
func (p *pool) readTrashExpiry() (time.Duration, error) {
	value, err := rbd.GetPoolMetadata(p.io, "conf_"+trashOption+"_expire_seconds")
	if err != nil && cephCode(err) != codeNotFound {
		return 0, fmt.Errorf("read %s_expire_seconds: %w", trashOption, err)
	}
	seconds, _ := strconv.ParseUint(value, 10, 32) // any other text is zero, and a greater number the greatest
	return time.Duration(seconds) * time.Second, nil
}

// trashExpiryFault describes a pool of Nova's whose trash expires too soon.
func (s *site) trashExpiryFault(expiry time.Duration) driverhost.SetupFault {
	return driverhost.SetupFault{
		Code:      driverhost.SetupNovaPool,
		BackendID: s.id,
		Message:   fmt.Sprintf("the trash of pool %s at site %s expires after %v, so a purge would remove a disk that Nova has deleted by mistake", s.cfg.Pool, s.id, expiry),
		Remedy:    fmt.Sprintf("run rbd config pool set %s %s_expire_seconds 86400", s.cfg.Pool, trashOption),
	}
}

// trashFault describes a pool of Nova's that lacks [trashOption].
func (s *site) trashFault() driverhost.SetupFault {
	return driverhost.SetupFault{
		Code:      driverhost.SetupNovaPool,
		BackendID: s.id,
		Message:   fmt.Sprintf("pool %s at site %s has no trash, so a disk that Nova deletes by mistake would be lost", s.cfg.Pool, s.id),
		Remedy:    fmt.Sprintf("run rbd config pool set %s %s true, and likewise set %[2]s_expire_seconds to 86400", s.cfg.Pool, trashOption),
	}
}

// whyNoNewDisks returns why no further disk should be flattened or mirrored at a site, or "".
func (s *site) whyNoNewDisks(p *pool) (string, error) {
	setup, err := p.readSetup()
	if err != nil {
		return "", fmt.Errorf("read the mirroring of the pool: %w", err)
	}
	space, err := p.recentSpace()
	if err != nil {
		return "", err
	}

	faults := space.faults(s.id)
	switch {
	case setup.mode != rbd.MirrorModeImage:
		message, remedy := wrongMode(s.cfg.Pool, setup.mode)
		return message + ": " + remedy, nil
	case setup.lacksTrash:
		faults = []driverhost.SetupFault{s.trashFault()}
	}

	if len(faults) == 0 {
		return "", nil
	}
	return faults[0].Message + ": " + faults[0].Remedy, nil
}

// quarantinedDisks describes what is set aside in Nova's pool. If the site does not answer in time, its last answer holds.
func (s *site) quarantinedDisks(ctx context.Context) driverhost.Aside {
	if !s.listingQuarantined.CompareAndSwap(false, true) {
		return s.lastQuarantined() // the reads of a site that hangs must not pile up
	}
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	_, _ = runCancellable(ctx, func() (struct{}, error) { // Stats reports the errors
		defer s.listingQuarantined.Store(false)
		return struct{}{}, s.withPool(ctx, func(p *pool) error {
			names, err := p.imagesWithPrefix(quarantinePrefix)
			if err == nil {
				names, err = p.withoutForeign(filterImages(names, p.isQuarantined))
			}
			if err == nil {
				s.quarantined.Store(new(groupLocations{}.describeQuarantined(names)))
			}
			return err
		})
	})
	return s.lastQuarantined()
}

func (s *site) lastQuarantined() driverhost.Aside {
	if last := s.quarantined.Load(); last != nil {
		return *last
	}
	return driverhost.Aside{}
}
