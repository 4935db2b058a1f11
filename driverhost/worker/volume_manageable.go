package worker

import (
	"context"
	"fmt"
	"iter"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Manageable lists what could be adopted at the active site of a cluster, as this node's
// service sees it: the first entries after a reference, and at most limit.
func (h *Host) Manageable(ctx context.Context, cluster, after string, limit int) (found []driverhost.Manageable, err error) {
	w, err := h.workerIn(cluster)
	if err != nil {
		return nil, err
	}

	ctx, cancel := driverhost.WithProgressTimeout(ctx, listTimeout)
	defer cancel()
	err = w.requests.queryDriver(ctx, func(ctx context.Context, driver driverhost.Driver, _ driverhost.Token) (err error) {
		if !driver.Capabilities().Manage {
			return errCannotManage
		}

		req := driverhost.ManageableRequest{After: after, Limit: limit}
		if driver.Capabilities().Known {
			req.Known = w.records.knownVolumes(cluster)
			w.records.describer(ctx, driver).complete(req.Known)
		}

		found, err = driver.ManageableVolumes(ctx, req)
		if err == nil && (len(found) > limit || (len(found) > 0 && found[0].Reference <= after)) {
			err = fmt.Errorf("the driver returned %d volumes from %q when asked for %d after %q",
				len(found), found[0].Reference, limit, after)
		}
		return err
	})
	return found, err
}

// ManageableSnapshots is like [Host.Manageable]. It lists nothing for a driver that cannot adopt
// snapshots.
func (h *Host) ManageableSnapshots(
	ctx context.Context, cluster, after string, limit int,
) (found []driverhost.ManageableSnapshot, err error) {
	w, err := h.workerIn(cluster)
	if err != nil {
		return nil, err
	}

	ctx, cancel := driverhost.WithProgressTimeout(ctx, listTimeout)
	defer cancel()
	err = w.requests.queryDriver(ctx, func(ctx context.Context, driver driverhost.Driver, _ driverhost.Token) (err error) {
		adopter, ok := driver.(driverhost.SnapshotAdopter)
		if !ok || !driver.Capabilities().ManageSnapshots {
			return nil
		}

		req := driverhost.ManageableSnapshotsRequest{After: after, Limit: limit}
		if driver.Capabilities().Known {
			req.Known = w.records.describer(ctx, driver).knownSnapshots(cluster)
		}

		found, err = adopter.ManageableSnapshots(ctx, req)
		if err == nil && (len(found) > limit || (len(found) > 0 && found[0].Reference <= after)) {
			err = fmt.Errorf("the driver returned %d snapshots from %q when asked for %d after %q",
				len(found), found[0].Reference, limit, after)
		}
		return err
	})
	return found, err
}

// knownSnapshots is like [recordConverter.knownVolumes].
func (d describer) knownSnapshots(cluster string) (known []driverhost.Snapshot) {
	for sn := range d.Snapshots(0) {
		if v, _ := d.Volume(sn.VolumeID); v.ClusterName() == cluster && sn.Reference == "" {
			known = append(known, d.snapshot(sn.ID))
		}
	}
	for v := range d.RetainedVolumes() {
		if v.ClusterName() == cluster {
			known = append(known, d.snapshots(d.VolumeSnapshots(v.ID))...)
		}
	}
	return known
}

// knownVolumes returns the volumes of a cluster, except those whose data are still being
// adopted.
func (rc *recordConverter) knownVolumes(cluster string) (known []driverhost.Volume) {
	s := rc.cfg.State.Applied()
	for _, volumes := range [...]iter.Seq[fsm.Volume]{s.Volumes(0), s.InternalVolumes(), s.RetainedVolumes()} {
		for v := range volumes {
			inCluster := v.Cluster == cluster || (v.Cluster == "" && v.Host == cluster)
			if inCluster && v.Size > 0 {
				known = append(known, volumeOf(v))
			}
		}
	}
	return known
}
