package fsm

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

const (
	// retryBackupAfter is the pause after a scheduled backup has failed.
	retryBackupAfter = 30 * time.Minute
	// maxAttemptsPerPeriod bounds the failed backups that pile up while a store cannot even delete them.
	maxAttemptsPerPeriod = 3
)

// BackupSeries is the backups that one schedule has made of one volume for its present owner. It decides when
// the next one is due and which have expired. The leader proposes by these rules, and Apply checks them again.
type BackupSeries struct {
	state    *State
	schedule *BackupSchedule
	volume   *Volume
	location Location // of the volume
	stores   []BackupStore
	backups  []*VolumeBackup // the newest first, by log order, which no wrong clock can change; shared with the index
	flawless bool            // see [volumeBackups]

	// imported are the schedule's backups from a store's catalog. Another deployment may delete them. So they
	// expire, but never count as kept or become a parent.
	imported []*VolumeBackup
}

// BackupSeries returns the series of a schedule and a volume. It is valid until the state or the volume changes.
func (s *State) BackupSeries(schedule *BackupSchedule, v *Volume) BackupSeries {
	return s.backupSeriesIn(s.BackupStores(), schedule, v, s.VolumeLocation(v))
}

// ScheduledSeries yields the series of each pair of [State.ScheduledVolumes]. Each is valid until the next one.
func (s *State) ScheduledSeries() iter.Seq[BackupSeries] {
	return func(yield func(BackupSeries) bool) {
		stores := s.BackupStores()
		locations := map[[2]string]Location{} // by cluster and site
		for schedule, v := range s.ScheduledVolumes() {
			storage := [2]string{v.ClusterName(), v.Site}
			if _, isKnown := locations[storage]; !isKnown {
				locations[storage] = s.VolumeLocation(v)
			}
			if !yield(s.backupSeriesIn(stores, schedule, v, locations[storage])) {
				return
			}
		}
	}
}

func (s *State) backupSeriesIn(stores []BackupStore, schedule *BackupSchedule, v *Volume, at Location) BackupSeries {
	own, _ := s.backupsOf.Get(v.ID)
	series := BackupSeries{state: s, schedule: schedule, volume: v, location: at, stores: stores, flawless: own.flawless}
	add := func(alike []*VolumeBackup) {
		switch b := alike[0]; {
		case b.SuccessorID != "" && b.SuccessorID != v.ID:
		case b.Schedule != schedule.Name || b.ProjectID != v.ProjectID: //mutant:retention-deletes-another-series
		case b.Imported:
			series.imported = append(series.imported, alike...)
		default:
			series.backups = alike
		}
	}
	for _, alike := range own.scheduled {
		add(alike)
	}
	for _, b := range s.backupsInheritedBy(v.ID) { // each is imported
		add([]*VolumeBackup{b})
	}
	return series
}

// scheduledBackupsOf returns the backups of all schedules and projects that expire with those of a volume.
func (s *State) scheduledBackupsOf(volume string) []*VolumeBackup {
	own, _ := s.backupsOf.Get(volume)
	all := slices.Concat(own.all, s.backupsInheritedBy(volume))
	return slices.DeleteFunc(all, func(b *VolumeBackup) bool { return b.Schedule == "" || b.retentionVolumeID() != volume })
}

func (s *State) backupsInheritedBy(volume string) (all []*VolumeBackup) {
	if s.inheritedBy.Len() == 0 {
		return nil
	}
	tree.EachChild(s.inheritedBy, volume, func(_, id string) bool {
		b, _ := s.backups.Get(id)
		all = append(all, b)
		return true
	})
	return all
}

// Schedule returns the schedule of the series.
func (r BackupSeries) Schedule() *BackupSchedule { return r.schedule }

// Volume returns the volume of the series.
func (r BackupSeries) Volume() *Volume { return r.volume }

// Backups returns the backups that the schedule has made, the newest first. The caller must not change them.
func (r BackupSeries) Backups() []*VolumeBackup { return r.backups }

// LastFault returns [State.BackupFault] of the last attempt, or nil without one.
func (r BackupSeries) LastFault() *Refusal {
	if len(r.backups) == 0 || r.isFlawless(r.backups[0]) {
		return nil
	}
	return r.state.BackupFault(r.backups[0].ID)
}

func (r BackupSeries) isFlawless(b *VolumeBackup) bool { return r.flawless && b.SuccessorID == "" }

// isRestorable is [State.Restorable] for a backup of the series.
func (r BackupSeries) isRestorable(b *VolumeBackup) bool {
	if r.isFlawless(b) {
		return b.Usable()
	}
	return r.state.Restorable(b)
}

// LastAttempt returns the newest backup in any status, or the zero value.
func (r BackupSeries) LastAttempt() VolumeBackup {
	if len(r.backups) == 0 {
		return VolumeBackup{}
	}
	return *r.backups[0]
}

// LastRestorable returns the newest restorable backup, or the zero value.
func (r BackupSeries) LastRestorable() VolumeBackup { return r.newest(r.isRestorable) }

// LastOffSite returns the newest restorable backup that would outlive the volume's site, or the zero value.
func (r BackupSeries) LastOffSite() VolumeBackup {
	return r.newest(func(b *VolumeBackup) bool { return r.isOffSite(b) && r.isRestorable(b) })
}

func (r BackupSeries) newest(matches func(*VolumeBackup) bool) VolumeBackup {
	i := slices.IndexFunc(r.backups, matches)
	if i < 0 {
		return VolumeBackup{}
	}
	return *r.backups[i]
}

func (r BackupSeries) isOffSite(b *VolumeBackup) bool { return b.Outlives(r.location, r.stores) }

// IsDue reports whether the present period still needs a backup. Missed periods are not made up for. An
// on-site backup is enough only while the next one would be on-site too.
func (r BackupSeries) IsDue(now Time) bool {
	if !r.state.has(protectsBackups) {
		return r.isDueInFormat5(now)
	}
	attempts := 0
	for _, b := range r.backups {
		if b.Status == StatusCreating {
			return false
		}
		if r.schedule.periodOf(b.CreatedAt) != r.schedule.periodOf(now) {
			break // an earlier backup is not of this period, whatever its timestamp says
		}
		isEnough := r.isRestorable(b) && (r.isOffSite(b) || !r.isNextOffSite())
		hasJustFailed := !b.Whole && now.Sub(b.CreatedAt) < retryBackupAfter
		if isEnough || hasJustFailed {
			return false
		}
		attempts++
	}
	return attempts < maxAttemptsPerPeriod
}

// isNextOffSite reports whether a new backup would go to an available store at another site.
func (r BackupSeries) isNextOffSite() bool {
	host := r.state.ownerFor(r.volume, "")
	store, err := r.state.storeFor(r.volume, "", host)
	_, isDown := r.state.StoreOutage(store.Name, host)
	return err == nil && !isDown && !r.location.MayBe(store.Site)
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
// for no quota. It shares the volume's key, because only a user could copy that within the project. See
// volume_key_spare.go for what protects that key.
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
