package fsm

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// BackupSchedule backs up some volumes once in each period, and expires its own old backups.
// Schedules that select the same volume have separate chains.
type BackupSchedule struct {
	Name string `cbor:"1,keyasint"`

	// A volume must match each of these that is set. If none is, every volume matches.
	VolumeID  string `cbor:"2,keyasint,omitempty"`
	ProjectID string `cbor:"3,keyasint,omitempty"`
	TypeID    string `cbor:"4,keyasint,omitempty"`

	Every     time.Duration `cbor:"5,keyasint,omitempty"`
	Offset    time.Duration `cbor:"6,keyasint,omitempty"` // of the periods, from the Unix epoch
	Keep      int           `cbor:"7,keyasint,omitempty"` // restorable backups of each volume
	FullEvery int           `cbor:"8,keyasint,omitempty"` // the length of a chain; with 1, every backup is full
	CreatedAt Time          `cbor:"9,keyasint,omitempty"`

	ExpireOrphaned bool `cbor:"10,keyasint,omitempty" json:",omitempty" since:"6"` // see volume_backup_orphan.go
}

// History returns how far back the kept backups of a volume reach, at most 100 years.
func (sc *BackupSchedule) History() time.Duration {
	const longest = 100 * 365 * 24 * time.Hour
	if sc.Keep > 0 && sc.Every > longest/time.Duration(sc.Keep) {
		return longest
	}
	return time.Duration(sc.Keep) * sc.Every
}

// Shortens reports whether the schedule would delete backups that its old settings keep.
func (sc *BackupSchedule) Shortens(old *BackupSchedule) bool {
	return sc.Keep < old.Keep || sc.History() < old.History() || (sc.ExpireOrphaned && !old.ExpireOrphaned)
}

// omitsBackupsOf reports whether the schedule may not make a backup that its old settings would make.
func (sc *BackupSchedule) omitsBackupsOf(old *BackupSchedule) bool {
	narrows := func(filter, oldFilter string) bool { return filter != "" && filter != oldFilter }
	dropsVolumes := narrows(sc.VolumeID, old.VolumeID) || narrows(sc.ProjectID, old.ProjectID) || narrows(sc.TypeID, old.TypeID)
	return dropsVolumes || sc.Every > old.Every
}

// The bounds of backup schedules.
const (
	maxBackupSchedules  = 1000
	maxScheduledBackups = 1000 // for Keep and FullEvery
	minBackupPeriod     = time.Minute
	maxBackupPeriod     = 366 * 24 * time.Hour
)

type backupScheduleTable struct {
	backupSchedules tree.Map[string, *BackupSchedule]
	followed        tree.Map[string, *followedVolume] // by volume/schedule
}

func (t *backupScheduleTable) copyFrom(s *State) {
	t.backupSchedules = tree.Copy(s.backupSchedules)
	t.followed = tree.Copy(s.followed)
}

func (t *backupScheduleTable) sections(*State) []section {
	return []section{
		sectionOf(55, t.backupSchedules, func(v *BackupSchedule) { t.backupSchedules.Set(v.Name, v) }),
		sectionOf(110, t.followed, t.putFollowed),
	}
}

// BackupSchedule returns the schedule with a name.
func (s *State) BackupSchedule(name string) (BackupSchedule, bool) {
	return deref(s.backupSchedules.Get(name))
}

// BackupSchedules yields the schedules by name.
func (s *State) BackupSchedules() iter.Seq[BackupSchedule] { return tree.Values(s.backupSchedules) }

