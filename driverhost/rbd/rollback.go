//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"
	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// Extended attributes of an image's header. Unlike image metadata, they are not replicated.
const (
	// rollbackAttribute holds the id of the snapshot to which an unfinished rollback leads.
	rollbackAttribute = "lockstep.rollback"
	// olderAttribute holds the id of the last failover that had to use [replica.Rollback].Older.
	olderAttribute = "lockstep.rolled_back"
	// allWritesAttribute holds the id of the last forced failover that has promoted the image without force.
	allWritesAttribute = "lockstep.has_all_writes"
	// orphanAttribute holds the id of the snapshot with which the last rollback began.
	orphanAttribute = "lockstep.orphan"
)

// headerAttribute reads an extended attribute of an image's header. A missing one is empty.
func (p *pool) headerAttribute(image *rbd.Image, name string) (string, error) {
	all, err := p.headerAttributes(image)
	return string(all[name]), err
}

func (p *pool) headerAttributes(image *rbd.Image) (map[string][]byte, error) {
	id, err := image.GetId()
	if err != nil {
		return nil, err
	}
	return p.io.ListXattrs(cls.Header(id))
}

// planRollback returns what a forced promotion would do to a replica with snapshot mirroring.
func (p *pool) planRollback(image *rbd.Image) (plan replica.Rollback, err error) {
	id, err := image.GetId()
	if err != nil {
		return plan, err
	}
	snapshots, err := p.classes().Snapshots(id)
	if err != nil {
		return plan, err
	}
	return replica.PlanRollback(snapshots)
}

// refuseUnfinishedCopy returns an error while a replica receives a mirror snapshot. The
// snapshot of a demotion shows at the replica before its data.
func (p *pool) refuseUnfinishedCopy(image *rbd.Image) error {
	mode, err := modeOf(image)
	if err != nil || mode != Snapshot {
		return err
	}
	plan, err := p.planRollback(image)
	if err == nil && plan.Needed() {
		return errors.New("its last mirror snapshot has not arrived")
	}
	return err
}

// rollBack undoes an interrupted copy, so that Ceph's promotion finds nothing to roll back. After
// a crash at any step, the next call makes the same plan, and repeats the steps. It reports whether there
// was such a copy.
func (o *poolPromotion) rollBack(ctx context.Context, image *rbd.Image) (needed bool, err error) {
	// Decide which snapshot has the last complete copy, and refuse if none has.
	plan, err := o.p.planRollback(image)
	if err == nil {
		err = o.p.checkRollback(ctx, image, plan)
	}
	if err != nil || !plan.Needed() {
		return false, err
	}

	r := rollback{p: o.p, log: o.d.log, plan: plan, failover: o.req.ID}
	if r.imageID, err = image.GetId(); err != nil {
		return true, err
	}
	if r.data, err = o.p.openDataPool(r.imageID); err != nil {
		return true, err
	}
	defer r.data.Destroy()

	// librbd can change the replica only after begin, so the rest needs a new handle.
	o.d.log.Info("rolling back an interrupted copy", "image", image.GetName(), "snapshot", plan.To, "older", plan.Older)
	if err := r.begin(ctx); err != nil {
		return true, err
	}
	return true, o.p.withImage(image.GetName(), func(writable *rbd.Image) error { return r.run(ctx, writable) })
}

// checkRollback returns an error if a plan would not lead to a state of the volume.
func (p *pool) checkRollback(ctx context.Context, image *rbd.Image, plan replica.Rollback) error {
	unfinished, err := p.headerAttribute(image, rollbackAttribute)
	if err != nil {
		return err
	}
	if unfinished != "" && unfinished != strconv.FormatUint(plan.To, 10) {
		// The daemon can do that only while the former primary is alive, and has all data.
		return fmt.Errorf("its %w: rbd-mirror has changed it during a rollback: recover the volume from the former primary", replica.ErrIncomplete)
	}

	if !plan.BeforeFirstCopy {
		return nil
	}
	empties, err := p.emptiesImage(ctx, image, plan)
	if err != nil || !empties {
		return err
	}
	return fmt.Errorf("its %w: an interrupted copy of a snapshot has overwritten the only complete state", replica.ErrIncomplete)
}

