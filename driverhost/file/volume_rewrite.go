package file

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// RevertVolume implements [driverhost.Reverter].
func (d *Driver) RevertVolume(ctx context.Context, req driverhost.SnapshotRequest) (driverhost.VolumeUpdate, error) {
	v := req.Snapshot.Volume
	if err := errors.Join(checkSnapshot(req), checkSize(v.SizeGiB)); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	e := d.snapshotEntry(CallRevertVolume, req.Token, req.Snapshot)
	s, err := d.siteFor(v)
	if err == nil {
		err = d.rewrite(ctx, s, req.Token, e, v, func(dst *os.File) error {
			return copyFile(ctx, dst, openRead, s.place(snapshotPrefix+req.Snapshot.ID))
		})
	}
	if err != nil {
		return driverhost.VolumeUpdate{}, fmt.Errorf("revert volume %s to snapshot %s: %w", v.ID, req.Snapshot.ID, err)
	}
	return s.update(v), nil
}

// rewrite gives a volume the bytes that fill writes, and zeros after them. It fills a draft and
// renames it, so a crash and a round of replication find all old bytes or all new ones.
func (d *Driver) rewrite(ctx context.Context, s *site, token driverhost.Token, e JournalEntry, v driverhost.Volume, fill func(*os.File) error) error {
	f, fillErr := s.fillDraft(ctx, token, v, fill)
	defer f.discard()

	// A failure also passes through callAt, so that the site's journal records it.
	return d.callAt(ctx, s, token, e, func(s *site) error {
		if fillErr != nil {
			return fillErr
		}
		return s.replaceVolume(f.Name(), v)
	})
}

// fillDraft returns a durable draft of the volume's size. The caller discards it, also after an error.
func (s *site) fillDraft(ctx context.Context, token driverhost.Token, v driverhost.Volume, fill func(*os.File) error) (*draft, error) {
	var f *draft
	err := s.exclusive(ctx, func(st siteState) (err error) {
		if err := s.enter(st, token); err != nil {
			return err
		}
		f, err = s.newDraft(volumePrefix + v.StorageID())
		return err
	})
	if err != nil {
		return f, err
	}

	// Filling may take long, so it does not hold the site's lock.
	if err := fill(f.File); err != nil {
		return f, err
	}
	return f, errors.Join(s.fitCopy(f.Name(), v.SizeGiB*gib), s.sync(f.File))
}

// replaceVolume moves a draft into the place of a volume. The caller holds the site's lock.
func (s *site) replaceVolume(draft string, v driverhost.Volume) error {
	m := volumeSidecar(v)
	var err error
	if m.Reference, err = s.reference(m.Name); err != nil {
		return err
	}
	if err := s.writeSidecar(m); err != nil {
		return err
	}
	return s.publish(draft, s.place(m.Name))
}
