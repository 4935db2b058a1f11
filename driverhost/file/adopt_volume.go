package file

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"unicode"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	// importDir is where an operator puts files for adoption. It is a part of the site,
	// so that an adoption is a rename. A rename copies nothing, and happens entirely or
	// not at all.
	importDir = "import"

	// adoptingDir is where such a file is checked, out of the reach of other users.
	adoptingDir = "adopting"

	longestName = 255
)

// ManageVolume turns a file in import/ into a volume, or adopts a volume that Lockstep's state has lost. It extends
// the file to whole GiB and moves it.
func (d *Driver) ManageVolume(ctx context.Context, req driverhost.ManageVolumeRequest) (did driverhost.ManagedVolume, err error) {
	if err := checkID("volume", req.Volume.StorageID()); err != nil {
		return did, err
	}
	e := d.volumeEntry(CallManageVolume, req.Token, req.Volume)
	err = d.call(ctx, req.Token, e, func(s *site) (err error) {
		if err := d.ungroup(ctx, s, req.Reference); err != nil {
			return err
		}
		did.SizeGiB, err = s.manage(ctx, req)
		did.VolumeUpdate = s.update(req.Volume)
		return err
	})
	if err != nil {
		return driverhost.ManagedVolume{}, fmt.Errorf("adopt %.300q as volume %s: %w", req.Reference, req.Volume.ID, err)
	}
	did.ProviderID = new(req.Reference)
	return did, nil
}

// manage adopts a file, and returns its size in GiB. It checks the file in a directory
// that only this user can access. After a check in import/, another user could still
// replace the file. The check in import/ only makes sure that a file that would be
// rejected stays untouched. Every step can be repeated after a crash.
func (s *site) manage(ctx context.Context, req driverhost.ManageVolumeRequest) (int64, error) {
	m := volumeSidecar(req.Volume)
	m.Reference = req.Reference
	place, held := s.place(m.Name), s.file(adoptingDir, m.Name)
	if fi, err := lstat(place); err == nil {
		if old, err := s.readSidecar(m.Name); err != nil || old != m {
			return 0, errors.Join(err, fmt.Errorf("%s already exists and is another volume", m.Name))
		}
		return gibOf(fi.Size()), s.settle(req.Reference) // an earlier call did this, but perhaps did not finish
	}

	if err := checkReference(req.Reference); err != nil {
		return 0, err
	}
	if err := errors.Join(s.makePrivate(s.file(adoptingDir)), s.giveBackAll()); err != nil {
		return 0, err
	}

	// The reference may name a volume that the site already has.
	if size, ok, err := s.reclaim(ctx, m); err != nil || ok {
		return size, err
	}

	// Otherwise it is a file in import/. Move it out of other users' reach, and check it again there.
	if err := s.checkImport(req.Reference); err != nil {
		return 0, err
	}
	if err := s.writeSidecar(m); err != nil {
		return 0, err
	}
	if err := rename(s.file(importDir, req.Reference), held); err != nil {
		return 0, errors.Join(err, remove(s.file("meta", m.Name)))
	}

	size, err := s.seize(held)
	if err == nil {
		err = rename(held, place)
	}
	if err != nil {
		return 0, errors.Join(err, s.giveBack(m.Name), remove(s.file("meta", m.Name)))
	}
	return size, s.syncDir(s.file("volumes"), s.file(importDir), s.file(adoptingDir))
}

// makePrivate ensures that a directory exists and that only this user can access it.
func (s *site) makePrivate(dir string) error {
	if err := s.makeDir(dir); err != nil {
		return err
	}
	fi, err := lstat(dir)
	if err != nil {
		return err
	}
	if owner := ownerOf(fi); owner != os.Geteuid() {
		return fmt.Errorf("%s belongs to uid %d, not to this process's %d: remove it", dir, owner, os.Geteuid())
	}
	return chmod(dir, 0o700) //mutant:adopting-for-all
}

// ownerOf returns the uid of a file's owner. If the system does not tell, it returns the
// uid of this process.
func ownerOf(fi fs.FileInfo) int {
	if st, ok := fi.Sys().(*syscall.Stat_t); ok {
		return int(st.Uid)
	}
	return os.Geteuid()
}

// giveBackAll returns files to import/ whose adoption a crash has interrupted. The caller
// holds the site's lock, so no other call is adopting them.
func (s *site) giveBackAll() error {
	names, err := listOptional(s.file(adoptingDir), isName)
	for _, name := range names {
		err = errors.Join(err, s.giveBack(name))
	}
	return err
}

