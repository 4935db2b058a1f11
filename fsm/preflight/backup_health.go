package preflight

import (
	"cmp"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// ScheduleHealth says how well a backup schedule protects its volumes.
type ScheduleHealth struct {
	Schedule fsm.BackupSchedule
	Volumes  int
	Overdue  int // volumes without a restorable backup from the last two periods
	Failed   int // volumes whose last backup has failed, or is not restorable

	// MaxAge is the longest time for which a volume has had no new restorable backup.
	MaxAge time.Duration

	// Example is a volume that is overdue or has failed, and Cause the reason. Both are zero if none is known.
	Example string
	Cause   error
}

// CheckSchedules returns the health of all schedules, by name. It counts the volumes that pass a filter.
func CheckSchedules(state *fsm.State, now fsm.Time, include func(*fsm.Volume) bool) []ScheduleHealth {
	var all []ScheduleHealth
	position := map[string]int{}
	for schedule := range state.BackupSchedules() {
		position[schedule.Name] = len(all)
		all = append(all, ScheduleHealth{Schedule: schedule})
	}
	for schedule, v := range state.ScheduledVolumes() {
		if include(v) {
			all[position[schedule.Name]].addVolume(state, v, now)
		}
	}
	return all
}

func (h *ScheduleHealth) addVolume(state *fsm.State, v *fsm.Volume, now fsm.Time) {
	series := state.BackupSeries(&h.Schedule, v)
	selectedAt := max(v.CreatedAt, h.Schedule.CreatedAt)
	age := now.Sub(cmp.Or(series.LastRestorable().DataAt, selectedAt))
	h.Volumes++
	h.MaxAge = max(h.MaxAge, age)

	var cause error
	if age > 2*h.Schedule.Every {
		h.Overdue++
		cause = state.CheckScheduledBackup(v)
	}
	if last := series.LastAttempt(); last.ID != "" && state.BackupInDoubt(last.ID) {
		h.Failed++
		cause = state.BackupFault(last.ID)
	}
	if h.Cause == nil && cause != nil {
		h.Example = v.ID
		h.Cause = cause
	}
}

// BackupStatus summarizes all backups of one volume, scheduled or not.
type BackupStatus struct {
	DataAt     fsm.Time // of the newest backup that is restorable for the owner; zero without one
	LastFailed bool     // a newer one has failed, or is not restorable
}

// BackupStatusOf returns what the records say about the backups of a volume.
func BackupStatusOf(state *fsm.State, v *fsm.Volume) (status BackupStatus) {
	for _, b := range state.BackupsProtecting(v) {
		switch {
		case !state.HoldsOwnersData(&b, v):
		case state.Restorable(&b):
			status.DataAt = b.DataAt
			return status
		case state.BackupInDoubt(b.ID):
			status.LastFailed = true
		}
	}
	return status
}

// CountFailingBackups counts the volumes with [BackupStatus].LastFailed that pass a filter.
func CountFailingBackups(state *fsm.State, include func(*fsm.Volume) bool) (count int) {
	seen := map[string]bool{}
	for b := range state.VolumeBackups(0) {
		if b.Problem == nil || seen[b.VolumeID] {
			continue
		}
		seen[b.VolumeID] = true
		v, exists := state.Volume(b.VolumeID)
		if exists && v.Role == "" && include(&v) && BackupStatusOf(state, &v).LastFailed {
			count++
		}
	}
	return count
}
