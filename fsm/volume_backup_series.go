package fsm

import (
	"cmp"
	"slices"
	"time"
)

const (
	// retryBackupAfter is the pause after a scheduled backup has failed.
	retryBackupAfter = 30 * time.Minute
	// maxFailedPerPeriod bounds the failed backups that pile up while a store cannot even delete them.
	maxFailedPerPeriod = 3
	// retryExpiryAfter is the pause after a store has failed to delete an expired backup.
	retryExpiryAfter = 6 * time.Hour
)

// BackupSeries is the backups that one schedule has made of one volume for its present owner. It decides when
// the next one is due and which have expired. The leader proposes by these rules, and Apply checks them again.
type BackupSeries struct {
	state    *State
	schedule *BackupSchedule
	backups  []*VolumeBackup // the newest first, by log order, which no wrong clock can change

	// imported are the schedule's backups from a store's catalog. The log order says nothing about their age,
	// and another deployment may delete them. So they expire, but never count as kept or become a parent.
	imported []*VolumeBackup
}

// BackupSeries returns the series of a schedule and a volume. It is valid until the state changes.
func (s *State) BackupSeries(schedule *BackupSchedule, v *Volume) BackupSeries {
	series := BackupSeries{state: s, schedule: schedule}
	collect := func(_, id string) bool {
		b, _ := s.backups.Get(id)
		if b.Schedule == schedule.Name && b.ProjectID == v.ProjectID { //mutant:retention-deletes-a-users-backup
			if !b.Imported {
				series.backups = append(series.backups, b)
			} else if b.retentionVolumeID() == v.ID {
				series.imported = append(series.imported, b)
			}
		}
		return true
	}
	eachChild(s.backupsOf, v.ID, collect)
	eachChild(s.inheritedBy, v.ID, collect)
	slices.SortFunc(series.backups, func(a, b *VolumeBackup) int { return cmp.Compare(b.Index, a.Index) })
	return series
}

// LastAttempt returns the newest backup in any status, or the zero value.
func (r BackupSeries) LastAttempt() VolumeBackup {
	if len(r.backups) == 0 {
		return VolumeBackup{}
	}
	return *r.backups[0]
}

// LastRestorable returns the newest restorable backup, or the zero value.
func (r BackupSeries) LastRestorable() VolumeBackup {
	i := slices.IndexFunc(r.backups, r.state.Restorable)
	if i < 0 {
		return VolumeBackup{}
	}
	return *r.backups[i]
}

// IsDue reports whether the present period still needs a backup. Missed periods are not made up for.
func (r BackupSeries) IsDue(now Time) bool {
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
	return failed < maxFailedPerPeriod
}