func (s *site) giveBack(name string) error {
	as, err := s.reference(name)
	if err != nil {
		return err
	}
	return s.moveToImport(s.file(adoptingDir, name), as)
}

// reference returns the name from which a volume was adopted. It is empty if the site does
// not know one.
func (s *site) reference(name string) (string, error) {
	m, err := s.readSidecar(name)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return m.Reference, err
}

// checkReference rejects a reference that is not the name of a file in import/.
func checkReference(ref string) error {
	switch {
	case ref == "" || len(ref) > longestName || !utf8.ValidString(ref):
		return fmt.Errorf("reference: %.300q: the name of a file in %s/ has 1 to %d bytes", ref, importDir, longestName)
	case ref == "." || ref == ".." || strings.ContainsFunc(ref, func(r rune) bool { return r == '/' || unicode.IsControl(r) }):
		return fmt.Errorf("reference: %.300q: no path is allowed, only the name of a file in %s/", ref, importDir)
	}
	return nil
}

// checkImport returns why a file in import/ must not become a volume.
func (s *site) checkImport(name string) error {
	f, _, err := openFit(s.file(importDir, name), os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%q does not exist in %s/ of site %s", name, importDir, s.id)
	}
	if err != nil {
		return err
	}
	return f.Close()
}

// seize checks a file that no other user can reach by name, and makes this user its
// owner. It extends the file to whole GiB, and returns that size.
func (s *site) seize(path string) (sizeGiB int64, err error) {
	f, fi, err := openFit(path, os.O_RDWR)
	if errors.Is(err, fs.ErrPermission) {
		f, fi, err = openProtected(path)
	}
	if err != nil {
		return 0, err
	}
	sizeGiB = gibOf(fi.Size())
	if ownerOf(fi) != os.Geteuid() {
		err = f.Chown(os.Geteuid(), -1)
	}
	if err == nil {
		err = f.Chmod(modeVolume)
	}
	if err == nil && fi.Size() < sizeGiB*gib {
		err = f.Truncate(sizeGiB * gib)
	}
	return sizeGiB, s.closeSynced(f, err)
}

// openProtected opens a read-only file for writing, such as one that was set aside.
func openProtected(path string) (*os.File, fs.FileInfo, error) {
	f, _, err := openFit(path, os.O_RDONLY)
	if err != nil {
		return nil, nil, err
	}
	if err := errors.Join(f.Chmod(modeVolume), f.Close()); err != nil {
		return nil, nil, fmt.Errorf("its mode makes it read-only: %w: give it to uid %d with chown", err, os.Geteuid())
	}
	return openFit(path, os.O_RDWR)
}

// openFit opens a file that may become a volume. It follows no link and does not block on
// a pipe.
func openFit(path string, flag int) (*os.File, fs.FileInfo, error) {
	f, err := openFile(path, flag|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	fi, err := f.Stat()
	if err == nil {
		err = unfit(f, fi) //mutant:import-checked-where-others-write
	}
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return f, fi, nil
}

// qcow2 is how a qcow2 image begins. Such a file is not a raw volume, and may refer to
// other files of the machine.
const qcow2 = "QFI\xfb"

// unfit returns why a file must not become a volume.
func unfit(f *os.File, fi fs.FileInfo) error {
	st, ok := fi.Sys().(*syscall.Stat_t)
	switch {
	case !fi.Mode().IsRegular():
		return fmt.Errorf("it is not a regular file: %s", fi.Mode())
	case fi.Size() == 0:
		return errors.New("it is empty")
	case fi.Size() > maxSize:
		return fmt.Errorf("it has %d bytes, more than the %d of a volume", fi.Size(), int64(maxSize))
	case ok && st.Nlink > 1:
		return fmt.Errorf("it has %d hard links: other users may write to it", st.Nlink)
	}
	head := make([]byte, len(qcow2))
	if _, err := f.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if bytes.Equal(head, []byte(qcow2)) {
		return errors.New("it is a qcow2 image: convert it to a raw one first")
	}
	return nil
}

func gibOf(size int64) int64 { return (size + gib - 1) / gib }

// UnmanageVolume moves a volume to import/, at this site and later at every other site that
// has it. It deletes no data. At this site, the file gets back the name from which it was
// adopted. If that is taken, and at the other sites, it gets the volume's own name. Otherwise
// a later adoption of the old name could find an older copy after a failover.
func (d *Driver) UnmanageVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	if err := checkID("volume", req.Volume.StorageID()); err != nil {
		return err
	}
	e := d.volumeEntry(CallUnmanageVolume, req.Token, req.Volume)
	err := d.call(ctx, req.Token, e, func(s *site) error {
		name := volumePrefix + req.Volume.StorageID()
		as, err := s.reference(name)
		if err == nil {
			err = s.release(ctx, name, as)
		}
		if err != nil {
			return err
		}
		return s.note(releasedDir, name) //mutant:released-volume-deleted-elsewhere
	})
	if err != nil {
		return fmt.Errorf("release volume %s: %w", req.Volume.ID, err)
	}
	return nil
}

