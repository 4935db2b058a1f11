package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const gib = 1 << 30

// CreateVolume creates a sparse file of the volume's size. An existing file keeps its data and
// grows to that size if it is smaller. Lockstep has created it under the same id before, but
// a recovery can have lost the record.
func (d *Driver) CreateVolume(ctx context.Context, req driverhost.VolumeRequest) (driverhost.VolumeUpdate, error) {
	v := req.Volume
	if err := errors.Join(checkID("volume", v.StorageID()), checkSize(v.SizeGiB)); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	e := d.volumeEntry(CallCreateVolume, req.Token, v)
	var up driverhost.VolumeUpdate
	s, err := d.siteToCreate(ctx, v, req.Token)
	if err == nil {
		err = d.callAt(ctx, s, req.Token, e, func(s *site) error {
			up = s.update(v)
			return s.createVolume(v)
		})
	}
	if err != nil {
		return driverhost.VolumeUpdate{}, fmt.Errorf("create volume %s: %w", v.ID, err)
	}
	return up, nil
}

// DeleteVolume deletes a volume. Later rounds of replication delete its replicas.
func (d *Driver) DeleteVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	v := req.Volume
	if err := checkID("volume", v.StorageID()); err != nil {
		return err
	}
	e := d.volumeEntry(CallDeleteVolume, req.Token, v)
	err := d.onVolume(ctx, v, req.Token, e, func(s *site) error { return s.discard(volumeSidecar(v)) })
	if err != nil {
		return fmt.Errorf("delete volume %s: %w", v.ID, err)
	}
	return nil
}

// ExtendVolume extends a volume. A volume that is already large enough stays unchanged.
func (d *Driver) ExtendVolume(ctx context.Context, req driverhost.ExtendVolumeRequest) (driverhost.VolumeUpdate, error) {
	v := req.Volume
	if err := errors.Join(checkID("volume", v.StorageID()), checkSize(req.NewSizeGiB)); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	e := d.volumeEntry(CallExtendVolume, req.Token, v)
	err := d.onVolume(ctx, v, req.Token, e, func(s *site) error {
		return s.growFile(s.place(volumePrefix+v.StorageID()), req.NewSizeGiB*gib)
	})
	if err != nil {
		return driverhost.VolumeUpdate{}, fmt.Errorf("extend volume %s: %w", v.ID, err)
	}
	return driverhost.VolumeUpdate{}, nil
}

func checkID(kind, id string) error {
	if !validID(id) {
		return fmt.Errorf("%s id: %.80q: 1 to 64 of 0-9 a-z A-Z - _ are allowed", kind, id)
	}
	return nil
}

func checkSize(sizeGiB int64) error {
	const most = maxSize / gib
	if sizeGiB < 1 || sizeGiB > most {
		return fmt.Errorf("size: %d GiB: 1 to %d are allowed", sizeGiB, int64(most))
	}
	return nil
}

func volumeSidecar(v driverhost.Volume) sidecar {
	return sidecar{Name: volumePrefix + v.StorageID(), Volume: v.StorageID(), Replicated: v.Replicated}
}

// update returns what the driver reports about a volume at the site.
func (s *site) update(v driverhost.Volume) driverhost.VolumeUpdate {
	return driverhost.VolumeUpdate{ProviderLocation: new(s.place(volumePrefix + v.StorageID()))}
}

func (s *site) createVolume(v driverhost.Volume) error {
	if err := s.writeSidecar(volumeSidecar(v)); err != nil {
		return err
	}
	path, size := s.place(volumePrefix+v.StorageID()), v.SizeGiB*gib
	if err := s.growFile(path, size); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := createSparse(path+tmpSuffix, size)
	if err := s.closeCreated(f, err); err != nil {
		return errors.Join(err, remove(path+tmpSuffix))
	}
	return s.publish(path+tmpSuffix, path)
}
