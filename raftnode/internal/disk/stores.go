package disk

import (
	"bytes"
	"errors"
	"fmt"
	iofs "io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"go.etcd.io/bbolt"

	"github.com/lockstep-storage/lockstep/fsm"
)

// The values of log_store.
const (
	LogStoreWAL    = "wal"    // raft-wal, the default: about twice the write throughput of boltdb
	LogStoreBoltDB = "boltdb" // raft-boltdb, the conservative choice
)

// Files in a data directory, in addition to identity.json and snapshots.
const (
	stableFile = "stable.db" // term and vote
	walDir     = "wal"       // the log with log_store wal
	boltFile   = "raft.db"   // the log with log_store boltdb
	// spareSnapshot holds the space of the next snapshot.
	spareSnapshot = "snapshot.spare"
	// spareFiles holds the inodes of the next snapshot and the next start.
	spareFiles = "files.spare"
)

const (
	retainedSnapshots = 2
	cachedEntries     = 512
	// maxCachedEntry is the maximum size of a cached entry in bytes. It keeps the cache
	// below 32 MiB, because the cache only limits the number of entries, and an entry can
	// have 1 MiB.
	maxCachedEntry = 64 << 10
)

// Config says where and how a node stores its log, votes and snapshots. Every field is
// required.
type Config struct {
	Dir      string // the data directory, already locked by OpenClaim
	LogStore string // LogStoreWAL or LogStoreBoltDB
	Watch    *Watch // learns of failed writes, and probes the disk through the stores
	Logger   hclog.Logger
}

// Stores holds everything that Raft keeps on disk.
type Stores struct {
	Logs      raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore

	mark              *tailMark
	checkFilesInPlace func() error // see watchFiles
	segments          *segmentFS   // nil with LogStoreBoltDB
	snapshotReserve   *snapshotReservation
	logBytes          func() uint64  // bytes of log since the last snapshot
	logFound          bool           // whether the log existed before this start
	closers           []func() error // in the order of opening
}

// OpenStores opens or creates the stores in cfg.Dir. It rejects a directory that was
// written with the other log store, or that has lost a part. A server that forgets its
// vote or its log breaks its promises to the others.
func OpenStores(cfg Config) (_ *Stores, err error) {
	logPath, err := logStorePath(cfg)
	if err != nil {
		return nil, err
	}
	s := &Stores{
		logFound: exists(logPath),
		mark:     &tailMark{path: filepath.Join(cfg.Dir, probeFile)},
		logBytes: cfg.Watch.LogBytes.Load,
	}
	s.closers = append(s.closers, s.mark.close)
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()

	// Open the three stores.
	stablePath := filepath.Join(cfg.Dir, stableFile)
	stable, err := openBolt(stablePath)
	if err != nil {
		return nil, err
	}
	s.Stable = &guardedStable{StableStore: stable, path: stablePath, failed: cfg.Watch.fail}
	s.closers = append(s.closers, stable.Close)

	snapshots, err := raft.NewFileSnapshotStoreWithLogger(cfg.Dir, retainedSnapshots, snapshotLogger{cfg.Logger.Named("snapshots")})
	if err != nil {
		return nil, fmt.Errorf("snapshots in %s: %w", cfg.Dir, err)
	}
	s.snapshotReserve = newSnapshotReservation(cfg.Dir)
	s.Snapshots = snapshotDir{snapshots, filepath.Join(cfg.Dir, "snapshots"), s.snapshotReserve, s.preallocateFreed}
	if err := s.openLog(cfg, logPath); err != nil {
		return nil, err
	}

	// Refuse stores that are damaged, or that do not belong together.
	if err := s.checkTerms(stablePath, logPath); err != nil {
		return nil, err
	}
	if err := s.checkIntegrity(cfg); err != nil {
		return nil, WithRemedy(err)
	}
	if s.checkFilesInPlace, err = watchFiles(stablePath, logPath); err != nil {
		return nil, err
	}
	cfg.Watch.Probe = s.probe
	return s, syncDir(cfg.Dir)
}

// Close closes all stores, in reverse order of opening.
func (s *Stores) Close() error {
	var errs []error
	for _, closer := range slices.Backward(s.closers) {
		errs = append(errs, closer())
	}
	s.closers = nil
	return errors.Join(errs...)
}

// logStorePath returns the path of the log. It fails if the directory contains a log of
// the other kind.
func logStorePath(cfg Config) (string, error) {
	walPath := filepath.Join(cfg.Dir, walDir)
	boltPath := filepath.Join(cfg.Dir, boltFile)
	asked := walPath
	other := boltPath
	otherKind := LogStoreBoltDB
	switch cfg.LogStore {
	case LogStoreWAL:
	case LogStoreBoltDB:
		asked = boltPath
		other = walPath
		otherKind = LogStoreWAL
	default:
		return "", fmt.Errorf("log_store %q: must be %q or %q", cfg.LogStore, LogStoreWAL, LogStoreBoltDB)
	}

	if exists(other) {
		return "", fmt.Errorf("log_store %q: %s was written with log_store %q: set that, "+
			"or empty this node's data directory and let it join again",
			cfg.LogStore, other, otherKind)
	}
	return asked, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, iofs.ErrNotExist)
}

