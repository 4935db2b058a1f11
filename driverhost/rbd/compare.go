//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/cephcost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

const (
	// statsAtOnce is how many objects a comparison asks about in one round trip.
	statsAtOnce = 256
	// checksumsAtOnce is how many objects of an image the OSDs read at a time.
	checksumsAtOnce = 4
	// checksumsPerBatch bounds the work that is repeated when rbd-mirror begins a copy.
	checksumsPerBatch = 32
	// confirmations is how often a difference must outlast the replica's catching up. The first time
	// excludes writes on their way. The others exclude a journal that is ahead of the volume's objects,
	// and a chunk that was written and zeroed again.
	confirmations = 3
)

// comparison compares an image with its replica, object by object, while servers write. The OSDs
// compute the checksums, so only the data of a repair cross the link. Drills, background
// verification and planned failovers all use it.
type comparison struct {
	name    string
	mode    Mirroring
	source  imageCopy
	replica imageCopy
	record  *comparisonRecord

	hasDeferred bool // the source has snapshots whose removal has waited for the first copy

	// The caller sets these.

	full        bool  // also compare objects that have not changed since they were found equal
	repair      bool  // overwrite the chunks of the replica that differ
	trustSource bool  // even of a former primary that may be the intact copy
	maxWork     int64 // stop after about so many bytes
	skipBefore  int64 // leave objects alone that were last written before this Unix time, and never compared
	comesAgain  bool  // another comparison follows the demotion, and decides about objects that differ now
	recent      bool  // the compared snapshot is so new that its objects are worth remembering, as the volume's are

	// These are the results so far.

	work       int64
	compared   int64
	allocated  int64
	repaired   int64
	damage     error  // the first difference that remains
	incomplete bool   // an object was written too often to be compared or repaired
	firstPoint uint64 // the oldest snapshot of the source at which objects were compared

	snapshotDiffers bool // about the snapshot that is being compared

	comparedSnapshots []string // names of those that were found equal or changed

	// writing is held while a repair writes to the replica.
	writing sync.Locker
}

// errNoReplica means that the two images are not a source and its replica.
var errNoReplica = errors.New("the image at the target is not its replica")

var errInFirstCopy = fmt.Errorf("its first %w: it lacks the metadata %s", replica.ErrIncomplete, completeKey)

// compareImage calls do with the comparison of an image at one site with its replica at another.
func compareImage[T any](ctx context.Context, from, to *site, name string, do func(*comparison) (T, error)) (T, error) {
	return compareSites(ctx, from, to, func(source, target *pool, writing sync.Locker) (result T, err error) {
		c, err := newComparison(source, target, name)
		if err != nil {
			return result, err
		}
		c.writing = writing
		return do(c)
	})
}

// compareSites calls do with the pools of two sites, and with the lock for [comparison].writing.
//
// It returns as soon as ctx ends, because a request to a lost source cannot be cancelled, and must
// not delay a failover. It waits only for a write to the replica, and no further write begins.
func compareSites[T any](ctx context.Context, from, to *site, do func(source, target *pool, writing sync.Locker) (T, error)) (T, error) {
	var writing sync.Mutex
	result, err := runCancellable(ctx, func() (result T, err error) {
		err = withBothPools(ctx, from, to, func(source, target *pool) error {
			result, err = do(source, target, &writing)
			return err
		})
		return result, err
	})
	writing.Lock()
	defer writing.Unlock()
	return result, err
}

func newComparison(from, to *pool, name string) (*comparison, error) {
	replicated, err := to.copyNamed(name)
	if err != nil {
		return nil, err
	}
	return newComparisonWith(from, replicated, name)
}

// newComparisonWith is [newComparison] for a caller that has read the replica's header.
func newComparisonWith(from *pool, replicated imageCopy, name string) (*comparison, error) {
	if from.identity == replicated.p.identity { // an image would always equal itself
		return nil, errNoReplica
	}
	source, err := from.copyNamed(name)
	if err != nil {
		return nil, err
	}
	c := &comparison{name: name, source: source, replica: replicated, maxWork: math.MaxInt64}
	c.hasDeferred = slices.ContainsFunc(source.header.Snapshots, func(s cls.Snapshot) bool { return strings.HasPrefix(s.Name, deferredPrefix) })

	// The replica must be a complete copy of that very image.
	if c.mode, err = replicated.modeAsReplicaOf(source); err != nil {
		return nil, err
	}
	if _, isComplete := replicated.header.Metadata[completeKey]; !isComplete {
		return nil, errInFirstCopy
	}

	c.record, err = loadComparisonRecord(c.source, c.replica)
	return c, err
}

// modeAsReplicaOf returns how the image mirrors a source, or [errNoReplica].
func (c imageCopy) modeAsReplicaOf(source imageCopy) (Mirroring, error) {
	original, err := source.p.classes().Mirroring(source.id)
	if err != nil {
		return "", err
	}
	own, err := c.p.classes().Mirroring(c.id)
	if err != nil {
		return "", err
	}
	if !original.Enabled || own != original {
		return "", errNoReplica
	}

	isPrimary, err := c.p.classes().IsPrimary(c.header, own)
	switch {
	case err != nil:
		return "", err
	case isPrimary:
		return "", errNoReplica
	case own.Journal:
		return Journal, nil
	}
	return Snapshot, nil
}

