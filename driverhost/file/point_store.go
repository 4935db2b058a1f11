package file

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

const (
	// pointsDir has a [pointStore] for each volume with recovery points.
	pointsDir = "points"

	pointSuffix     = ".point"     // the block map of a point
	discardedSuffix = ".discarded" // a note that an operator has given up kept writes
	droppedSuffix   = ".dropped"   // a whole store that is being deleted
	untidyFile      = "untidy"     // the store may have blocks that no point needs

	// pointBlock is the unit in which points share data, in bytes.
	pointBlock = 1 << 20
)

var errPointDamaged = errors.New("the recovery point is damaged: use another one")

// pointStore holds the recovery points of one volume at one site. A point is a block map. Each block is
// a file that is named after its sum, so points share what has not changed. A map appears only when
// its blocks are durable, and under the site's lock.
type pointStore struct {
	site   *site
	volume string // file name
}

func (ps pointStore) file(elem ...string) string {
	return filepath.Join(ps.site.file(pointsDir, ps.volume), filepath.Join(elem...))
}

func blockName(s sum) string { return hex.EncodeToString(s[:]) }

func (ps pointStore) block(s sum) string { return ps.file("blocks", blockName(s)) }

// volumesWithPoints returns the file names of the volumes that have a store.
func (s *site) volumesWithPoints() ([]string, error) { return listOptional(s.file(pointsDir), isOwn) }

// list returns the IDs of the points.
func (ps pointStore) list() ([]string, error) {
	ids, err := listOptional(ps.file(), func(name string) bool { return strings.HasSuffix(name, pointSuffix) })
	for i, name := range ids {
		ids[i] = strings.TrimSuffix(name, pointSuffix)
	}
	return ids, err
}

// read returns the map of a point. The error wraps fs.ErrNotExist if the store lacks it.
func (ps pointStore) read(id string) (blockMap, error) {
	data, err := readFile(ps.file(id + pointSuffix))
	if errors.Is(err, fs.ErrNotExist) {
		return blockMap{}, fmt.Errorf("%s has no recovery point %s at site %s: %w", ps.volume, id, ps.site.id, fs.ErrNotExist)
	}
	if err != nil {
		return blockMap{}, err
	}
	m, err := decodeMap(data)
	return m, about("read", ps.file(id+pointSuffix), err)
}

// create makes the store unless it exists. The caller holds the site's lock, and has found the volume.
func (ps pointStore) create() error {
	if there, err := exists(ps.file("lock")); there || err != nil {
		return err
	}
	if err := ps.site.makeDir(ps.file("blocks")); err != nil {
		return err
	}
	if err := touch(ps.file("lock")); err != nil {
		return err
	}
	return ps.site.syncDir(ps.file())
}

// touch creates an empty file unless it exists.
func touch(path string) error {
	f, err := openFile(path, os.O_WRONLY|os.O_CREATE, modeWritable)
	if err != nil {
		return err
	}
	return f.Close()
}

// pin keeps [pointStore.tidy] from removing blocks. The lock is shared, so a copy that hangs at a lost
// site holds up no failover.
func (ps pointStore) pin(ctx context.Context) (fileLock, error) {
	f, err := openFile(ps.file("lock"), os.O_RDWR, 0)
	if err != nil {
		return fileLock{}, err
	}
	for {
		err := unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB)
		if err == nil {
			return fileLock{f}, nil
		}
		if errors.Is(err, unix.EWOULDBLOCK) {
			err = sleep.For(ctx, 5*time.Millisecond)
		}
		if err != nil {
			return fileLock{}, errors.Join(about("flock", f.Name(), err), f.Close())
		}
	}
}

// readBlock returns the data with a sum. It removes a damaged block, so that later points do not share it.
func (ps pointStore) readBlock(s sum) ([]byte, error) {
	data, err := readStart(ps.block(s), pointBlock)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is missing: %w", ps.block(s), errPointDamaged)
	}
	if err == nil && sumOf(data) != s {
		return nil, errors.Join(fmt.Errorf("%s has changed: %w", ps.block(s), errPointDamaged), remove(ps.block(s)))
	}
	return data, err
}