func (s *Stores) openLog(cfg Config, path string) error {
	var log interface {
		raft.LogStore
		Close() error
	}
	var err error
	if cfg.LogStore == LogStoreWAL {
		s.segments = newSegmentFS(fs.New(), path)
		s.segments.freed = s.preallocateFreed
		log, err = openWAL(path, s.segments, segmentSize, cfg.Logger.Named("wal"))
	} else {
		log, err = openBolt(path)
	}
	if err != nil {
		return err
	}
	s.closers = append(s.closers, log.Close)
	s.Logs, err = newLogCache(&guardedLog{LogStore: log, path: path, failed: cfg.Watch.fail, mark: s.mark})
	return err
}

// walLog is a raft-wal log together with the descriptors that are reserved for it.
type walLog struct {
	*wal.WAL
	spare *spareFS
}

// Close implements [io.Closer].
func (l *walLog) Close() error { return errors.Join(l.WAL.Close(), l.spare.Close()) }

// GetLog implements [raft.LogStore]. The decoder of raft-wal v0.4.2 panics on a number that is too
// long, and damage can make one.
func (l *walLog) GetLog(index uint64, entry *raft.Log) (err error) {
	defer func() {
		if fault := recover(); fault != nil { //mutant:damaged-entry-panics
			err = fmt.Errorf("entry %d is damaged: %v", index, fault)
		}
	}()
	return l.WAL.GetLog(index, entry)
}

func openWAL(dir string, segments *segmentFS, size int, logger hclog.Logger) (log *walLog, err error) {
	defer guardOpen(dir, &err)()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := repairWAL(dir); err != nil {
		return nil, err
	}
	meta := new(metadb.BoltMetaDB) // a failed Open does not close it
	spare := newSpareFS(segments)
	opened, err := wal.Open(dir, wal.WithLogger(logger), wal.WithMetaStore(meta), wal.WithSegmentSize(size), wal.WithSegmentFiler(segment.NewFiler(dir, spare)))
	if err != nil {
		return nil, errors.Join(err, meta.Close(), spare.Close())
	}
	return &walLog{WAL: opened, spare: spare}, nil
}

// openBolt opens a bbolt store that does not write its list of free pages with every
// commit. Writing the list makes commits three times slower after a long log has been
// truncated.
func openBolt(path string) (store *raftboltdb.BoltStore, err error) {
	defer guardOpen(path, &err)()
	if err := checkBoltPages(path); err != nil {
		return nil, err
	}
	return raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &bbolt.Options{
		Timeout:        time.Second, // waits for the lock of the file
		NoFreelistSync: true,
		FreelistType:   bbolt.FreelistMapType,
	}})
}

// checkBoltPages reads the page tree of an existing bbolt file, so that damage faults under the caller's
// guardOpen. Opening for writes would read the tree in another goroutine, where a fault ends the process.
func checkBoltPages(path string) (err error) {
	info, err := os.Stat(path)
	if errors.Is(err, iofs.ErrNotExist) || (err == nil && info.Size() == 0) {
		return nil // bbolt initializes the file
	}
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()

	// Iterating reads the leaf pages. Seeking also reads the keys of the branch pages.
	return db.View(func(tx *bbolt.Tx) error {
		return tx.ForEach(func(name []byte, bucket *bbolt.Bucket) error {
			cursor := bucket.Cursor()
			return bucket.ForEach(func(key, _ []byte) error {
				found, _ := cursor.Seek(bytes.Clone(key)) // comparing a slice with itself would not read it
				if !bytes.Equal(found, key) {
					return fmt.Errorf("the keys of bucket %.32q are out of order", name)
				}
				return nil
			})
		})
	})
}

// guardOpen returns a function to defer while the store at path is opened. bbolt maps its
// file into memory and trusts the content. A truncated file would crash the process with
// a memory fault, which guardOpen turns into an error.
func guardOpen(path string, err *error) func() {
	before := debug.SetPanicOnFault(true)
	return func() {
		debug.SetPanicOnFault(before)
		if fault := recover(); fault != nil {
			*err = fmt.Errorf("it is cut short or damaged, and reading it crashed: %v", fault)
		}
		if *err != nil {
			*err = fmt.Errorf("open %s: %w (if it is damaged, empty this node's data directory and let it join again)",
				path, *err)
		}
	}
}

