package fsm_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// dbOwner is the project of [withPoint].
const dbOwner = "old"

func saveDB(name string) fsm.SavePoint {
	return fsm.SavePoint{Cluster: dev, Set: "db", ID: name, Name: name, Volumes: []string{"data", "log"}, Owner: dbOwner}
}

func (l *log) beginSave(name string, tries uint64) fsm.BeginSave {
	return fsm.BeginSave{Host: n1, Epoch: l.cluster(dev).Epoch, Set: "db", ID: name, Tries: tries}
}

func (l *log) reportSave(name string, tries uint64) fsm.ReportSave {
	return fsm.ReportSave{Host: n1, Epoch: l.cluster(dev).Epoch, Set: "db", ID: name, Tries: tries, At: l.now}
}

// savesPoint gives db a saved point with the ID NAME-1.
func (l *log) savesPoint(name string) {
	l.tb.Helper()
	l.passes(time.Minute)
	l.do(saveDB(name), l.beginSave(name, 0), l.reportSave(name, 1))
}

// savesOfDB returns the requests without a point, as a replica that has read a snapshot has them.
func (l *log) savesOfDB() string {
	var all []string
	for _, r := range restored(l.tb, l.s).PointHistory(dev, "db").Saves {
		all = append(all, r.Name+":"+string(r.Failure))
	}
	return strings.Join(all, " ")
}

func (l *log) refusedFor(cmd fsm.Command, code fsm.Code, reason fsm.Reason) {
	l.tb.Helper()
	equal(l.tb, "reason", l.refusal(cmd, code).Reason, reason)
}

func ownersRollback(point, keepAs string) fsm.RequestRollback {
	cmd := rollBackDB(point, keepAs)
	cmd.Owner = dbOwner
	return cmd
}

func ownersDiscard(point string) fsm.Command {
	return fsm.DiscardKeptWrites{Cluster: dev, Set: "db", Point: point, Owner: dbOwner}
}

// savesAndFails leaves a saved point and a failed request, for the golden log.
func (l *log) savesAndFails(member string) {
	for _, problem := range []string{"", "no space"} {
		id := "saved" + strings.ReplaceAll(problem, " ", "-")
		l.now += 60 * second
		l.do(fsm.SavePoint{Cluster: member, Set: "shelved", ID: id, Name: id, Volumes: []string{"shelved-disk"}},
			fsm.BeginSave{Host: member, Epoch: 1, Set: "shelved", ID: id},
			fsm.ReportSave{Host: member, Epoch: 1, Set: "shelved", ID: id, Tries: 1, At: l.now, Problem: problem})
	}
}

func TestG30_ASavedPointStaysAndChangesNoFailover(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.savesPoint("upgrade")
	l.do(fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{{Set: "db", ID: "upgrade-1", Sites: []string{"default", "site-b", "site-c"}}}})
	equal(t, "point of a failover", l.coverOfDB(fsm.RecoveryMoment{}), "p1[data log]")

	l.passes(90 * oneDay)
	l.takesPoint("p2", "default", "site-b", "site-c")
	l.do(fsm.DiscardHistory{Cluster: dev, Set: "db"}, detachFromDB("data"), detachFromDB("log"))
	l.thin("db")
	equal(t, "points", l.pointsOfDB(), "upgrade-1")
	l.refusedFor(fsm.UnmanageVolume{ID: "log"}, fsm.ErrConflict, fsm.VolumeHasOwnersPoint)
	l.refusedFor(fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: "log", ProjectID: dbOwner}}, fsm.ErrConflict, fsm.VolumeHasOwnersPoint)

	l.do(ownersDiscard("upgrade-1"), fsm.UnmanageVolume{ID: "log"})
}