// selection returns the next objects to compare from first on, and where the next selection begins.
type selection func(pt point, first uint64) (objects []uint64, next uint64)

// allObjects selects every object that either site may have.
func allObjects(pt point, first uint64) ([]uint64, uint64) { return pt.candidates(first, statsAtOnce) }

// someObjects selects the given objects, which are in ascending order.
func someObjects(chosen []uint64) selection {
	return func(pt point, first uint64) ([]uint64, uint64) {
		start, _ := slices.BinarySearch(chosen, first)
		rest := chosen[start:]
		for i, object := range rest {
			if i == statsAtOnce || pageOf(object) != pageOf(rest[0]) {
				return rest[:i], object
			}
		}
		return rest, pt.source.Layout.Objects
	}
}

// volumeDone is the position of a comparison that has passed the last object.
const volumeDone = math.MaxInt64

// compareVolume compares the selected objects of the volume from first on, until it is done or has reached maxWork.
// It returns the position at which to continue, or [volumeDone]. When rbd-mirror begins or ends a copy, it
// continues at the new common point.
func (c *comparison) compareVolume(ctx context.Context, first uint64, selected selection) (uint64, error) {
	next := first
	advanced := time.Now()
	var wait dataWait
	err := retryWhile(ctx, func() (again bool, err error) {
		before := next
		next, err = c.compareAtLatestPoint(ctx, next, selected)
		if next != before {
			advanced = time.Now()
		}
		// ENOENT is temporary too, because rbd-mirror removes snapshots and their object maps.
		if !errors.Is(err, errCopying) && cephCode(err) != codeNotFound {
			return false, err
		}
		if time.Since(advanced) < callWithin {
			return true, err
		}
		return wait.continues(ctx, c.replica.p, []string{c.name}, lastDataStall), err
	})
	return next, err
}

func (c *comparison) compareAtLatestPoint(ctx context.Context, first uint64, selected selection) (uint64, error) {
	pt, err := c.volumePoint()
	if err == nil && pt.live() && pt.source.Size != pt.replica.Size {
		pt, err = c.afterExtension(ctx, pt)
	}
	if err != nil {
		return first, err
	}

	if c.firstPoint == 0 {
		c.firstPoint = pt.source.Snapshot
	}
	c.allocated = pt.allocated()

	// Different sizes are damage, unless rbd-mirror has left the common point meanwhile.
	if pt.replica.Snapshot == cls.Head && pt.source.Size != pt.replica.Size {
		if err := c.checkPoint(pt); err != nil {
			return first, err
		}
		c.damage = c.damageError(fmt.Sprintf("it has %d bytes, not %d", pt.replica.Size, pt.source.Size))
		return volumeDone, nil
	}

	next, err := c.compareFrom(ctx, pt, first, selected)
	if err == nil && next >= pt.source.Layout.Objects {
		return volumeDone, nil
	}
	return next, err
}

// afterExtension returns the point once the replica has replayed an extension of the volume.
func (c *comparison) afterExtension(ctx context.Context, before point) (point, error) {
	if err := c.awaitReplica(ctx); err != nil {
		return point{}, err
	}
	pt, err := c.volumePoint()
	if err == nil && pt.source.Size != before.source.Size {
		return point{}, errCopying
	}
	return pt, err
}

// awaitReplica waits until the replica has caught up. It leaves a paused server alone, which librbd would blocklist.
func (c *comparison) awaitReplica(ctx context.Context) error {
	if err := c.source.p.viewImage(c.name, c.source.p.refuseSilentOwner); err != nil {
		return err
	}
	return catchUp(ctx, c.source.p, c.replica.p, c.name)
}

// compareFrom compares the selected objects of one point, and returns the first one that is left.
func (c *comparison) compareFrom(ctx context.Context, pt point, first uint64, selected selection) (uint64, error) {
	for first < pt.source.Layout.Objects && c.work < c.maxWork {
		if err := driverhost.Allowed(ctx); err != nil {
			return first, err
		}
		objects, next := selected(pt, first)
		count, err := c.compareBatch(ctx, pt, objects)
		if err != nil {
			return first, err
		}
		first = next
		if count < len(objects) {
			first = objects[count]
		}
		driverhost.ReportProgress(ctx)
	}
	return first, nil
}

// objectPair is one object at both sites.
type objectPair struct {
	replica.Difference

	number uint64
}

func (p objectPair) size() int64 { return int64(max(p.Source.Size, p.Replica.Size)) }

