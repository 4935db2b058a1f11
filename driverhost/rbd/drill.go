//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
)

const (
	// drillPrefix begins the name of a snapshot that a drill has taken.
	drillPrefix = "lockstep-drill-"
	// drillKey is the key in an image's metadata for the last such snapshot. A snapshot shows at the
	// target before its data have arrived, but the key only after them.
	drillKey = "lockstep.drill"
)

var _ driverhost.Driller = (*Driver)(nil)

var errNotMirrored = errors.New("it is no longer mirrored: run rbd mirror image enable POOL/IMAGE journal (or snapshot) at the volume's site")

func isDrillSnapshot(s rbd.SnapInfo) bool { return strings.HasPrefix(s.Name, drillPrefix) }

// drillRun is one call of BeginDrill.
type drillRun struct {
	naming
	req      driverhost.DrillRequest
	from     *pool  // has the volumes
	to       *pool  // has their replicas, and gets the copies
	snapshot string // the name of the drill's snapshots
}

// drillVolume is the state of one volume in a drill.
type drillVolume struct {
	driverhost.DrillCopy

	volume driverhost.Volume
	point  string // the snapshot of a recovery point, which replaces the drill's own; or empty
	mode   Mirroring
	at     time.Time     // of the snapshot
	unsent time.Duration // for how long the writes before it had waited for a mirror snapshot
	err    error         // why its snapshot was not taken, or has not arrived
}

// BeginDrill implements [driverhost.Driller]. The target takes no snapshots, so each is taken at the
// source, and cloned where it arrives.
func (d *Driver) BeginDrill(ctx context.Context, req driverhost.DrillRequest) (copies []driverhost.DrillCopy, err error) {
	target, err := d.site(req.Target)
	if err != nil {
		return nil, err
	}
	// There are only two sites, so all volumes have the same source, and any of them identifies it.
	var anyVolume driverhost.Volume
	if len(req.Volumes) > 0 {
		anyVolume = req.Volumes[0]
	}
	if source, _ := d.siteOf(anyVolume); source == target {
		return nil, fmt.Errorf("%w: site %s is in use", driverhost.ErrInvalidReplicationTarget, target.id)
	}
	if _, err := target.connect(ctx); err != nil {
		return nil, fmt.Errorf("%w: %w", driverhost.ErrTargetUnreachable, err)
	}

	o := &drillRun{naming: d.naming, req: req, snapshot: drillPrefix + rand.Text()}
	err = d.withToken(ctx, req.Token, anyVolume, func(from *pool) error {
		return target.withPool(ctx, func(to *pool) error {
			o.from = from
			o.to = to
			if err := cmp.Or(to.checkIdentity(target.boundIdentity()), o.checkCapacity(target)); err != nil {
				return err
			}
			copies, err = o.run(ctx)
			return err
		})
	})
	return copies, err
}

// checkCapacity returns an error if the copies do not fit the target. It counts one object for each copy,
// which shares all others with its replica.
func (o *drillRun) checkCapacity(target *site) error {
	var space driverhost.Stats
	if err := o.to.readCapacity(target.cfg.Pool, &space); err != nil {
		return err
	}
	return o.req.Fits(float64(len(o.req.Volumes))*blockSize/gib, space.FreeCapacityGiB, space.TotalCapacityGiB)
}

// run makes and tests a copy of each volume. A volume's failure is the Problem of its copy.
func (o *drillRun) run(ctx context.Context) (copies []driverhost.DrillCopy, err error) {
	images := o.imagesOf(o.req.Volumes)
	byImage := map[string]*drillVolume{}
	entries := drillLedger{}
	for i, v := range o.req.Volumes {
		byImage[images[i]] = &drillVolume{volume: v, Age: -1}
		if id := o.req.Points[v.ID]; id != "" {
			byImage[images[i]].point = pointSnapshot(id)
		}
		entries[o.req.NameOf(v)] = images[i]
	}

	// Record the copies at both sites before anything is made.
	if err := o.from.addToLedger(entries); err != nil {
		return nil, err
	}
	if err := o.to.addToLedger(entries); err != nil {
		return nil, err
	}

	// Take the snapshots.
	errs := inParallel(images, withProgress(ctx, func(name string) error { return o.takeDrillSnapshot(ctx, byImage[name]) }))
	for i, name := range images {
		byImage[name].err = errs[i]
	}

	// Wait until they arrive.
	errs = retryEach(ctx, images, o.req.Within, func(name string) (bool, error) { return o.checkArrival(byImage[name]) })
	for i, name := range images {
		byImage[name].err = cmp.Or(byImage[name].err, errs[i])
	}

	// Clone them at the target, and test the clones.
	errs = inParallel(images, withProgress(ctx, func(name string) error { return o.testCopy(ctx, byImage[name]) }))
	if i := slices.IndexFunc(errs, isBlocklisted); i >= 0 {
		return nil, errs[i]
	}
	for i, name := range images {
		result := byImage[name].DrillCopy
		if errs[i] != nil {
			result.Problem = errs[i].Error()
		}
		copies = append(copies, result)
	}
	return copies, driverhost.Allowed(ctx)
}