func TestG30_ARequestIsTakenInTimeAndWholeOrFails(t *testing.T) {
	t.Parallel()
	for want, meanwhile := range map[string]func(*log){
		"a:late": func(l *log) {
			l.passes(fsm.SaveWindow + time.Second)
			l.do(l.beginSave("a", 1))
		},
		"a:no_space": func(l *log) {
			l.do(fsm.BeginSave{Host: n1, Epoch: 1, Set: "db", ID: "a", Tries: 1, ShortOfSpace: true})
		},
		"a:storage": func(l *log) {
			l.do(fsm.ReportSave{Host: n1, Epoch: 1, Set: "db", ID: "a", Tries: 1, Problem: "broken"})
		},
		"a:disks_changed": func(l *log) { l.do(detachFromDB("log"), attachTo("db", "log")) },
		"a:":              func(l *log) { l.do(l.beginSave("a", 1)) },
		"":                func(l *log) { l.do(ownersDiscard("a")) },
	} {
		l := withPoint(t)
		l.do(saveDB("a"), l.beginSave("a", 0))
		meanwhile(l)
		l.refused(l.reportSave("a", 1), fsm.ErrStale)
		equal(t, "requests", l.savesOfDB(), want)
		equal(t, "points", l.pointsOfDB(), "p1")
	}
}

func TestG30_AnOwnerIsToldOfASavedPointThatASiteLossTakes(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.savesPoint("arrived")
	l.do(fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{{Set: "db", ID: "arrived-1", Sites: []string{"default", "site-b"}}}})
	l.savesPoint("behind")
	l.passes(time.Minute)
	l.do(saveDB("open"), fsm.RequestFailover{ID: "f", Cluster: dev, Target: "site-b", Mode: fsm.Forced})
	l.drain("f")
	l.assign("f", n1)
	l.claim("f")
	l.do(l.completed("f", 0))

	equal(t, "points", l.pointsOfDB(), "p1 arrived-1")
	equal(t, "requests", l.savesOfDB(), "open:interrupted behind:lost")
	var notes []string
	for n := range l.s.OwnerNotes(0) {
		notes = append(notes, fmt.Sprint(n.Kind, " ", n.ProjectID, " ", n.Name))
	}
	equal(t, "notes", strings.Join(notes, ", "), "save_lost old behind")
}

func TestSavedPointsAreLimited(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.savesPoint("a")
	l.refusedFor(saveDB("b"), fsm.ErrConflict, fsm.SavedJustNow)
	l.passes(time.Minute)
	l.refusedFor(saveDB("a"), fsm.ErrExists, fsm.PointNameTaken)

	// Another instance on the same volumes gets no fresh count.
	for _, name := range []string{"b", "c", "d"} {
		l.savesPoint(name)
	}
	recreated := saveDB("e")
	recreated.Set = "recreated"
	l.refusedFor(recreated, fsm.ErrConflict, fsm.TooManySavedPoints)
	l.do(ownersDiscard("a-1"))
	l.savesPoint("a2")

	l.do(ownersDiscard("b-1"), fsm.SetPointPolicy{Cluster: dev, Policy: fsm.PointPolicy{Saved: fsm.NoSavedPoints}})
	l.passes(time.Minute)
	l.refusedFor(saveDB("f"), fsm.ErrConflict, fsm.TooManySavedPoints)
}

func TestG29_AnOwnersPointsKeepNoDeletedVolumeBeyondItsRetention(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.savesPoint("a")
	l.do(ownersRollback("a-1", "kept-1"), l.rolledBack("kept-1"))
	l.do(detachFromDB("data"), fsm.DeleteVolume{ID: "data"})
	l.passes(8 * oneDay)
	equal(t, "is protected", l.s.HasProtectedPoints("data"), false)
}

