package file

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// errLink is the error for a path that contains a symbolic link.
var errLink = errors.New("the path contains a symbolic link, which the file driver does not follow: configure the directory itself")

// openFile is os.OpenFile, but follows no symbolic link in any part of the path. Other
// users may be able to write to a site, on NFS or in import/. With a link, they could
// make this process read, truncate or chmod a file that only this process may access. All
// files of a site must be opened, renamed and removed through the functions in this file,
// or through [openDirs].
func openFile(path string, flag int, mode fs.FileMode) (*os.File, error) {
	fd, err := openDescriptor(path, flag, mode)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), path), nil //nolint:gosec // a descriptor is not negative
}

func openDescriptor(path string, flag int, mode fs.FileMode) (int, error) {
	how := unix.OpenHow{Flags: uint64(flag) | unix.O_CLOEXEC, Resolve: unix.RESOLVE_NO_SYMLINKS} //nolint:gosec // flags are not negative //mutant:links-followed,links-followed-but-the-last
	if flag&os.O_CREATE != 0 {
		how.Mode = uint64(mode.Perm())
	}
	for {
		fd, err := unix.Openat2(unix.AT_FDCWD, path, &how)
		switch {
		case err == nil:
			return fd, nil
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.ELOOP):
			err = errLink
		}
		return 0, &fs.PathError{Op: "open", Path: path, Err: err}
	}
}

func openRead(path string) (*os.File, error) { return openFile(path, os.O_RDONLY, 0) }

func readFile(path string) ([]byte, error) { return readStart(path, math.MaxInt) }

// readStart returns the content of a file, up to a length.
func readStart(path string, most int) (data []byte, err error) {
	const usual = 512 // bytes
	err = withDescriptor(path, os.O_RDONLY, func(fd int) error {
		for len(data) < most {
			data = slices.Grow(data, usual)
			n, err := unix.Read(fd, data[len(data):min(cap(data), most)])
			if errors.Is(err, unix.EINTR) {
				continue
			}
			if n <= 0 {
				return about("read", path, err)
			}
			data = data[:len(data)+n]
		}
		return nil
	})
	return data, err
}

// lstat describes a file, or the symbolic link at the end of the path.
func lstat(path string) (fs.FileInfo, error) {
	f, err := openFile(path, unix.O_PATH|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	fi, err := f.Stat()
	return fi, errors.Join(err, f.Close())
}

func fstat(f *os.File) (stat unix.Stat_t, err error) {
	err = unix.Fstat(int(f.Fd()), &stat)
	return stat, about("stat", f.Name(), err)
}

// withDescriptor calls effect with an open file. A failover does that several times for each volume,
// and an [os.File] would cost another system call and a finalizer.
func withDescriptor(path string, flag int, effect func(fd int) error) error {
	fd, err := openDescriptor(path, flag, 0)
	if err != nil {
		return err
	}
	return errors.Join(effect(fd), unix.Close(fd))
}

// about names the path in the error of a system call.
func about(op, path string, err error) error {
	if _, said := errors.AsType[*fs.PathError](err); err != nil && !said {
		return &fs.PathError{Op: op, Path: path, Err: err}
	}
	return err
}

func exists(path string) (bool, error) {
	err := withDescriptor(path, unix.O_PATH|unix.O_NOFOLLOW, func(int) error { return nil })
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func rename(from, to string) error { return openDirs(nil).rename(from, to) }

func unlink(path string) error { return openDirs(nil).unlink(path) }

func mkdir(path string) error {
	return openDirs(nil).in("mkdir", path, func(dir int, name string) error { return unix.Mkdirat(dir, name, 0o700) })
}

// chmod changes the mode of a file. It does not block if the path is a pipe.
func chmod(path string, mode fs.FileMode) error {
	return withDescriptor(path, os.O_RDONLY|unix.O_NONBLOCK, func(fd int) error {
		return about("chmod", path, unix.Fchmod(fd, uint32(mode.Perm())))
	})
}