// WithRemedy adds to an error what the operator should do with a damaged data directory. A
// directory in a newer format is not damaged, and the error names the remedy.
func WithRemedy(err error) error {
	if _, newer := errors.AsType[*fsm.FormatError](err); newer {
		return err
	}
	return fmt.Errorf("%w: %s", err, remedy)
}

const remedy = "restore the node's whole data directory, or empty that and let it join again"

// checkTerms compares the stores with each other. Each can be intact and still be wrong: a
// lost file comes back empty, and a restored one is old.
func (s *Stores) checkTerms(stablePath, logPath string) error {
	term, err := s.Stable.GetUint64([]byte("CurrentTerm"))
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return fmt.Errorf("read term from %s: %w", stablePath, err)
	}
	if term > 0 && !s.logFound {
		return fmt.Errorf("%s is missing but %s has taken part in term %d: %s", logPath, stablePath, term, remedy)
	}
	newest, err := s.newestTerm()
	if err != nil {
		return fmt.Errorf("read %s: %w: %s", logPath, err, remedy)
	}
	if newest > term {
		return fmt.Errorf("%s knows term %d only but the log or a snapshot is of term %d: it was lost or is old: %s",
			stablePath, term, newest, remedy)
	}
	return nil
}

// checkIntegrity detects damage that Raft and its stores would silently ignore.
func (s *Stores) checkIntegrity(cfg Config) error {
	first, err := s.Logs.FirstIndex()
	if err != nil {
		return err
	}
	last, err := s.Logs.LastIndex()
	if err != nil {
		return err
	}

	if err := checkSnapshots(cfg.Dir, s.Snapshots, first, cfg.Logger); err != nil {
		return err
	}
	snapshots, err := s.Snapshots.List()
	if err != nil {
		return err
	}

	// Check that the log and the snapshots still reach as far as the log was once written.
	reaches := last
	if len(snapshots) > 0 {
		reaches = max(last, snapshots[0].Index)
	}
	if err := s.mark.check(reaches, cfg.Logger); err != nil {
		return err
	}
	s.mark.advance(last)

	if last > 0 && last < reaches { //mutant:gap-after-a-stop
		// The node stopped after it had saved a leader's snapshot, but before it had
		// emptied the log. The next entry would leave a gap.
		return s.Logs.DeleteRange(first, last)
	}
	return nil
}

// newestTerm returns the term of the last entry or snapshot, or 0 without either.
func (s *Stores) newestTerm() (uint64, error) {
	var newest uint64
	snapshots, err := s.Snapshots.List()
	if err != nil {
		return 0, err
	}
	if len(snapshots) > 0 {
		newest = snapshots[0].Term
	}
	last, err := s.Logs.LastIndex()
	if err != nil || last == 0 {
		return newest, err
	}
	var entry raft.Log
	if err := s.Logs.GetLog(last, &entry); err != nil {
		return 0, err
	}
	return max(newest, entry.Term), nil
}

// logCache is a [raft.LogCache] that leaves out large entries.
type logCache struct {
	*raft.LogCache
	store raft.LogStore
}

func newLogCache(store raft.LogStore) (*logCache, error) {
	cache, err := raft.NewLogCache(cachedEntries, store)
	if err != nil {
		return nil, fmt.Errorf("log cache: %w", err)
	}
	return &logCache{LogCache: cache, store: store}, nil
}

// StoreLog implements [raft.LogStore].
func (c *logCache) StoreLog(entry *raft.Log) error {
	return c.StoreLogs([]*raft.Log{entry})
}

// StoreLogs implements [raft.LogStore]. Large entries bypass the cache, which cannot
// leave stale entries in it. Before Raft writes another entry at the same index, it
// deletes the old one, and that empties the cache.
func (c *logCache) StoreLogs(entries []*raft.Log) error {
	for _, entry := range entries {
		if len(entry.Data) > maxCachedEntry {
			return c.store.StoreLogs(entries)
		}
	}
	return c.LogCache.StoreLogs(entries)
}

// ReadLog calls fn with every entry of a log. It fails at the first one that is damaged
// or missing.
func ReadLog(logs raft.LogStore, fn func(*raft.Log) error) error {
	first, err := logs.FirstIndex()
	if err != nil {
		return err
	}
	last, err := logs.LastIndex()
	if err != nil {
		return err
	}

	for i := first; i > 0 && i <= last; i++ {
		var entry raft.Log
		if err := logs.GetLog(i, &entry); err != nil {
			return fmt.Errorf("entry %d of %d to %d: %w", i, first, last, err)
		}
		if entry.Index != i {
			return fmt.Errorf("entry %d of %d to %d says that it is entry %d", i, first, last, entry.Index)
		}
		if err := fn(&entry); err != nil {
			return err
		}
	}
	return nil
}
