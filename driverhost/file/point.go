package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

var _ driverhost.PointKeeper = (*Driver)(nil)

// pointVolume is a volume with its points at one site.
type pointVolume struct {
	driverhost.Volume

	store pointStore
}

func (v pointVolume) path() string { return v.store.site.place(v.store.volume) }

// pointsOf finds the points of a volume at a site of the backend, or in its group's part of that site.
func (d *Driver) pointsOf(v driverhost.Volume, at string) (pointVolume, error) {
	sites, err := d.sitesOf(v.Group)
	if err := errors.Join(err, d.checkSite(at), checkID("volume", v.StorageID())); err != nil {
		return pointVolume{}, err
	}
	return pointVolume{v, pointStore{sites[at], volumePrefix + v.StorageID()}}, nil
}

// pointVolumes returns the volumes of a request at a site that answers.
func (d *Driver) pointVolumes(req driverhost.PointRequest, at string) (all []pointVolume, err error) {
	if err := errors.Join(checkID("point", req.ID), d.checkAnswers(at)); err != nil {
		return nil, err
	}
	for _, v := range req.Volumes {
		one, err := d.pointsOf(v, at)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}

// equals reports whether the volume has the data of a point, apart from zeros at the end.
func (v pointVolume) equals(ctx context.Context, point blockMap) (bool, error) {
	state, _, err := look(v.path())
	if err != nil {
		return false, err
	}
	if content, ok := v.store.knownContent(state); ok {
		return content.sameData(point), nil
	}
	content, err := readBlocks(ctx, v.path(), point.BlockSize)
	return content.sameData(point), err
}

// wasWrittenSince reports whether the file's times show a write since a point. That saves reading a busy volume.
func (v pointVolume) wasWrittenSince(id string) bool {
	last, known := v.store.readLast()
	now, _, err := look(v.path())
	return known && err == nil && last.ID == id && now.Inode == last.State.Inode && now.ModTime != last.State.ModTime
}

// InspectPoint implements [driverhost.PointKeeper].
func (d *Driver) InspectPoint(ctx context.Context, req driverhost.PointRequest) ([]driverhost.PointVolume, error) {
	defer d.need(req.Site)()
	found, err := d.inspectPoint(ctx, req)
	if err != nil {
		return nil, fmt.Errorf("inspect recovery point %.80s: %w", req.ID, err)
	}
	return found, nil
}

func (d *Driver) inspectPoint(ctx context.Context, req driverhost.PointRequest) ([]driverhost.PointVolume, error) {
	volumes, err := d.pointVolumes(req, req.Site)
	if err != nil {
		return nil, err
	}

	found := make([]driverhost.PointVolume, len(volumes))
	for i, v := range volumes {
		var equal bool
		point, err := v.store.read(req.ID)
		if err == nil {
			err = v.store.checkBlocks(point)
		}
		if err == nil && !v.wasWrittenSince(req.ID) {
			equal, err = v.equals(ctx, point)
		}

		missing := errors.Is(err, fs.ErrNotExist) || errors.Is(err, errMap) || errors.Is(err, errPointDamaged)
		if err != nil && !missing {
			return nil, err
		}
		found[i] = driverhost.PointVolume{Missing: missing, Changed: !equal}
	}
	return found, nil
}

// ReturnToPoint implements [driverhost.PointKeeper]. Each volume is replaced by a rename, so neither a
// crash nor a round of replication finds a part of the change.
func (d *Driver) ReturnToPoint(ctx context.Context, req driverhost.PointRequest) error {
	defer d.need(req.Site)()
	if err := d.returnToPoint(ctx, req); err != nil {
		return fmt.Errorf("return to recovery point %.80s: %w", req.ID, err)
	}
	return nil
}

func (d *Driver) returnToPoint(ctx context.Context, req driverhost.PointRequest) error {
	if !validID(req.KeepAs) || !isKept(req.KeepAs) {
		return fmt.Errorf("%w: the id %.80q for the present data must begin with %s", fs.ErrInvalid, req.KeepAs, driverhost.KeptPrefix)
	}
	volumes, err := d.pointVolumes(req, req.Site)
	if err != nil {
		return err
	}

	// No volume changes unless all can.
	var unsaved []pointVolume
	for _, v := range volumes {
		saved, err := v.checkReturn(req)
		if err != nil {
			return err
		}
		if !saved {
			unsaved = append(unsaved, v)
		}
	}
	if err := checkCapacity(ctx, volumes, req.ID); err != nil {
		return err
	}
	if err := d.takePoint(ctx, req.Token, req.KeepAs, unsaved); err != nil {
		return fmt.Errorf("save the present data: %w", err)
	}

	for _, v := range volumes {
		if err := d.returnVolume(ctx, req, v); err != nil {
			return fmt.Errorf("volume %s: %w", v.ID, err)
		}
		driverhost.ReportProgress(ctx)
	}
	return nil
}

// checkReturn returns why a volume cannot return to a point, and whether an earlier call has saved its data.
func (v pointVolume) checkReturn(req driverhost.PointRequest) (saved bool, err error) {
	point, err := v.store.read(req.ID)
	if err == nil {
		err = v.store.checkBlocks(point)
	}
	if err == nil {
		saved, err = exists(v.store.file(req.KeepAs + pointSuffix))
	}
	switch {
	case err != nil:
		return false, err
	case hasWriter(v.path()):
		return false, fmt.Errorf("%w: a process has %s open for writing: stop it", driverhost.ErrBusy, v.path())
	case saved: // that call may have been killed before its sync
		return true, v.store.site.syncDir(v.store.file())
	}
	return false, nil
}

func (d *Driver) returnVolume(ctx context.Context, req driverhost.PointRequest, v pointVolume) error {
	point, err := v.store.read(req.ID)
	if err != nil {
		return err
	}
	equal, err := v.equals(ctx, point)
	if err != nil {
		return err
	}
	e := d.volumeEntry(CallReturnToPoint, req.Token, v.Volume)
	if equal { // an earlier call may have been killed before its sync
		return d.callAt(ctx, v.store.site, req.Token, e, func(s *site) error { return s.syncDir(v.path(), s.file("volumes")) })
	}

	fi, err := lstat(v.path())
	if err != nil {
		return err
	}
	v.SizeGiB = max(v.SizeGiB, gibOf(fi.Size()), gibOf(point.Size))
	return d.rewrite(ctx, v.store.site, req.Token, e, v.Volume, func(dst *os.File) error { return v.store.restore(ctx, req.ID, dst) })
}

// PrunePoints implements [driverhost.PointKeeper].
func (d *Driver) PrunePoints(ctx context.Context, req driverhost.PruneRequest) error {
	if err := d.checkAnswers(req.Site); err != nil {
		return fmt.Errorf("prune recovery points: %w", err)
	}
	var errs firstErrors
	for _, pruned := range req.Volumes {
		err := d.prune(ctx, req, pruned)
		if ends(ctx, err) {
			return errors.Join(err, ctx.Err())
		}
		errs.add("prune the recovery points of volume", pruned.Volume.ID, err)
		driverhost.ReportProgress(ctx)
	}
	return errors.Join(errs...)
}

func (d *Driver) prune(ctx context.Context, req driverhost.PruneRequest, pruned driverhost.PrunedVolume) error {
	v, err := d.pointsOf(pruned.Volume, req.Site)
	if err != nil {
		return err
	}
	ids, err := v.store.list()
	if err != nil {
		return err
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return !pruned.Removes(id) })
	if len(ids) == 0 {
		return v.store.tidy(ctx)
	}

	err = d.callAt(ctx, v.store.site, req.Token, d.volumeEntry(CallPrunePoints, req.Token, v.Volume), func(s *site) error {
		// Other sites remove kept writes only by a note.
		for _, id := range ids {
			if !isKept(id) {
				continue
			}
			if err := s.vital(func() error { return touch(v.store.file(id + discardedSuffix)) }); err != nil {
				return err
			}
		}
		return v.store.removePoints(ids)
	})
	if err == nil {
		err = v.store.tidy(ctx)
	}
	if errors.Is(err, fs.ErrNotExist) && v.store.site.lacks(v.store.volume) {
		return nil // deleted meanwhile
	}
	return err
}

