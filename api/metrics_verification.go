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
			v.Policy.TimeFor(sum.Allocated).Seconds(), "cluster", cl.Name)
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
