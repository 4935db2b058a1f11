package cover

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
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
	load := v.Load()
	policy := state.VerificationPolicyFor(cluster, load)
	passTime := policy.TimeFor(load.Allocated)

	view := client.Verification{
		PrimaryName: state.PrimaryName(cluster),
		Cluster:     cluster, State: string(v.State), Period: v.Policy.Period.String(), Rate: policy.Rate,

		Verified:   sum.Volumes[preflight.Verified],
		Pending:    sum.Volumes[preflight.Pending],
		Unverified: sum.Volumes[preflight.Unverified],
		Overdue:    sum.Volumes[preflight.Overdue],
		Differing:  sum.Volumes[preflight.Differs],

		Requested: sum.Requested, OldestVerifiedAt: sum.OldestAt.Time(),
		AllocatedBytes: load.Allocated, PassTime: passTime.Round(time.Second).String(),
		TooLarge: v.State == preflight.VerificationOn && passTime > v.Policy.Period,
		Repairs:  v.Repairs, RepairedBytes: v.RepairedBytes,

		Changes: comparedChanges(state, v, load, include),
	}

	for disk := range state.Disks() {
		if disk.ClusterName() != cluster || !include(&disk) {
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

// comparedChanges returns nil if there is nothing to compare.
func comparedChanges(state *fsm.State, v *preflight.Verification, load fsm.VerificationLoad, include func(*fsm.Volume) bool) *client.ComparedChanges {
	if can, _ := state.Abilities(v.Cluster); !can.Verify {
		return nil
	}
	sum := v.Changes(load, include)
	if sum.Compared+sum.Pending+sum.Late == 0 {
		return nil
	}

	view := &client.ComparedChanges{
		State: string(v.State), Compared: sum.Compared, Pending: sum.Pending, Late: sum.Late,
		ComparedAt: sum.OldestAt.Time(), Age: ageOf(sum.OldestAt), Interval: v.Policy.ChangeInterval(load).String(),
		AtRisk: sum.AtRisk, AtRiskAge: ageOf(sum.OldestAtRiskAt),
		UncomparedSnapshots: sum.UncomparedSnapshots, LateSnapshots: sum.LateSnapshots,
	}
	if sum.AtRisk > 0 {
		view.AtRiskInterval = v.Policy.AtRiskInterval().String()
	}

	for _, r := range sum.LateReplicas {
		view.LateReplicas = append(view.LateReplicas, client.LateReplica{
			VolumeID: r.VolumeID, Site: r.Site, ComparedAt: r.ComparedAt.Time(), Disk: explain.DiskName(state, r.VolumeID),
		})
	}
	return view
}

// ageOf rounds up, to seconds within the first minute and then to minutes. It returns "" for 0.
func ageOf(at fsm.Time) string {
	if at == 0 {
		return ""
	}
	age := max(time.Since(at.Time()), time.Second)
	unit := time.Minute
	if age < time.Minute {
		unit = time.Second
	}
	return explain.Span((age + unit - 1).Truncate(unit))
}

// changesCoverage names no volumes, because it is not limited to the caller's projects.
func (c *Census) changesCoverage(cluster string) *client.ComparedChanges {
	v := preflight.NewVerification(c.State, cluster, time.Now())
	view := comparedChanges(c.State, v, v.Load(), func(*fsm.Volume) bool { return true })
	if view != nil {
		view.LateReplicas = nil
	}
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