// ScheduledVolumes yields each pair of a schedule and a volume that it selects. It looks at all volumes once,
// unless each schedule names a single volume. A yielded volume is valid until the next one.
func (s *State) ScheduledVolumes() iter.Seq2[*BackupSchedule, *Volume] {
	return func(yield func(*BackupSchedule, *Volume) bool) {
		for f := range tree.Values(s.followed) {
			schedule, _ := s.BackupSchedule(f.Schedule)
			v, _ := s.Volume(f.VolumeID)
			if s.IsOnlyFollowed(&schedule, &v) && !yield(&schedule, &v) {
				return
			}
		}

		byProject := map[string][]*BackupSchedule{} // those for all projects are under ""
		for schedule := range s.BackupSchedules() {
			if schedule.VolumeID == "" {
				byProject[schedule.ProjectID] = append(byProject[schedule.ProjectID], &schedule)
				continue
			}
			v, _ := s.Volume(schedule.VolumeID)
			if v.canBeScheduled() && schedule.matches(s, &v) && !yield(&schedule, &v) {
				return
			}
		}
		if len(byProject) > 0 {
			s.matchVolumes(byProject, yield)
		}
	}
}

func (s *State) matchVolumes(byProject map[string][]*BackupSchedule, yield func(*BackupSchedule, *Volume) bool) {
	var v Volume // allocated once
	s.volumes.Scan(func(_ string, r *record) bool {
		v = r.unpack()
		v, _ = s.derive(&v)
		for _, project := range slices.Compact([]string{"", v.ProjectID}) {
			for _, schedule := range byProject[project] {
				if v.canBeScheduled() && schedule.matches(s, &v) && !yield(schedule, &v) {
					return false
				}
			}
		}
		return true
	})
}

// IsScheduled reports whether any schedule selects a volume.
func (s *State) IsScheduled(v *Volume) bool {
	for schedule := range s.BackupSchedules() {
		if schedule.selects(s, v) {
			return true
		}
	}
	return false
}

// IsOnlyFollowed reports whether a schedule backs up a volume that does not match its selection.
func (s *State) IsOnlyFollowed(sc *BackupSchedule, v *Volume) bool {
	return s.Follows(sc.Name, v.ID) && v.canBeScheduled() && !sc.matches(s, v)
}

func (v *Volume) canBeScheduled() bool { return v.ID != "" && v.Role == "" && !v.unmade() }

func (sc *BackupSchedule) selects(s *State, v *Volume) bool {
	return v.canBeScheduled() && (sc.matches(s, v) || s.Follows(sc.Name, v.ID))
}

// matches reports whether a volume passes the schedule's filters.
func (sc *BackupSchedule) matches(s *State, v *Volume) bool {
	switch {
	case sc.VolumeID != "" && sc.VolumeID != v.ID, sc.ProjectID != "" && sc.ProjectID != v.ProjectID:
		return false
	case sc.TypeID == "":
		return true
	}
	t, _ := s.TypeNamed(sc.TypeID)
	return t.Name == cmp.Or(v.VolumeType, DefaultTypeName)
}

// periodOf returns the number of the period that contains a time.
func (sc *BackupSchedule) periodOf(at Time) int64 {
	return int64(at.add(-sc.Offset)) / max(sc.Every.Microseconds(), 1)
}

// SetBackupSchedule creates a schedule, or replaces the one with the same name. The retention lock delays
// a change that would delete backups.
type SetBackupSchedule struct {
	Schedule BackupSchedule `cbor:"1,keyasint"` // its ExpireOrphaned is ignored

	// ExpireOrphaned is nil to keep the setting. A new schedule then has it, unless it takes over the
	// backups of an earlier schedule with its name.
	ExpireOrphaned *bool `cbor:"2,keyasint,omitempty" json:",omitempty" since:"6"`

	RequestedBy string `cbor:"3,keyasint,omitempty" json:",omitempty" since:"6"` // for a [DelayedChange]
}

