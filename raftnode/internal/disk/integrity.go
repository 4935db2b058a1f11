package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/metadb"

	"github.com/lockstep-storage/lockstep/fsm"
)

// entryChecksum returns the checksum that is stored with an entry. Neither log store verifies one
// of its own when it reads.
func entryChecksum(entry *raft.Log) []byte {
	var head [17]byte
	binary.BigEndian.PutUint64(head[:], entry.Index)
	binary.BigEndian.PutUint64(head[8:], entry.Term)
	head[16] = byte(entry.Type)
	table := crc32.MakeTable(crc32.Castagnoli)
	return binary.BigEndian.AppendUint32(nil, crc32.Update(crc32.Checksum(head[:], table), table, entry.Data))
}

// verifyChecksum rejects an entry that differs from what was written.
func verifyChecksum(entry *raft.Log) error {
	if string(entry.Extensions) != string(entryChecksum(entry)) {
		return errors.New("it is damaged: its check sum is wrong")
	}
	return nil
}

// tailMark records on disk how far the log has been written, at most half a second late.
// A log store treats garbage as the end of the log after a crash, even if acknowledged
// entries follow it. The mark exposes such a loss.
type tailMark struct {
	path string

	mu   sync.Mutex
	file *os.File
	last uint64 // index of the last entry on disk
}

// advance records that the log is on disk up to index.
func (m *tailMark) advance(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last = index
}

// lower saves a lower mark before the log is truncated to index.
func (m *tailMark) lower(index uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last = min(m.last, index)
	if err := m.put(); err != nil {
		return err
	}
	return m.file.Sync()
}

// write saves the mark. It always overwrites the same block of the file, so it needs no
// new disk space later. Entries do not wait for its sync.
func (m *tailMark) write() error {
	m.mu.Lock()
	err := m.put()
	file := m.file
	m.mu.Unlock()
	if err != nil {
		return err
	}
	return file.Sync()
}

// put writes the mark without a sync. The caller holds m.mu.
func (m *tailMark) put() (err error) {
	if m.file == nil {
		if m.file, err = os.OpenFile(m.path, os.O_CREATE|os.O_WRONLY, 0o600); err != nil {
			return err
		}
	}
	_, err = fmt.Fprintf(&writerAt{m.file}, "%020d\n", m.last)
	return err
}

func (m *tailMark) close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.file == nil {
		return nil
	}
	file := m.file
	m.file = nil
	return file.Close()
}

// writerAt writes at the start of a file.
type writerAt struct{ file *os.File }

func (w *writerAt) Write(p []byte) (int, error) { return w.file.WriteAt(p, 0) }

// check fails if the log and the snapshots end before the mark on disk.
func (m *tailMark) check(reaches uint64, logger hclog.Logger) error {
	content, err := os.ReadFile(m.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	marked, err := strconv.ParseUint(strings.TrimSpace(string(content)), 10, 64)
	if err != nil {
		logger.Warn("log end mark unreadable, rewriting it", "path", m.path, "error", err)
		return nil
	}
	if marked > reaches {
		return fmt.Errorf("the log was on disk up to entry %d and now ends at %d: "+
			"its end is damaged, or an older copy was put back",
			marked, reaches)
	}
	return nil
}

// checkSnapshots verifies the newest snapshot and removes unfinished ones. Raft would
// silently fall back to an older snapshot. That is safe only if the log reaches back to
// it.
func checkSnapshots(dir string, store raft.SnapshotStore, firstLog uint64, logger hclog.Logger) error {
	entries, err := os.ReadDir(filepath.Join(dir, "snapshots"))
	if err != nil {
		return err
	}

	// Remove unfinished snapshots, and find the index of the newest one, damaged or not.
	newest := uint64(0)
	for _, entry := range entries {
		path := filepath.Join(dir, "snapshots", entry.Name())
		if strings.HasSuffix(entry.Name(), ".tmp") {
			logger.Warn("unfinished snapshot removed", "path", path)
			if err := os.RemoveAll(path); err != nil {
				return err
			}
			continue
		}
		var term, index, at uint64
		if _, err := fmt.Sscanf(entry.Name(), "%d-%d-%d", &term, &index, &at); err == nil {
			newest = max(newest, index)
		}
	}

	// The log must continue from the newest snapshot that can be read.
	good, err := newestReadable(store, logger)
	if err != nil {
		return err
	}
	switch {
	case good == newest && firstLog > good+1:
		return fmt.Errorf("the log begins with entry %d and the snapshots go up to %d: a snapshot is missing in %s",
			firstLog, good, filepath.Join(dir, "snapshots"))
	case good == newest:
		return nil
	case firstLog == 0 || firstLog > good+1:
		return fmt.Errorf("the snapshot up to entry %d is damaged, "+
			"the one before goes up to %d and the log begins with %d (0: with nothing): what lies between is lost here",
			newest, good, firstLog)
	}
	logger.Warn("newest snapshot damaged, using an older one and the log", "damaged", newest, "used", good)
	return nil
}

// newestReadable returns the index of the newest undamaged snapshot, or 0 without one.
func newestReadable(store raft.SnapshotStore, logger hclog.Logger) (uint64, error) {
	all, err := store.List()
	if err != nil {
		return 0, err
	}

	for _, snapshot := range all {
		meta, content, err := store.Open(snapshot.ID)
		if err == nil {
			newer := fsm.ReadableSnapshot(content)
			err = content.Close()
			if newer != nil {
				return 0, fmt.Errorf("snapshot %s: %w", snapshot.ID, newer) // it is intact, so no older one may replace it
			}
		}

		if err == nil && !strings.HasPrefix(snapshot.ID, fmt.Sprintf("%d-%d-", meta.Term, meta.Index)) {
			err = fmt.Errorf("it says that it is of entry %d in term %d", meta.Index, meta.Term)
		}
		if err == nil {
			return meta.Index, nil
		}
		logger.Error("snapshot damaged", "snapshot", snapshot.ID, "error", err)
	}
	return 0, nil
}

// errEmptied says that files have left the data directory under a running node.
var errEmptied = errors.New("it was emptied or moved while the node ran")

// watchFiles returns a check that the votes and the log are still where the next start looks
// for them. Writes to an open file succeed after its removal, so nothing else would notice.
func watchFiles(stablePath, logPath string) (inPlace func() error, err error) {
	if filepath.Base(logPath) == walDir {
		logPath = filepath.Join(logPath, metadb.FileName) // segments come and go
	}

	opened := map[string]fs.FileInfo{}
	for _, path := range []string{stablePath, logPath} {
		if opened[path], err = os.Stat(path); err != nil {
			return nil, err
		}
	}

	return func() error {
		for path, was := range opened {
			current, err := os.Stat(path)
			switch {
			case errors.Is(err, fs.ErrNotExist), err == nil && !os.SameFile(was, current):
				return errEmptied
			case err != nil:
				return err
			}
		}
		return nil
	}, nil
}
