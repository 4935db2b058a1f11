//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// rbd-mirror does not notice that a replica differs from its source. With snapshot mirroring, it loses
// ranges that a guest has zeroed. In either mode, a client can write past the journal, or into the replica.
// So a planned failover compares and repairs the replicas before the demotion. If an image has changed
// since, it does so again between the demotion and the promotion.

// forcedComparisonWithin is how long a forced failover spends on comparisons, in all.
const forcedComparisonWithin = 10 * time.Second

var errStillChanging = errors.New("its replica has changed during a repair")

// comparisonNotes is what this driver has learnt about the images of the latest failover. Another
// member continues the failover without these notes, which only makes its comparisons longer.
type comparisonNotes struct {
	mu       sync.Mutex
	failover string
	images   map[string]comparisonNote
}

type comparisonNote struct {
	source           string      // identity of the pool that a planned failover leaves
	equalAt          uint64      // the snapshot of the source at which the replica was found equal, or 0
	equalAtTags      uint64      // with a journal: its number of tags at that time, or 0 if a client had the lock
	uncompared       lastChanges // between that comparison and the demotion
	changedSnapshots []string    // ids
}

// verified reports whether the replica will equal the demoted image without another comparison.
func (n comparisonNote) verified() bool { return n.uncompared.known && len(n.uncompared.objects) == 0 }

// lastChanges are the objects that have changed since a comparison. The zero value means that any
// object may have.
type lastChanges struct {
	known   bool
	objects []uint64 // in ascending order
}

func (c lastChanges) selection() selection {
	if !c.known {
		return allObjects
	}
	return someObjects(c.objects)
}

func (n *comparisonNotes) get(failover, image string) comparisonNote {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.failover != failover {
		return comparisonNote{}
	}
	return n.images[image]
}

func (n *comparisonNotes) set(failover, image string, note comparisonNote) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.failover != failover || n.images == nil {
		n.failover = failover
		n.images = map[string]comparisonNote{}
	}
	n.images[image] = note
}

// changedSnapshots returns the ids of all snapshots that differ at the target.
func (n *comparisonNotes) changedSnapshots(failover string) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.failover != failover {
		return nil
	}
	var ids []string
	for _, note := range n.images {
		ids = append(ids, note.changedSnapshots...)
	}
	slices.Sort(ids)
	return ids
}

// differenceError is a difference between the two sites that a comparison has not repaired.
type differenceError struct{ error }

func (e differenceError) Unwrap() error { return e.error }

// repairAll makes a replica and its snapshots equal to the source, or says why it cannot. It returns
// the ids of the snapshots that still differ.
func (d *Driver) repairAll(ctx context.Context, c *comparison, selected selection) (changedSnapshots []string, err error) {
	c.repair = true
	if _, err := c.compareVolume(ctx, 0, selected); err != nil {
		return nil, err
	}
	if c.damage != nil {
		return nil, differenceError{c.damage}
	}
	changedSnapshots, _, err = c.compareSnapshots(ctx)
	if c.repaired > 0 {
		d.log.Info("replica repaired", "image", c.name, "bytes", c.repaired)
	}
	return changedSnapshots, err
}

// repairReplicas compares what has changed since each replica's last verification. It compares all data of
// a replica that a drill or a verification has found faulty.
func (h switchover) repairReplicas(ctx context.Context) error {
	if h.from == h.target {
		return nil
	}

	suspect := map[string]bool{}
	for _, v := range h.req.Volumes {
		suspect[h.d.imageOf(v)] = v.Suspect
	}

	return h.from.withPool(ctx, func(from *pool) error {
		images, err := from.listMirrored()
		if err != nil {
			return err
		}

		return errors.Join(inParallel(h.images, withProgress(ctx, func(name string) error {
			image, isMirrored := images[name]
			isCompared := h.d.notes.get(h.req.ID, name).source == from.identity // by an earlier call
			if !isMirrored || isCompared {
				return nil
			}
			// If the image is no longer primary, an earlier call has compared and demoted it.
			if primary, err := from.isPrimary(image); err != nil || !primary {
				return err
			}
			if err := h.repairReplica(ctx, name, suspect[name]); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			return nil
		}))...)
	})
}

