package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func isSnapshot(name string) bool { return isName(name) && strings.HasPrefix(name, snapshotPrefix) }

// ManageSnapshot adopts a snapshot that was released, or that Lockstep's state has lost.
func (d *Driver) ManageSnapshot(ctx context.Context, req driverhost.ManageSnapshotRequest) (did driverhost.ManagedSnapshot, err error) {
	if err := checkSnapshot(driverhost.SnapshotRequest{Snapshot: req.Snapshot}); err != nil {
		return did, err
	}
	if !isSnapshot(req.Reference) {
		return did, fmt.Errorf("reference: %.300q: only a name in snapshots/ is allowed, such as %sID", req.Reference, snapshotPrefix)
	}
	m := snapshotSidecar(req.Snapshot)
	m.Reference = req.Reference
	e := d.snapshotEntry(CallManageSnapshot, req.Token, req.Snapshot)
	err = d.onVolume(ctx, req.Snapshot.Volume, req.Token, e, func(s *site) (err error) {
		did.SizeGiB, err = s.manageSnapshot(ctx, m)
		return err
	})
	if err != nil {
		return did, fmt.Errorf("adopt %s as snapshot %s: %w", req.Reference, req.Snapshot.ID, err)
	}
	return did, nil
}

// manageSnapshot returns the size of the adopted snapshot. Every step can be repeated after a
// crash, or after a failover, which leaves the file among the replicas under either name.
func (s *site) manageSnapshot(ctx context.Context, m sidecar) (sizeGiB int64, err error) {
	renamed, err := s.has(m.Name)
	if err == nil && !renamed {
		err = s.renameSnapshot(ctx, m)
	}
	if err == nil {
		_, err = s.promoteName(ctx, nil, m.Name)
	}
	if err == nil {
		err = s.syncDir(s.file("snapshots"), s.file("replicas"))
	}
	if err != nil {
		return 0, err
	}
	fi, err := lstat(s.place(m.Name))
	if err != nil {
		return 0, err
	}
	return gibOf(fi.Size()), s.dropSidecar(m.Reference)
}

func (s *site) renameSnapshot(ctx context.Context, m sidecar) error {
	if err := s.checkOrigin(m); err != nil { //mutant:snapshot-of-another-volume-adopted
		return err
	}
	if _, err := s.promoteName(ctx, nil, m.Reference); err != nil {
		return err
	}
	if err := errors.Join(s.writeSidecar(m), s.noteReplaced(m.Reference)); err != nil {
		return err
	}
	return rename(s.place(m.Reference), s.place(m.Name))
}

// checkOrigin returns an error unless the reference is a snapshot of the volume, which may have
// had another id before it was adopted.
func (s *site) checkOrigin(m sidecar) error {
	old, err := s.readSidecar(m.Reference)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("site %s has no such snapshot: list the manageable ones", s.id)
	}
	if err != nil || old.Volume == m.Volume {
		return err
	}
	if former, err := s.reference(volumePrefix + m.Volume); err != nil || former == volumePrefix+old.Volume {
		return err
	}
	return fmt.Errorf("it is a snapshot of volume %s, not of %s", old.Volume, m.Volume)
}

// UnmanageSnapshot leaves a snapshot where it is, with its replicas. It removes only what an
// unfinished adoption has written.
func (d *Driver) UnmanageSnapshot(ctx context.Context, req driverhost.SnapshotRequest) error {
	if err := checkSnapshot(req); err != nil {
		return err
	}
	e := d.snapshotEntry(CallUnmanageSnapshot, req.Token, req.Snapshot)
	err := d.onVolume(ctx, req.Snapshot.Volume, req.Token, e, func(s *site) error { return s.dropSidecar(snapshotPrefix + req.Snapshot.ID) })
	if err != nil {
		return fmt.Errorf("release snapshot %s: %w", req.Snapshot.ID, err)
	}
	return nil
}

// ManageableSnapshots lists the snapshots at the active site, without those of replication groups.
func (d *Driver) ManageableSnapshots(ctx context.Context, req driverhost.ManageableSnapshotsRequest) ([]driverhost.ManageableSnapshot, error) {
	s := d.current()
	names, err := listNames(s.file("snapshots"), isSnapshot)
	if err != nil {
		return nil, fmt.Errorf("site %s: %w", s.id, err)
	}

	var all []driverhost.ManageableSnapshot
	for _, name := range driverhost.NamesAfter(names, req.After, req.Limit) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}

		own := s.describeOwn(name)
		found := driverhost.ManageableSnapshot{Reference: name, SizeGiB: own.SizeGiB, Unsafe: own.Unsafe}
		if m, err := s.readSidecar(name); err == nil {
			found.Source = volumePrefix + m.Volume
		} else {
			found.Unsafe = outcome(err)
		}
		all = append(all, found)
	}
	return all, nil
}
