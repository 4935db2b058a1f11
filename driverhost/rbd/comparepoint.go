//go:build ceph

package rbd

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// errCopying means that the two sites have no common point at the moment.
var errCopying = errors.New("rbd-mirror is changing the replica: try again")

// imageCopy is the image of a volume at one site.
type imageCopy struct {
	p       *pool
	id      string
	objects native.Objects // of the image itself
	header  cls.Image      // as it was first read; may be empty
	demoted bool           // only for a source: no client writes to it, and its replica has all its writes
}

func (p *pool) copyOf(image *rbd.Image) (imageCopy, error) {
	id, err := image.GetId()
	if err != nil {
		return imageCopy{}, err
	}
	return p.copyWithID(id)
}

// copyNamed reads an image's header in three requests. librbd needs 15 to open the image.
func (p *pool) copyNamed(name string) (imageCopy, error) {
	id, err := p.classes().ImageID(name)
	if err != nil {
		return imageCopy{}, fmt.Errorf("open %s: %w", name, err)
	}
	return p.copyWithID(id)
}

func (p *pool) copyWithID(id string) (imageCopy, error) {
	header, err := p.classes().Image(id)
	if err != nil {
		return imageCopy{}, err
	}
	objects := native.Objects{IO: p.io, Pool: header.DataPool, Prefix: header.Prefix, Snapshot: cls.Head}
	if objects.Pool < 0 {
		objects.Pool = p.io.GetPoolID()
	}
	return imageCopy{p: p, id: id, objects: objects, header: header}, nil
}

// snapshots returns the image's present snapshots.
func (c imageCopy) snapshots() ([]cls.Snapshot, error) {
	return c.p.classes().Snapshots(c.id, c.header.Snapshots...)
}

// layoutAt returns the layout of a snapshot, or the present one of [cls.Head].
func (c imageCopy) layoutAt(snapshot uint64) (cls.Layout, error) {
	if c.header.HasSnapshot(snapshot) {
		return c.header.Layout(snapshot), nil
	}
	return c.p.classes().Layout(c.id, snapshot)
}

// objectMapAt returns the object map of a snapshot, or of [cls.Head].
func (c imageCopy) objectMapAt(snapshot uint64) (cls.ObjectMap, error) {
	if c.header.HasSnapshot(snapshot) {
		return c.p.classes().ObjectMapOf(c.header, snapshot)
	}
	return c.p.classes().ObjectMap(c.id, snapshot)
}

// objectsAt returns the objects of a snapshot, or of [cls.Head].
func (c imageCopy) objectsAt(snapshot uint64) native.Objects {
	objects := c.objects
	objects.Snapshot = snapshot
	return objects
}

// content is the data of an image or of one of its snapshots.
type content struct {
	native.Objects
	cls.Layout

	objectMap cls.ObjectMap
}

func (c imageCopy) contentAt(snapshot uint64) (content, error) {
	layout, err := c.layoutAt(snapshot)
	if err != nil {
		return content{}, err
	}
	objectMap, err := c.objectMapAt(snapshot)
	return content{Objects: c.objectsAt(snapshot), Layout: layout, objectMap: objectMap}, err
}

// hides reports whether librbd reads zeros from a snapshot, whatever the object holds. The map of the
// image itself proves nothing, because it may have changed since it was loaded.
func (c content) hides(object uint64) bool {
	return c.Snapshot != cls.Head && !c.objectMap.MayExist(object)
}

// checksum returns an object with its checksums. known is an earlier answer about the object.
func (c content) checksum(object uint64, known replica.Object) (replica.Object, error) {
	const tries = 8 // each fails only if a write changes the object's size between two requests
	for range tries {
		if !known.Exists {
			return known, nil
		}
		found, err := c.Checksum(object, known.Size)
		if !errors.Is(err, native.ErrChanged) {
			return found, err
		}
		latest, err := c.Stat([]uint64{object})
		if err != nil {
			return replica.Object{}, err
		}
		known = latest[0]
	}
	return replica.Object{}, native.ErrChanged
}

// point is the content of a volume and of its replica, which must be equal.
type point struct {
	source  content
	replica content
	// snapshots are those of the replica. The point has moved if they change.
	snapshots []cls.Snapshot
	// ofSnapshot says that the point is a user snapshot, which no repair can write to.
	ofSnapshot bool
	// afterDemotion says that neither side changes any more.
	afterDemotion bool
}

