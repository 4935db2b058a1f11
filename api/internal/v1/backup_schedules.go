package v1

import (
	"cmp"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const timeOfDay = "15:04"

// listBackupSchedules answers GET /v1/backup-schedules.
func listBackupSchedules(x *web.Exchange) (any, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	views := []client.BackupSchedule{}
	for _, health := range preflight.CheckSchedules(x.State, fsm.TimeOf(time.Now()), func(*fsm.Volume) bool { return true }) {
		views = append(views, backupScheduleView(x.State, &health))
	}
	return client.BackupScheduleList{Schedules: views}, nil
}

func backupScheduleView(state *fsm.State, health *preflight.ScheduleHealth) client.BackupSchedule {
	schedule := health.Schedule
	t, _ := state.TypeNamed(schedule.TypeID)
	view := client.BackupSchedule{
		Name: schedule.Name, Volumes: health.Volumes, Overdue: health.Overdue, Failed: health.Failed,
		MaxAge:     explain.Span(health.MaxAge.Round(time.Second)),
		OnSiteOnly: health.OnSiteOnly, Unscheduled: health.Unscheduled, Orphaned: health.Orphaned, Undeletable: health.Undeletable,
		OnSiteExample: health.OnSiteExample, UnscheduledExample: health.UnscheduledExample,
		Followed: len(health.Followed),
		VolumeID: schedule.VolumeID, ProjectID: schedule.ProjectID, VolumeType: cmp.Or(t.Name, schedule.TypeID),
		Every: explain.Span(schedule.Every), At: time.Time{}.Add(schedule.Offset).Format(timeOfDay),
		Keep: schedule.Keep, FullEvery: schedule.FullEvery, ExpireOrphaned: &schedule.ExpireOrphaned,
	}

	if len(health.Followed) > 0 {
		view.FollowedExample = health.Followed[0]
	}
	if health.Cause != nil {
		view.Problem = fmt.Sprintf("volume %s: %s", health.Example, explain.Error(health.Cause))
	}
	return view
}

// setBackupSchedule answers PUT /v1/backup-schedules/{name}.
func (h *Handlers) setBackupSchedule(x *web.Exchange) error {
	var asked client.BackupScheduleSettings
	if err := x.Decode(h.schemas, "backup_schedule", &asked); err != nil {
		return err
	}
	every, err := time.ParseDuration(asked.Every)
	if err != nil {
		return web.FieldFault("every", asked.Every, fmt.Sprintf("every %q must be a duration, such as 24h", web.Cut(asked.Every)))
	}
	at, err := time.Parse(timeOfDay, cmp.Or(asked.At, "00:00"))
	if err != nil {
		return web.FieldFault("at", asked.At, fmt.Sprintf("at %q must be a time of day in UTC, such as 02:00", web.Cut(asked.At)))
	}
	if err := x.EnsureFresh(); err != nil {
		return err
	}

	if err := checkScheduledProject(x, asked.ProjectID); err != nil {
		return err
	}

	t, _ := x.State.TypeNamed(asked.VolumeType) // the log refuses an unknown one
	schedule := fsm.BackupSchedule{
		Name: x.Param("name"), VolumeID: asked.VolumeID, ProjectID: asked.ProjectID, TypeID: cmp.Or(t.ID, asked.VolumeType),
		Every: every, Offset: time.Duration(at.Hour()*60+at.Minute()) * time.Minute, Keep: asked.Keep, FullEvery: asked.FullEvery,
	}
	cmd := fsm.SetBackupSchedule{Schedule: schedule, ExpireOrphaned: asked.ExpireOrphaned, RequestedBy: x.Requester()}
	return commitChange(x, schedule.Name, cmd)
}

// checkScheduledProject refuses the name of a project in Keystone, which would select no volume.
func checkScheduledProject(x *web.Exchange, project string) error {
	present, _ := x.State.BackupSchedule(x.Param("name"))
	isKnown := project == present.ProjectID || x.State.Usage(project).Volumes > 0
	if project == "" || isKnown || !x.KnowsServices() || keystoneID.MatchString(project) {
		return nil
	}
	return web.FieldFault("project_id", web.Cut(project), fmt.Sprintf(
		"project %q has no volume, and does not look like an ID: give the ID that `openstack project list` shows", web.Cut(project)))
}

// deleteBackupSchedule answers DELETE /v1/backup-schedules/{name}.
func deleteBackupSchedule(x *web.Exchange) error {
	name := x.Param("name")
	return commitChange(x, name, fsm.DeleteBackupSchedule{Name: name, RequestedBy: x.Requester()})
}

// unfollowVolume answers DELETE /v1/backup-schedules/{name}/followed/{id}.
func unfollowVolume(x *web.Exchange) error {
	cmd := fsm.UnfollowVolume{Schedule: x.Param("name"), VolumeID: x.Param("id"), RequestedBy: x.Requester()}
	return commitChange(x, cmd.Schedule, cmd)
}