// Expired returns the backups that can be deleted now. A backup that a kept one builds on is not among them,
// so a chain expires as a whole, from its newest link to its full backup.
func (r BackupSeries) Expired(now Time) (ids []string) {
	// Making a backup checks its chain. Without a recent one, the kept backups may have been lost unnoticed.
	last := r.LastRestorable()
	recentlyChecked := now.Sub(last.UpdatedAt) <= max(r.schedule.Every, time.Hour)

	newerRestorable := 0
	var oldestKept Time
	for i, b := range r.backups {
		beyondRetention := newerRestorable >= r.schedule.Keep && recentlyChecked //mutant:retention-deletes-the-last-backup
		supersededFailure := i > 0 && !b.Whole                                   // the last attempt stays, to show its error
		if (beyondRetention || supersededFailure) && r.isDeletable(b, now) {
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
		if b.DataAt < oldestKept && r.state.refuseForeignDeletion(b) == nil && r.isDeletable(b, now) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

func (r BackupSeries) isDeletable(b *VolumeBackup, now Time) bool {
	backsOff := b.hasProblem(DeletionFailed) && now.Sub(b.UpdatedAt) < retryExpiryAfter
	if backsOff || r.state.Increments(b.ID) > 0 || len(r.state.JobsOf(b.ID)) > 0 {
		return false
	}
	_, err := r.state.storeOperation(OpDeleteBackup, b)
	return err == nil
}

// nextParent returns the backup on which the next one builds, or "" if that must be a full one.
func (r BackupSeries) nextParent(next *VolumeBackup) string {
	i := slices.IndexFunc(r.backups, (*VolumeBackup).Usable)
	if i < 0 {
		return ""
	}
	parent := r.backups[i]
	if len(r.state.BackupChain(parent.ID)) >= r.schedule.FullEvery || !r.state.canExtendChain(parent, next) {
		return ""
	}
	return parent.ID
}

// seriesOf returns a volume and its series. It fails if the schedule no longer selects the volume.
func (s *State) seriesOf(name, volume string) (Volume, BackupSeries, error) {
	schedule, exists := s.backupSchedules.Get(name)
	v, _ := s.Volume(volume)
	if !exists || !schedule.selects(s, &v) {
		return v, BackupSeries{}, overtaken()
	}
	return v, s.BackupSeries(schedule, &v), nil
}

// StartScheduledBackup starts a backup that is due. The backup belongs to the volume's project, but counts
// for no quota. It shares the volume's key, because only a user could copy that.
type StartScheduledBackup struct {
	Schedule string `cbor:"1,keyasint"`
	VolumeID string `cbor:"2,keyasint"`
	BackupID string `cbor:"3,keyasint"`
	Host     string `cbor:"4,keyasint,omitempty"` // the member that should do it
}

func (c StartScheduledBackup) apply(s *State, m Meta) error {
	v, series, err := s.seriesOf(c.Schedule, c.VolumeID)
	if err != nil {
		return err
	}
	if !series.IsDue(m.At) {
		return overtaken()
	}
	b, op, err := c.prepare(s, &v, m)
	if err != nil {
		return err
	}
	if err := s.admitBackup(b); err != nil {
		return err
	}
	b.ParentID = series.nextParent(b)
	s.addBackup(b)
	s.owe(op, m)
	return nil
}

// prepare returns the record of a full backup and its operation. It changes nothing.
func (c StartScheduledBackup) prepare(s *State, v *Volume, m Meta) (*VolumeBackup, *Operation, error) {
	request := CreateVolumeBackup{Force: true, Backup: VolumeBackup{
		ID: c.BackupID, VolumeID: v.ID, ProjectID: v.ProjectID, UserID: v.UserID, Name: c.Schedule, KeyID: v.KeyID,
	}}
	b := request.Backup.newRecord(s, m)
	b.Schedule = c.Schedule
	if t, _ := s.TypeNamed(v.VolumeType); t.Encrypted() {
		b.TypeID = t.ID
	}

	// The owner does not expect the backup, so read a frozen copy, which leaves the volume attachable.
	op := &Operation{Kind: OpBackUpCopy, Host: s.ownerFor(v, c.Host), Job: Job{BackupID: b.ID}}
	return b, op, cmp.Or(request.setSource(s, b, v), request.setStoreAndParent(s, b, v), s.admitOperation(v, op))
}

// CheckScheduledBackup returns why no scheduled backup of a volume can start now.
func (s *State) CheckScheduledBackup(v *Volume) error {
	_, _, err := StartScheduledBackup{}.prepare(s, v, Meta{})
	return err
}

// ExpireBackup deletes a scheduled backup, if it is among [BackupSeries.Expired].
type ExpireBackup struct {
	ID string `cbor:"1,keyasint"`
}

func (c ExpireBackup) apply(s *State, m Meta) error {
	b, _ := s.VolumeBackup(c.ID)
	_, series, err := s.seriesOf(b.Schedule, b.retentionVolumeID())
	if err != nil {
		return err
	}
	if !slices.Contains(series.Expired(m.At), c.ID) {
		return overtaken()
	}
	return DeleteVolumeBackup{ID: c.ID}.apply(s, m)
}