// takeDrillSnapshot takes the snapshot of a volume, and sets [drillKey] after it. A recovery point needs neither.
func (o *drillRun) takeDrillSnapshot(ctx context.Context, m *drillVolume) error {
	name := o.imageOf(m.volume)
	err := o.from.viewImage(name, func(i *rbd.Image) error {
		mode, err := modeOf(i)
		if err != nil || mode == "" {
			return cmp.Or(err, errNotMirrored)
		}
		m.mode = mode

		if m.point != "" {
			m.at, err = snapshotTime(i, m.point)
			return err
		}

		if err := o.from.refuseSilentOwner(i); err != nil {
			return fmt.Errorf("it %w", err)
		}
		m.at = time.Now()
		if mode == Snapshot {
			m.unsent = sinceMirrorSnapshot(i)
		}
		return nil
	})
	if err != nil || m.point != "" {
		return err
	}

	setKey := func(i *rbd.Image) error { return o.setDrillKey(i, m.mode) }
	return o.from.takeSnapshot(ctx, snapshotRequest{image: name, name: o.snapshot, finish: setKey})
}

// setDrillKey bypasses librbd unless the change must enter a journal. The guest is taking its lock back at this
// moment. librbd would forward the change to it, can miss its completion, and then waits without end.
func (o *drillRun) setDrillKey(image *rbd.Image, mode Mirroring) error {
	if mode == Journal {
		return image.SetMetadata(drillKey, o.snapshot)
	}
	id, err := image.GetId()
	if err != nil {
		return err
	}
	return native.Write(o.from.io, cls.Header(id), nil, cls.SetMetadata(drillKey, o.snapshot))
}

// sinceMirrorSnapshot returns the age of an image's newest mirror snapshot.
func sinceMirrorSnapshot(image *rbd.Image) time.Duration {
	all, _ := image.GetSnapshotNames() // the next call fails too
	for _, s := range slices.Backward(all) {
		if !strings.HasPrefix(s.Name, ".mirror.") {
			continue
		}
		if at, err := image.GetSnapTimestamp(s.Id); err == nil {
			return max(time.Since(time.Unix(at.Sec, at.Nsec)), 0)
		}
	}
	return 0
}

// checkArrival looks for the snapshot of a volume at the target. If none could be taken, it still finds
// out whether the replica could be promoted.
func (o *drillRun) checkArrival(m *drillVolume) (again bool, err error) {
	err = o.to.viewImage(o.imageOf(m.volume), func(i *rbd.Image) error { return o.checkReplica(i, m) })
	if cephCode(err) == codeNotFound {
		m.Follows = false
		err = fmt.Errorf("site %s has no replica of it: see rbd mirror image status", o.req.Target)
	}
	hasSnapshot := m.err == nil
	if err == nil && hasSnapshot {
		m.Age = m.unsent + time.Since(m.at)
	}
	again = hasSnapshot && !errors.Is(err, errSplitBrain) && !isBlocklisted(err)
	return again, err
}

// testCopy clones the snapshot that has arrived, and tests the clone.
func (o *drillRun) testCopy(ctx context.Context, m *drillVolume) error {
	if err := cmp.Or(m.err, driverhost.Allowed(ctx)); err != nil {
		return err
	}

	name := o.imageOf(m.volume)
	copyName := o.req.NameOf(m.volume)
	snapshot := cmp.Or(m.point, o.snapshot)
	if err := cloneSnapshot(ctx, o.to, name, snapshot, copyName); err != nil {
		return err
	}
	poolName, err := o.to.io.GetPoolName()
	m.Location = poolName + "/" + copyName
	if err != nil {
		return err
	}

	// Compare samples with the same snapshot at the source.
	var offsets []int64
	err = viewSnapshot(o.from.io, name, snapshot, func(source disk) (err error) {
		if offsets, err = source.sampleOffsets(ctx); err != nil {
			return fmt.Errorf("choose samples: %w", err)
		}
		return o.to.withImage(copyName, func(i *rbd.Image) error {
			return testClone(ctx, i, source, offsets, o.raceCheckFor(m), &m.DrillCopy)
		})
	})
	if err != nil || m.mode != Snapshot {
		return err
	}
	return o.examinePromotion(ctx, name, offsets, &m.DrillCopy)
}

// checkReplica returns an error unless a replica is complete, and has the snapshot with its data.
func (o *drillRun) checkReplica(replica *rbd.Image, m *drillVolume) error {
	info, err := replica.GetMirrorImageInfo()
	if err != nil {
		return err
	}

	m.Follows = info.Primary
	if info.Primary {
		return fmt.Errorf("its replica %w", errSplitBrain)
	}
	if err := checkComplete(replica, m.volume.Rewriting); err != nil {
		return err
	}
	m.Follows = info.State == rbd.MirrorImageEnabled

	if m.point != "" {
		_, err := snapshotTime(replica, m.point)
		return err
	}
	if arrived, _ := replica.GetMetadata(drillKey); arrived != o.snapshot {
		return fmt.Errorf("its replica has not followed within %s: see rbd mirror image status", o.req.Within)
	}
	return nil
}

// ConnectDrill implements [driverhost.Driller].
func (d *Driver) ConnectDrill(ctx context.Context, req driverhost.DrillRequest) ([]json.RawMessage, error) {
	target, err := d.site(req.Target)
	if err != nil {
		return nil, err
	}
	all := make([]json.RawMessage, len(req.Volumes))
	for i, v := range req.Volumes {
		err = target.withPool(ctx, func(p *pool) error { return p.viewImage(req.NameOf(v), func(*rbd.Image) error { return nil }) })
		if err != nil {
			return nil, fmt.Errorf("connect the copy of volume %s: %w", v.ID, err)
		}
		if all[i], err = target.connectionInfo(ctx, req.NameOf(v), v.ID); err != nil {
			return nil, err
		}
	}
	return all, nil
}