// live reports whether both sides keep changing. That is so with journal mirroring, which has no common
// point before a demotion: there a difference counts only after the replica has caught up.
func (pt point) live() bool { return pt.source.Snapshot == cls.Head && !pt.afterDemotion }

// candidates returns up to limit objects from first on that either site may have. It stays within
// one page of [fingerprints], and also returns where the next search begins.
func (pt point) candidates(first uint64, limit int) (objects []uint64, next uint64) {
	end := pt.source.Layout.Objects
	for next = first; next < end && len(objects) < limit; next++ {
		if !pt.source.objectMap.MayExist(next) && !pt.replica.objectMap.MayExist(next) {
			continue
		}
		if len(objects) > 0 && pageOf(next) != pageOf(objects[0]) {
			break
		}
		objects = append(objects, next)
	}
	return objects, next
}

// allocated returns the bytes of the objects that the source may have.
func (pt point) allocated() int64 {
	var bytes uint64
	for object := range pt.source.Layout.Objects {
		if pt.source.objectMap.MayExist(object) {
			bytes += pt.source.ObjectSize
		}
	}
	return int64(bytes)
}

// volumePoint returns what a failover would promote now, and the state of the source that this copies.
func (c *comparison) volumePoint() (point, error) {
	snapshots, err := c.replica.snapshots()
	if err != nil {
		return point{}, err
	}
	if c.mode == Journal {
		return c.pointAt(cls.Head, cls.Head, snapshots)
	}
	plan, err := replica.PlanRollback(snapshots)
	if err != nil {
		return point{}, err
	}
	if plan.Older || len(plan.Partial) > 0 {
		return point{}, errCopying
	}
	if !plan.LastComplete.NonPrimary {
		return point{}, errNothingCopied
	}
	return c.pointAt(plan.LastComplete.SourceID, plan.To, snapshots)
}

// errNothingCopied means that the replica is a former primary, and has received nothing since its demotion.
var errNothingCopied = errors.New("the replica has received no mirror snapshot since it was demoted")

func (c *comparison) pointAt(sourceSnapshot, replicaSnapshot uint64, snapshots []cls.Snapshot) (pt point, err error) {
	pt.snapshots = snapshots
	pt.afterDemotion = c.source.demoted
	if pt.source, err = c.source.contentAt(sourceSnapshot); err != nil {
		return point{}, err
	}
	if pt.replica, err = c.replica.contentAt(replicaSnapshot); err != nil {
		return point{}, err
	}
	if pt.source.Clone != pt.replica.Clone {
		return point{}, fmt.Errorf("only one site has flattened the image: %w", errCopying)
	}
	return pt, nil
}

// checkPoint returns [errCopying] if what was just read may not belong to the point. rbd-mirror adds a
// snapshot to the replica before it writes there, and a removed snapshot has undefined content.
func (c *comparison) checkPoint(pt point) error {
	if pt.source.Snapshot == cls.Head { // with journal mirroring, the point has no snapshot to lose
		return nil
	}
	now, err := c.replica.snapshots()
	if err != nil {
		return err
	}
	if pt.replica.Snapshot == cls.Head && newestID(now) > newestID(pt.snapshots) {
		return errCopying
	}
	if pt.replica.Snapshot != cls.Head && !isIntact(now, pt.replica.Snapshot) {
		return errCopying
	}
	atSource, err := c.source.snapshots()
	if err == nil && !isIntact(atSource, pt.source.Snapshot) {
		return errCopying
	}
	return err
}

func newestID(snapshots []cls.Snapshot) uint64 {
	if len(snapshots) == 0 {
		return 0
	}
	return snapshots[len(snapshots)-1].ID
}

// isIntact reports whether a snapshot still has its data. Ceph moves one to the trash before it removes its data.
func isIntact(snapshots []cls.Snapshot, id uint64) bool {
	return slices.ContainsFunc(snapshots, func(s cls.Snapshot) bool { return s.ID == id && s.Namespace != cls.NamespaceTrash })
}

// userSnapshot finds a snapshot of the user namespace by name.
func userSnapshot(snapshots []cls.Snapshot, name string) (cls.Snapshot, bool) {
	for _, s := range snapshots {
		if s.Namespace == cls.NamespaceUser && s.Name == name {
			return s, true
		}
	}
	return cls.Snapshot{}, false
}
