package preflight

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// ScheduleHealth says how well a backup schedule protects its volumes.
type ScheduleHealth struct {
	Schedule fsm.BackupSchedule
	Volumes  int
	Overdue  int // volumes without a restorable backup from the last two periods
	Failed   int // volumes whose last backup has failed, or is not restorable

	OnSiteOnly  int // volumes whose restorable backups from the last two periods are all at their own site
	Unscheduled int // volumes that have its backups, and that no schedule selects any more

	Followed []string // ids of the volumes that it backs up only since a transfer, retype or rescue

	Orphaned    int // backups whose project no longer has the volume
	Undeletable int // backups whose deletion has failed

	// MaxAge is the longest time for which a volume has had no new restorable backup.
	MaxAge time.Duration

	// Example is a volume that is overdue or has failed, and Cause the reason. Both are zero if none is known.
	Example string
	Cause   error

	OnSiteExample, UnscheduledExample string // the id of one such volume
}

// CheckSchedules returns the health of all schedules, by name. It counts the volumes that pass a filter.
func CheckSchedules(state *fsm.State, now fsm.Time, include func(*fsm.Volume) bool) []ScheduleHealth {
	var all []ScheduleHealth
	position := map[string]int{}
	for schedule := range state.BackupSchedules() {
		position[schedule.Name] = len(all)
		all = append(all, ScheduleHealth{Schedule: schedule})
	}
	if len(all) == 0 {
		return nil
	}

	inSeries := make(map[*fsm.VolumeBackup]bool, state.VolumeCount()) // the newest backup of each series
	for series := range state.ScheduledSeries() {
		if backups := series.Backups(); len(backups) > 0 {
			inSeries[backups[0]] = true
		}
		if include(series.Volume()) {
			all[position[series.Schedule().Name]].addVolume(state, series, now)
		}
	}

	// Only the remaining backups can be orphaned, or belong to volumes that no schedule selects.
	counted := map[[2]string]bool{} // by schedule and volume
	for alike := range state.ScheduledBackups() {
		b := alike[0]
		if inSeries[b] {
			continue
		}
		i, hasSchedule := position[b.Schedule]
		if !hasSchedule {
			continue
		}
		if state.IsOrphaned(b) {
			all[i].Orphaned += len(alike)
		}

		v, _ := state.Volume(b.VolumeID)
		if series := [2]string{b.Schedule, b.VolumeID}; !counted[series] && wasScheduled(state, &v, b) && include(&v) && !state.IsScheduled(&v) {
			counted[series] = true
			all[i].Unscheduled++
			all[i].UnscheduledExample = v.ID
		}
	}

	for b := range state.BackupsWithProblem() {
		if i, hasSchedule := position[b.Schedule]; hasSchedule && b.Problem.Reason == fsm.DeletionFailed {
			all[i].Undeletable++
		}
	}
	return all
}

// wasScheduled reports whether a schedule that still exists has made a backup of a live volume for its owner.
func wasScheduled(state *fsm.State, v *fsm.Volume, b *fsm.VolumeBackup) bool {
	_, hasSchedule := state.BackupSchedule(b.Schedule)
	isLive := v.ID == b.VolumeID && v.Role == "" && !v.Uncreated
	return hasSchedule && isLive && v.ProjectID == b.ProjectID
}

func (h *ScheduleHealth) addVolume(state *fsm.State, series fsm.BackupSeries, now fsm.Time) {
	v := series.Volume()
	isRecent := func(b *fsm.VolumeBackup) bool { return b.ID != "" && state.BackupAge(b, now) <= 2*h.Schedule.Every }
	newest := series.LastRestorable()
	age := now.Sub(max(v.CreatedAt, h.Schedule.CreatedAt))
	if newest.ID != "" {
		age = state.BackupAge(&newest, now)
	}
	h.Volumes++
	if state.IsOnlyFollowed(&h.Schedule, v) {
		h.Followed = append(h.Followed, v.ID)
	}
	h.MaxAge = max(h.MaxAge, age)

	if isRecent(&newest) && !isRecent(new(series.LastOffSite())) {
		h.OnSiteOnly++
		h.OnSiteExample = v.ID
	}
	var cause error
	if age > 2*h.Schedule.Every {
		h.Overdue++
		cause = state.CheckScheduledBackup(v)
	}
	if fault := series.LastFault(); fault != nil {
		h.Failed++
		cause = fault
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

	OffSiteDataAt fsm.Time // like DataAt, of a backup that would outlive the volume's site
	Unscheduled   bool     // the volume has left its schedule, and no other selects it
}

// BackupStatusOf returns what the records say about the backups of a volume.
func BackupStatusOf(state *fsm.State, v *fsm.Volume) (status BackupStatus) {
	backups := slices.DeleteFunc(state.BackupsProtecting(v), func(b fsm.VolumeBackup) bool { return !state.HoldsOwnersData(&b, v) })
	if len(backups) == 0 {
		return status
	}
	isOfSchedule := func(b fsm.VolumeBackup) bool { return wasScheduled(state, v, &b) }
	status.Unscheduled = slices.ContainsFunc(backups, isOfSchedule) && !state.IsScheduled(v)

	stores := state.BackupStores()
	hasRestorable := false
	for _, b := range backups {
		if !state.Restorable(&b) {
			status.LastFailed = status.LastFailed || (!hasRestorable && state.BackupInDoubt(b.ID))
			continue
		}
		if !hasRestorable {
			hasRestorable = true
			status.DataAt = b.DataAt
		}
		if b.Outlives(state.VolumeLocation(v), stores) {
			status.OffSiteDataAt = b.DataAt
			break
		}
	}
	return status
}

// CountFailingBackups counts the volumes with [BackupStatus].LastFailed that pass a filter.
func CountFailingBackups(state *fsm.State, include func(*fsm.Volume) bool) (count int) {
	seen := map[string]bool{}
	for b := range state.BackupsWithProblem() {
		if seen[b.VolumeID] {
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
