package file

import (
	"errors"
	"os"
	"slices"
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

// tick is twice the longest step of the clock that gives files their times.
const tick = 20 * time.Millisecond

// atRest reports whether no write to a flushed file is under way, and each later one will change
// its state. The caller has taken that state before.
func atRest(f *os.File, state fileState) bool {
	fd := int(f.Fd())
	switch some, known := writers(fd); {
	case some: //mutant:writer-taken-for-rest
		return false
	case onFileSystem(fd, unix.TMPFS_MAGIC): // it notes no write to a mapped page
		return false
	case !known:
		return time.Since(time.Unix(0, state.Changed)) >= readAgain
	}
	return state.tickHasPassed()
}

// tickHasPassed reports whether a write to a local file would now get a later time than the last one.
func (s fileState) tickHasPassed() bool {
	changed := time.Unix(0, s.Changed)
	if changed.Nanosecond() == 0 { // the file system may count whole seconds
		return time.Since(changed) >= settled
	}
	return time.Since(changed) >= tick
}

// showsEveryWrite reports whether each write that begins from now on will change the state of a file,
// which may have writers. The caller has taken that state before.
func showsEveryWrite(f *os.File, state fileState) bool {
	if !state.tickHasPassed() {
		return false
	}
	if atRest(f, state) {
		return true
	}

	// A dirty mapped page changes without a trace. These file systems protect it when they write it
	// back, and update the times at its next change.
	fd := int(f.Fd())
	isLocal := func(magic int64) bool { return onFileSystem(fd, magic) }
	if !slices.ContainsFunc([]int64{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC}, isLocal) {
		return false
	}
	return unix.SyncFileRange(fd, 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT) == nil //mutant:mapped-write-unnoticed
}

// currentState returns the state of an open file. On NFS it asks the server, which also drops
// outdated data from the cache.
func currentState(f *os.File) (fileState, error) {
	var stat unix.Statx_t
	err := unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH|unix.AT_STATX_FORCE_SYNC, unix.STATX_BASIC_STATS, &stat)
	if err != nil {
		return fileState{}, about("stat", f.Name(), err)
	}
	nanos := func(t unix.StatxTimestamp) int64 { return time.Unix(t.Sec, int64(t.Nsec)).UnixNano() }
	size := int64(stat.Size) //nolint:gosec // the kernel's sizes are signed
	return fileState{Inode: stat.Ino, Size: size, ModTime: nanos(stat.Mtime), Changed: nanos(stat.Ctime)}, nil
}