// release moves a volume to import/, whether it is in place, a replica or half adopted.
// It deletes only files that describe the volume. After a failover, the volume may be a
// replica at the active site, and the only complete copy may be at any site. As is the name
// in import/; if it is empty or taken, the file keeps its own.
func (s *site) release(ctx context.Context, name, as string) error {
	if err := errors.Join(s.giveBackAll(), s.complete(ctx, name), s.dropFrozen(name), s.dropPoints(name)); err != nil {
		return err
	}
	place, meta := s.place(name), s.file("meta", name)
	for _, path := range []string{place, s.replica(name)} { //mutant:released-replica-left-out
		here, err := exists(path)
		if err == nil && here {
			err = errors.Join(chmod(path, modeVolume), s.moveToImport(path, as))
		}
		if err != nil {
			return err
		}
	}
	if err := remove(place+tmpSuffix, s.file(sealsDir, name), s.file(sealsDir, name+tmpSuffix), s.blockMap(name), s.blockMap(name)+tmpSuffix, meta, meta+tmpSuffix); err != nil {
		return err
	}
	return s.syncDir(s.file("meta"))
}

// moveToImport moves a file to import/, with a new name unless that is empty or taken.
func (s *site) moveToImport(path, as string) error {
	if err := s.makeDir(s.file(importDir)); err != nil {
		return err
	}

	name := filepath.Base(path)
	for _, as := range []string{as, name} {
		if as == "" {
			continue
		}
		taken, err := exists(s.file(importDir, as))
		if err != nil {
			return err
		}
		if taken {
			continue
		}

		if err := rename(path, s.file(importDir, as)); err != nil {
			return err
		}
		return s.syncDir(s.file(importDir), filepath.Dir(path))
	}
	return fmt.Errorf("%s/ already has a file %q", importDir, name)
}

// ManageableVolumes lists the files in import/ at the active site, and the volumes of
// that site.
func (d *Driver) ManageableVolumes(ctx context.Context, req driverhost.ManageableRequest) ([]driverhost.Manageable, error) {
	s := d.current()
	imports, err := listOptional(s.file(importDir), func(name string) bool { return checkReference(name) == nil }) // the site may be older than import/
	if err != nil {
		return nil, fmt.Errorf("site %s: %w", s.id, err)
	}

	own, err := s.ownNames()
	if err != nil {
		return nil, fmt.Errorf("site %s: %w", s.id, err)
	}
	grouped, err := d.groupedAt(s)
	if err != nil {
		return nil, fmt.Errorf("site %s: %w", s.id, err)
	}
	own = slices.AppendSeq(own, maps.Keys(grouped))
	slices.Sort(imports)
	slices.Sort(own)

	var all []driverhost.Manageable
	for _, name := range driverhost.NamesAfter(slices.Concat(imports, own), req.After, req.Limit) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}

		_, imported := slices.BinarySearch(imports, name)
		_, known := slices.BinarySearch(own, name)
		switch {
		case !imported && grouped[name] != "":
			all = append(all, d.groupedVolume(s, grouped[name], name))
		case !imported:
			all = append(all, s.describeOwn(name))
		case known:
			all = append(all, driverhost.Manageable{
				Reference: name, Unsafe: importDir + "/ and the volumes of the site have a file of this name: rename the one in " + importDir + "/",
			})
		default:
			all = append(all, s.manageable(name))
		}
	}
	return all, nil
}

// manageable describes a file in import/.
func (s *site) manageable(name string) driverhost.Manageable {
	m := driverhost.Manageable{Reference: name}
	fi, err := lstat(s.file(importDir, name))
	if err == nil {
		m.SizeGiB = gibOf(fi.Size())
	}
	if err == nil {
		err = s.checkImport(name)
	}
	if err != nil {
		m.Unsafe = outcome(err)
	}
	return m
}
