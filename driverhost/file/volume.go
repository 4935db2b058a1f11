package file

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const gib = 1 << 30

// CreateVolume creates a sparse file of the volume's size. An existing file keeps its data and
// grows to that size if it is smaller. Lockstep has created it under the same id before, but
// a recovery can have lost the record.
func (d *Driver) CreateVolume(ctx context.Context, req driverhost.VolumeRequest) (driverhost.VolumeUpdate, error) {
	v := req.Volume
	if err := errors.Join(checkID("volume", v.ID), checkSize(v.SizeGiB)); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	e := d.entry(CallCreateVolume, req.Token)
	e.Volume = v.ID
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
	if err := checkID("volume", v.ID); err != nil {
		return err
	}
	e := d.entry(CallDeleteVolume, req.Token)
	e.Volume = v.ID
	err := d.onVolume(ctx, v, req.Token, e, func(s *site) error { return s.discard(volumeSidecar(v)) })
	if err != nil {
		return fmt.Errorf("delete volume %s: %w", v.ID, err)
	}
	return nil
}

// ExtendVolume extends a volume. A volume that is already large enough stays unchanged.
func (d *Driver) ExtendVolume(ctx context.Context, req driverhost.ExtendVolumeRequest) (driverhost.VolumeUpdate, error) {
	v := req.Volume
	if err := errors.Join(checkID("volume", v.ID), checkSize(req.NewSizeGiB)); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	e := d.entry(CallExtendVolume, req.Token)
	e.Volume = v.ID
	err := d.onVolume(ctx, v, req.Token, e, func(s *site) error {
		return s.growFile(s.place(volumePrefix+v.ID), req.NewSizeGiB*gib)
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
	return sidecar{Name: volumePrefix + v.ID, Volume: v.ID, Replicated: v.Replicated}
}

// update returns what the driver reports about a volume at the site.
func (s *site) update(v driverhost.Volume) driverhost.VolumeUpdate {
	return driverhost.VolumeUpdate{ProviderLocation: new(s.place(volumePrefix + v.ID))}
}

func (s *site) createVolume(v driverhost.Volume) error {
	if err := s.writeSidecar(volumeSidecar(v)); err != nil {
		return err
	}
	path, size := s.place(volumePrefix+v.ID), v.SizeGiB*gib
	if err := s.growFile(path, size); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := createSparse(path+tmpSuffix, size)
	if err := s.closeCreated(f, err); err != nil {
		return errors.Join(err, remove(path+tmpSuffix))
	}
	return s.publish(path+tmpSuffix, path)
}

func (d disk) closeCreated(f *os.File, err error) error {
	if err != nil {
		return err
	}
	return d.closeSynced(f, nil)
}

// publish renames a finished file to its final name, and makes that durable.
func (d disk) publish(tmp, path string) error {
	if err := rename(tmp, path); err != nil {
		return err
	}
	return d.syncDir(filepath.Dir(path))
}

// growFile extends a file to at least size bytes.
func (d disk) growFile(path string, size int64) error {
	f, err := openFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	fi, err := f.Stat()
	if err == nil && fi.Size() >= size {
		return f.Close()
	}
	if err == nil {
		err = f.Truncate(size)
	}
	return d.closeSynced(f, err)
}

// modeVolume is the file mode of a volume.
const modeVolume = 0o600

// CreateVolumeFrom creates a volume at the active site from the bytes of another volume
// or of a snapshot. It copies without the site's lock, and takes the lock only to publish
// the copy.
func (d *Driver) CreateVolumeFrom(ctx context.Context, req driverhost.CopyRequest) (driverhost.VolumeUpdate, error) {
	v := req.Volume
	source, err := sourceName(req)
	if err := errors.Join(err, checkID("volume", v.ID), checkSize(v.SizeGiB)); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	name := volumePrefix + v.ID
	s, from, err := d.copySites(ctx, req)
	if err != nil {
		return driverhost.VolumeUpdate{}, fmt.Errorf("create volume %s of %s: %w", v.ID, source, err)
	}
	draft, failed := s.stageCopy(ctx, req.Token, name, from.place(source))
	defer draft.discard()
	e := d.entry(CallCreateVolume, req.Token)
	e.Volume = v.ID
	err = d.callAt(ctx, s, req.Token, e, func(s *site) error {
		if failed == nil && draft != nil {
			failed = s.fitCopy(draft.Name(), v.SizeGiB*gib)
		}
		if failed != nil {
			return failed
		}
		if err := s.writeSidecar(volumeSidecar(v)); err != nil {
			return err
		}
		return s.publishDraft(draft, name, modeVolume)
	})
	if err != nil {
		return driverhost.VolumeUpdate{}, fmt.Errorf("create volume %s of %s: %w", v.ID, source, err)
	}
	return s.update(v), nil
}

// copySites returns the site that gets the copy, and the site of its source. Both are in
// the same site of the backend.
func (d *Driver) copySites(ctx context.Context, req driverhost.CopyRequest) (to, from *site, err error) {
	if to, err = d.siteToCreate(ctx, req.Volume, req.Token); err != nil {
		return nil, nil, err
	}
	sites, err := d.sitesOf(sourceVolume(req).Group)
	if err != nil {
		return nil, nil, err
	}
	return to, sites[to.id], nil
}

func sourceName(req driverhost.CopyRequest) (string, error) {
	if req.Snapshot != nil {
		return snapshotPrefix + req.Snapshot.ID, checkID("snapshot", req.Snapshot.ID)
	}
	id := sourceVolume(req).ID
	return volumePrefix + id, checkID("source volume", id)
}

// sourceVolume returns the volume that is copied, or whose snapshot is.
func sourceVolume(req driverhost.CopyRequest) driverhost.Volume {
	switch {
	case req.Snapshot != nil:
		return req.Snapshot.Volume
	case req.Source != nil:
		return *req.Source
	}
	return driverhost.Volume{}
}

// fitCopy extends a copy to the size of its volume, and rejects a copy that is larger.
func (d disk) fitCopy(path string, size int64) error {
	fi, err := lstat(path)
	if err != nil {
		return err
	}
	if fi.Size() > size {
		return fmt.Errorf("the source has %d bytes, more than the %d of the volume", fi.Size(), size)
	}
	return d.growFile(path, size)
}

// RetypeVolume starts or stops the replication of a volume and its snapshots. The next
// round creates or deletes their replicas. Types differ in nothing else here.
func (d *Driver) RetypeVolume(ctx context.Context, req driverhost.RetypeVolumeRequest) (driverhost.VolumeUpdate, error) {
	var none driverhost.VolumeUpdate
	if req.Replicated == req.Volume.Replicated {
		return none, nil
	}
	names, err := retypedNames(req)
	if err != nil {
		return none, err
	}
	e := d.entry(CallRetypeVolume, req.Token)
	e.Volume = req.Volume.ID
	err = d.call(ctx, req.Token, e, func(s *site) error {
		if here, err := exists(s.place(names[0])); err != nil || !here {
			return errors.Join(err, fmt.Errorf("%s is not at site %s", names[0], s.id))
		}
		for _, name := range names {
			err := s.retype(name, func(m *sidecar) { m.Replicated = req.Replicated })
			if err == nil && !req.Replicated {
				err = s.noteReplaced(name)
			}
			if err != nil {
				return err
			}
		}
		return s.noteRetype()
	})
	if err != nil {
		return none, fmt.Errorf("retype volume %s: %w", req.Volume.ID, err)
	}
	return none, nil
}

// retypedNames returns the names of the volume, which comes first, and of its snapshots.
func retypedNames(req driverhost.RetypeVolumeRequest) (names []string, err error) {
	names, err = []string{volumePrefix + req.Volume.ID}, checkID("volume", req.Volume.ID)
	for _, sn := range req.Snapshots {
		err = errors.Join(err, checkID("snapshot", sn.ID))
		names = append(names, snapshotPrefix+sn.ID)
	}
	return names, err
}

func (s *site) retype(name string, change func(*sidecar)) error {
	m, err := s.readSidecar(name)
	if errors.Is(err, fs.ErrNotExist) && strings.HasPrefix(name, snapshotPrefix) {
		return nil // deleted meanwhile
	}
	if err != nil {
		return err
	}
	change(&m)
	return s.writeSidecar(m)
}

// noteRetype tells every process that replicates from this site that sidecars have
// changed.
func (s *site) noteRetype() error {
	return s.replaceFile(s.file("retyped"), []byte(rand.Text()+"\n"))
}

// retypes returns a text that changes with every noteRetype. It is empty before the first
// one.
func (s *site) retypes() (string, error) {
	note, err := readFile(s.file("retyped"))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return string(note), err
}
