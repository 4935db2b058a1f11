package fsm_test

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const backupDay = 24 * 3600 * second

func nightly(keep, fullEvery int) fsm.SetBackupSchedule {
	return fsm.SetBackupSchedule{Schedule: fsm.BackupSchedule{
		Name: "nightly", TypeID: fsm.DefaultTypeID, Every: 24 * time.Hour, Keep: keep, FullEvery: fullEvery,
	}}
}

func startNightly(id, volume string) fsm.StartScheduledBackup {
	return fsm.StartScheduledBackup{Schedule: "nightly", VolumeID: volume, BackupID: id, Host: n1}
}

// nextNight makes the next day's backup of the volume v, and expires old ones.
func (l *log) nextNight(id, failure string) {
	l.tb.Helper()
	l.now += backupDay
	l.runScheduledBackup(id, "v", failure)
}

func (l *log) runScheduledBackup(id, volume, failure string) {
	l.tb.Helper()
	l.do(startNightly(id, volume))
	op := l.s.JobsOf(id)[0]
	l.do(progressOf(l.s, op), l.end(op, failure))
	for ids := l.expiredBackups(volume); len(ids) > 0; ids = l.expiredBackups(volume) {
		l.done(fsm.ExpireBackup{ID: ids[0]})
	}
}

func (l *log) expiredBackups(volume string) []string {
	schedule, _ := l.s.BackupSchedule("nightly")
	return l.s.BackupSeries(&schedule, new(l.vol(volume))).Expired(l.now)
}

// chainsOfV lists the backups of the volume v, the oldest first. A plus sign marks an increment.
func (l *log) chainsOfV() string {
	var ids []string
	for _, b := range slices.Backward(l.s.BackupsOf("v")) {
		if b.ParentID != "" {
			b.ID = "+" + b.ID
		}
		ids = append(ids, b.ID)
	}
	return strings.Join(ids, " ")
}

// schedulesBackups applies each command of schedules and keys, for the golden log.
func (l *log) schedulesBackups() {
	for _, svc := range slices.Collect(l.s.Members(dev)) {
		l.do(offersStores(svc.Host))
	}
	l.do(fsm.SetClusterDisabled{Cluster: dev})
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "secret", Name: "secret"}}, withLUKS("secret"))
	l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "scheduled", Size: 1, Host: n1, VolumeType: "secret", KeyID: "k1"}})
	set := nightly(1, 1)
	set.Schedule.TypeID = "secret"
	set.Schedule.Every = time.Minute
	l.do(fsm.SetVolumeKey{ID: "scheduled", KeyID: "k2"}, set, fsm.DeleteBackupSchedule{Name: "nightly"}, set)
	l.runScheduledBackup("night1", "scheduled", "")
	l.now += 60 * second
	l.runScheduledBackup("night2", "scheduled", "")
	l.do(fsm.SetClusterDisabled{Cluster: dev, Disabled: true, Reason: "failed-over"})
}

func (g *generator) scheduledBackups(s *fsm.State) fsm.Command {
	if _, exists := s.BackupSchedule("nightly"); !exists {
		return nightly(1, 2)
	}
	if s.Format() > 5 && g.odds(2) {
		return g.retentionLock(s)
	}
	id := fmt.Sprint("b", g.rng.IntN(9))
	start := startNightly(id, g.volumeOf(s))
	return pick[fsm.Command](g, start, start, fsm.ExpireBackup{ID: id}, fsm.DeleteBackupSchedule{Name: "nightly"})
}

func TestRetentionExpiresWholeChainsAndNoBackupOfAUser(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.done(nightly(2, 3), fsm.DeleteVolumeBackup{ID: "full"})
	l.done(fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: "own", VolumeID: "v", Schedule: "nightly"}})
	for night, want := range []string{"own 0", "own 0 +1", "own 0 +1 +2", "own 0 +1 +2 3", "own 3 +4"} {
		l.nextNight(fmt.Sprint(night), "")
		equal(t, "backups", l.chainsOfV(), want)
	}
	for _, cmd := range []fsm.Command{startNightly("twice", "v"), fsm.ExpireBackup{ID: "own"}, fsm.ExpireBackup{ID: "4"}} {
		l.refused(cmd, fsm.ErrStale)
	}
	l.done(increment("manual", ""))
	equal(t, "the parent of a user's increment", l.volumeBackup("manual").ParentID, "own")
	equal(t, "backups that count for the quota", l.s.BackupUsage("").Backups, 2)
}

