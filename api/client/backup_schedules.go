package client

import (
	"context"
	"net/http"
)

// BackupScheduleSettings selects volumes, and says how often they are backed up. A volume must match
// each of VolumeID, ProjectID and VolumeType that is set.
//
//openapi:request backup_schedule
type BackupScheduleSettings struct {
	VolumeID   string `json:"volume_id,omitempty" see:"owner" owner:"record"`
	ProjectID  string `json:"project_id,omitempty" see:"owner" owner:"project"`
	VolumeType string `json:"volume_type,omitempty" see:"censored"`

	Every     string `json:"every" see:"all" schema:"duration" request:"required,maxLength=64"` // a duration, such as 24h
	At        string `json:"at" see:"censored" request:"maxLength=64"`                          // a time in UTC at which a period begins, such as 02:00
	Keep      int    `json:"keep" see:"all" request:"required,minimum=1,maximum=1000"`          // restorable backups of each volume
	FullEvery int    `json:"full_every" see:"all" request:"required,minimum=1,maximum=1000"`    // the length of a chain

	// ExpireOrphaned says whether the backups of a deleted or transferred volume expire after Keep periods.
	// Nil keeps the setting. A new schedule then has it, unless backups with its name exist.
	ExpireOrphaned *bool `json:"expire_orphaned,omitempty" see:"all" schema:"required"`
}

// BackupSchedule is a schedule with its health.
//
//openapi:name backup_schedule_health
type BackupSchedule struct {
	BackupScheduleSettings

	Name    string `json:"name" see:"all"`
	Volumes int    `json:"volumes" see:"all"`
	Overdue int    `json:"overdue" see:"all"`      // volumes without a restorable backup from the last two periods
	Failed  int    `json:"failed" see:"all"`       // volumes whose last backup has failed, or is not restorable
	MaxAge  string `json:"max_age" see:"all"`      // the longest time for which a volume has had no new restorable backup
	Problem string `json:"problem" see:"operator"` // of one of those volumes, if known

	OnSiteOnly  int `json:"on_site_only" see:"all"` // volumes whose restorable backups from the last two periods are all at their own site
	Unscheduled int `json:"unscheduled" see:"all"`  // volumes that have its backups, and that no schedule selects any more
	Orphaned    int `json:"orphaned" see:"all"`     // backups whose project no longer has the volume
	Undeletable int `json:"undeletable" see:"all"`  // backups whose deletion has failed

	OnSiteExample      string `json:"on_site_example,omitempty" see:"reference"`     // the id of one such volume
	UnscheduledExample string `json:"unscheduled_example,omitempty" see:"reference"` // one of those volumes

	// Followed counts the volumes that it backs up only since a transfer, retype or rescue.
	Followed        int    `json:"followed" see:"all"`
	FollowedExample string `json:"followed_example,omitempty" see:"reference"`
}

const backupSchedulesPath = "/v1/backup-schedules"

// BackupScheduleList has all backup schedules, by name.
type BackupScheduleList struct {
	Schedules []BackupSchedule `json:"schedules" see:"all"`
}

// BackupSchedules returns all schedules, by name.
func (c *Client) BackupSchedules(ctx context.Context) ([]BackupSchedule, error) {
	list, err := ask[BackupScheduleList](ctx, c, request{method: http.MethodGet, path: backupSchedulesPath})
	return list.Schedules, err
}

// SetBackupSchedule creates or replaces a schedule. A lower Keep or a shorter period deletes backups, and
// waits for the retention lock: see [Client.DelayedChanges].
func (c *Client) SetBackupSchedule(ctx context.Context, name string, settings BackupScheduleSettings) error {
	return c.do(ctx, request{method: http.MethodPut, path: backupSchedulesPath + "/" + segment(name), body: settings}, nil)
}

// DeleteBackupSchedule removes a schedule. Its backups stay.
func (c *Client) DeleteBackupSchedule(ctx context.Context, name string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: backupSchedulesPath + "/" + segment(name)}, nil)
}

// UnfollowVolume ends a schedule's backups of a volume that it has followed through a transfer, retype or rescue.
// That waits for the retention lock.
func (c *Client) UnfollowVolume(ctx context.Context, schedule, volume string) error {
	path := backupSchedulesPath + "/" + segment(schedule) + "/followed/" + segment(volume)
	return c.do(ctx, request{method: http.MethodDelete, path: path}, nil)
}
