package api

import (
	"cmp"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// collectPoints sends how well recovery points cover the instances of each cluster.
func collectPoints(out chan<- prometheus.Metric, state *fsm.State) {
	for cl := range state.Clusters() {
		sets := state.PointSets(cl.Name)
		status := cover.PointStatus(state, cl.Name, sets, time.Now())

		stuck := 0
		for h := range state.PointHistories(cl.Name) {
			if h.Rollback.IsOpen() && h.Rollback.HasFailed() {
				stuck++
			}
		}

		gauge(out, "lockstep_points_kept", "Recovery points that hold the writes from before a rollback, until an operator discards them.",
			float64(status.Kept.Count), "cluster", cl.Name)
		gauge(out, "lockstep_points_stuck_rollbacks", "Rollbacks to a recovery point whose last try has failed. Their volumes are blocked.",
			float64(stuck), "cluster", cl.Name)
		achieved, _ := state.AchievedPointInterval(cl.Name, state.PointPaceOf(cl.Name, sets))
		gauge(out, "lockstep_points_interval_seconds", "The interval at which instances really get a recovery point.",
			achieved.Seconds(), "cluster", cl.Name)
		gauge(out, "lockstep_points_too_rare", "1 if recovery points come less often than their interval, or too rarely for the RPO target.",
			oneIf(status.Slowed != "" || status.Misses != ""), "cluster", cl.Name)
		gauge(out, "lockstep_points_history_gaps", "Instances and consistent groups whose history of recovery points has stopped.",
			float64(cmp.Or(status.HistoryGap, &client.PointGap{}).Count), "cluster", cl.Name)
		for _, site := range status.Sites {
			collectSiteCover(out, cl.Name, site)
		}
	}
}

func collectSiteCover(out chan<- prometheus.Metric, cluster string, site client.SiteCover) {
	gauge(out, "lockstep_points_covered", "Instances and consistent groups with a recovery point of all their disks at the target.",
		float64(site.Covered), "cluster", cluster, "backend_id", site.BackendID)
	counts := map[string]int{}
	for _, gap := range site.Gaps {
		counts[gap.Code] = gap.Count
	}
	for _, gap := range preflight.PointGaps() {
		gauge(out, "lockstep_points_gaps", "Instances and consistent groups whose disks can recover to different moments, or whose recovery points are overdue, by cause.",
			float64(counts[string(gap)]), "cluster", cluster, "backend_id", site.BackendID, "cause", string(gap))
	}
}