func TestG29_AnOwnerDiscardsNothingThatAnOperatorKeeps(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	l.savesPoint("a")
	l.do(rollBackDB("p1", "kept-1"), l.rolledBack("kept-1"))
	l.refusedFor(ownersDiscard("kept-1"), fsm.ErrConflict, fsm.KeptByOperator)
	l.refusedFor(ownersDiscard("p1"), fsm.ErrConflict, fsm.PointNotKept)

	l.do(holdHistory(true), ownersRollback("a-1", "kept-2"), l.rolledBack("kept-2"))
	l.refusedFor(ownersDiscard("a-1"), fsm.ErrConflict, fsm.HistoryHeld)
	l.refusedFor(ownersDiscard("kept-2"), fsm.ErrConflict, fsm.HistoryHeld)
	l.do(holdHistory(false), ownersDiscard("a-1"), ownersDiscard("kept-2"))
}

func TestG29_AnOwnersRestoresAreLimited(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.savesPoint("a")
	for i := range 4 {
		keepAs := fmt.Sprint("kept-", i)
		l.do(ownersRollback("a-1", keepAs), l.rolledBack(keepAs))
	}
	l.refusedFor(ownersRollback("a-1", "kept-4"), fsm.ErrConflict, fsm.TooManyKeptPoints)

	// Only an operator replaces a rollback that has failed.
	failed := l.rolledBack("kept-4")
	failed.Problem = "broken"
	l.do(ownersDiscard("kept-0"), ownersDiscard("kept-1"), ownersRollback("a-1", "kept-4"), failed)
	l.refused(ownersRollback("a-1", "kept-5"), fsm.ErrConflict)
	l.do(rollBackDB("a-1", "kept-5"))
}

func TestG29_OwnersRestoreInTurnAndAfterOperators(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	restore := func(set, owner string) fsm.Command {
		l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: set, ProjectID: dbOwner, Size: 1, Host: n1, Replicated: true}}, attachTo(set, set))
		l.do(fsm.BeginPoints{Host: n1, Epoch: 1, At: l.now, Points: []fsm.NewPoint{{Set: set, ID: "p", Volumes: []string{set}}}},
			fsm.SetPointPolicy{Cluster: dev, Policy: fsm.PointPolicy{History: time.Hour}},
			fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{{Set: set, ID: "p", Sites: []string{"default"}}}})
		l.passes(time.Second)
		return fsm.RequestRollback{Cluster: dev, Set: set, Point: "p", Volumes: []string{set}, KeepAs: "kept-" + set, Owner: owner}
	}
	l.do(restore("b", dbOwner))
	l.do(restore("a", dbOwner))
	l.refusedFor(restore("c", dbOwner), fsm.ErrConflict, fsm.TooManyRestores)
	l.do(restore("z", ""))
	equal(t, "order", strings.Join(l.s.RollbacksInOrder(dev), " "), "z b a")
}

func TestG29_ASetOfTwoProjectsIsForOperators(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "theirs", ProjectID: "another", Size: 1, Host: n1, Replicated: true}}, attachTo("db", "theirs"))
	l.refusedFor(saveDB("a"), fsm.ErrConflict, fsm.SetSpansProjects)
	l.refusedFor(ownersRollback("p1", "kept-1"), fsm.ErrConflict, fsm.SetSpansProjects)
}

func TestG29_AnOwnersCopyAndUndeleteNeedQuota(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	allow := func(volumes int64) {
		l.do(fsm.SetQuota{ProjectID: dbOwner, Limits: []fsm.Limit{{Resource: fsm.ResourceVolumes, Max: volumes}}})
	}
	copied := fsm.Volume{ID: "copy", ProjectID: dbOwner, Size: 1, Host: n1, Cluster: dev}
	copyData := fsm.RescueVolume{Volume: copied, Point: fsm.PointSource{VolumeID: "data", ID: "p1"}, Owner: dbOwner}
	allow(2)
	l.refused(copyData, fsm.ErrOverQuota)

	l.do(detachFromDB("log"), fsm.DeleteVolume{ID: "log"})
	l.done(copyData)
	l.refused(fsm.UndeleteVolume{ID: "log", Owner: dbOwner}, fsm.ErrOverQuota)
	allow(3)
	l.do(fsm.UndeleteVolume{ID: "log", Owner: dbOwner})
}

