package fsm_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// withNights returns a log whose volume v has only the given nightly backups. They go off-site to the store
// "far", and to "near" during its outages.
func withNights(t *testing.T, schedule fsm.SetBackupSchedule, ids ...string) *log {
	t.Helper()
	l := settled(t)
	l.volume("v", true)
	l.do(schedule, fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Blocks: true, Stores: []fsm.BackupStore{
		{Name: "far", Service: posix, Site: "site-b", For: []string{"default"}},
		{Name: "near", Service: posix, Site: "default", For: []string{"site-b"}},
	}}})
	for _, id := range ids {
		l.nextNight(id, "")
	}
	return l
}

func (l *log) seriesOfV() fsm.BackupSeries {
	schedule, _ := l.s.BackupSchedule("nightly")
	return l.s.BackupSeries(&schedule, new(l.vol("v")))
}

func (l *log) transferV(project string) {
	l.tb.Helper()
	offer := fsm.Transfer{ID: "t", VolumeID: "v", ProjectID: l.vol("v").ProjectID}
	l.done(fsm.CreateTransfer{Transfer: offer}, fsm.AcceptTransfer{ID: "t", ProjectID: project})
}

func deleteAsUser(id string) fsm.DeleteVolumeBackup {
	return fsm.DeleteVolumeBackup{ID: id, Retain: true}
}

func TestG17_AUserCannotDestroyAScheduledBackup(t *testing.T) {
	t.Parallel()
	l := withNights(t, nightly(2, 2), "monday", "tuesday")
	l.do(fsm.SetNotifying{On: true})
	l.conflict(deleteAsUser("monday"), fsm.VolumeBackupHasIncrements)
	l.done(deleteAsUser("tuesday"), deleteAsUser("monday"))
	l.refused(deleteAsUser("monday"), fsm.ErrNotFound)
	equal(t, "visible backups", len(slices.Collect(restored(t, l.s).VisibleBackups(0))), 0)
	equal(t, "backups", l.chainsOfV(), "monday +tuesday")
	equal(t, "the last restorable", l.seriesOfV().LastRestorable().ID, "tuesday")
	equal(t, "another is due", l.seriesOfV().IsDue(l.now), false)
	equal(t, "notices", len(l.sent()) > 0, true)

	l.do(fsm.UndeleteBackup{ID: "monday"})
	equal(t, "visible increments", restored(t, l.s).VisibleIncrements("monday"), 0)
	l.done(fsm.DeleteVolumeBackup{ID: "monday"})
	equal(t, "after an operator has deleted the parent of a retained backup", l.chainsOfV(), "monday +tuesday")

	l.nextNight("wednesday", "")
	l.nextNight("thursday", "")
	equal(t, "after the expiry", l.chainsOfV(), "wednesday +thursday")
	l.done(deleteAsUser("thursday"), fsm.PurgeBackup{ID: "thursday"})
	l.refused(fsm.PurgeBackup{ID: "wednesday"}, fsm.ErrNotFound)
	equal(t, "after a purge", l.chainsOfV(), "wednesday")
}

func TestAUserStillDeletesItsOwnBackup(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.done(deleteAsUser("full"))
	equal(t, "backups", l.chainsOfV(), "")
}

func TestG17_AnOnSiteBackupDisplacesNoOffSiteOne(t *testing.T) {
	t.Parallel()
	l := withNights(t, nightly(1, 1), "off-site")
	l.do(outageOf("far", n1))
	l.nextNight("on-site1", "")
	l.nextNight("on-site2", "")
	equal(t, "due during the outage", l.seriesOfV().IsDue(l.now), false)

	l.do(fsm.ReportBackupStore{Host: n1, Store: "far"})
	equal(t, "backups after the outage", l.chainsOfV(), "off-site on-site2")
	equal(t, "checks", len(l.seriesOfV().AwaitedChecks(l.now)), 0)
	l.refused(fsm.ExpireBackup{ID: "off-site"}, fsm.ErrStale)

	l.runScheduledBackup("caught-up", "v", "")
	equal(t, "backups once the store has a new one", l.chainsOfV(), "caught-up")
}

func TestG17_AWrongClockChangesNeitherTheOrderNorTheOwnerOfBackups(t *testing.T) {
	t.Parallel()
	l := withNights(t, nightly(9, 1), "monday")
	l.now += 30 * backupDay
	l.nextNight("future", "")
	l.done(fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: "operators", VolumeID: "v", ProjectID: "operator"}})
	l.now -= 31 * backupDay
	l.runScheduledBackup("corrected", "v", "")
	equal(t, "backups", l.chainsOfV(), "monday future operators corrected")

	l.transferV("shop")
	l.done(fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: "shops", VolumeID: "v", ProjectID: "operator"}})
	l.now -= backupDay
	l.transferV("farm")
	l.now -= backupDay
	l.done(fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: "farms", VolumeID: "v", ProjectID: "operator"}})
	for _, b := range l.s.BackupsOf("v") {
		equal(t, b.ID+" is for the last owner", l.s.HoldsOwnersData(&b, new(l.vol("v"))), b.ID == "farms")
	}
}

func TestABackupOfAnOldSnapshotIsNotTheNewest(t *testing.T) {
	t.Parallel()
	for _, format := range []uint8{5, fsm.Format} {
		l := deploymentIn(t, format)
		l.do(offersStores(n1))
		l.volume("v", true)
		l.now += backupDay
		l.snapshot("s", "v")
		l.now -= backupDay
		l.done(backUp("of-the-volume", "v"))
		l.done(fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: "of-the-snapshot", VolumeID: "v", SnapshotID: "s"}})
		equal(t, fmt.Sprint("backups in format ", format), l.chainsOfV(), "of-the-snapshot of-the-volume")
	}
}

func TestABackupFromALostLogIsOlderThanThoseAfterTheRecovery(t *testing.T) {
	t.Parallel()
	l := withNights(t, nightly(9, 1), "before")
	lost := fsm.LogPosition{Index: l.index + 1000}
	l.index++
	l.s, _ = fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.index, At: l.now}, fsm.Directory{})
	l.do(fsm.ConfirmVolumes{All: true})
	l.nextNight("after", "")
	l.done(fsm.ImportVolumeBackup{FromCatalog: true, Others: true, Backup: fsm.VolumeBackup{
		ID: "lost", VolumeID: "v", Size: 1, Store: "far", Service: posix, DataAt: l.now + backupDay, Position: lost,
	}})
	equal(t, "backups", l.chainsOfV(), "before lost after")
}

func TestABackupWithoutARecordedOwnerFollowsNoTransfer(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 5)
	l.do(offersStores(n1))
	l.volume("v", true)
	l.now += backupDay
	l.done(backUp("operators", "v"))
	l.now -= backupDay
	isForOwner := func() bool { return l.s.HoldsOwnersData(new(l.volumeBackup("operators")), new(l.vol("v"))) }
	equal(t, "before the transfer", isForOwner(), true)
	l.transferV("farm")
	equal(t, "after the transfer", isForOwner(), false)
}

func TestAReplacedStoreIsInDoubtUntilItsBackupsAreChecked(t *testing.T) {
	t.Parallel()
	l := withNights(t, nightly(7, 7), "monday", "tuesday")
	l.do(fsm.ResetBackupStore{Store: "near"})
	equal(t, "after the reset of another store", l.seriesOfV().LastRestorable().ID, "tuesday")

	l.do(fsm.ResetBackupStore{Store: "far"})
	equal(t, "the last restorable", l.seriesOfV().LastRestorable().ID, "")
	equal(t, "a new one is due", l.seriesOfV().IsDue(l.now), true)
	equal(t, "unchecked", fmt.Sprint(l.s.UncheckedBackups()), "[monday]")
	l.do(fsm.ReportBackup{Host: n1, ID: "monday", Quick: true})
	equal(t, "unchecked after the parent", fmt.Sprint(l.s.UncheckedBackups()), "[tuesday]")
	l.do(fsm.ReportBackup{Host: n1, ID: "tuesday", Quick: true, Error: "missing"})
	equal(t, "unchecked in the end", len(l.s.UncheckedBackups()), 0)
	equal(t, "the last restorable in the end", l.seriesOfV().LastRestorable().ID, "monday")
}

func TestABackupWhoseDeletionWasRefusedCanBeUsedAgain(t *testing.T) {
	t.Parallel()
	l := withNights(t, nightly(7, 7), "monday")
	l.do(fsm.DeleteVolumeBackup{ID: "monday"})
	l.failOp()
	l.do(fsm.ResetVolumeBackup{ID: "monday", Status: fsm.StatusError}, fsm.ResetVolumeBackup{ID: "monday", Status: fsm.StatusAvailable})
	equal(t, "before the check", l.seriesOfV().LastRestorable().ID, "")
	l.do(fsm.ReportBackup{Host: n1, ID: l.s.UncheckedBackups()[0], Quick: true})
	equal(t, "after the check", l.seriesOfV().LastRestorable().ID, "monday")
}

func TestAFullStoreIsFreedOnceTheKeptBackupIsChecked(t *testing.T) {
	t.Parallel()
	l := withNights(t, nightly(3, 1), "1", "2", "3")
	l.nextNight("failed", "the store is full")
	l.now += backupDay
	l.do(nightly(1, 1), fsm.EditVolumeBackup{ID: "3", Edit: fsm.Edit{Name: new("a new name proves nothing")}})
	equal(t, "expired without a check", len(l.expiredBackups("v")), 0)
	equal(t, "checks", fmt.Sprint(l.seriesOfV().AwaitedChecks(l.now)), "[3]")

	l.do(fsm.ReportBackup{Host: n1, ID: "3", Quick: true, Error: "missing"})
	equal(t, "checks after a fault", fmt.Sprint(l.seriesOfV().AwaitedChecks(l.now)), "[2]")
	l.do(fsm.ReportBackup{Host: n1, ID: "2", Quick: true})
	equal(t, "expired", fmt.Sprint(l.expiredBackups("v")), "[1]")
}

