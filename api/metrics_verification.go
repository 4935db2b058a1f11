package api

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/api/metric"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// collectVerification sends what the background verification has shown about the replicas of each cluster.
func collectVerification(out chan<- prometheus.Metric, state *fsm.State) {
	for cl := range state.Clusters() {
		v := preflight.NewVerification(state, cl.Name, time.Now())
		sum := v.Summary(func(*fsm.Volume) bool { return true })
		load := v.Load()
		collectChanges(out, v, load)

		for _, result := range []preflight.VerificationResult{
			preflight.Verified, preflight.Pending, preflight.Unverified, preflight.Overdue, preflight.Differs,
		} {
			gauge(out, "lockstep_verification_volumes", "Replicated volumes by their worst replica: verified, pending, unverified, overdue or differs.",
				float64(sum.Volumes[result]), "cluster", cl.Name, "result", string(result))
		}

		gauge(out, "lockstep_verification_enabled", "1 if the cluster verifies its replicas, and records the results.",
			oneIf(v.State == preflight.VerificationOn), "cluster", cl.Name)
		gauge(out, "lockstep_verification_period_seconds", "Time within which every replica should be verified.",
			v.Policy.Period.Seconds(), "cluster", cl.Name)
		gauge(out, "lockstep_verification_pass_seconds", "Time that the verification of all measured replicas takes at the rate.",
			state.VerificationPolicyFor(cl.Name, load).TimeFor(load.Allocated).Seconds(), "cluster", cl.Name)
		gauge(out, "lockstep_verification_oldest_timestamp_seconds", "Unix time of the oldest last verification of a volume; 0 if none is verified.",
			float64(sum.OldestAt)/1e6, "cluster", cl.Name)
		gauge(out, "lockstep_verification_changed_snapshots", "Snapshots whose replica has other bytes, and cannot be repaired.",
			float64(len(sum.ChangedSnapshots)), "cluster", cl.Name)

		out <- metric.Sample("lockstep_verification_repairs_total", "Times that a replica differed, and was repaired.",
			float64(v.Repairs), "cluster", cl.Name)
		out <- metric.Sample("lockstep_verification_repaired_bytes_total", "Bytes of replicas that differed, and were repaired.",
			float64(v.RepairedBytes), "cluster", cl.Name)
	}
}

// collectChanges sends how old the last passes over the changes are.
func collectChanges(out chan<- prometheus.Metric, v *preflight.Verification, load fsm.VerificationLoad) {
	sum := v.Changes(load, func(*fsm.Volume) bool { return true })
	for result, count := range map[string]int{"compared": sum.Compared, "pending": sum.Pending, "late": sum.Late} {
		gauge(out, "lockstep_verification_changes_volumes", "Replicated volumes by the last pass over their changes: compared, pending or late.",
			float64(count), "cluster", v.Cluster, "result", result)
	}
	gauge(out, "lockstep_verification_changes_timestamp_seconds", "Unix time of the oldest last pass over the changes of a volume; 0 if none is known.",
		float64(sum.OldestAt)/1e6, "cluster", v.Cluster)
	gauge(out, "lockstep_verification_uncompared_snapshots", "Snapshots that a forced failover would put into error, because they are not compared yet.",
		float64(sum.UncomparedSnapshots), "cluster", v.Cluster)
	gauge(out, "lockstep_verification_late_snapshots", "Snapshots that should have been compared by now.",
		float64(sum.LateSnapshots), "cluster", v.Cluster)
}
