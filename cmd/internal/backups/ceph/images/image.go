//go:build ceph

package images

import (
	"fmt"
	"regexp"
	"slices"
	"syscall"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/blocks"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// partSize is what a worker handles at once: one of Ceph's objects, by default.
const partSize = 4 << 20

var snapshotName = regexp.MustCompile(`^backup\.([0-9a-zA-Z-]+)\.snap\..`)

// image is an open image of backups.
type image struct{ *rbd.Image }

// open opens the first of the place's images that exists.
func (j *job) open(how func(*rados.IOContext, string, string) (*rbd.Image, error)) (image, error) {
	for _, name := range j.Place.Images() {
		if opened, err := how(j.pool, name, rbd.NoSnapshot); !is(err, syscall.ENOENT) {
			return image{opened}, err
		}
	}
	return image{}, fmt.Errorf("the image is %w", objects.ErrMissing)
}

// release closes the image, which frees its lock.
func (i image) release() { _ = i.Close() } // all writes that count are flushed

// lock keeps other writers out. Ceph fences a dead holder, and refuses while the holder lives.
func (i image) lock() error {
	features, err := i.GetFeatures()
	if err == nil && features&rbd.FeatureExclusiveLock == 0 { // as with older Cinders
		err = i.UpdateFeatures(rbd.FeatureExclusiveLock, true)
	}
	if err == nil {
		_, err = i.GetFeatures() // unlike LockAcquire, it makes librbd notice a new feature
	}
	if err == nil {
		err = i.LockAcquire(rbd.LockModeExclusive)
	}
	if err != nil {
		return fmt.Errorf("lock the image: %w", err)
	}
	return nil
}

// snapshots returns the name of each backup's snapshot, by the backup's id.
func (i image) snapshots() (map[string]string, error) {
	all, err := i.GetSnapshotNames()
	names := map[string]string{}
	for _, s := range all {
		if id := snapshotName.FindStringSubmatch(s.Name); id != nil {
			names[id[1]] = s.Name
		}
	}
	return names, err
}

func (i image) checkSize(want int64) error {
	size, err := i.GetSize()
	if err == nil && size != uint64(want) {
		return fmt.Errorf("the image has %d bytes, but the record says %d", size, want)
	}
	return err
}

// written returns the blocks that were written since a snapshot, or else ever.
func (i image) written(span driverhost.Extent, since string) (blocks.Set, error) {
	set := blocks.NewSet(span, blockSize)
	return set, i.DiffIterate(rbd.DiffIterateConfig{
		SnapName: since, Offset: uint64(span.Offset), Length: uint64(span.Length), IncludeParent: rbd.IncludeParent,
		Callback: func(offset, length uint64, _ int, _ any) int {
			set.Add(driverhost.Extent{Offset: int64(offset), Length: int64(length)})
			return 0
		},
	})
}

// load moves a buffer to a range, and fills it. It reads only written blocks.
func (i image) load(into *blocks.Buffer, part driverhost.Extent, written blocks.Set) error {
	clear(into.Move(part))
	return blocks.Select(part, blockSize, written.Has, func(run driverhost.Extent) error {
		_, err := i.ReadAt(into.At(run), run.Offset)
		return err
	})
}

// worker has the bytes of one part in the image, and those in the volume.
type worker struct{ stored, fresh blocks.Buffer }

func newWorkers() (workers []*worker) {
	for range blocks.Workers {
		workers = append(workers, &worker{})
	}
	return workers
}

// eachSpan handles the spans from an offset on, and reports the progress.
func (j *job) eachSpan(from int64, do func(span driverhost.Extent) error) error {
	for span := range (driverhost.Extent{Length: j.Size}).Split(spanSize) {
		if span.End() <= from {
			continue
		}
		if err := do(span); err != nil {
			return err
		}
		if err := j.agent.Reached(span.End()); err != nil {
			return err
		}
	}
	return nil
}

func parts(span driverhost.Extent) []driverhost.Extent {
	return slices.Collect(span.Split(partSize))
}
