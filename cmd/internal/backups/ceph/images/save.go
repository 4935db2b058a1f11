//go:build ceph

package images

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"syscall"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/blocks"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// writerKey is the image's metadata that says which backup has last written it, and how far. Another
// backup of the chain may have run since a job reported its progress.
const writerKey = "lockstep.writer"

// saving makes an image equal to the volume, and then takes a snapshot.
type saving struct {
	*job

	image    image
	snapshot string
	since    string // the parent's snapshot, if it has checksums
	workers  []*worker

	// These describe the current span.
	used, changed, written blocks.Set
	sums                   checksums
}

func (j *job) save(ctx context.Context) error {
	if err := j.checkRoom(); err != nil {
		return err
	}

	if j.Place.Image == j.Place.OwnImage() {
		const features = rbd.FeatureLayering | rbd.FeatureExclusiveLock | rbd.FeatureObjectMap | rbd.FeatureFastDiff
		if _, err := rbd.Create2(j.pool, j.Place.Image, uint64(j.Size), features, 0); err != nil && !is(err, syscall.EEXIST) {
			return fmt.Errorf("create the image: %w", err)
		}
	}

	opened, err := j.open(rbd.OpenImage)
	if err != nil {
		return err
	}
	defer opened.release()
	if err := opened.checkSize(j.Size); err != nil {
		return err
	}
	if err := opened.lock(); err != nil {
		return err
	}

	name := fmt.Sprintf("backup.%s.snap.%010d.%06d", j.Place.Owner, j.Time.Unix(), j.Time.Nanosecond()/1000)
	if err := (&saving{job: j, image: opened, snapshot: name, workers: newWorkers()}).run(ctx); err != nil {
		return err
	}

	// The metadata is written last, so it marks the backup as finished.
	return j.pool.WriteFull(metaName(j.Place), j.Volume)
}

func (s *saving) run(ctx context.Context) error {
	snapshots, err := s.image.snapshots()
	if err != nil || snapshots[s.Place.Owner] == s.snapshot {
		return err
	}
	if err := s.replace(snapshots[s.Place.Owner]); err != nil {
		return err
	}
	if s.Parent.Checksums {
		s.since = snapshots[s.Parent.Owner]
	}
	from, err := s.claim()
	if err != nil {
		return err
	}
	if err := s.eachSpan(from, func(span driverhost.Extent) error { return s.saveSpan(ctx, span) }); err != nil {
		return err
	}
	_, err = s.image.CreateSnapshot(s.snapshot)
	return err
}

// replace removes the snapshot of an earlier attempt, because Cinder allows one for each backup.
func (s *saving) replace(other string) error {
	if other == "" {
		return nil
	}
	if other > s.snapshot {
		return errors.New("a later attempt has saved the backup")
	}
	if err := s.removeMeta(); err != nil {
		return err
	}
	return s.image.GetSnapshot(other).Remove()
}

// claim returns the offset up to which the image still has this backup's bytes.
func (s *saving) claim() (from int64, err error) {
	writer, err := s.image.GetMetadata(writerKey)
	if err != nil && !is(err, syscall.ENOENT) {
		return 0, err
	}
	if offset, err := strconv.ParseInt(strings.TrimPrefix(writer, s.snapshot+" "), 10, 64); err == nil {
		from = min(offset, s.From)
	}
	return from, s.mark(from)
}

func (s *saving) mark(offset int64) error {
	return s.image.SetMetadata(writerKey, fmt.Sprintf("%s %d", s.snapshot, offset))
}

func (s *saving) saveSpan(ctx context.Context, span driverhost.Extent) error {
	if err := s.enter(ctx, span); err != nil {
		return err
	}
	err := blocks.Share(ctx, s.workers, parts(span), func(ctx context.Context, w *worker, part driverhost.Extent) error {
		return blocks.Select(part, blockSize, s.changed.Has, func(run driverhost.Extent) error { return s.update(ctx, w, run) })
	})
	if err != nil {
		return err
	}
	if err := s.image.Flush(); err != nil {
		return err
	}
	if err := s.writeChecksums(s.sums); err != nil {
		return err
	}
	return s.mark(span.End())
}

// enter makes a span the current one.
func (s *saving) enter(ctx context.Context, span driverhost.Extent) error {
	used, err := s.agent.Extents(ctx, span)
	if err != nil {
		return err
	}

	// Without a parent's snapshot to compare with, the whole span counts as changed.
	s.used = blocks.NewSet(span, blockSize, used...)
	s.changed = blocks.NewSet(span, blockSize, span)
	s.sums = newChecksums(span)
	s.written, err = s.image.written(span, rbd.NoSnapshot)
	if err != nil || s.since == "" {
		return err
	}

	// A failed or deleted backup leaves its bytes in the image.
	s.changed, err = s.image.written(span, s.since)
	if err != nil {
		return err
	}
	changed, err := s.agent.Changed(ctx, span)
	if err != nil {
		return err
	}
	for _, e := range changed {
		s.changed.Add(e)
	}
	return s.readChecksums(s.Parent, s.sums)
}

// update writes only the blocks that differ, so holes stay and snapshots share the rest.
func (s *saving) update(ctx context.Context, w *worker, part driverhost.Extent) error {
	w.fresh.Move(part)
	if err := cmp.Or(w.fresh.Load(ctx, s.agent, part, s.used), s.image.load(&w.stored, part, s.written), s.agent.Alive()); err != nil {
		return err
	}
	for block := range part.Split(blockSize) {
		copy(s.sums.of(block), checksum(w.fresh.At(block)))
	}
	differs := func(block driverhost.Extent) bool { return !bytes.Equal(w.fresh.At(block), w.stored.At(block)) }
	return blocks.Select(part, blockSize, differs, func(run driverhost.Extent) error {
		if _, err := s.image.WriteAt(w.fresh.At(run), run.Offset); err != nil {
			// go-ceph reports every cause as EPERM. The next call finds a full pool, or a lost right.
			return again(fmt.Errorf("a write at offset %d of the image failed", run.Offset))
		}
		return nil
	})
}
