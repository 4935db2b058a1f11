package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// isOwn reports whether a reference is a name that this driver gives to volumes. Lockstep rejects such a reference
// while its state has the volume. A file that is adopted here is therefore missing from the state, for example
// after a state restore.
func isOwn(reference string) bool {
	return isName(reference) && strings.HasPrefix(reference, volumePrefix)
}

// reclaim adopts a volume that the site already has, as m, and reports whether the site
// has it. The volume is in place, or it is a replica that a failover did not list and
// left behind. Every step can be repeated after a crash.
func (s *site) reclaim(ctx context.Context, m sidecar) (sizeGiB int64, ok bool, err error) {
	// Finish an earlier adoption that a failover has interrupted.
	ok, err = s.takenBefore(m)
	if err != nil || ok {
		if err == nil {
			sizeGiB, err = s.promoteOwn(ctx, m.Name)
		}
		return sizeGiB, ok, errors.Join(err, s.settle(m.Reference))
	}

	if !isOwn(m.Reference) {
		return 0, false, nil
	}
	imported, err := exists(s.file(importDir, m.Reference))
	if err != nil {
		return 0, false, err
	}
	ok, err = s.has(m.Reference)
	if err != nil || !ok {
		return 0, ok, err
	}
	if imported {
		return 0, true, fmt.Errorf("both %s/ and the volumes of site %s have %q: rename the file in %[1]s/", importDir, s.id, m.Reference)
	}

	sizeGiB, err = s.promoteOwn(ctx, m.Reference)
	if err == nil {
		err = s.renameOwn(m)
	}
	return sizeGiB, true, err
}

// takenBefore reports whether an earlier call has taken the file for this volume, but a
// failover came before that call ended. The file is then a replica at this site.
func (s *site) takenBefore(m sidecar) (bool, error) {
	if old, err := s.readSidecar(m.Name); err != nil || old != m {
		return false, nil //nolint:nilerr // a sidecar that is damaged or different does not prove that
	}
	return exists(s.replica(m.Name))
}

// has reports whether the site has a volume, in place or as a replica.
func (s *site) has(name string) (bool, error) {
	placed, err := exists(s.place(name))
	if err != nil || placed {
		return placed, err
	}
	return exists(s.replica(name))
}

// promoteOwn ensures that a volume is in place, is writable and has whole GiB. It returns
// the size.
func (s *site) promoteOwn(ctx context.Context, name string) (sizeGiB int64, err error) {
	if _, err := s.promoteName(ctx, nil, name); err != nil {
		return 0, err
	}
	fi, err := lstat(s.place(name))
	if err == nil {
		err = unfitOwn(fi)
	}
	if err != nil {
		return 0, err
	}
	sizeGiB = gibOf(fi.Size())
	if err := chmod(s.place(name), modeVolume); err != nil {
		return 0, err
	}
	if err := s.growFile(s.place(name), sizeGiB*gib); err != nil {
		return 0, err
	}
	return sizeGiB, s.syncDir(s.file("staging"), s.file("replicas"), s.file("volumes"))
}

// unfitOwn returns why a file in the driver's own directories must not become a volume.
// It ignores how the file begins, because tenants write that.
func unfitOwn(fi fs.FileInfo) error {
	st, ok := fi.Sys().(*syscall.Stat_t)
	switch {
	case !fi.Mode().IsRegular():
		return fmt.Errorf("it is not a regular file: %s", fi.Mode())
	case fi.Size() == 0 || fi.Size() > maxSize:
		return fmt.Errorf("it has %d bytes: 1 to %d are allowed", fi.Size(), int64(maxSize))
	case ok && st.Nlink > 1:
		return fmt.Errorf("it has %d hard links: other users may write to it", st.Nlink)
	}
	return nil
}

// renameOwn renames a volume in place to the name under which it is adopted.
func (s *site) renameOwn(m sidecar) error {
	if _, err := s.readSidecar(m.Reference); err != nil { // without the sidecar, settle does not know of replicas
		if err := s.noteReplaced(m.Reference); err != nil {
			return err
		}
	}
	if err := s.writeSidecar(m); err != nil {
		return err
	}
	if err := rename(s.place(m.Reference), s.place(m.Name)); err != nil {
		return errors.Join(err, remove(s.file("meta", m.Name)))
	}
	if err := s.syncDir(s.file("volumes")); err != nil {
		return err
	}
	return s.settle(m.Reference)
}

// settle cleans up the name that a volume had before it was adopted. It deletes the
// replicas with that name, and replication copies them again under the new one.
func (s *site) settle(name string) error {
	if !isOwn(name) {
		return nil
	}
	if here, err := exists(s.place(name)); err != nil || here {
		return err
	}

	old, err := s.readSidecar(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || old.Replicated { // a superfluous note does no harm //mutant:old-replica-kept-after-an-adoption
		if err := s.noteReplaced(name); err != nil {
			return err
		}
	}

	if err := s.keepSnapshots(strings.TrimPrefix(name, volumePrefix)); err != nil {
		return err
	}
	if err := remove(s.replica(name), s.delta(name), s.blockMap(name), s.file("meta", name)); err != nil {
		return err
	}
	return s.syncDir(s.file("replicas"), s.file("meta"))
}

// keepSnapshots leaves the snapshots of an adopted volume where they are, and ends their
// replication. No log knows these snapshots, so no failover would promote them.
// Replication from the new site would then never include them.
func (s *site) keepSnapshots(volume string) error {
	names, err := listNames(s.file("snapshots"), isName)
	if err != nil {
		return err
	}
	for _, name := range names {
		m, err := s.readSidecar(name)
		if err != nil || m.Volume != volume || !m.Replicated {
			continue
		}
		m.Replicated = false
		if err := errors.Join(s.writeSidecar(m), s.noteReplaced(name)); err != nil {
			return err
		}
	}
	return s.noteRetype()
}

// describeOwn describes a volume or snapshot of the site, in place or left behind as a replica.
func (s *site) describeOwn(name string) driverhost.Manageable {
	m := driverhost.Manageable{Reference: name}
	fi, err := lstat(s.place(name))
	if errors.Is(err, fs.ErrNotExist) {
		fi, err = lstat(s.replica(name))
	}
	if err == nil {
		m.SizeGiB, err = gibOf(fi.Size()), unfitOwn(fi)
	}
	if err != nil {
		m.Unsafe = outcome(err)
	}
	return m
}

// ownNames returns the names of the volumes of an active site, in no order. The caller
// decides which of them the log knows.
func (s *site) ownNames() ([]string, error) {
	st, err := s.state()
	if err != nil || st.Role != roleActive {
		return nil, err
	}
	var names []string
	for _, dir := range []string{"volumes", "replicas"} {
		some, err := listNames(s.file(dir), isOwn)
		if err != nil {
			return nil, err
		}
		names = append(names, some...)
	}
	return names, nil
}
