package fsm

import (
	"cmp"
	"slices"
	"time"
)

// This file has the rules for backups that log format 6 replaces. They relied on timestamps, and ignored
// the site of a store.

func sortByTimestamp(backups []VolumeBackup) {
	slices.SortFunc(backups, func(x, y VolumeBackup) int {
		return cmp.Or(cmp.Compare(y.DataAt, x.DataAt), cmp.Compare(y.Index, x.Index))
	})
}

func (r BackupSeries) isDueInFormat5(now Time) bool {
	failed := 0
	for _, b := range r.backups {
		switch {
		case b.Status == StatusCreating:
			return false
		case r.schedule.periodOf(b.CreatedAt) != r.schedule.periodOf(now):
		case r.state.Restorable(b), now.Sub(b.CreatedAt) < retryBackupAfter:
			return false
		default:
			failed++
		}
	}
	return failed < maxAttemptsPerPeriod
}

func (r BackupSeries) expiredInFormat5(now Time) (ids []string) {
	last := r.LastRestorable()
	recentlyChecked := now.Sub(last.UpdatedAt) <= max(r.schedule.Every, time.Hour)

	newerRestorable := 0
	var oldestKept Time
	for i, b := range r.backups {
		beyondRetention := newerRestorable >= r.schedule.Keep && recentlyChecked
		supersededFailure := i > 0 && !b.Whole
		if (beyondRetention || supersededFailure) && r.state.isDeletable(b, now) {
			ids = append(ids, b.ID)
		}
		if newerRestorable < r.schedule.Keep && r.state.Restorable(b) {
			newerRestorable++
			oldestKept = b.DataAt
		}
	}

	if newerRestorable < r.schedule.Keep || !recentlyChecked {
		return ids
	}
	for _, b := range r.imported {
		if b.DataAt < oldestKept && r.state.isDeletable(b, now) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}
