package explain

import (
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// RetentionPeriod returns a period in days if it is a whole number of them.
func RetentionPeriod(period time.Duration) string {
	const day = 24 * time.Hour
	if period%day == 0 {
		return Count(int(period/day), "day")
	}
	return period.String()
}

// DelayedChange says what a change will do once the delay of the retention lock has passed.
func DelayedChange(c fsm.DelayedChange) string {
	switch c.Kind {
	case fsm.ChangeSetRetention:
		return "set the retention policy to " + retentionSettings(c.Policy)
	case fsm.ChangeSetSchedule:
		text := fmt.Sprintf("make schedule %s keep %s, one every %s", c.Subject, Count(c.Schedule.Keep, "backup"), Span(c.Schedule.Every))
		text += selectionOf(c.Schedule)
		if c.Schedule.ExpireOrphaned {
			text += ", and expire those of deleted volumes"
		}
		return text
	case fsm.ChangeDeleteSchedule:
		return "delete schedule " + c.Subject
	case fsm.ChangeSetPoints:
		return pointPolicyChange(c.Subject, c.Points)
	case fsm.ChangeUnfollowVolume:
		volume, schedule, _ := strings.Cut(c.Subject, "/")
		return fmt.Sprintf("end the backups of volume %s by schedule %s", volume, schedule)
	case fsm.ChangePurgeVolume:
		return "purge volume " + c.Subject
	case fsm.ChangePurgeBackup:
		return "purge backup " + c.Subject
	case fsm.ChangeForgetBackup:
		return "forget backup " + c.Subject
	}
	return string(c.Kind) + " " + c.Subject
}

func retentionSettings(p fsm.RetentionPolicy) string {
	limit := "none"
	if p.WithinQuota {
		limit = "quota"
	}
	if p.WithinPool {
		limit = "pool"
	}
	lock := "off"
	if p.Lock > 0 {
		lock = RetentionPeriod(p.Lock)
	}
	return fmt.Sprintf("scope %s, period %s, limit %s, lock %s", p.Scope, RetentionPeriod(p.Period), limit, lock)
}

func zoneChangeWords(z preflight.ZoneChange) Words {
	recovery := "Such volumes stay recoverable for " + RetentionPeriod(z.Retention.PeriodAfterZoneChange())
	if z.Retention.Scope == fsm.RetainNone {
		recovery = "Retention is off, so the data of such volumes is lost"
	}
	message := fmt.Sprintf("the availability zone changes from %s to %s: tell tenants to pause tools such as Terraform, "+
		"which delete and recreate volumes and servers that name %s. %s. "+
		"One zone across both sites avoids this: see docs/sites.md", z.From, z.To, z.From, recovery)
	return Words{Value: z.To, Threshold: z.From, Message: message}
}

// selectionOf returns a clause for each filter of a schedule.
func selectionOf(schedule fsm.BackupSchedule) string {
	text := ""
	if schedule.VolumeID != "" {
		text += ", for volume " + schedule.VolumeID
	}
	if schedule.ProjectID != "" {
		text += ", for project " + schedule.ProjectID
	}
	if schedule.TypeID != "" {
		text += ", for type " + schedule.TypeID
	}
	return text
}
