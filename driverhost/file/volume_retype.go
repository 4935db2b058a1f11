package file

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
)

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

	e := d.volumeEntry(CallRetypeVolume, req.Token, req.Volume)
	err = d.call(ctx, req.Token, e, func(s *site) error {
		if here, err := exists(s.place(names[0])); err != nil || !here {
			return errors.Join(err, fmt.Errorf("%s is not at site %s", names[0], s.id))
		}

		for _, name := range names {
			err := s.retype(name, func(m *sidecar) { m.Replicated = req.Replicated })
			if err == nil && !req.Replicated {
				err = errors.Join(s.noteReplaced(name), s.dropPoints(name))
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
	names, err = []string{volumePrefix + req.Volume.StorageID()}, checkID("volume", req.Volume.StorageID())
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

// readNote returns a small file of the site, which is empty before its first use.
func (s *site) readNote(file string) (string, error) {
	note, err := readStart(s.file(file), maxHeader)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return string(note), err
}