// checkBlocks returns an error unless the store has each block of a map.
func (ps pointStore) checkBlocks(m blockMap) error {
	names, err := listNames(ps.file("blocks"), func(string) bool { return true })
	if err != nil {
		return err
	}
	has := make(map[string]bool, len(names))
	for _, name := range names {
		has[name] = true
	}
	for _, s := range m.Sums {
		if !has[blockName(s)] {
			return fmt.Errorf("%s is missing: %w", ps.block(s), errPointDamaged)
		}
	}
	return nil
}

// restore fills an empty file with the data of a point.
func (ps pointStore) restore(ctx context.Context, id string, dst *os.File) (err error) {
	m, err := ps.read(id)
	if err != nil {
		return err
	}
	pinned, err := ps.pin(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, pinned.unlock()) }()

	if err := dst.Truncate(m.Size); err != nil {
		return err
	}
	for index, s := range m.Sums {
		data, err := ps.readBlock(s)
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if err := ps.site.checkDemand(pointBlock); err != nil { // other returns take space at the same time
			return err
		}
		if _, err := dst.WriteAt(data, index*m.BlockSize); err != nil {
			return err
		}
		driverhost.ReportProgress(ctx)
	}
	return nil
}

// removePoints removes some points, and leaves their blocks to tidy. The caller holds the site's lock.
func (ps pointStore) removePoints(ids []string) error {
	if err := ps.site.vital(func() error { return touch(ps.file(untidyFile)) }); err != nil {
		return err
	}
	for _, id := range ids {
		if err := remove(ps.file(id + pointSuffix)); err != nil {
			return err
		}
	}
	return ps.site.syncDir(ps.file())
}

// tidy removes the blocks that no point needs. It leaves a pinned store for a later call.
func (ps pointStore) tidy(ctx context.Context) (err error) {
	if untidy, err := exists(ps.file(untidyFile)); !untidy {
		return err
	}
	l, err := tryLock(ps.file("lock"))
	if errors.Is(err, errLocked) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.unlock()) }()

	needed, err := ps.neededBlocks()
	if err != nil {
		return err
	}
	unneeded, err := listNames(ps.file("blocks"), func(name string) bool { return !needed[name] })
	if err != nil {
		return err
	}
	for _, name := range unneeded {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		if err := remove(ps.file("blocks", name)); err != nil {
			return err
		}
		driverhost.ReportProgress(ctx)
	}
	return remove(ps.file(untidyFile))
}

func (ps pointStore) neededBlocks() (map[string]bool, error) {
	needed := map[string]bool{}
	ids, err := ps.list()
	for _, id := range ids {
		m, err := ps.read(id)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, s := range m.Sums {
			needed[blockName(s)] = true
		}
	}
	return needed, err
}

// dropPoints deletes all points of a volume. The rename ends every call that still adds to them. The
// caller holds the site's lock.
func (s *site) dropPoints(volume string) error {
	store := s.file(pointsDir, volume)
	there, err := exists(store)
	if err != nil || !there {
		return err
	}
	if err := s.moveVital(store, store+"."+rand.Text()+droppedSuffix); err != nil {
		return err
	}
	s.sweepPoints()
	return nil
}

// sweepPoints removes the stores that were dropped. What it cannot remove stays for the next call.
func (s *site) sweepPoints() {
	dropped, _ := listOptional(s.file(pointsDir), func(name string) bool { return strings.HasSuffix(name, droppedSuffix) })
	for _, name := range dropped {
		_ = removeDir(s.file(pointsDir, name, "blocks"))
		_ = removeDir(s.file(pointsDir, name))
	}
}

// removeDir removes a directory that holds only files.
func removeDir(dir string) error {
	names, err := listNames(dir, func(string) bool { return true })
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := remove(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return openDirs(nil).in("remove", dir, func(parent int, name string) error { return unix.Unlinkat(parent, name, unix.AT_REMOVEDIR) })
}
