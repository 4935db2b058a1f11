package api

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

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
		send := func(name, help string, value float64) {
			gauge(out, "lockstep_verification_"+name, help, value, "cluster", cl.Name)
		}
		send("enabled", "1 if the cluster verifies its replicas, and records the results.", oneIf(v.State == preflight.VerificationOn))
		send("period_seconds", "Time within which every replica should be verified.", v.Policy.Period.Seconds())
		send("pass_seconds", "Time that the verification of all measured replicas takes at the rate.", v.Policy.TimeFor(sum.Allocated).Seconds())
		send("oldest_timestamp_seconds", "Unix time of the oldest last verification of a volume; 0 if none is verified.", float64(sum.OldestAt)/1e6)
		send("changed_snapshots", "Snapshots whose replica has other bytes, and cannot be repaired.", float64(len(sum.ChangedSnapshots)))

		count := func(name, help string, value float64) {
			desc := prometheus.NewDesc("lockstep_verification_"+name, help, nil, prometheus.Labels{"cluster": cl.Name})
			metric, err := prometheus.NewConstMetric(desc, prometheus.CounterValue, value)
			if err != nil {
				metric = prometheus.NewInvalidMetric(desc, err)
			}
			out <- metric
		}
		count("repairs_total", "Times that a replica differed, and was repaired.", float64(v.Repairs))
		count("repaired_bytes_total", "Bytes of replicas that differed, and were repaired.", float64(v.RepairedBytes))
	}
}