func (h switchover) repairReplica(ctx context.Context, name string, suspect bool) error {
	note, err := compareImage(ctx, h.from, h.target, name, func(c *comparison) (note comparisonNote, err error) {
		var tags uint64
		if c.mode == Journal {
			if tags, err = c.source.tagsIfUnlocked(); err != nil {
				return note, err
			}
		}
		c.full = suspect

		// The replica of an image in use always lags, and each batch would wait for it. Only a difference that
		// the second comparison might miss, or could not repair, must be found while the old site still serves.
		isLocked := c.mode == Journal && tags == 0
		c.comesAgain = isLocked && !suspect && c.record.unverifiedDemotion == nil

		if note.changedSnapshots, err = h.d.repairAll(ctx, c, allObjects); err != nil {
			return note, err
		}

		// The second comparison reads only objects with new versions, which damage on a disk does not give.
		if c.incomplete && c.full && c.mode == Journal {
			return note, fmt.Errorf("%w: stop its server, and fail over again", errStillChanging)
		}

		if !c.incomplete {
			note.equalAt = c.firstPoint
			note.equalAtTags = tags
		}
		note.source = c.source.p.identity
		return note, nil
	})
	if err == nil {
		h.d.notes.set(h.req.ID, name, note)
	}
	return err
}

// tagsIfUnlocked returns the number of tags in an image's journal, or 0 if a client has the image's lock.
// Any later write needs the lock, whose acquisition adds a tag.
func (c imageCopy) tagsIfUnlocked() (uint64, error) {
	tags, err := c.p.classes().TagCount(c.id)
	if err != nil {
		return 0, err
	}
	lock, err := c.p.io.ListLockers(cls.Header(c.id), exclusiveLockName)
	if err != nil || lock.NumLockers > 0 {
		return 0, err
	}
	return tags, nil
}

// changedSinceTags knows that nothing has changed if only the caller has taken the image's lock since
// [imageCopy.tagsIfUnlocked].
func (c imageCopy) changedSinceTags(before uint64) lastChanges {
	now, err := c.p.classes().TagCount(c.id)
	return lastChanges{known: err == nil && before > 0 && now == before+1}
}

// noteLastChanges runs just before an image is demoted, while the caller has its lock.
func (d *Driver) noteLastChanges(p *pool, image *rbd.Image, mode Mirroring, failover string) error {
	source, err := p.copyOf(image)
	if err != nil {
		return err
	}

	// Only a planned failover has compared this image before. Without that comparison, the demoted image
	// may be the only intact copy.
	note := d.notes.get(failover, image.GetName())
	planned := note.source == p.identity
	if !planned {
		return source.noteUnverifiedDemotion()
	}

	// Find what has changed since that comparison. If nothing has, the promotion needs no other.
	if mode == Journal {
		note.uncompared = source.changedSinceTags(note.equalAtTags)
	} else {
		note.uncompared = source.changedSince(note.equalAt)
	}
	d.notes.set(failover, image.GetName(), note)
	if !note.verified() {
		return source.noteUnverifiedDemotion()
	}
	return source.noteVerifiedDemotion()
}