func TestG30_AMigratingVolumeGetsNoSavedPoint(t *testing.T) {
	t.Parallel()
	l := newMoving(t, n1)
	able, _ := l.s.Abilities(dev)
	able.Points = true
	save := fsm.SavePoint{Cluster: dev, Set: "db", ID: "a", Name: "a", Volumes: []string{"v"}}
	l.do(fsm.ReportAbilities{Host: n1, Abilities: able}, save, l.beginSave("a", 0), migrationTo(otherHost), l.reportSave("a", 1))
	equal(t, "requests", l.savesOfDB(), "a:disks_changed")
	l.passes(time.Minute)
	l.refusedFor(save, fsm.ErrConflict, fsm.DisksNotSavable)
}

func TestARequestThatNoMemberBeginsYieldsToTheNext(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.do(saveDB("a"))
	l.passes(2 * time.Minute)
	l.do(saveDB("b"))
	for try := range uint64(3) {
		busy := l.reportSave("b", try+1)
		busy.Problem = "busy"
		busy.MayRetry = true
		l.do(l.beginSave("b", try), busy)
	}
	equal(t, "requests", l.savesOfDB(), "a:late b:storage")
}

func TestG30_APlannedFailoverWaitsForAnOldSavedPointAlsoWithoutAHistory(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.savesPoint("a")
	equal(t, "the clock runs", l.s.RetentionClockRuns(), true)
	equal(t, "awaited at first", l.s.AwaitedAt(dev, "", "site-b").Count, 0)
	l.passes(time.Hour)
	equal(t, "awaited later", l.s.AwaitedAt(dev, "", "site-b").Point, "a-1")
}

func TestARestoreIsAbandonedIfAnOperatorAcceptsADisk(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.do(ownersRollback("p1", "kept-1"), fsm.AcceptVolume{ID: "log", Causes: fsm.CauseRollback.Names(), ProjectID: dbOwner})
	equal(t, "abandoned", l.s.PointHistory(dev, "db").Rollback.Abandoned, true)
}

func TestG29_AnOwnerDoesNotUndoAForcedDeletion(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	l.do(detachFromDB("log"), fsm.DeleteVolume{ID: "log", Force: true})
	l.refusedFor(fsm.UndeleteVolume{ID: "log", Owner: dbOwner}, fsm.ErrConflict, fsm.DeletedByOperator)
	l.do(fsm.UndeleteVolume{ID: "log"})
}

func TestG29_DeletedDisksStayForTheirOwnersPointsWithinHerQuota(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Points: true, Disks: true}})
	shelve := func(instance string) time.Duration {
		id := instance + "-disk"
		l.do(disksOf(l.s, instance, "disk"))
		disk := l.vol(id)
		l.do(fsm.SetQuota{ProjectID: disk.OwningProject(), Limits: []fsm.Limit{{Resource: fsm.ResourceGigabytes, Max: disk.Size}}},
			fsm.SavePoint{Cluster: dev, Set: instance, ID: "s", Name: "s", Volumes: []string{id}, Owner: disk.OwningProject()},
			fsm.BeginSave{Host: n1, Epoch: 1, Set: instance, ID: "s"},
			fsm.ReportSave{Host: n1, Epoch: 1, Set: instance, ID: "s", Tries: 1},
			fsm.RetainDisk{Host: n1, Epoch: 1, ID: id, As: fsm.FoundDisk{ID: "former-" + instance, Name: "former_" + instance}})
		times := l.vol("former-" + instance).Retention
		return times.ExpiresAt.Sub(times.DeletedAt)
	}
	equal(t, "retention of the first", shelve("first"), 7*oneDay)
	equal(t, "retention beyond the quota", shelve("second"), 0)

	l.do(fsm.DiscardKeptWrites{Cluster: dev, Set: "first", Point: "s-1"})
	equal(t, "retention after the discard", shelve("third"), 7*oneDay)
}