// compareBatch compares the first objects of a batch, and returns how many.
func (c *comparison) compareBatch(ctx context.Context, pt point, objects []uint64) (int, error) {
	if len(objects) == 0 {
		return 0, nil
	}
	if c.full && !pt.ofSnapshot {
		objects = objects[:min(len(objects), checksumsPerBatch)]
	}

	known, err := c.record.page(pageOf(objects[0]))
	if err != nil {
		return 0, err
	}

	// Choose the objects whose data must be read.
	pairs, err := statPairs(pt, objects)
	if err != nil {
		return 0, err
	}
	var chosen []objectPair
	count := 0
	for _, pair := range pairs {
		if count > 0 && (c.work >= c.maxWork || len(chosen) == checksumsPerBatch) {
			break
		}
		count++
		c.work += cephcost.Stat
		if c.needsChecksums(pt, pair, known) {
			chosen = append(chosen, pair)
			c.work += pair.size()
			c.compared += pair.size()
		}
	}

	// Compare them. Nothing counts unless both sides still belong to the point.
	chosen, err = c.checksumPairs(pt, chosen)
	if err != nil {
		return 0, err
	}
	if err := c.checkPoint(pt); err != nil {
		return 0, err
	}

	// Record the objects that are equal, and collect the others.
	var differing []objectPair
	for _, pair := range chosen {
		if !pair.Empty() {
			differing = append(differing, pair)
		} else if err := c.acceptEqual(ctx, pt, pair, known); err != nil {
			return 0, err
		}
	}

	// At a live point, a difference may be a write that is still on its way. Leave the decision to the comparison
	// after the demotion, if one follows. Otherwise confirm the difference now.
	if c.comesAgain && pt.live() && len(differing) > 0 {
		c.incomplete = true
		differing = nil
	}
	if pt.live() {
		if differing, err = c.confirmDifferences(ctx, pt, differing); err != nil {
			return 0, err
		}
	}

	for _, pair := range differing {
		if err := c.repairOrReport(ctx, pt, pair, known); err != nil {
			return 0, err
		}
	}
	return count, known.save()
}

func (c *comparison) needsChecksums(pt point, pair objectPair, known *fingerprints) bool {
	replicaIsEmpty := !pair.Replica.Exists || (pt.ofSnapshot && pt.replica.hides(pair.number))
	if !pair.Source.Exists && replicaIsEmpty {
		return false
	}
	if pair.Source.Exists && pair.Source.Written < c.skipBefore && known.isNew(pair.number) {
		return false
	}
	unmapped := pair.Source.Exists && !pt.replica.objectMap.MayExist(pair.number)
	if unmapped || (c.full && !pt.ofSnapshot) {
		return true
	}
	return !known.has(pair)
}

// statPairs describes objects at both sites, without checksums.
func statPairs(pt point, objects []uint64) ([]objectPair, error) {
	sources, err := pt.source.Stat(objects)
	if err != nil {
		return nil, err
	}
	replicas, err := pt.replica.Stat(objects)
	if err != nil {
		return nil, err
	}
	pairs := make([]objectPair, len(objects))
	for i, number := range objects {
		pairs[i].number = number
		pairs[i].Replica = replicas[i]
		if !pt.source.hides(number) {
			pairs[i].Source = sources[i]
		}
	}
	return pairs, nil
}

// checksumPairs finds the differences. It omits objects whose size changes too often.
func (c *comparison) checksumPairs(pt point, pairs []objectPair) ([]objectPair, error) {
	type outcome struct {
		pair objectPair
		err  error
	}
	outcomes := inParallelN(checksumsAtOnce, pairs, func(pair objectPair) outcome {
		// The replica comes first. A repair then writes no older data than the replica has.
		copied, err := pt.replica.checksum(pair.number, pair.Replica)
		if err != nil {
			return outcome{err: err}
		}
		source, err := pt.source.checksum(pair.number, pair.Source)
		pair.Difference = replica.Compare(source, copied, pt.source.Clone)
		return outcome{pair, err}
	})

	var compared []objectPair
	for _, o := range outcomes {
		switch {
		case errors.Is(o.err, native.ErrChanged):
			c.incomplete = true
		case o.err != nil:
			return nil, o.err
		default:
			compared = append(compared, o.pair)
		}
	}
	return compared, nil
}

// compareAgain repeats the comparison of some objects.
func (c *comparison) compareAgain(pt point, pairs []objectPair) ([]objectPair, error) {
	numbers := make([]uint64, len(pairs))
	for i, pair := range pairs {
		numbers[i] = pair.number
		c.work += pair.size()
	}
	latest, err := statPairs(pt, numbers)
	if err != nil {
		return nil, err
	}
	return c.checksumPairs(pt, latest)
}

// confirmDifferences returns the differences that are damage, and omits those of writes that were still on their
// way to the replica.
func (c *comparison) confirmDifferences(ctx context.Context, pt point, doubts []objectPair) ([]objectPair, error) {
	for round := 0; round < confirmations && len(doubts) > 0; round++ {
		if err := c.awaitReplica(ctx); err != nil {
			return nil, err
		}

		earlier := map[uint64]replica.Difference{}
		for _, pair := range doubts {
			earlier[pair.number] = pair.Difference
		}
		latest, err := c.compareAgain(pt, doubts)
		if err != nil {
			return nil, err
		}

		// Keep only the differences that have outlasted the wait.
		doubts = nil
		for _, pair := range latest {
			pair.Difference = earlier[pair.number].Confirm(pair.Difference)
			if !pair.Empty() {
				doubts = append(doubts, pair)
			}
		}
	}
	return doubts, nil
}