// emptiesImage reports whether a plan leads from a replica with data to the empty image. A volume that was never
// written loses nothing by that.
func (p *pool) emptiesImage(ctx context.Context, image *rbd.Image, plan replica.Rollback) (bool, error) {
	id, err := image.GetId()
	if err != nil {
		return false, err
	}
	snapshots, err := p.classes().Snapshots(id)
	if err != nil {
		return false, err
	}

	changes, err := replica.RollbackChanges(plan, snapshots, p.mapLoader(ctx, id))
	if err != nil {
		return false, err
	}
	if changes.Known() {
		return changes.EmptiesImage(), nil
	}

	// The object maps do not tell, so look at the objects.
	targetHasData, err := p.snapshotHasData(ctx, image.GetName(), plan.To)
	if err != nil || targetHasData {
		return false, err
	}
	return p.snapshotHasData(ctx, image.GetName(), plan.Interrupted)
}

// snapshotHasData reports whether a snapshot has any allocated block.
func (p *pool) snapshotHasData(ctx context.Context, name string, id uint64) (bool, error) {
	used := map[int64]bool{}
	err := p.viewSnapshotID(name, id, func(snapshot disk) error {
		for span := int64(0); span < snapshot.size && len(used) == 0; span += spanSize {
			if err := errors.Join(snapshot.addAllocatedBlocks(span, used), driverhost.Allowed(ctx)); err != nil {
				return err
			}
			driverhost.ReportProgress(ctx)
		}
		return nil
	})
	return len(used) > 0, err
}

// viewSnapshotID is [viewSnapshot] for mirror snapshots, which cannot be opened by name.
func (p *pool) viewSnapshotID(name string, id uint64, do func(disk) error) error {
	return p.viewImage(name, func(i *rbd.Image) error {
		if err := i.SetSnapByID(id); err != nil {
			return fmt.Errorf("open snapshot %d of %s: %w", id, name, err)
		}
		content, err := diskOf(i)
		if err != nil {
			return err
		}
		return do(content)
	})
}

// openDataPool opens the pool with the objects of an image. The caller destroys the result.
func (p *pool) openDataPool(imageID string) (*rados.IOContext, error) {
	id, err := p.classes().DataPool(imageID)
	if err != nil {
		return nil, err
	}
	if id < 0 {
		id = p.io.GetPoolID()
	}
	name, err := p.conn.GetPoolByID(id)
	if err != nil {
		return nil, fmt.Errorf("find data pool %d: %w", id, err)
	}
	return p.conn.OpenIOContext(name)
}

// rollback carries out the plan for one replica.
type rollback struct {
	p        *pool
	log      hclog.Logger
	data     *rados.IOContext
	imageID  string
	failover string
	plan     replica.Rollback
}

// begin detaches the replica from its source, lets librbd change it, and records the plan, in one transaction.
func (r rollback) begin(ctx context.Context) error {
	orphan, err := native.NewSnapshotID(r.data)
	if err != nil {
		return fmt.Errorf("allocate a snapshot id: %w", err)
	}
	attributes := map[string]string{rollbackAttribute: strconv.FormatUint(r.plan.To, 10), orphanAttribute: strconv.FormatUint(orphan, 10)}
	if r.plan.Older {
		attributes[olderAttribute] = r.failover
	}

	if err := driverhost.Allowed(ctx); err != nil {
		return err
	}
	return native.Write(r.p.io, cls.Header(r.imageID), attributes, cls.AddOrphan(orphan), cls.AllowWrites())
}

func (r rollback) run(ctx context.Context, image *rbd.Image) error {
	// The lock keeps a restarted mirror daemon out until the image is closed.
	if err := image.LockAcquire(rbd.LockModeExclusive); err != nil {
		return fmt.Errorf("lock the image: %w", err)
	}

	var end []cls.Call
	if r.plan.Interrupted != 0 {
		if err := r.restoreObjects(ctx, image); err != nil {
			return err
		}
		end = append(end, cls.EndCopy(r.plan.Interrupted))
	}

	// The agent reports a missing snapshot as not replicated. A partial one would look available.
	for _, name := range r.plan.Partial {
		if err := removeSnapshot(image, name); err != nil {
			return err
		}
	}

	// Clear the plan in the transaction that ends the copy. After a crash before it, the next call repeats
	// the rollback.
	if err := driverhost.Allowed(ctx); err != nil {
		return err
	}
	return native.Write(r.p.io, cls.Header(r.imageID), map[string]string{rollbackAttribute: ""}, end...)
}
