package disks

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// retainedLabel is the label of a retained disk, which no action of Nova changes.
const retainedLabel = "retained"

// retainDeleted saves the recovery points of the disks that Nova has deleted or replaced. It precedes every other change
// of their records, which the storage's trash would not outlast.
func (in *instance) retainDeleted(ctx context.Context) error {
	retainer, canRetain := in.storage.(driverhost.DiskRetainer)
	canRecord := in.state.Supports(fsm.RetainDisk{}) == nil
	if !canRetain || !canRecord {
		return nil
	}

	for _, v := range in.records {
		// Nova never mirrors an image, so a replicated one is still the recorded disk.
		isUnchanged := slices.ContainsFunc(in.disks, func(d driverhost.InstanceDisk) bool { return d.ID == v.ID && d.Replicated })
		if isUnchanged || !v.Follows() {
			continue
		}
		if err := in.retain(ctx, retainer, &v); err != nil {
			return fmt.Errorf("keep the recovery points of %s: %w", v.Name, err)
		}
	}
	return nil
}

// recordRetentionProblem shows why the present disks of the instance do not replicate. The records keep their disks,
// and so their points.
func (in *instance) recordRetentionProblem(ctx context.Context, cause error) error {
	in.disks = nil
	for _, v := range in.records {
		if !in.isRecordedAtActiveSite(&v) {
			return nil // the report would claim that
		}
		in.disks = append(in.disks, driverhost.InstanceDisk{ID: v.ID, Name: v.Name, Size: v.Size << 30, Replicated: v.Replicated})
	}

	owner := in.lastOwner()
	owner.Stage = fsm.DisksWaiting
	owner.Problem = fmt.Sprintf("a former disk cannot be kept for its recovery points (%.500v): if that lasts, repair the storage, "+
		"or give up the instance's history with `lockstep points discard %s --history`", cause, owner.ID)
	return in.record(ctx, owner)
}

func (in *instance) retain(ctx context.Context, retainer driverhost.DiskRetainer, v *fsm.Volume) error {
	state := in.Log.Applied()
	req := in.request()
	req.Names = []string{v.Name}
	req.Points = pointsOf(state, v.ID)
	if len(req.Points) == 0 {
		return nil
	}

	// The new name follows from the record, so a successor finds the disk after a crash.
	if state.HasProtectedPoints(v.ID) {
		req.RetainAs = uuid.NewSHA1(uuid.NameSpaceOID, fmt.Append(nil, v.ID, v.CreatedAt)).String()
	}
	found, err := retainer.RetainDisk(ctx, req)
	if err != nil && !errors.Is(err, errors.ErrUnsupported) && req.RetainAs != "" { // other points need not stay
		return errors.Join(err, in.recordRetentionProblem(ctx, err))
	}

	cmd := fsm.RetainDisk{Host: in.Service, Epoch: in.cluster.Epoch, ID: v.ID}
	switch {
	case len(found.Disks) > 0 && found.Disks[0].ID == v.ID: // only its replication has been interrupted
		return nil
	case len(found.Disks) > 0:
		cmd.As = fsm.FoundDisk{ID: found.Disks[0].ID, Name: found.Disks[0].Name, Size: v.Size}
		in.Logger.Info("deleted disk retained for its recovery points", "instance", in.server.ID, "disk", v.Name, "as", cmd.As.Name)
	case req.RetainAs != "":
		in.Logger.Warn("recovery points lost with their disk, which is not in the trash", "instance", in.server.ID, "disk", v.Name)
	}
	_, err = in.Log.Propose(ctx, uuid.NewString(), cmd)
	return err
}

// pointsOf returns the IDs of the points that a volume has at any site.
func pointsOf(state *fsm.State, volume string) (ids []string) {
	for _, h := range state.PointHistoriesOf(volume) {
		for _, p := range h.Points {
			if _, covered := p.Disk(volume); covered && h.IsListed(&p) {
				ids = append(ids, p.ID)
			}
		}
	}
	return ids
}

// hasProtectedPoints reports whether the end of the instance's replication would delete points that must stay.
func (in *instance) hasProtectedPoints() bool {
	return slices.ContainsFunc(in.records, func(v fsm.Volume) bool { return in.Log.Applied().HasProtectedPoints(v.ID) })
}

// replicateRetained gives each retained disk a replica, and records when that is complete.
func (r *round) replicateRetained(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	var errs []error
	for v := range r.Log.Applied().RetainedDisks(r.Cluster) {
		if v.Disk.Owner.Stage == fsm.DisksReplicated || !v.Follows() || v.Status != fsm.StatusAvailable {
			continue
		}
		result, err := r.storage.ReplicateDisks(ctx, driverhost.DisksRequest{
			Instance: v.Name[:min(len(v.Name), len(uuid.Nil.String()))], Names: []string{v.Name},
			Label: retainedLabel, TargetFollows: r.state.IsReprotected(r.Cluster),
		})
		if err == nil && result.Arrived {
			_, err = r.Log.Propose(ctx, uuid.NewString(), fsm.ConfirmRetainedDisk{Host: r.Service, Epoch: r.cluster.Epoch, ID: v.ID})
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("replicate the retained disk %s: %w", v.Name, err))
		}
	}
	return errors.Join(errs...)
}