func (c SetBackupSchedule) apply(s *State, m Meta) error {
	schedule := c.Schedule
	if err := cmp.Or(checkName("name", schedule.Name), schedule.checkRanges(), schedule.checkSelection(s)); err != nil {
		return err
	}
	old, exists := s.BackupSchedule(schedule.Name)
	if !exists && s.backupSchedules.Len() >= maxBackupSchedules {
		return refuse(ErrTooLarge, TooManySchedules, maxBackupSchedules)
	}

	takesOverBackups := !exists && s.hasBackupsOfSchedule(schedule.Name)
	switch {
	case c.ExpireOrphaned != nil:
		schedule.ExpireOrphaned = *c.ExpireOrphaned
	case exists:
		schedule.ExpireOrphaned = old.ExpireOrphaned
	default:
		schedule.ExpireOrphaned = s.has(protectsBackups) && !takesOverBackups
	}

	deletesBackups := takesOverBackups || (exists && schedule.Shortens(&old))
	weakensProtection := deletesBackups || (exists && schedule.omitsBackupsOf(&old))
	if s.isRetentionLocked() && weakensProtection { //mutant:locked-schedule-shortened
		s.delayChange(DelayedChange{Kind: ChangeSetSchedule, Subject: schedule.Name, Schedule: schedule, RequestedBy: c.RequestedBy}, m)
		return nil
	}
	s.cancelChange(ChangeSetSchedule, schedule.Name)
	s.putBackupSchedule(schedule, m)
	return nil
}

func (s *State) putBackupSchedule(schedule BackupSchedule, m Meta) {
	old, _ := s.BackupSchedule(schedule.Name)
	schedule.CreatedAt = cmp.Or(old.CreatedAt, m.At)
	s.backupSchedules.Set(schedule.Name, &schedule)
	if schedule.ExpireOrphaned && !old.ExpireOrphaned {
		s.markOrphansOfSchedule(schedule.Name)
	}
}

func (s *State) hasBackupsOfSchedule(name string) (found bool) {
	s.backups.Scan(func(_ string, b *VolumeBackup) bool {
		found = b.Schedule == name
		return !found
	})
	return found
}

func (sc *BackupSchedule) checkRanges() error {
	switch {
	case sc.Every < minBackupPeriod || sc.Every > maxBackupPeriod:
		return refuseField(ErrInvalid, ScheduleValueInvalid, "every", sc.Every.String(), "1m", "8784h")
	case sc.Offset < 0 || sc.Offset >= 24*time.Hour:
		return refuseField(ErrInvalid, ScheduleValueInvalid, "at", sc.Offset.String(), "00:00", "23:59")
	case sc.Keep < 1 || sc.Keep > maxScheduledBackups:
		return refuseField(ErrInvalid, ScheduleValueInvalid, "keep", sc.Keep, 1, maxScheduledBackups)
	case sc.FullEvery < 1 || sc.FullEvery > maxScheduledBackups:
		return refuseField(ErrInvalid, ScheduleValueInvalid, "full_every", sc.FullEvery, 1, maxScheduledBackups)
	}
	return nil
}

func (sc *BackupSchedule) checkSelection(s *State) error {
	if cmp.Or(sc.VolumeID, sc.ProjectID, sc.TypeID) == "" && !s.has(schedulesAll) {
		return refuseField(ErrInvalid, ScheduleSelectsNothing, "name", sc.Name)
	}
	if _, exists := s.usersVolume(sc.VolumeID); sc.VolumeID != "" && !exists {
		return noVolume(sc.VolumeID)
	}
	if sc.TypeID == "" {
		return nil
	}
	_, err := s.typeWithID(sc.TypeID)
	return err
}

// DeleteBackupSchedule removes a schedule. Its backups stay, and no longer expire. The retention lock delays that.
type DeleteBackupSchedule struct {
	Name string `cbor:"1,keyasint"`

	RequestedBy string `cbor:"2,keyasint,omitempty" json:",omitempty" since:"6"` // for a [DelayedChange]
}

func (c DeleteBackupSchedule) apply(s *State, m Meta) error {
	if _, exists := s.BackupSchedule(c.Name); !exists {
		return refuseField(ErrNotFound, ScheduleNotFound, "name", c.Name)
	}
	if s.isRetentionLocked() {
		s.delayChange(DelayedChange{Kind: ChangeDeleteSchedule, Subject: c.Name, RequestedBy: c.RequestedBy}, m)
		return nil
	}
	s.cancelChange(ChangeDeleteSchedule, c.Name)
	s.dropBackupSchedule(c.Name)
	return nil
}
