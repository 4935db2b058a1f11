package file

import (
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// fileState is what the kernel tells about a file without reading it. A user can restore ModTime,
// but not Changed, which also moves with the mode and the name.
type fileState struct {
	Inode   uint64 `json:"inode"`
	Size    int64  `json:"size"`
	ModTime int64  `json:"mtime_ns"`
	Changed int64  `json:"ctime_ns"`
}

func stateFrom(stat *unix.Stat_t) fileState {
	return fileState{Inode: stat.Ino, Size: stat.Size, ModTime: stat.Mtim.Nano(), Changed: stat.Ctim.Nano()}
}

// unwrittenSince reports whether this is the same file as before, and shows no write.
func (s fileState) unwrittenSince(before fileState) bool {
	return s.Inode == before.Inode && s.ModTime == before.ModTime
}

// look returns the state of a file, and whether it is one hole. It opens the file, because NFS
// fetches the times then.
func look(path string) (state fileState, hole bool, err error) {
	err = withDescriptor(path, os.O_RDONLY|unix.O_NONBLOCK, func(fd int) error {
		var stat unix.Stat_t
		if err := unix.Fstat(fd, &stat); err != nil {
			return about("stat", path, err)
		}
		_, err := unix.Seek(fd, 0, unix.SEEK_DATA)
		state, hole = stateFrom(&stat), errors.Is(err, unix.ENXIO)
		return nil
	})
	return state, hole, err
}

// onFileSystem reports whether an open file is on a file system of this kind.
func onFileSystem(fd int, magic int64) bool {
	var stat unix.Statfs_t
	return unix.Fstatfs(fd, &stat) == nil && int64(stat.Type) == magic //nolint:unconvert // the type differs between processors
}

// writers reports whether a process has a file open or mapped for writing, and whether the kernel
// can tell. It grants a read lease only without one. An NFS client refuses leases for other reasons, too.
func writers(fd int) (some, known bool) {
	lease := func(kind int) error {
		_, err := unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, kind) //nolint:gosec // a descriptor is not negative
		return err
	}
	err := lease(unix.F_RDLCK)
	if err == nil {
		return false, lease(unix.F_UNLCK) == nil
	}
	some = errors.Is(err, unix.EAGAIN) && !onFileSystem(fd, unix.NFS_SUPER_MAGIC)
	return some, some
}

// hasWriter reports whether a process is known to have a file open for writing.
func hasWriter(path string) (some bool) {
	_ = withDescriptor(path, os.O_RDONLY|unix.O_NONBLOCK, func(fd int) error { // the caller reads the file next, and gets the error
		some, _ = writers(fd)
		return nil
	})
	return some
}

// atRest reports whether no write to a flushed file is under way, and each later one will change
// its state. The caller has taken that state before.
func atRest(f *os.File, state fileState) bool {
	const tick = 20 * time.Millisecond // twice the longest one of the kernel's clock
	fd, changed := int(f.Fd()), time.Unix(0, state.Changed)
	switch some, known := writers(fd); {
	case some: //mutant:writer-taken-for-rest
		return false
	case onFileSystem(fd, unix.TMPFS_MAGIC): // it notes no write to a mapped page
		return false
	case !known:
		return time.Since(changed) >= readAgain
	case changed.Nanosecond() == 0: // the file system may count whole seconds
		return time.Since(changed) >= settled
	}
	return time.Since(changed) >= tick
}
