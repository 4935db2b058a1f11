package worker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// diskLock is the lock of a cluster that lets one member at a time track Nova's disks.
	diskLock = "lockstep:disks"
	// diskCallTimeout is how long a call about disks may make no progress. It outlasts Ceph's wait for a dead client.
	diskCallTimeout = 2 * time.Minute
)

// ClusterDisks makes the calls of a [driverhost.DiskReplicator] through the gate of one member. It sets the token of each request.
type ClusterDisks struct {
	host    *Host
	cluster string
	epoch   uint64
}

var _ driverhost.DiskReplicator = ClusterDisks{}

// Disks returns the driver of this node's service in a cluster. Its calls fail unless the cluster is
// still in the given epoch, so a decision about one site never reaches another.
func (h *Host) Disks(cluster string, epoch uint64) ClusterDisks {
	return ClusterDisks{host: h, cluster: cluster, epoch: epoch}
}

// ListDisks implements [driverhost.DiskReplicator].
func (c ClusterDisks) ListDisks(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	return c.query(ctx, req, driverhost.DiskReplicator.ListDisks)
}

// InspectDisks implements [driverhost.DiskReplicator].
func (c ClusterDisks) InspectDisks(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	return c.query(ctx, req, driverhost.DiskReplicator.InspectDisks)
}

// FlattenDisk implements [driverhost.DiskReplicator]. It has no timeout, and is the only call that a freeze delays.
func (c ClusterDisks) FlattenDisk(ctx context.Context, req driverhost.DisksRequest) error {
	_, err := c.call(ctx, fsm.CallVolume, req, withoutResult(driverhost.DiskReplicator.FlattenDisk))
	return err
}

// ReplicateDisks implements [driverhost.DiskReplicator].
func (c ClusterDisks) ReplicateDisks(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	return c.query(ctx, req, driverhost.DiskReplicator.ReplicateDisks)
}

// ReleaseDisks implements [driverhost.DiskReplicator].
func (c ClusterDisks) ReleaseDisks(ctx context.Context, req driverhost.DisksRequest) error {
	_, err := c.query(ctx, req, withoutResult(driverhost.DiskReplicator.ReleaseDisks))
	return err
}

// QuarantineDisks implements [driverhost.DiskReplicator].
func (c ClusterDisks) QuarantineDisks(ctx context.Context, req driverhost.DisksRequest) error {
	_, err := c.query(ctx, req, withoutResult(driverhost.DiskReplicator.QuarantineDisks))
	return err
}

// RemoveResizeSnapshot implements [driverhost.DiskReplicator].
func (c ClusterDisks) RemoveResizeSnapshot(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	return c.query(ctx, req, driverhost.DiskReplicator.RemoveResizeSnapshot)
}

// RetainDisk implements [driverhost.DiskRetainer].
func (c ClusterDisks) RetainDisk(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	return c.query(ctx, req, func(driver driverhost.DiskReplicator, ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
		retainer, ok := driver.(driverhost.DiskRetainer)
		if !ok {
			return driverhost.DisksResult{}, errors.ErrUnsupported
		}
		return retainer.RetainDisk(ctx, req)
	})
}

// diskMethod is a method of [driverhost.DiskReplicator].
type diskMethod func(driverhost.DiskReplicator, context.Context, driverhost.DisksRequest) (driverhost.DisksResult, error)

func withoutResult(method func(driverhost.DiskReplicator, context.Context, driverhost.DisksRequest) error) diskMethod {
	return func(driver driverhost.DiskReplicator, ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
		return driverhost.DisksResult{}, method(driver, ctx, req)
	}
}

// query makes a short call. A freeze does not delay it, because Nova keeps changing its disks.
func (c ClusterDisks) query(ctx context.Context, req driverhost.DisksRequest, method diskMethod) (driverhost.DisksResult, error) {
	ctx, cancel := driverhost.WithProgressTimeout(ctx, diskCallTimeout)
	defer cancel()
	return c.call(ctx, fsm.CallLook, req, method)
}

func (c ClusterDisks) call(
	ctx context.Context, kind fsm.Call, req driverhost.DisksRequest, method diskMethod,
) (result driverhost.DisksResult, err error) {
	w, err := c.host.workerIn(c.cluster)
	if err != nil {
		return result, err
	}
	err = w.requests.requestCall(ctx, kind, func(ctx context.Context, driver driverhost.Driver, token driverhost.Token) error {
		replicator, err := offered[driverhost.DiskReplicator](driver, driver.Capabilities().Disks, "disks")
		if err != nil {
			return err
		}
		if token.Epoch != c.epoch {
			return fmt.Errorf("cluster %s is no longer in epoch %d: %w", c.cluster, c.epoch, fsm.ErrStale)
		}
		req.Token = token
		result, err = method(replicator, ctx, req)
		return err
	})
	return result, err
}

// TrackDisks calls track whenever this node's service is the one that tracks Nova's disks for a cluster. The
// context of track ends when that is over. TrackDisks returns when ctx ends.
func (h *Host) TrackDisks(ctx context.Context, cluster string, track func(ctx context.Context, service string)) {
	w, err := h.workerIn(cluster)
	if err != nil {
		return
	}
	isWanted := func(s *fsm.State) bool {
		cl, _ := s.Cluster(cluster)
		svc, _ := s.Service(w.svc.Host)
		hasWork := cl.Disks.SelectsAny() || s.DiskCount() > 0
		canWork := svc.Abilities != nil && svc.Abilities.Disks && svc.CannotWork(&cl) == nil
		return hasWork && canWork && s.Moving() == nil
	}
	pause := newBackoff(w.cfg.Retry)
	for ctx.Err() == nil && w.state.waitUntil(ctx, isWanted) {
		wanted, stop := w.state.contextWhile(ctx, isWanted)
		w.withDiskLock(wanted, cluster, func(ctx context.Context) { track(ctx, w.svc.Host) })
		stop()
		pause.wait(ctx)
	}
}

// withDiskLock waits for the lock, and calls do with a context that ends when the lock is lost.
func (w *worker) withDiskLock(ctx context.Context, cluster string, do func(context.Context)) {
	if w.gate.await(ctx, fsm.CallLook, func(*fsm.State) bool { return true }); ctx.Err() != nil {
		return // only a member with an open driver may ask for a lock
	}
	unlock, err := w.status.acquireLock(ctx, diskLock)
	if err != nil {
		return
	}
	defer unlock()
	held, stop := w.state.contextWhile(ctx, func(s *fsm.State) bool {
		lock, _ := s.Lock(cluster, diskLock)
		return lock.Host == w.svc.Host
	})
	defer stop()
	do(held)
}

// checkDisks rejects a driver that would leave the replicated disks of instances behind in a failover.
func (w *worker) checkDisks(has driverhost.Capabilities) error {
	if has.Disks {
		return nil
	}
	s := w.cfg.State.Applied()
	cluster := w.clusterName(s)
	for v := range s.Disks() {
		if v.Replicated && (v.Cluster == cluster || v.Host == cluster) {
			return fmt.Errorf("the cluster replicates Nova's disk %s, and this driver cannot: "+
				"set nova_pool in its options, as on the other nodes", v.Name)
		}
	}
	return nil
}