// CopyPoint implements [driverhost.PointKeeper].
func (d *Driver) CopyPoint(ctx context.Context, req driverhost.CopyPointRequest) (driverhost.VolumeUpdate, error) {
	v := req.Volume
	if err := errors.Join(checkID("point", req.Point), checkID("volume", v.StorageID()), checkSize(v.SizeGiB)); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	s, err := d.siteToCreate(ctx, v, req.Token)
	if err == nil {
		err = d.copyPoint(ctx, s, req)
	}
	if err != nil {
		return driverhost.VolumeUpdate{}, fmt.Errorf("create volume %s of recovery point %s: %w", v.ID, req.Point, err)
	}
	return s.update(v), nil
}

func (d *Driver) copyPoint(ctx context.Context, s *site, req driverhost.CopyPointRequest) error {
	home, err := d.siteFor(req.Source)
	if err != nil {
		return err
	}
	source, err := d.pointsOf(req.Source, home.id)
	if err != nil {
		return err
	}
	m := volumeSidecar(req.Volume)
	there, err := exists(s.place(m.Name))
	if err != nil {
		return err
	}

	var f *draft
	if !there { // a repeated call needs no source
		f, err = s.fillDraft(ctx, req.Token, req.Volume, func(dst *os.File) error { return source.store.restore(ctx, req.Point, dst) })
	}
	defer f.discard()
	if err != nil {
		return err
	}
	return d.callAt(ctx, s, req.Token, d.volumeEntry(CallCreateVolume, req.Token, req.Volume), func(s *site) error {
		if err := s.writeSidecar(m); err != nil {
			return err
		}
		return s.publishDraft(f, m.Name, modeVolume)
	})
}
