package audit

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// markName is a file that exists from the start of a node until all its records are on disk. The
// node locks it, so an unlocked one shows a crash.
const markName = "open"

// methodUnclean stands in place of a request's method in the record that follows a crash.
const methodUnclean = "unclean stop"

// Unclean reports whether the record says that the node had stopped before it closed its files.
func (r *Record) Unclean() bool { return r.Method == methodUnclean }

// mark creates and locks the file markName, once. If an earlier process has left that file, mark first records the
// unclean stop.
func (w *writer) mark() error {
	if w.marked != nil {
		return nil
	}

	path := filepath.Join(w.dir, markName)
	if _, err := os.Stat(path); err == nil {
		record := []Record{{Node: w.cfg.Node, At: time.Now().UTC(), Method: methodUnclean}}
		if _, err := w.add(record); err != nil {
			return err
		}
		w.cfg.Logger.Warn("audit files were not closed, their last records may be missing", "dir", w.dir, "before", w.last.Number)
	}

	if err := os.MkdirAll(w.dir, 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_ = lock(file, syscall.LOCK_EX) // without the lock, Verify only warns too early

	w.marked, w.newNames = file, true
	return w.beginSync()
}

// unmark ends the work of the writer. The mark stays if a decision is neither in the files nor counted there.
func (w *writer) unmark(closed error) error {
	if w.marked == nil {
		return closed
	}
	if closed == nil && w.dropped.Load() == 0 {
		closed = os.Remove(w.marked.Name())
		if errors.Is(closed, os.ErrNotExist) {
			closed = nil
		}
	}
	return errors.Join(closed, w.marked.Close())
}

// abandoned reports whether a directory has a mark that no running node holds.
func abandoned(dir string) bool {
	file, err := os.OpenFile(filepath.Join(dir, markName), os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }() // it was only locked
	return lock(file, syscall.LOCK_SH) == nil
}

func lock(file *os.File, how int) error {
	return syscall.Flock(int(file.Fd()), how|syscall.LOCK_NB) //nolint:gosec // a descriptor fits
}
