package file

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// tmpSuffix marks files that are still being written. The driver's own names contain no
// dot, so such a file is never taken for a volume.
const tmpSuffix = ".tmp"

// disk makes changes to files survive a power loss. Every method syncs through sync, so
// that tests can cut the power before or after it.
type disk struct{ sync func(f *os.File) error }

// unsynced returns a disk for files whose loss does no harm.
func unsynced() disk { return disk{func(*os.File) error { return nil }} }

// replaceFile makes data the content of path, entirely or not at all, even across a power
// loss. The caller holds the lock that orders the writers of path. If the error is an
// [unchanged], path is as it was.
func (d disk) replaceFile(path string, data []byte) error {
	if err := d.swapFile(path, data); err != nil {
		return err
	}
	return d.syncDir(filepath.Dir(path))
}

// swapFile is like replaceFile, but the former content may return after a power loss.
func (d disk) swapFile(path string, data []byte) error {
	tmp := path + tmpSuffix
	err := d.writeSynced(tmp, data)
	if err == nil {
		err = rename(tmp, path)
	}
	if err != nil {
		_ = remove(tmp) // it may have taken the last free space
		return unchanged{err}
	}
	return nil
}

// unchanged is the error of a change that had no effect.
type unchanged struct{ error }

// Unwrap returns the cause.
func (e unchanged) Unwrap() error { return e.error }

// unchangedBy reports whether a change that ended with err had no effect. It failed
// before the effect, or the site rejected its token.
func unchangedBy(err error) bool {
	_, without := errors.AsType[unchanged](err)
	return without || errors.Is(err, driverhost.ErrFenced)
}

func (d disk) writeSynced(path string, data []byte) error {
	f, err := openFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return d.closeSynced(f, err) //mutant:token-file-not-synced
}

// closeSynced closes f. If err is nil, it makes f durable first.
func (d disk) closeSynced(f *os.File, err error) error {
	if err == nil {
		err = d.sync(f)
	}
	return errors.Join(err, f.Close())
}

// syncDir makes the names in directories durable.
func (d disk) syncDir(dirs ...string) error {
	for _, dir := range dirs {
		f, err := openRead(dir)
		if err != nil {
			return err
		}
		if err := d.closeSynced(f, nil); err != nil {
			return err
		}
	}
	return nil
}

// makeDirBelow creates a directory and its missing parents below top, and makes the new names
// durable. Top may be empty.
func (d disk) makeDirBelow(top, dir string) error {
	err := mkdir(dir)
	if errors.Is(err, fs.ErrNotExist) && filepath.Dir(dir) != top {
		if err := d.makeDirBelow(top, filepath.Dir(dir)); err != nil {
			return err
		}
		err = mkdir(dir)
	}
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return d.syncDir(filepath.Dir(dir)) //mutant:new-directory-not-durable
}

// remove deletes files. A file that does not exist is not an error.
func remove(paths ...string) error { return openDirs(nil).remove(paths...) }

// listNames returns the names in a directory that keep accepts, unsorted.
func listNames(dir string, keep func(string) bool) ([]string, error) {
	f, err := openRead(dir)
	if err != nil {
		return nil, err
	}
	all, err := f.Readdirnames(-1)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(name string) bool { return !keep(name) }), nil
}

// listOptional is listNames for a directory that does not exist before its first use.
func listOptional(dir string, keep func(string) bool) ([]string, error) {
	names, err := listNames(dir, keep)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return names, err
}

// listSet returns the volumes and snapshots that some directories have files of.
func listSet(dirs ...string) (map[string]struct{}, error) {
	var all []string
	for _, dir := range dirs {
		names, err := listNames(dir, isName)
		if err != nil {
			return nil, err
		}
		all = append(all, names...)
	}
	set := make(map[string]struct{}, len(all))
	for _, name := range all {
		set[name] = struct{}{}
	}
	return set, nil
}

// closeCreated takes the results of a call that opens a file. If that has succeeded, it syncs and closes f.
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
