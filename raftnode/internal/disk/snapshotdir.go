package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// snapshotDir is a store of snapshots in files that cleans up after itself. When
// hashicorp's store cannot create a snapshot, for example on a full disk, it leaves a
// directory behind. Repeated attempts would use up the space that is left. On a full
// disk, each snapshot uses the space and the inodes that are reserved for it.
type snapshotDir struct {
	raft.SnapshotStore
	path  string // where the store keeps its snapshots
	room  *snapshotReservation
	freed func() // called after a snapshot has ended
}

// Create implements [raft.SnapshotStore].
func (d snapshotDir) Create(
	version raft.SnapshotVersion,
	index, term uint64,
	configuration raft.Configuration,
	configurationIndex uint64,
	trans raft.Transport,
) (raft.SnapshotSink, error) {
	before := d.unfinished(index, term) // another snapshot of this entry may be under way
	if err := d.room.enter(); err != nil {
		return nil, err
	}
	ended := sync.OnceFunc(func() { // Raft closes a snapshot twice
		d.room.leave()
		d.freed()
	})
	sink, err := d.SnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
	if err == nil {
		return &spareSink{sink, ended}, nil
	}

	// Remove the directory that this attempt has left behind.
	for _, name := range d.unfinished(index, term) {
		if !slices.Contains(before, name) { //mutant:failed-snapshot-left
			err = errors.Join(err, os.RemoveAll(filepath.Join(d.path, name)))
		}
	}
	ended()
	return nil, err
}

// unfinished returns the names of the unfinished snapshots that end at exactly this log entry.
func (d snapshotDir) unfinished(index, term uint64) (names []string) {
	entries, _ := os.ReadDir(d.path) // if it cannot be read, nothing can be removed either
	for _, entry := range entries {
		name := entry.Name()
		if strings.HasPrefix(name, fmt.Sprintf("%d-%d-", term, index)) && strings.HasSuffix(name, ".tmp") {
			names = append(names, name)
		}
	}
	return names
}

// spareSink is a snapshot that uses the reserved space. When it ends, the store has removed
// the oldest snapshot or this one.
type spareSink struct {
	raft.SnapshotSink
	ended func()
}

// Close implements [io.Closer].
func (s *spareSink) Close() error {
	defer s.ended()
	return s.SnapshotSink.Close()
}

// Cancel implements [raft.SnapshotSink].
func (s *spareSink) Cancel() error {
	defer s.ended()
	return s.SnapshotSink.Cancel()
}

// snapshotLogger is the logger of hashicorp's store. The store warns of each unfinished snapshot
// whenever it lists them, which every probe of the disk does.
type snapshotLogger struct{ hclog.Logger }

// Warn implements [hclog.Logger].
func (l snapshotLogger) Warn(msg string, args ...any) {
	if msg != "found temporary snapshot" {
		l.Logger.Warn(msg, args...)
	}
}