func TestRetentionCountsNoFailedBackup(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.do(nightly(2, 1))
	l.nextNight("first", "")
	l.nextNight("failed", "the store is full")
	l.now += backupDay
	l.done(startNightly("second", "v"))
	equal(t, "expired", fmt.Sprint(l.expiredBackups("v")), "[failed]")
}

func TestRetentionKeepsTheLastRestorableBackup(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.do(nightly(1, 1))
	l.nextNight("good", "")
	for night := range 5 {
		l.nextNight(fmt.Sprint("failed", night), "the store is full")
	}
	equal(t, "after failures", l.chainsOfV(), "full good failed4")

	l.now += backupDay
	l.done(startNightly("bad", "v"), fsm.ReportBackup{Host: n1, ID: "bad", Error: "wrong checksum"})
	l.refused(fsm.ExpireBackup{ID: "good"}, fsm.ErrStale)

	l.do(fsm.ReportBackup{Host: n1, ID: "bad"})
	equal(t, "expired after a repair", slices.Contains(l.expiredBackups("v"), "good"), true)
	l.now += 2 * backupDay
	equal(t, "expired without a recent backup", slices.Contains(l.expiredBackups("v"), "good"), false)
}

func TestAScheduleRetriesAndOutlastsAFailoverAndAStateRestore(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.now += backupDay - l.now%backupDay
	l.do(nightly(1, 7))
	shortRetention := backup(t, l.s)
	l.do(nightly(5, 7))
	l.nextNight("failed", "the store is full")
	l.refused(startNightly("early", "v"), fsm.ErrStale)
	l.now += 3600 * second
	l.runScheduledBackup("retried", "v", "")
	l.do(l.upload(shortRetention))
	l.nextNight("restored", "")
	l.failsOver("f", "site-b")
	l.nextNight("moved", "")
	equal(t, "backups", l.chainsOfV(), "full retried +restored moved")
}

// importNightly imports a scheduled backup from a catalog.
func (l *log) importNightly(id, volume string, dataAt fsm.Time) {
	l.tb.Helper()
	l.done(fsm.ImportVolumeBackup{FromCatalog: true, Others: true, Backup: fsm.VolumeBackup{
		ID: id, VolumeID: volume, Size: 1, Store: "near", Service: posix, DataAt: dataAt, Schedule: "nightly",
	}})
}

func TestAnImportedBackupExpiresByTheAgeOfItsData(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.do(nightly(1, 1))
	l.nextNight("own", "")
	l.importNightly("newer", "v", l.now+second)
	l.importNightly("older", "v", l.now-3600*second)
	equal(t, "expired", fmt.Sprint(l.expiredBackups("v")), "[older]")
	l.nextNight("next", "")
	equal(t, "backups", l.chainsOfV(), "full next")
}

func TestTheBackupsOfALostVolumeExpireWithThoseOfItsSuccessor(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	foreign := fsm.StoreMarker{Deployment: "lost", Origin: l.s.Origin() + 1}
	l.do(nightly(2, 1), fsm.ReportBackupStore{Host: n1, Store: "near", Marker: foreign})
	for _, id := range []string{"older", "restored", "skipped"} {
		l.now += backupDay
		l.importNightly(id, "lost", l.now)
	}
	successor := fsm.Volume{ID: "new", Size: 1, Cluster: dev, RescuedFrom: fsm.CatalogSource("restored")}
	l.done(fsm.RescueVolume{Volume: successor, BackupID: "restored"})
	for len(l.s.JobsOf("restored")) > 0 {
		l.do(l.end(l.s.JobsOf("restored")[0], ""))
	}
	for _, id := range []string{"first", "second"} {
		l.now += backupDay
		l.runScheduledBackup(id, "new", "")
	}
	equal(t, "backups in a foreign store", len(l.s.BackupsOf("lost")), 3)

	l.do(fsm.AdoptBackupStore{Store: "near"}, nightly(3, 1))
	equal(t, "expired with too few new backups", len(l.expiredBackups("new")), 0)
	l.now += backupDay
	l.runScheduledBackup("third", "new", "")
	equal(t, "backups after the adoption", len(l.s.BackupsOf("lost")), 1)
	equal(t, "the backup with newer data", l.volumeBackup("skipped").Status, fsm.StatusAvailable)
}

func TestARefusalNamesTheScheduledBackupThatHoldsAVolume(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.do(nightly(1, 1), startNightly("running", "v"))
	for _, cmd := range []fsm.Command{
		fsm.DeleteVolume{ID: "v"}, fsm.ExtendVolume{ID: "v", Size: 2}, fsm.RestoreVolume{ID: "v", BackupID: "full"},
	} {
		l.conflict(cmd, fsm.ScheduledBackupRunning)
	}
}

