package cover

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const maxChangedSnapshots = 100

// Verification describes the background verification of a cluster. Its counts and lists cover the volumes
// that it should include.
func Verification(state *fsm.State, cluster string, include func(*fsm.Volume) bool) client.Verification {
	v := preflight.NewVerification(state, cluster, time.Now())
	sum := v.Summary(include)
	passTime := v.Policy.TimeFor(sum.Allocated)
	view := client.Verification{
		Cluster: cluster, State: string(v.State), Period: v.Policy.Period.String(), Rate: v.Policy.Rate,

		Verified:   sum.Volumes[preflight.Verified],
		Pending:    sum.Volumes[preflight.Pending],
		Unverified: sum.Volumes[preflight.Unverified],
		Overdue:    sum.Volumes[preflight.Overdue],
		Differing:  sum.Volumes[preflight.Differs],

		Requested: sum.Requested, OldestVerifiedAt: sum.OldestAt.Time(),
		AllocatedBytes: sum.Allocated, PassTime: passTime.Round(time.Second).String(),
		TooLarge: v.State == preflight.VerificationOn && passTime > v.Policy.Period,
		Repairs:  v.Repairs, RepairedBytes: v.RepairedBytes,
	}
	for disk := range state.Disks() {
		if clusterOf(&disk) != cluster || !include(&disk) {
			continue
		}
		result := v.Of(&disk).Result
		if result != "" {
			view.Disks++
		}
		if result == preflight.Overdue {
			view.OverdueDisks++
		}
	}
	for _, r := range sum.Problems {
		view.Problems = append(view.Problems, client.VerifiedReplica{
			VolumeID: r.VolumeID, Site: r.Site, Result: string(r.Result), VerifiedAt: r.VerifiedAt.Time(), Detail: r.Detail,
			Disk: explain.DiskName(state, r.VolumeID),
		})
	}
	for _, r := range sum.Repaired {
		view.Repaired = append(view.Repaired, client.RepairedReplica{
			VolumeID: r.VolumeID, Site: r.Site, Bytes: r.Bytes, Disk: explain.DiskName(state, r.VolumeID),
		})
	}

	var changed []client.ChangedSnapshot
	for _, id := range sum.PromotedSnapshots {
		sn, _ := state.Snapshot(id)
		changed = append(changed, client.ChangedSnapshot{ID: id, VolumeID: sn.VolumeID, Promoted: true})
	}
	for _, c := range sum.ChangedSnapshots {
		changed = append(changed, client.ChangedSnapshot{ID: c.SnapshotID, VolumeID: c.VolumeID, Site: c.Site})
	}
	view.ChangedSnapshotCount = len(changed)
	view.ChangedSnapshots = changed[:min(len(changed), maxChangedSnapshots)]
	return view
}

// addVerifications adds the clusters that have replicas. Only a replica that differs changes a verdict,
// and it has done so as a cause.
func (c *Census) addVerifications(p *client.Protection) {
	for _, name := range slices.Sorted(maps.Keys(c.Covers)) {
		v := Verification(c.State, name, func(v *fsm.Volume) bool { return c.counts(v.OwningProject()) })
		if v.Verified+v.Pending+v.Unverified+v.Overdue+v.Differing+v.ChangedSnapshotCount > 0 {
			p.Verification = append(p.Verification, v)
			p.Warnings = append(p.Warnings, advice.VerificationWarnings(v)...)
		}
	}
}
