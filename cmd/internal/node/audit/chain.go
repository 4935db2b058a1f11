package audit

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
)

// pattern matches the files of a directory. Each name holds the number of the file's first
// record, so that the names are in the order of the records.
const (
	pattern  = "audit-*.jsonl"
	nameFrom = "audit-%012d.jsonl"
)

// maxLine bounds a line in bytes. The values of a decision are much shorter together.
const maxLine = 256 << 10

// Files returns the audit files of a directory, the oldest first.
func Files(dir string) ([]string, error) {
	if _, err := os.Stat(dir); err != nil {
		return nil, fmt.Errorf("audit log: %w", err)
	}
	files, err := filepath.Glob(filepath.Join(escape(dir), pattern))
	slices.Sort(files)
	return files, err
}

// escape makes a directory's name match only itself.
func escape(dir string) string {
	var escaped []rune
	for _, r := range dir {
		if slices.Contains([]rune(`*?[\`), r) {
			escaped = append(escaped, '\\')
		}
		escaped = append(escaped, r)
	}
	return string(escaped)
}

// chain appends records to the newest file of a directory.
type chain struct {
	dir   string
	limit int64 // size of a file in bytes, after which a new one begins
	keep  int   // number of files

	file   *os.File // nil before the first record and after an error
	opened os.FileInfo
	size   int64
	dirty  bool   // the file has records that may not be on disk yet
	last   Record // its number and its hash continue the chain

	newNames bool       // the directory has files that may not be on disk yet
	syncing  chan error // has the result of the sync in the background; nil without one

	lines bytes.Buffer // of one write
}

// open continues after the last record in the directory. It removes a line that a crash
// has cut off. If the directory has lost the last record of this process, a new file
// continues after that record, so that the chain shows the loss and no number is used twice.
func (c *chain) open() error {
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return err
	}
	files, err := Files(c.dir)
	if err != nil {
		return err
	}
	found, err := lastIn(files)
	if err != nil {
		return err
	}

	// Start a new file if the directory lacks the last record that this process has written.
	isShorter := found.Number < c.last.Number
	isReplaced := found.Number == c.last.Number && found.Hash != c.last.Hash
	if len(files) == 0 || isShorter || isReplaced {
		return c.create()
	}

	c.last = found
	newest := files[len(files)-1]
	if err := c.use(newest); err != nil {
		return err
	}

	// An empty file whose name skips numbers was started by an earlier process after such a loss.
	if first := firstOf(newest); c.size == 0 && first > found.Number+1 {
		c.last = Record{Number: first - 1}
	}
	return nil
}

// lastIn repairs the end of the files, and returns their last record. It returns zero
// for files without a whole record.
func lastIn(files []string) (last Record, err error) {
	for _, path := range slices.Backward(files) {
		last, err = repair(path)
		if err != nil || last.Number > 0 {
			break
		}
	}
	return last, err
}

// firstOf returns the number in the name of a file, or 0.
func firstOf(path string) (first uint64) {
	if _, err := fmt.Sscanf(filepath.Base(path), nameFrom, &first); err != nil {
		return 0
	}
	return first
}

// displaced reports whether another program has moved, removed, replaced or shortened the
// open file.
func (c *chain) displaced() bool {
	if c.file == nil {
		return false
	}
	now, err := os.Stat(c.file.Name())
	return err != nil || !os.SameFile(now, c.opened) || now.Size() < c.size
}

// use opens a file for appending, and makes it the current one.
func (c *chain) use(path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	info, err := file.Stat()
	if err != nil {
		return errors.Join(err, file.Close())
	}

	c.file = file
	c.opened = info
	c.size = info.Size()
	return nil
}

// create begins the file of the next record, and removes the oldest files beyond keep.
func (c *chain) create() error {
	if err := c.use(filepath.Join(c.dir, fmt.Sprintf(nameFrom, c.last.Number+1))); err != nil {
		return err
	}
	c.newNames = true
	files, err := Files(c.dir)
	for len(files) > c.keep && err == nil {
		err = os.Remove(files[0])
		files = files[1:]
	}
	return err
}

// add appends records with one write, until the file is full, and returns how many. After an error
// none of them is in the file, and the next call opens the directory again.
func (c *chain) add(records []Record) (added int, err error) {
	defer func() {
		if err != nil {
			err = errors.Join(err, c.close())
		}
	}()

	if c.file == nil {
		if err := c.open(); err != nil {
			return 0, err
		}
	}

	if c.size >= c.limit {
		if err := errors.Join(c.close(), c.create()); err != nil {
			return 0, err
		}
	}

	// Link each record to the one before it, and stop after the record that fills the file.
	c.lines.Reset()
	last := &c.last
	size := c.size
	for i := range records {
		r := &records[i]
		r.Number = last.Number + 1
		r.Previous = last.Hash
		if err := r.appendTo(&c.lines); err != nil {
			return 0, err
		}

		added++
		last = r
		size = c.size + int64(c.lines.Len())
		if size >= c.limit {
			break
		}
	}

	// The chain advances only after the write has succeeded.
	if _, err := c.file.Write(c.lines.Bytes()); err != nil {
		return 0, errors.Join(err, c.file.Truncate(c.size)) // a full disk may have taken a part
	}
	c.size = size
	c.last = *last
	c.dirty = true
	return added, nil
}

// beginSync puts the file on disk in the background, so that a slow sync delays no write. It returns
// the error of the previous sync.
func (c *chain) beginSync() (err error) {
	if c.syncing != nil {
		select {
		case err = <-c.syncing:
			c.syncing = nil
		default:
			return nil // the previous sync is still running
		}
	}

	if c.file != nil && (c.dirty || c.newNames) {
		done := make(chan error, 1)
		sync := c.nextSync()
		c.syncing = done
		go func() { done <- sync() }()
	}
	return err
}

// nextSync returns a function that puts all that was written so far on disk. That function may run in another
// goroutine.
func (c *chain) nextSync() func() error {
	file := c.file
	syncFile := c.dirty
	syncDir := c.newNames
	c.dirty = false
	c.newNames = false

	return func() (err error) {
		if syncDir {
			err = atomicfile.SyncDir(c.dir)
			if errors.Is(err, os.ErrNotExist) {
				err = nil // the next record creates it again
			}
		}
		if syncFile {
			err = errors.Join(err, file.Sync())
		}
		return err
	}
}

// close waits for a running sync, syncs the rest, and closes the file.
func (c *chain) close() (err error) {
	if c.file == nil {
		return nil
	}
	if c.syncing != nil {
		err = <-c.syncing
		c.syncing = nil
	}

	sync := c.nextSync()
	err = errors.Join(err, sync(), c.file.Close())
	c.file = nil
	return err
}

// repair removes an incomplete last line from a file, and returns the last intact record. The record is zero if the
// end of the file holds no such record.
func repair(path string) (last Record, err error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return last, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()

	// Read only the end of the file: enough for an incomplete line and the whole one before it.
	info, err := file.Stat()
	if err != nil {
		return last, err
	}
	start := max(0, info.Size()-2*maxLine)
	tail := make([]byte, info.Size()-start)
	if _, err := file.ReadAt(tail, start); err != nil && len(tail) > 0 {
		return last, err
	}

	whole := tail[:bytes.LastIndexByte(tail, '\n')+1]
	for line := range bytes.Lines(whole) {
		if err := checkVersion(line); err != nil {
			return Record{}, fmt.Errorf("%s: %w, or move the audit files away", path, err)
		}
		if r, err := parse(bytes.TrimSuffix(line, []byte("\n"))); err == nil {
			last = r
		}
	}

	if len(whole) < len(tail) {
		err = file.Truncate(start + int64(len(whole)))
	}
	return last, err
}
