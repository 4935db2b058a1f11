package preflight

import (
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// ChangesSummary counts the volumes of a cluster by the last pass over their changes.
type ChangesSummary struct {
	Compared int // in time
	Pending  int // no pass is known, and none is late yet
	Late     int
	AtRisk   int // of all these

	// The oldest known passes: of all volumes, and of those at risk. 0 means none.
	OldestAt       fsm.Time
	OldestAtRiskAt fsm.Time

	LateReplicas []LateReplica // the first ones

	// Snapshots of the volumes at risk that a forced failover would put into error, and those that have waited too long.
	UncomparedSnapshots int
	LateSnapshots       int
}

// LateReplica is a replica whose changes should have been compared by now.
type LateReplica struct {
	VolumeID   string
	Site       string
	ComparedAt fsm.Time // 0: never
}

// Load looks at every replicated volume of the cluster. All of them share the rate.
func (v *Verification) Load() (load fsm.VerificationLoad) {
	for volume, replicas := range v.state.ClusterVerifications(v.Cluster) {
		for i := range replicas {
			load.Allocated += replicas[i].Allocated
		}
		if v.state.AtRisk(volume) {
			load.AtRisk += len(replicas)
		}
	}
	return load
}

// lateAfter leaves room for two passes that fail, and for a change of the member that verifies.
func (v *Verification) lateAfter(interval time.Duration) time.Duration {
	return max(3*interval, min(10*time.Minute, v.Policy.Period))
}

// isLate gives the first pass more time, because it follows the first copy, and asks about all data.
func (v *Verification) isLate(comparedAt, since fsm.Time, interval time.Duration) bool {
	limit := v.lateAfter(interval)
	if comparedAt == 0 {
		limit = max(limit, min(3*time.Hour, v.Policy.Period))
	}
	return v.State == VerificationOn && v.now.Sub(max(comparedAt, since)) > limit
}

// Changes looks at every replicated volume of the cluster, and counts the users' volumes that it should include.
func (v *Verification) Changes(load fsm.VerificationLoad, include func(*fsm.Volume) bool) (sum ChangesSummary) {
	for volume, replicas := range v.state.ClusterVerifications(v.Cluster) {
		if volume.Retained() || !include(volume) {
			continue
		}
		oldest, comparedAt := v.oldestChanges(volume, replicas)
		sum.OldestAt = earlierKnown(sum.OldestAt, comparedAt)
		interval := v.Policy.ChangeInterval(load)
		if v.state.AtRisk(volume) {
			interval = v.Policy.AtRiskInterval()
			sum.AtRisk++
			sum.OldestAtRiskAt = earlierKnown(sum.OldestAtRiskAt, comparedAt)
			v.addUncomparedSnapshots(&sum, volume, replicas)
		}

		switch {
		case v.isLate(comparedAt, oldest.Since, interval):
			sum.Late++
			if len(sum.LateReplicas) < maxVerificationProblems {
				sum.LateReplicas = append(sum.LateReplicas, LateReplica{VolumeID: volume.ID, Site: oldest.Site, ComparedAt: comparedAt})
			}
		case comparedAt == 0 || v.State != VerificationOn:
			sum.Pending++
		default:
			sum.Compared++
		}
	}
	return sum
}

// oldestChanges returns the replica whose changes were compared longest ago, and that time.
func (v *Verification) oldestChanges(volume *fsm.Volume, replicas []fsm.VerificationStatus) (oldest fsm.VerificationStatus, comparedAt fsm.Time) {
	for i, status := range replicas {
		if at := v.state.ChangesComparedAt(volume, status); i == 0 || at < comparedAt {
			oldest = status
			comparedAt = at
		}
	}
	return oldest, comparedAt
}

func (v *Verification) addUncomparedSnapshots(sum *ChangesSummary, volume *fsm.Volume, replicas []fsm.VerificationStatus) {
	for _, status := range replicas {
		for _, id := range v.state.UncomparedSnapshots(volume, status.Site) {
			sum.UncomparedSnapshots++
			if sn, _ := v.state.Snapshot(id); v.isLate(0, max(sn.CreatedAt, status.Since), v.Policy.AtRiskInterval()) {
				sum.LateSnapshots++
			}
		}
	}
}

func earlierKnown(a, b fsm.Time) fsm.Time {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}