func TestAnInvalidScheduleIsRefused(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	for field, spoil := range map[string]func(*fsm.BackupSchedule){
		"name":       func(s *fsm.BackupSchedule) { s.Name = "" },
		"every":      func(s *fsm.BackupSchedule) { s.Every = 0 },
		"at":         func(s *fsm.BackupSchedule) { s.Offset = -1 },
		"keep":       func(s *fsm.BackupSchedule) { s.Keep = 0 },
		"full_every": func(s *fsm.BackupSchedule) { s.FullEvery = 1001 },
	} {
		set := nightly(1, 1)
		spoil(&set.Schedule)
		equal(t, "field", l.refusal(set, fsm.ErrInvalid).Field, field)
	}
}

// simulateBackupYear makes daily backups, of which 2 % fail. Each day, a pipeline also creates a volume and
// deletes it after its first backup. It returns the most backups that the lasting volumes had after any night,
// and the most bytes of the state.
func simulateBackupYear(tb testing.TB, volumes int) (mostBackups int, mostBytes int64) {
	tb.Helper()
	const keep, fullEvery = 14, 7
	l := founded(tb)
	l.do(offersStores(n1), nightly(keep, fullEvery))
	for i := range volumes {
		l.volume(fmt.Sprint("v", i), true)
	}
	var firstQuarter int64
	for night := range 365 {
		l.wait(24 * time.Hour)
		l.runPipeline(fmt.Sprintf("scratch-%03d", night))
		total := 0
		for i := range volumes {
			volume := fmt.Sprint("v", i)
			failure := ""
			if (night+7*i)%50 == 0 {
				failure = "the store is unavailable"
			}
			l.runScheduledBackup(fmt.Sprintf("%s-%03d", volume, night), volume, failure)

			// The oldest kept backup has up to fullEvery-1 ancestors, and the last attempt may have failed.
			count := len(l.s.BackupsOf(volume))
			if count > keep+fullEvery || count < min(night, keep) {
				tb.Fatalf("after night %d, %s has %d backups", night, volume, count)
			}
			total += count
		}

		// A scratch volume is retained for a day, and its backup for keep days more.
		orphans := len(slices.Collect(l.s.VolumeBackups(0))) - total
		if retained := len(slices.Collect(l.s.RetainedVolumes())); retained != 1 || orphans != min(night+1, keep+1) {
			tb.Fatalf("after night %d, %d scratch volumes are retained, and %d of their backups", night, retained, orphans)
		}
		size, err := l.s.WriteTo(io.Discard)
		if err != nil {
			tb.Fatal(err)
		}
		mostBackups = max(mostBackups, total)
		mostBytes = max(mostBytes, size)
		if night == 90 {
			firstQuarter = mostBytes
		}
	}
	if mostBytes > firstQuarter*105/100 {
		tb.Errorf("the state has grown from %d bytes in the first quarter to %d", firstQuarter, mostBytes)
	}
	return mostBackups, mostBytes
}

// runPipeline does what the leader owes, and then lets a volume live until its first backup, which its user deletes.
func (l *log) runPipeline(volume string) {
	l.tb.Helper()
	l.done(l.purgesAfter(0)...)
	l.expireOrphans()
	l.createInP(volume, 1)
	l.runScheduledBackup("of-"+volume, volume, "")
	l.do(deleteAsUser("of-"+volume), fsm.DeleteVolume{ID: volume})
}

func TestAYearOfBackupsLeavesOnlyWhatRetentionNeeds(t *testing.T) {
	t.Parallel()
	simulateBackupYear(t, 5)
}

func BenchmarkBackupYear(b *testing.B) {
	for b.Loop() {
		backups, size := simulateBackupYear(b, 1000)
		b.ReportMetric(float64(backups), "backups")
		b.ReportMetric(float64(size), "state-bytes")
	}
}

func TestScheduledChainsLieInTheAccountOfTheService(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.done(nightly(9, 9), fsm.DeleteVolumeBackup{ID: "full"})
	l.nextNight("0", "")

	offer := offersStores(n1)
	for i := range offer.Abilities.Stores {
		offer.Abilities.Stores[i].ServiceAccount = "service"
	}
	l.do(offer)
	l.nextNight("1", "")
	l.nextNight("2", "")
	l.done(backUp("own", "v"))

	equal(t, "chains", l.chainsOfV(), "0 1 +2 own")
	for id, account := range map[string]string{"0": "", "1": "service", "2": "service", "own": ""} {
		b := l.volumeBackup(id)
		equal(t, "account of "+id, b.Account, account)
		equal(t, "import of "+id, b.WasImported(), false)
	}
}
