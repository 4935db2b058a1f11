package file

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// reserveSize is how many bytes a site reserves for tokens, journal lines, notes of
	// deletions, records of rounds and the names of promoted volumes. There is room for
	// thousands of them.
	reserveSize = 1 << 20
	// reserveShare limits the reserve to this fraction of a small file system: 1/64.
	reserveShare = 64
	// reserveStep is how many bytes are freed at a time. Users of volumes may take freed
	// space before the driver does, so the driver never frees all of it at once.
	reserveStep = 32 << 10
	// reserveFiles is how many empty files a site reserves. Each holds an inode, because a
	// file system can run out of these while it has space.
	reserveFiles = 32
)

// vital makes a change that must succeed even on a full file system. A failover writes
// tokens and moves replicas, and a deletion writes its note and its journal line. Both
// happen when space is needed most.
func (s *site) vital(change func() error) error {
	for {
		err := change()
		if !full(err) || !s.spend() { //mutant:reserve-not-given-up
			return err
		}
	}
}

// replaceVital is replaceFile for files that must be written even on a full file system.
func (s *site) replaceVital(path string, data []byte) error {
	return s.vital(func() error { return s.replaceFile(path, data) })
}

// reserve returns the path of the file that holds the reserved space. Replication groups
// share the reserve of their backend.
func (s *site) reserve() string {
	if s.root != nil {
		return s.root.reserve()
	}
	return s.file("reserve")
}

// reservedFile returns the path of one of the empty files that hold inodes.
func (s *site) reservedFile(i int) string { return fmt.Sprintf("%s.files/%d", s.reserve(), i) }

// spend frees a part of the reserve, and reports whether there was any left. A file system
// that is full does not say whether it lacks space or inodes, so spend frees some of both.
func (s *site) spend() bool {
	space, files := s.spendSpace(), s.spendFile() //mutant:inodes-not-reserved
	return space || files
}

func (s *site) spendSpace() bool {
	f, err := openFile(s.reserve(), os.O_WRONLY, 0)
	if err != nil {
		return false
	}
	fi, err := f.Stat()
	if err == nil && fi.Size() > 0 {
		err = f.Truncate(max(0, fi.Size()-reserveStep))
	}
	return errors.Join(err, f.Close()) == nil && fi.Size() > 0
}

func (s *site) spendFile() bool {
	for i := range reserveFiles {
		if unlink(s.reservedFile(i)) == nil {
			return true
		}
	}
	return false
}

// refill reserves space and inodes again, as far as the file system has any.
func (s *site) refill() {
	s.refillSpace()
	s.refillFiles()
}

func (s *site) refillSpace() {
	var stat unix.Statfs_t
	if err := unix.Statfs(s.dir, &stat); err != nil {
		return
	}
	want := int64(min(reserveSize, float64(stat.Blocks)*float64(stat.Bsize)/reserveShare))
	if fi, err := lstat(s.reserve()); err == nil && allocated(fi) >= want {
		return
	}
	f, err := openFile(s.reserve(), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return
	}
	if err := unix.Fallocate(int(f.Fd()), 0, 0, want); unsupported(err) {
		_, _ = f.WriteAt(make([]byte, want), 0) // takes as much space as there is
	}
	_ = f.Close()
}

func (s *site) refillFiles() {
	dir := filepath.Dir(s.reservedFile(0))
	held, err := listNames(dir, func(string) bool { return true })
	if errors.Is(err, fs.ErrNotExist) {
		err = mkdir(dir)
	}
	for i := 0; i < reserveFiles && err == nil && len(held) < reserveFiles; i++ {
		var f *os.File
		f, err = openFile(s.reservedFile(i), os.O_WRONLY|os.O_CREATE, 0o600)
		if err == nil {
			err = f.Close()
		}
	}
}

// allocated returns how many bytes of disk space a file takes.
func allocated(fi fs.FileInfo) int64 {
	const unit = 512
	st, ok := fi.Sys().(*syscall.Stat_t)
	if !ok {
		return fi.Size()
	}
	return st.Blocks * unit
}

func unsupported(err error) bool {
	return errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOSYS)
}

// run is a range of adjacent blocks.
type run struct{ first, end int64 }

// runs are blocks. Those that are added in ascending order share a run.
type runs []run

func (r *runs) add(index int64) {
	if n := len(*r); n > 0 && (*r)[n-1].end == index {
		(*r)[n-1].end++
		return
	}
	*r = append(*r, run{index, index + 1})
}

// allocate reserves the space for blocks that are holes in a file, for all of them or for
// none. It leaves at least extra bytes free for other writes.
func allocate(f *os.File, blocks runs, blockSize, extra int64) error {
	err := space(f, extra)
	for i := 0; i < len(blocks) && err == nil; i++ {
		b := blocks[i]
		err = unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, b.first*blockSize, (b.end-b.first)*blockSize)
	}
	if err == nil {
		err = space(f, extra)
	}
	if unsupported(err) {
		return space(f, blocks.count()*blockSize+extra)
	}
	if err == nil {
		return nil
	}
	for _, b := range blocks {
		err = errors.Join(err, punch(f, b.first*blockSize, (b.end-b.first)*blockSize))
	}
	return err
}

func (r runs) count() (n int64) {
	for _, b := range r {
		n += b.end - b.first
	}
	return n
}

// space returns an error if the file system has fewer than need bytes free.
func space(f *os.File, need int64) error {
	var stat unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &stat); err != nil {
		return err
	}
	if float64(stat.Bavail)*float64(stat.Bsize) < float64(need) {
		return &fs.PathError{Op: "allocate", Path: f.Name(), Err: unix.ENOSPC}
	}
	return nil
}

func full(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }
