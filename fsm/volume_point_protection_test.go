package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const oneDay = 24 * time.Hour

// withHistory is like [withPoint], with a history of a week.
func withHistory(tb testing.TB) *log {
	tb.Helper()
	l := withPoint(tb)
	l.do(keepHistory(7 * oneDay))
	return l
}

func holdHistory(isHeld bool) fsm.Command {
	return fsm.SetPointPolicy{Cluster: dev, Policy: fsm.PointPolicy{History: 7 * oneDay, Hold: isHeld}, Pins: isHeld}
}

// thin lets the member drop the points that the history of an instance no longer needs.
func (l *log) thin(instance string) {
	l.do(fsm.ReportPoints{Host: n1, Epoch: l.cluster(dev).Epoch, Reports: []fsm.PointReport{{Set: instance, Ended: len(l.setOf(instance).Volumes) == 0}}})
}

// outlivesDisks applies the commands about copies that outlast their volumes, for the golden log.
func (l *log) outlivesDisks() {
	const member = "node7@kept"
	l.do(fsm.RegisterService{Host: member, Node: "node7", Targets: []string{"far"}},
		fsm.ReportAbilities{Host: member, Abilities: fsm.Abilities{Points: true, Disks: true}})
	report := disksOf(l.s, "shelved", "disk")
	report.Host = member
	report.Epoch = 1
	l.do(report, fsm.SetPointPolicy{Cluster: member, Policy: fsm.PointPolicy{History: time.Hour}})
	for i, at := range []fsm.Time{l.now - 3600*second, l.now} {
		id := fmt.Sprint("s", i)
		l.do(fsm.BeginPoints{Host: member, Epoch: 1, At: at, Points: []fsm.NewPoint{{Set: "shelved", ID: id, Volumes: []string{"shelved-disk"}}}},
			fsm.ReportPoints{Host: member, Epoch: 1, Reports: []fsm.PointReport{{Set: "shelved", ID: id, Sites: []string{"default", "far"}}}})
	}
	l.savesAndFails(member)
	l.do(fsm.RetainDisk{Host: member, Epoch: 1, ID: "shelved-disk", As: fsm.FoundDisk{ID: "retained-disk", Name: "retained_disk", Size: 2}},
		fsm.ConfirmRetainedDisk{Host: member, Epoch: 1, ID: "retained-disk"})
	checked := fsm.PointReport{Set: "shelved", ID: "s1", Sites: []string{"default", "far"}, Retained: []string{"retained-disk"}}
	l.do(fsm.ReportPoints{Host: member, Epoch: 1, Reports: []fsm.PointReport{checked}})
	retained, _ := l.s.Volume("retained-disk")
	l.do(fsm.MeasureRetained{Host: member, ID: retained.ID, DeletedAt: retained.Retention.DeletedAt, Bytes: 1 << 20},
		fsm.DiscardHistory{Cluster: member, Set: "shelved"}, fsm.DismissOwnerNote{Number: 1}, fsm.RevokeTokens{IDs: []string{"0123456789abcdef"}})
}

func TestG28_AMemberCannotShortenTheHistory(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	l.do(fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainNone, Period: time.Hour}}, detachFromDB("data"), detachFromDB("log"))
	l.refused(fsm.UnmanageVolume{ID: "log"}, fsm.ErrConflict)

	l.do(fsm.DeleteVolume{ID: "data"})
	l.passes(2 * oneDay)
	l.do(fsm.PurgeExpired{IDs: []string{"data"}})
	v, _ := l.s.Volume("data")
	equal(t, "status after the retention period", v.Status, fsm.StatusAvailable)
	equal(t, "stated end", l.s.ExpiryOf(&v, l.now).Sub(l.now).Round(time.Hour), 5*oneDay)

	l.passes(6 * oneDay)
	l.do(fsm.PurgeExpired{IDs: []string{"data"}})
	v, _ = l.s.Volume("data")
	equal(t, "status after the last point", v.Status, fsm.StatusDeleting)
}

func TestG28_AnOperatorGivesUpAHistoryUnlessItIsOnHold(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	l.do(detachFromDB("data"), detachFromDB("log"), fsm.DeleteVolume{ID: "data"}, holdHistory(true))
	l.refused(fsm.PurgeVolume{ID: "data"}, fsm.ErrConflict)
	l.refused(fsm.DiscardHistory{Cluster: dev, Set: "db"}, fsm.ErrConflict)

	l.do(holdHistory(false), fsm.PurgeVolume{ID: "data"})
	l.refused(fsm.UnmanageVolume{ID: "log"}, fsm.ErrConflict)
	l.do(fsm.DiscardHistory{Cluster: dev, Set: "db"}, fsm.UnmanageVolume{ID: "log"})
}

func TestG28_AHoldPinsWhatExistsAndLetsNewPointsJoin(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	l.do(holdHistory(true))
	for _, id := range []string{"p2", "p3", "p4"} {
		l.passes(4 * oneDay)
		l.takesPoint(id, "default", "site-b", "site-c")
	}
	equal(t, "points", l.pointsOfDB(), "p1 p3 p4")

	l.do(holdHistory(true))
	l.passes(8 * oneDay)
	l.thin("db")
	equal(t, "after a second hold", l.pointsOfDB(), "p1 p3 p4")
}

func TestThinningKeepsAPointOfEveryDisk(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	l.volume("third", true)
	l.do(attachTo("db", "third"))
	l.takesPoint("complete", "default")
	l.do(detachFromDB("third"))
	for i := range 14 {
		l.takesPoint(fmt.Sprint("later", i), "default", "site-b", "site-c")
	}
	equal(t, "oldest points", strings.HasPrefix(l.pointsOfDB(), "p1 complete later2 "), true)
}

func TestTheHistoryContinuesWithoutATarget(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	next := func(replicating ...string) string {
		l.passes(time.Hour)
		volumes, wait := l.s.NextPoint(l.db(), replicating, time.Minute, l.now)
		equal(t, "due", wait <= 0, true)
		return strings.Join(volumes, " ")
	}
	for _, id := range []string{"p2", "p3", "p4"} {
		equal(t, "disks of "+id, next(), "data log")
		l.takesPoint(id, "default")
	}

	// With a broken replica, a point for the target and one for the history take turns.
	equal(t, "after a complete point", next("data"), "data")
	l.do(fsm.BeginPoints{Host: n1, Epoch: 1, At: l.now, Points: []fsm.NewPoint{{Set: "db", ID: "p5", Volumes: []string{"data"}}}})
	equal(t, "after a partial point", next("data"), "data log")
}

func TestAPinnedPointDoesNotStandForTheNextDay(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.do(fsm.SetPointPolicy{Cluster: dev, Policy: fsm.PointPolicy{Hold: true}, Pins: true})
	l.passes(oneDay + 6*time.Hour)
	l.takesPoint("p2", "default", "site-b", "site-c")

	cover := l.s.PointCover(l.db(), "site-b", fsm.RecoveryMoment{Before: l.now - 7200*second})
	equal(t, "the point", cover.Point.ID, "p1")
	equal(t, "in a gap", cover.InGap, true)
}

func TestAFailoverToATimeInAGapNeedsConsent(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	began := l.now
	l.passes(3 * oneDay)
	l.takesPoint("p2", "default", "site-b", "site-c")
	to := func(at fsm.Time, allowGap bool) fsm.Command {
		return fsm.RequestFailover{ID: "f", Cluster: dev, Target: "site-b", Mode: fsm.Forced, Moment: fsm.RecoveryMoment{Before: at, AllowGap: allowGap}}
	}

	equal(t, "just after a point", l.s.PointCover(l.db(), "site-b", fsm.RecoveryMoment{Before: began + 60*second}).InGap, false)
	l.refused(to(began-3600*second, true), fsm.ErrConflict)
	l.refused(to(l.now-3600*second, false), fsm.ErrConflict)
	l.do(to(l.now-3600*second, true))
}

func TestG28_APlannedFailoverWaitsForTheHistory(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	l.takesPoint("missed", "default")
	l.passes(time.Hour)
	equal(t, "awaited while it is the newest", l.s.AwaitedAt(dev, "", "site-b").Count, 0)
	l.takesPoint("p3", "default", "site-b", "site-c")
	equal(t, "awaited after a later one has arrived", l.s.AwaitedAt(dev, "", "site-b"), fsm.Awaited{Count: 1, Set: "db", Point: "missed"})

	switchover := fsm.RequestFailover{ID: "f", Cluster: dev, Target: "site-b", Mode: fsm.Planned, Attached: true}
	l.refused(switchover, fsm.ErrConflict)
	l.do(fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{{Set: "db", ID: "missed", Sites: []string{"site-b"}}}}, switchover)
}

func TestG28_APlanNamesThePointsThatItsTargetWillNeverHave(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	l.takesPoint("spoilt", "default")
	l.do(fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{{Set: "db", ID: "spoilt", Problem: "the replica differs"}}})
	l.passes(time.Hour)
	l.takesPoint("p3", "default", "site-b", "site-c")

	equal(t, "awaited", l.s.AwaitedAt(dev, "", "site-b").Count, 0)
	equal(t, "left at the former site", l.s.UnfitPoints(dev, "", "site-b"), fsm.Awaited{Count: 1, Set: "db", Point: "spoilt"})
}

func TestAPlannedFailoverOfABusyClusterWaitsForNoRecentPoint(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	l.takesPoint("overtaken", "default")
	l.takesPoint("p3", "default", "site-b", "site-c")
	l.takesPoint("outdated", "default")
	l.do(detachFromDB("log"), fsm.RequestFailover{ID: "f", Cluster: dev, Target: "site-b", Mode: fsm.Planned, Attached: true})
}

func TestAHoldEndsThePauseAfterADiscard(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	l.do(fsm.DiscardHistory{Cluster: dev, Set: "db"}, holdHistory(true))
	l.takesPoint("p3", "default", "site-b", "site-c")
	p, _ := new(l.s.PointHistory(dev, "db")).Point("p3")
	equal(t, "left out of the history", p.Transient, false)
}

func TestG28_TheHistoryOutlivesADiskOfNova(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Points: true, Disks: true}}, keepHistory(oneDay), disksOf(l.s, "db", "disk"))
	l.takesPoint("p1", "default", "site-b", "site-c")

	l.do(fsm.RetainDisk{Host: n1, Epoch: 1, ID: "db-disk", As: fsm.FoundDisk{ID: "retained", Name: "other_disk", Size: 2}}, disksOf(l.s, "db"))
	l.thin("db")
	l.do(fsm.PurgeExpired{IDs: []string{"retained"}})
	equal(t, "points", l.pointsOfDB(), "p1")
	equal(t, "disks of instances", l.disks(), "[]")
	equal(t, "awaited at first", l.s.AwaitedAt(dev, "", "site-b").Count, 0)
	l.passes(time.Hour)
	equal(t, "awaited while its replica is overdue", l.s.AwaitedAt(dev, "", "site-b").Count, 2)
	l.do(fsm.ConfirmRetainedDisk{Host: n1, Epoch: 1, ID: "retained"})
	equal(t, "awaited until the point is checked again", l.s.AwaitedAt(dev, "", "site-b"), fsm.Awaited{Count: 1, Set: "db", Point: "p1"})
	checked := fsm.PointReport{Set: "db", ID: "p1", Sites: []string{"default", "site-b"}}
	l.do(fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{checked}})
	equal(t, "awaited after a check from before the deletion", l.s.AwaitedAt(dev, "", "site-b").Count, 1)
	checked.Retained = []string{"retained"}
	l.do(fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{checked}})
	equal(t, "awaited afterwards", l.s.AwaitedAt(dev, "", "site-b").Count, 0)
	equal(t, "awaited at the other target", l.s.AwaitedAt(dev, "", "site-c").Count, 1)
	l.refused(fsm.UndeleteVolume{ID: "retained"}, fsm.ErrConflict)

	copied := fsm.Volume{ID: "copy", ProjectID: "p", Size: 2, Host: n1, Cluster: dev, RescuedFrom: "point"}
	l.done(fsm.RescueVolume{Volume: copied, Point: fsm.PointSource{VolumeID: "retained", ID: "p1"}})

	l.passes(2 * oneDay)
	l.done(fsm.PurgeExpired{IDs: []string{"retained"}})
	equal(t, "retained disks", len(slices.Collect(restored(t, l.s).RetainedDisks(dev))), 0)
}

func TestTheNameOfAPrimarySiteDiffersFromATargetInMoreThanItsCase(t *testing.T) {
	t.Parallel()
	settled(t).refused(fsm.NamePrimary{Cluster: dev, Name: "SITE-B"}, fsm.ErrConflict)
}

func TestG28_ASiteLossTakesOnlyTheRetainedDiskFromAPoint(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Points: true, Disks: true}}, keepHistory(oneDay), disksOf(l.s, "db", "disk", "disk.eph0"))
	l.takesPoint("p1", "default", "site-b", "site-c")
	l.do(fsm.RetainDisk{Host: n1, Epoch: 1, ID: "db-disk", As: fsm.FoundDisk{ID: "retained", Name: "other_disk", Size: 2}},
		fsm.ConfirmRetainedDisk{Host: n1, Epoch: 1, ID: "retained"})

	l.failsOver("f", "site-b")
	p, _ := new(l.s.PointHistory(dev, "db")).Point("p1")
	equal(t, "disks", len(p.Disks), 1)
	equal(t, "usable", p.IsWholeAt("site-b"), true)
}

func TestG28_ARetypeAndBackRevivesNoPoint(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	l.do(fsm.DiscardHistory{Cluster: dev, Set: "db"})
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "plain", Name: "plain"}})
	l.done(fsm.RetypeVolume{ID: "log", Type: "plain", Host: n1})
	for _, p := range l.s.PointHistory(dev, "db").Points {
		_, covered := p.Disk("log")
		equal(t, "in the point "+p.ID, covered, false)
	}
}

func TestG28_ASecondDeletedDiskLeavesTheFirstAtItsTarget(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Points: true, Disks: true}}, keepHistory(oneDay), disksOf(l.s, "db", "disk", "disk.eph0"))
	l.takesPoint("p1", "default", "site-b", "site-c")

	// The target site-c is away.
	checked := fsm.PointReport{Set: "db", ID: "p1", Sites: []string{"default", "site-b"}, Retained: []string{"first"}}
	l.do(fsm.RetainDisk{Host: n1, Epoch: 1, ID: "db-disk", As: fsm.FoundDisk{ID: "first", Name: "first_disk", Size: 2}},
		fsm.ConfirmRetainedDisk{Host: n1, Epoch: 1, ID: "first"},
		fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{checked}},
		fsm.RetainDisk{Host: n1, Epoch: 1, ID: "db-disk.eph0", As: fsm.FoundDisk{ID: "second", Name: "second_disk", Size: 2}})

	l.failsOver("f", "site-b")
	p, _ := new(l.s.PointHistory(dev, "db")).Point("p1")
	_, hasFirst := p.Disk("first")
	equal(t, "the point has the first disk", hasFirst, true)
	equal(t, "disks", len(p.Disks), 1)
}

func TestAPointOutsideTheHistoryDoesNotStandForALaterTime(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	l.do(fsm.DiscardHistory{Cluster: dev, Set: "db"})
	l.passes(40 * time.Minute)
	asked := l.now

	// The targets are away, so p1 stays as the base of their next comparison.
	l.passes(oneDay)
	l.takesPoint("p2", "default")
	cover := l.s.PointCover(l.db(), "default", fsm.RecoveryMoment{Before: asked})
	equal(t, "the point", cover.Point.ID, "p1")
	equal(t, "in a gap", cover.InGap, true)
}