func TestTheVolumeOfAShelvedInstanceIsBackedUp(t *testing.T) {
	t.Parallel()
	l := withNights(t, nightly(1, 1))
	l.do(serverAt("a", "v", fsm.AttachReserved))
	l.conflict(backUp("users", "v"), fsm.VolumeStatusInvalid)
	l.nextNight("shelved", "")
	equal(t, "the status", l.vol("v").Status, fsm.StatusReserved)
	equal(t, "backups", l.chainsOfV(), "shelved")
}

func (l *log) expireOrphans() {
	l.tb.Helper()
	for ids := l.s.ExpiredOrphans(l.now); len(ids) > 0; ids = l.s.ExpiredOrphans(l.now) {
		l.done(fsm.ExpireBackup{ID: ids[0]})
	}
}

func TestOrphanedBackupsExpireAfterTheHistoryOfTheirSchedule(t *testing.T) {
	t.Parallel()
	for name, orphan := range map[string]func(*log){
		"deleted":     func(l *log) { l.done(fsm.DeleteVolume{ID: "v"}) },
		"transferred": func(l *log) { l.transferV("farm") },
		"purged": func(l *log) {
			l.do(retainAll(), fsm.DeleteVolume{ID: "v"})
			l.wait(3 * 24 * time.Hour)
			l.done(fsm.PurgeVolume{ID: "v"})
		},
	} {
		l := withNights(t, nightly(2, 2), "monday", "tuesday")
		l.wait(time.Hour)
		orphan(l)
		l.now += 400 * backupDay // only the date
		l.wait(47 * time.Hour)
		l.expireOrphans()
		equal(t, name+": before the expiry", l.chainsOfV(), "monday +tuesday")
		l.wait(time.Hour)
		l.expireOrphans()
		equal(t, name+": after the expiry", l.chainsOfV(), "")
	}
}

func TestG17_BackupsStayIfNoUserHasGivenUpTheirVolume(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(l *log){
		"unmanaged": func(l *log) { l.done(fsm.UnmanageVolume{ID: "v"}) },
		"transferred, twice": func(l *log) {
			l.transferV("farm")
			l.transferV("")
			l.done(fsm.UnmanageVolume{ID: "v"})
		},
		"forgotten with its site": func(l *log) {
			l.failsOver("f", "site-b", fsm.VolumeResult{VolumeID: "v", Failed: true})
			l.do(fsm.ForgetVolume{ID: "v", Site: "default"})
		},
	} {
		l := withNights(t, nightly(1, 1), "last")
		lose(l)
		l.wait(25 * time.Hour)
		equal(t, name+": orphaned", l.s.IsOrphaned(new(l.volumeBackup("last"))), true)
		equal(t, name+": expired", len(l.s.ExpiredOrphans(l.now)), 0)
	}
}

func TestOrphansOfAnExistingScheduleExpireOnlyWithConsent(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 5)
	l.do(offersStores(n1), nightly(1, 1))
	for _, volume := range []string{"v", "w"} {
		l.volume(volume, true)
		l.runScheduledBackup("of-"+volume, volume, "")
	}
	l.done(fsm.DeleteVolume{ID: "v"}, fsm.FinalizeFormat{Format: fsm.Format}, fsm.DeleteVolume{ID: "w"})
	l.do(nightly(1, 1), fsm.DeleteBackupSchedule{Name: "nightly"}, nightly(1, 1))
	l.wait(25 * time.Hour)
	equal(t, "expired without consent", len(l.s.ExpiredOrphans(l.now)), 0)

	agreed := nightly(1, 1)
	agreed.ExpireOrphaned = new(true)
	l.do(agreed, nightly(1, 1))
	equal(t, "expired at once", len(l.s.ExpiredOrphans(l.now)), 0)
	l.wait(25 * time.Hour)
	equal(t, "expired", fmt.Sprint(l.s.ExpiredOrphans(l.now)), "[of-v of-w]")
}

func TestRetentionCountsNoBackupOfAnotherSchedule(t *testing.T) {
	t.Parallel()
	l := withNights(t, nightly(1, 1), "monday")
	weekly := nightly(1, 1)
	weekly.Schedule.Name = "weekly"
	l.do(weekly)
	l.now += backupDay
	l.done(fsm.StartScheduledBackup{Schedule: "weekly", VolumeID: "v", BackupID: "week1", Host: n1})
	l.nextNight("tuesday", "")
	equal(t, "backups", l.chainsOfV(), "week1 tuesday")
}
