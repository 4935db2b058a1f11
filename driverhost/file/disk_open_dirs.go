package file

import (
	"errors"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// openDirs holds the descriptors of directories, by path, during work on many of their files. Like
// [openFile], it follows no link. The nil value opens a directory anew for each use.
type openDirs map[string]int

// withOpenDirs closes the directories when work ends.
func withOpenDirs(work func(openDirs) error) error {
	dirs := openDirs{}
	err := work(dirs)
	for _, fd := range dirs {
		err = errors.Join(err, unix.Close(fd))
	}
	return err
}

// in calls effect with the open directory of a path, and with the name in it.
func (o openDirs) in(op, path string, effect func(dir int, name string) error) (err error) {
	const flag = unix.O_PATH | unix.O_DIRECTORY
	dir, name := filepath.Dir(path), filepath.Base(path)
	if o == nil {
		return withDescriptor(dir, flag, func(fd int) error { return about(op, path, effect(fd, name)) })
	}
	fd, open := o[dir]
	if !open {
		if fd, err = openDescriptor(dir, flag, 0); err != nil {
			return err
		}
		o[dir] = fd
	}
	return about(op, path, effect(fd, name))
}

func (o openDirs) rename(from, to string) error {
	return o.in("rename", from, func(fromDir int, fromName string) error {
		return o.in("rename", to, func(toDir int, toName string) error {
			return unix.Renameat(fromDir, fromName, toDir, toName)
		})
	})
}

func (o openDirs) unlink(path string) error {
	return o.in("remove", path, func(dir int, name string) error { return unix.Unlinkat(dir, name, 0) })
}

// remove deletes files. A file that does not exist is not an error.
func (o openDirs) remove(paths ...string) error {
	for _, path := range paths {
		if err := o.unlink(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// size returns the length of a file, or of the symbolic link at the end of the path.
func (o openDirs) size(path string) (int64, error) {
	stat, err := o.stat(path)
	return stat.Size, err
}

func (o openDirs) stat(path string) (stat unix.Stat_t, err error) {
	err = o.in("stat", path, func(dir int, name string) error { return unix.Fstatat(dir, name, &stat, unix.AT_SYMLINK_NOFOLLOW) })
	return stat, err
}
