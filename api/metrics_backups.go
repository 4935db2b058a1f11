package api

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// collectBackupHealth sends the age and the failures of volume backups.
func collectBackupHealth(out chan<- prometheus.Metric, state *fsm.State) {
	everyVolume := func(*fsm.Volume) bool { return true }
	gauge(out, "lockstep_backup_failing_volumes", "Volumes whose newest backup has failed, or is not restorable.",
		float64(preflight.CountFailingBackups(state, everyVolume)))

	for _, health := range preflight.CheckSchedules(state, fsm.TimeOf(time.Now()), everyVolume) {
		name := health.Schedule.Name
		gauge(out, "lockstep_backup_schedule_volumes", "Volumes that a backup schedule selects.",
			float64(health.Volumes), "schedule", name)
		gauge(out, "lockstep_backup_schedule_overdue_volumes", "Volumes without a restorable backup from the schedule's last two periods.",
			float64(health.Overdue), "schedule", name)
		gauge(out, "lockstep_backup_schedule_max_age_seconds", "Longest time for which a volume of the schedule has had no new restorable backup.",
			health.MaxAge.Seconds(), "schedule", name)
		gauge(out, "lockstep_backup_schedule_on_site_only_volumes", "Volumes whose recent restorable backups are all at their own site.",
			float64(health.OnSiteOnly), "schedule", name)
		gauge(out, "lockstep_backup_schedule_unscheduled_volumes", "Volumes that have left the schedule, and that no other selects.",
			float64(health.Unscheduled), "schedule", name)
		gauge(out, "lockstep_backup_schedule_orphaned_backups", "Backups of the schedule whose project no longer has the volume.",
			float64(health.Orphaned), "schedule", name)
		gauge(out, "lockstep_backup_schedule_undeletable_backups", "Backups of the schedule whose deletion has failed.",
			float64(health.Undeletable), "schedule", name)
	}
}