// changedSince returns the objects that may have changed after a snapshot. The object maps do not
// always tell, because rbd-mirror removes a mirror snapshot as soon as it has copied the next one.
func (c imageCopy) changedSince(snapshot uint64) lastChanges {
	before, err := c.snapshots()
	first := slices.IndexFunc(before, func(s cls.Snapshot) bool { return s.ID == snapshot })
	if err != nil || first < 0 {
		return lastChanges{}
	}

	var maps []cls.ObjectMap
	head := cls.Snapshot{ID: cls.Head, Namespace: cls.NamespaceMirror}
	for _, s := range slices.Concat(before[first:], []cls.Snapshot{head}) {
		objectMap, err := c.p.classes().ObjectMap(c.id, s.ID)
		// A new user snapshot must be compared too.
		if err != nil || !objectMap.Valid() || s.Namespace != cls.NamespaceMirror {
			return lastChanges{}
		}
		maps = append(maps, objectMap)
	}

	// A new snapshot takes over the changes in the image's map.
	after, err := c.snapshots()
	if err != nil || newestID(after) != newestID(before) {
		return lastChanges{}
	}
	return lastChanges{known: true, objects: replica.ChangedObjects(maps)}
}

var errDemotionUnderway = errors.New("the demotion of the other site has not arrived")

// hasCopiedDemotion reports whether an image is a copy of an image that was demoted at the other site,
// and not itself the last to be demoted. It returns an error while that demotion has not arrived.
func (p *pool) hasCopiedDemotion(image *rbd.Image, mode Mirroring) (bool, error) {
	if mode == Snapshot {
		plan, err := p.planRollback(image)
		if err == nil && (plan.Needed() || !plan.LastComplete.Demoted) {
			return false, errDemotionUnderway
		}
		return plan.LastComplete.NonPrimary, err
	}
	id, err := image.GetId()
	if err != nil {
		return false, err
	}
	tag, err := p.classes().NewestTag(id)
	if err == nil && !tag.Demoted {
		return false, errDemotionUnderway
	}
	return tag.AfterPeer, err
}

// repairLastChanges makes a replica equal to its demoted source, and keeps former servers from changing it
// again. A forced failover compares only with snapshot mirroring, and only as far as time allows.
func (o *poolPromotion) repairLastChanges(ctx context.Context, image *rbd.Image) error {
	name := image.GetName()
	mode, err := modeOf(image)
	if err != nil || mode == "" || o.returnsToItsSite(name) {
		return err
	}

	copied, err := o.p.hasCopiedDemotion(image, mode)
	if err != nil || !copied {
		return err
	}

	// A former server may have written to the replica after the first comparison.
	note := o.d.notes.get(o.req.ID, name)
	hadServers, err := o.d.cutOffFormerServers(ctx, o.p, image)
	if err != nil {
		return err
	}
	if hadServers {
		note.uncompared = lastChanges{}
		o.d.notes.set(o.req.ID, name, note)
	}

	// The first comparison may still hold. With journal mirroring, a forced failover compares nothing.
	if note.verified() || (mode == Journal && !o.req.Planned) {
		return nil
	}

	if !o.req.Planned {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, o.comparisonDeadline())
		defer cancel()
	}

	// A planned failover promotes only a replica that equals its source. A forced one promotes it in any case.
	note.changedSnapshots, err = o.d.repairDemoted(ctx, o.d.sites[o.req.Target], name, note.uncompared.selection())
	switch {
	case err == nil:
		note.uncompared = lastChanges{known: true}
		o.d.notes.set(o.req.ID, name, note)
	case !o.req.Planned:
		o.d.log.Warn("promoting a replica that is not verified", "image", name, "error", err)
		return nil
	}
	return err
}

// repairDemoted compares the replica at a site with a source that no longer changes.
func (d *Driver) repairDemoted(ctx context.Context, to *site, name string, selected selection) (changedSnapshots []string, err error) {
	if err := driverhost.Allowed(ctx); err != nil {
		return nil, err
	}

	from := d.otherSite(to.id)
	changedSnapshots, err = compareImage(ctx, from, to, name, func(c *comparison) ([]string, error) {
		c.source.demoted = true
		snapshots, err := d.repairAll(ctx, c, selected)
		if err != nil {
			return nil, err
		}
		if c.incomplete {
			return nil, errStillChanging
		}
		return snapshots, c.source.noteVerifiedDemotion()
	})
	if err != nil {
		return nil, fmt.Errorf("compare it with site %s: %w", from.id, err)
	}
	return changedSnapshots, nil
}
