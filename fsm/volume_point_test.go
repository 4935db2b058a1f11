package fsm_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func takesPoints(host string) fsm.Command {
	return fsm.ReportAbilities{Host: host, Abilities: fsm.Abilities{Points: true, Revert: true, Ancestry: true}}
}

func attachTo(instance, volume string) fsm.Command {
	return fsm.CreateAttachment{Attachment: fsm.Attachment{ID: instance + volume, VolumeID: volume, Instance: instance, Status: fsm.AttachAttached}}
}

func detachFromDB(volume string) fsm.Command {
	return fsm.DeleteAttachments{VolumeID: volume, ID: "db" + volume}
}

// withPoint returns a log in which the instance db has the volumes log and data, and the usable point p1.
func withPoint(tb testing.TB) *log {
	tb.Helper()
	l := settled(tb)
	l.do(takesPoints(n1))
	for _, id := range []string{"data", "log"} {
		l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: "old", Size: 1, Host: n1, Replicated: true}}, attachTo("db", id))
	}
	l.takesPoint("p1", "default", "site-b", "site-c")
	return l
}

// takesPoint records a point of all volumes of db, which is usable at some sites.
func (l *log) takesPoint(id string, sites ...string) {
	l.tb.Helper()
	epoch := l.cluster(dev).Epoch
	l.do(fsm.BeginPoints{Host: n1, Epoch: epoch, At: l.now, Points: []fsm.NewPoint{{Set: "db", ID: id, Volumes: l.db().Volumes}}})
	l.do(fsm.ReportPoints{Host: n1, Epoch: epoch, Reports: []fsm.PointReport{{Set: "db", ID: id, Sites: sites}}})
}

func (l *log) db() *fsm.PointSet { return l.setOf("db") }

// setOf returns the set of an instance or a group, or an empty one.
func (l *log) setOf(id string) *fsm.PointSet {
	for _, set := range l.s.PointSets(dev) {
		if slices.Contains(set.Instances, id) || slices.Contains(set.Groups, id) {
			return &set
		}
	}
	return &fsm.PointSet{}
}

// pointsOfDB returns the IDs of the points of db, as a replica that has read a snapshot has them.
func (l *log) pointsOfDB() string {
	var ids []string
	for _, p := range restored(l.tb, l.s).PointHistory(dev, "db").Points {
		ids = append(ids, p.ID)
	}
	return strings.Join(ids, " ")
}

// coverOfDB returns the point that a forced failover to site-b would use, and the gap.
func (l *log) coverOfDB(moment fsm.RecoveryMoment) string {
	cover := l.s.PointCover(l.db(), "site-b", moment)
	if cover.Point == nil {
		return string(cover.Gap)
	}
	return strings.TrimSpace(fmt.Sprint(cover.Point.ID, cover.Volumes, " ", cover.Gap))
}

// passes lets time pass, also on the retention clock.
func (l *log) passes(d time.Duration) {
	l.now += fsm.Time(d.Microseconds())
	for to := l.s.RetentionClock() + d; l.s.RetentionClock() < to; {
		l.do(fsm.AdvanceRetentionClock{To: to})
	}
}

func keepHistory(d time.Duration) fsm.Command {
	return fsm.SetPointPolicy{Cluster: dev, Policy: fsm.PointPolicy{History: d}}
}

func rollBackDB(point, keepAs string) fsm.RequestRollback {
	return fsm.RequestRollback{Cluster: dev, Set: "db", Point: point, Volumes: []string{"data", "log"}, KeepAs: keepAs}
}

func (l *log) rolledBack(keepAs string) fsm.ReportRollback {
	return fsm.ReportRollback{Host: n1, Epoch: l.cluster(dev).Epoch, Set: "db", KeepAs: keepAs, Volumes: []string{"data", "log"}}
}

// executorsRollbacks returns the two commands by which the executor of a failover returns volumes of db to a point.
func (l *log) executorsRollbacks(failover, point, keepAs string, volumes ...string) (begin, stage fsm.Command) {
	f := l.failover(failover)
	list := []fsm.SetRollback{{Set: "db", Point: point, KeepAs: keepAs, Volumes: volumes}}
	return fsm.BeginRollbacks{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Rollbacks: list},
		fsm.StageRollbacks{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Rollbacks: list}
}

func (l *log) blocksOfDB() string { return l.blockOf("data") + ", " + l.blockOf("log") }

// keepsPoints applies the commands about recovery points, for the golden log. It leaves a rollback open.
func (l *log) keepsPoints() {
	const member = "node7@points"
	volumes := []string{"pointed1", "pointed2"}
	l.do(fsm.RegisterService{Host: member, Node: "node7", Targets: []string{"far"}}, takesPoints(member))
	for _, id := range volumes {
		l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: "old", Size: 1, Host: member, Replicated: true}})
		l.finishOps(member)
		l.do(attachTo("db", id))
	}
	l.do(fsm.SetPointPolicy{Cluster: member, Policy: fsm.PointPolicy{Recovery: fsm.RecoverPoint, Interval: time.Minute, History: time.Hour, Rate: 5}},
		fsm.BeginPoints{Host: member, Epoch: 1, At: l.now, Points: []fsm.NewPoint{{Set: "db", ID: "p1", Volumes: volumes}}},
		fsm.ReportPoints{Host: member, Epoch: 1, Reports: []fsm.PointReport{{Set: "db", ID: "p1", Sites: []string{"default", "far"}}}})
	if l.s.Format() > 7 {
		l.do(fsm.RenewPoints{Host: member, Epoch: 1, Renewals: []fsm.PointRenewal{{Set: "db", ID: "p1", At: l.now + second, Abandoned: true}}},
			fsm.ReportPointPace{Host: member, Epoch: 1, Pace: fsm.PointPace{Snapshots: 2, Shortest: time.Hour, Limit: fsm.LimitTrimBacklog}})
	}
	l.do(fsm.RequestFailover{ID: "pointed", Cluster: member, Target: "far", Mode: fsm.Forced, Moment: fsm.RecoveryMoment{Before: l.now + second}})
	l.drain("pointed")
	l.assign("pointed", member)
	l.claim("pointed")
	l.do(l.executorsRollbacks("pointed", "p1", "kept-1", volumes...))
	l.do(l.completed("pointed", 0))
	l.do(l.switched(member, ""), fsm.FinishFailover{Failover: "pointed", Attempt: 1, Term: l.term},
		fsm.RescueVolume{
			Volume: fsm.Volume{ID: "from-point", ProjectID: "old", Size: 1, Host: member},
			Point:  fsm.PointSource{VolumeID: "pointed1", ID: "kept-1"},
		})
	l.finishOps(member)
	l.do(fsm.DiscardKeptWrites{Cluster: member, Set: "db", Point: "kept-1"},
		fsm.RequestRollback{Cluster: member, Set: "db", Point: "p1", Volumes: volumes, KeepAs: "kept-2", RequestedBy: "op"},
		fsm.ReportRollback{Host: member, Epoch: 2, Set: "db", KeepAs: "kept-2", Problem: "no space"})
}

func (g *generator) points(s *fsm.State) fsm.Command {
	cl, _ := s.Cluster(dev)
	volumes := []string{g.volumeOf(s), g.volumeOf(s)}
	h := s.PointHistory(dev, "db")
	p := pick(g, append(slices.Clone(h.Points), fsm.Point{ID: "p"})...)
	keepAs := fmt.Sprint("kept-", s.Index())
	save, _ := h.OpenSave()
	commands := []fsm.Command{
		takesPoints(g.host()), keepHistory(pick(g, 0, time.Hour)),
		fsm.BeginPoints{Host: g.host(), Epoch: g.off(cl.Epoch), Points: []fsm.NewPoint{{Set: "db", ID: fmt.Sprint("p", s.Index()), Volumes: volumes}}},
		fsm.ReportPoints{Host: g.host(), Epoch: cl.Epoch, Reports: []fsm.PointReport{{Set: "db", ID: p.ID, Sites: pick(g, nil, s.BackendIDs(dev))}}},
		fsm.RequestRollback{Cluster: dev, Set: "db", Point: p.ID, Volumes: h.Volumes(), KeepAs: keepAs},
		fsm.DiscardKeptWrites{Cluster: dev, Set: "db", Point: p.ID},
		fsm.DiscardHistory{Cluster: dev, Set: "db"},
		fsm.SavePoint{Cluster: dev, Set: "db", ID: fmt.Sprint("s", s.Index()), Name: pick(g, "a", "b"), Volumes: volumes},
		fsm.BeginSave{Host: g.host(), Epoch: cl.Epoch, Set: "db", ID: save.ID, Tries: save.Tries},
		fsm.ReportSave{Host: g.host(), Epoch: cl.Epoch, Set: "db", ID: save.ID, Tries: save.Tries, Problem: pick(g, "", "", "broken")},
		fsm.RetainDisk{Host: g.host(), Epoch: cl.Epoch, ID: volumes[0]},
		fsm.ConfirmRetainedDisk{Host: g.host(), Epoch: cl.Epoch, ID: volumes[0]},
		fsm.MeasureRetained{Host: g.host(), ID: volumes[0], Bytes: 1 << 20},
		fsm.DismissOwnerNote{Number: s.Index()},
		fsm.RevokeTokens{IDs: []string{pick(g, "0a", "0b")}},
		fsm.RenewPoints{Host: g.host(), Epoch: cl.Epoch, Renewals: []fsm.PointRenewal{{Set: "db", ID: p.ID, At: p.At + second, Abandoned: pick(g, false, true)}}},
		fsm.ReportPointPace{Host: g.host(), Epoch: cl.Epoch, Pace: fsm.PointPace{Snapshots: pick(g, 0, 10_000)}},
	}
	if r := h.Rollback; r.IsOpen() {
		commands = append(commands, fsm.ReportRollback{Host: g.host(), Epoch: cl.Epoch, Set: "db", KeepAs: r.KeepAs, Volumes: r.Volumes, Lock: r.Lock})
	}
	for _, lock := range s.LocksOf(g.host()) {
		commands = append(commands, fsm.ClaimRollbacks{Host: lock.Host, Epoch: cl.Epoch, Lock: lock.Index, Sets: []string{"db"}})
	}
	return pick(g, commands...)
}

func TestSetsJoinWhatMustRecoverTogether(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.replicationGroup("g1", "first", "second")
	l.volume("readonly", true)
	l.volume("plain", false)
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "afar", Size: 1, Host: lone, Replicated: true}})
	l.finishOps(lone)
	l.do(attachTo("APP", "first"), attachTo("app", "plain"), attachTo("db", "afar"),
		fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "ro", VolumeID: "readonly", Instance: "app", Mode: fsm.ModeReadOnly}},
		disksOf(l.s, "app", "disk", "disk.swap", "disk.config"), disksOf(l.s, "web", "disk", "disk.config"))

	var got []string
	for _, set := range l.s.PointSets(dev) {
		got = append(got, fmt.Sprint(set.ID, set.Groups, set.Volumes, set.Split, l.s.WantsPoints(&set)))
	}
	equalList(t, "sets", got, "app[g1] [app-disk first second] false true", "db[] [data log] true true", "web[] [web-disk] false false")
	equal(t, "cover of an instance in two clusters", l.coverOfDB(fsm.RecoveryMoment{}), "p1[data log] split")
	equal(t, "inconsistent groups", len(l.s.InconsistentGroups(dev, "")), 0)
}

func TestG27_AFailoverUsesOnlyAPointThatItsTargetHas(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.takesPoint("p2", "default", "site-c")
	equal(t, "before p2 has arrived", l.coverOfDB(fsm.RecoveryMoment{}), "p1[data log]")
	l.takesPoint("p3", "default", "site-c")
	l.takesPoint("p4", "default", "site-c")
	equal(t, "while site-b lags", l.pointsOfDB(), "p1 p2 p4")

	l.do(fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{{Set: "db", ID: "p4", Sites: []string{"site-b"}}}})
	equal(t, "after p4 has arrived", l.coverOfDB(fsm.RecoveryMoment{})+", "+l.pointsOfDB(), "p4[data log], p4")
	equal(t, "with the newest writes", l.coverOfDB(fsm.RecoveryMoment{Choice: fsm.RecoverNewest}), "")

	l.volume("third", true)
	l.do(attachTo("db", "third"))
	equal(t, "with a further volume", l.coverOfDB(fsm.RecoveryMoment{}), "p4[data log] partial")
	_, wait := l.s.NextPoint(l.db(), l.db().Volumes, time.Hour, l.now)
	if wait > fsm.MinPointInterval {
		t.Errorf("the next point is due in %v", wait)
	}

	l.ask("f1", "site-b")
	l.refused(fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{{Set: "db", Ended: true}}}, fsm.ErrStale)
}

func TestG27_AFailoverUndoesOnlyTheWritesOfTheInstance(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*log){
		"a detach": func(l *log) { l.do(detachFromDB("log"), attachTo("db", "log")) },
		"a switchover and a failback": func(l *log) {
			for i, target := range []string{"site-b", "default"} {
				id := fmt.Sprint("f", i)
				l.do(fsm.RequestFailover{ID: id, Cluster: dev, Target: target, Mode: fsm.Planned, Attached: true})
				l.promotesWith(id, fsm.OldSiteProtected)
			}
		},
		"a recovery from a backup": func(l *log) {
			l.index++
			l.s, _ = fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.index, At: l.now, Backup: true}, fsm.Directory{})
		},
	} {
		l := withPoint(t)
		l.do(keepHistory(time.Hour))
		taken := fsm.RecoveryMoment{Before: l.now}
		change(l)
		equal(t, "after "+name, l.coverOfDB(fsm.RecoveryMoment{}), "no_point")
		equal(t, "on request after "+name, l.coverOfDB(taken), "p1[data log]")
	}

	l := withPoint(t)
	l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "migrated", VolumeID: "log", Instance: "db"}}, detachFromDB("log"))
	equal(t, "after a live migration", l.coverOfDB(fsm.RecoveryMoment{}), "p1[data log]")
}

func TestG27_AFailoverUndoesNoRevertInAGroup(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(takesPoints(n1))
	l.replicationGroup("db", "data", "log")
	l.snapshot("s", "log")
	l.takesPoint("p1", "default", "site-b")
	equal(t, "before the revert", l.coverOfDB(fsm.RecoveryMoment{}), "p1[data log]")
	l.done(fsm.RevertVolume{ID: "log", SnapshotID: "s"})
	equal(t, "after it", l.coverOfDB(fsm.RecoveryMoment{}), "no_point")
}

func TestG27_APointNeverCrossesATransfer(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.do(keepHistory(time.Hour), detachFromDB("log"))
	l.done(fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: "log", ProjectID: "old"}}, fsm.AcceptTransfer{ID: "t", ProjectID: "new"})
	l.do(attachTo("db", "log"))

	equal(t, "cover", l.coverOfDB(fsm.RecoveryMoment{Before: l.now}), "p1[data] partial")
	l.conflict(rollBackDB("p1", "kept-1"), fsm.PointLacksVolume)
	copyFor := func(project string) fsm.Command {
		return fsm.RescueVolume{Volume: fsm.Volume{ID: "copy", ProjectID: project, Size: 1, Cluster: dev}, Point: fsm.PointSource{VolumeID: "log", ID: "p1"}}
	}
	l.conflict(copyFor("new"), fsm.PointLacksVolume)
	l.do(copyFor("old"), keepHistory(0), fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{{Set: "db", Ended: true}}})
	equal(t, "points while the copy reads one", l.pointsOfDB(), "p1")
}

func TestG27_ARollbackBlocksItsVolumesAndKeepsTheirWrites(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.do(rollBackDB("p1", "kept-1"), rollBackDB("p1", "kept-1"))
	equal(t, "during the rollback", l.blocksOfDB(), "error rollback, error rollback")
	l.conflict(rollBackDB("p1", "kept-2"), fsm.RollbackUnderWay)
	l.conflict(fsm.DiscardKeptWrites{Cluster: dev, Set: "db", Point: "kept-1"}, fsm.PointInUse)

	l.do(l.rolledBack("kept-1"))
	equal(t, "after it", l.blocksOfDB(), "in-use, in-use")
	l.takesPoint("p2", "default", "site-b", "site-c")
	removed := fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{{Set: "db", ID: "kept-1", Ended: true}}}
	l.do(removed)
	equal(t, "points that no set wants", l.pointsOfDB(), "kept-1")
	l.do(fsm.DiscardKeptWrites{Cluster: dev, Set: "db", Point: "kept-1"}, removed)
	equal(t, "after the discard", l.pointsOfDB(), "")

	l.failsOver("f1", "site-b")
	equal(t, "after a failover to unconfirmed replicas", l.blocksOfDB(), "error revert, error revert")
}

func TestTheDisksOfNovaReturnToAPointAndAreCopiedFromIt(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.do(disksOf(l.s, "db", "disk"))
	l.takesPoint("p2", "default", "site-b")
	l.done(fsm.RescueVolume{Volume: fsm.Volume{ID: "copy", ProjectID: "p", Size: 2, Cluster: dev}, Point: fsm.PointSource{VolumeID: "db-disk", ID: "p2"}})

	request := rollBackDB("p2", "kept-1")
	request.Volumes = l.db().Volumes
	l.do(request)
	equal(t, "during the rollback", l.blockOf("db-disk"), "error rollback")
	report := l.rolledBack("kept-1")
	report.Volumes = request.Volumes
	l.do(report)
	equal(t, "after it", l.blockOf("db-disk"), "in-use")

	l.do(fsm.ConfirmReplicas{Host: n1, Epoch: 1, Site: "site-b", BeganIn: l.s.Index(), Volumes: request.Volumes})
	l.failsOver("f1", "site-b")
	equal(t, "after a failover", l.blockOf("db-disk"), "in-use")
}

func TestG27_AFailedRollbackEndsOnlyIfItHasChangedNothing(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.do(rollBackDB("p1", "kept-1"), fsm.ReportRollback{Host: n1, Epoch: 1, Set: "db", KeepAs: "kept-1", Problem: "in use", Unchanged: true})
	equal(t, "unchanged", l.blocksOfDB()+": "+l.pointsOfDB(), "in-use, in-use: p1")

	l.do(rollBackDB("p1", "kept-2"), fsm.ReportRollback{Host: n1, Epoch: 1, Set: "db", KeepAs: "kept-2", Problem: "no space"})
	l.do(rollBackDB("kept-2", "kept-3"), fsm.ReportRollback{Host: n1, Epoch: 1, Set: "db", KeepAs: "kept-3", Problem: "in use", Unchanged: true})
	equal(t, "after a half rollback", l.blocksOfDB(), "error rollback, error rollback")

	l.do(fsm.AcceptVolume{ID: "log", ProjectID: "old", Causes: []string{"rollback"}})
	l.refused(l.rolledBack("kept-3"), fsm.ErrStale)
	equalList(t, "volumes that have yet to return", l.s.PointHistory(dev, "db").Rollback.Volumes, "data")

	l.index++
	l.s, _ = fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.index, At: l.now}, fsm.Directory{})
	equal(t, "open after a recovery", l.s.PointHistory(dev, "db").Rollback.IsOpen(), false)
	equal(t, "blocks after a recovery", l.blocksOfDB(), "error rollback, in-use")
}

func TestG27_TheRollbackOfAFailoverCountsWithItsSwitch(t *testing.T) {
	t.Parallel()
	begun := func() *log {
		l := withPoint(t)
		l.do(keepHistory(time.Hour))
		l.takesPoint("p2", "default", "site-b")
		l.claimed("f1", "site-b")
		begin, _ := l.executorsRollbacks("f1", "p2", "kept-1", "data", "log")
		l.do(begin)
		return l
	}

	l := begun()
	l.do(l.executorsRollbacks("f1", "p1", "kept-2", "data", "log"))
	l.do(l.completed("f1", 0))
	equal(t, "unfinished", l.blocksOfDB()+": "+l.s.PointHistory(dev, "db").Rollback.Point, "error rollback, error rollback: p2")
	l.do(l.rolledBack("kept-1"))
	equal(t, "finished by a member", l.blocksOfDB(), "in-use, in-use")

	l = begun()
	l.do(l.executorsRollbacks("f1", "p2", "kept-1", "data", "log"))
	l.do(l.completed("f1", 0))
	equal(t, "finished", fmt.Sprint(l.blocksOfDB(), l.failover("f1").BlockedCount), "in-use, in-use0")

	// The failover fails, and another leads elsewhere.
	l = begun()
	l.do(l.executorsRollbacks("f1", "p2", "kept-1", "data", "log"))
	l.do(l.ended("f1"), l.giveUp("f1"))
	l.failsOver("f2", "default")
	equal(t, "back at the primary", fmt.Sprint(l.blocksOfDB(), l.s.PointHistory(dev, "db").Rollback.IsOpen()), "in-use, in-usefalse")

	// An operator's rollback has ended only at a site that no switch has reached.
	l = withPoint(t)
	l.do(rollBackDB("p1", "kept-1"))
	l.claimed("f1", "site-b")
	l.do(l.executorsRollbacks("f1", "p1", "kept-1", "data", "log"))
	l.do(l.ended("f1"), l.giveUp("f1"))
	l.failsOver("f2", "site-c")
	equal(t, "at a third site", l.blocksOfDB(), "error rollback, error rollback")
}

func TestG27_ASecondFailoverMeetsAnOpenRollback(t *testing.T) {
	t.Parallel()
	unfinished := func() *log {
		l := withPoint(t)
		l.claimed("f1", "site-b")
		begin, _ := l.executorsRollbacks("f1", "p1", "kept-1", "data", "log")
		switched := l.completed("f1", 0)
		switched.OldSite = fsm.OldSiteUnreachable
		l.do(begin, switched)
		l.tell()
		return l
	}

	l := unfinished()
	l.failsOver("f2", "default")
	equal(t, "at the intact primary", fmt.Sprint(l.blocksOfDB(), l.s.PointHistory(dev, "db").Rollback.IsOpen()), "in-use, in-usefalse")

	l = unfinished()
	l.failsOver("f2", "site-c")
	equal(t, "at a third site", l.blocksOfDB()+": "+l.pointsOfDB(), "error rollback, error rollback: p1 kept-1")
}

func TestG27_OnlyAnOperatorGivesUpKeptWrites(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.do(rollBackDB("p1", "kept-1"))
	l.do(l.rolledBack("kept-1"), detachFromDB("log"), detachFromDB("data"))
	l.conflict(fsm.UnmanageVolume{ID: "log"}, fsm.VolumeHasKeptWrites)

	l.do(fsm.DiscardKeptWrites{Cluster: dev, Set: "db", Point: "kept-1"}, fsm.SetPointPolicy{Cluster: dev, Policy: fsm.PointPolicy{Hold: true}})
	l.conflict(fsm.UnmanageVolume{ID: "log"}, fsm.VolumeHasHeldPoints)
	l.do(keepHistory(0), fsm.UnmanageVolume{ID: "log"})
}

func TestG27_KeptWritesThatTheTargetLacksStayInSight(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.do(rollBackDB("p1", "kept-1"))
	l.do(l.rolledBack("kept-1"))
	l.failsOver("f1", "site-b")
	h := l.s.PointHistory(dev, "db")
	kept, _ := h.Point("kept-1")
	equal(t, "the kept writes", fmt.Sprint(h.IsListed(&kept), kept.Sites), "true []")
	l.do(fsm.DiscardKeptWrites{Cluster: dev, Set: "db", Point: "kept-1"})
}

func TestAnEarlierPointIsFoundAfterItsInstanceWasRecreated(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	earlier := fsm.RecoveryMoment{Before: l.now + second}
	coverOf := func(instance string) string {
		cover := l.s.PointCover(l.setOf(instance), "site-b", earlier)
		return fmt.Sprint(cover.Earlier, " ", cover.History, cover.Volumes)
	}
	l.do(keepHistory(time.Hour), detachFromDB("log"), attachTo("again", "log"))
	equal(t, "while the disks have different instances", coverOf("again")+", "+coverOf("db"), "false [], true db[data]")
	l.do(detachFromDB("data"), attachTo("again", "data"))
	equal(t, "once they are together again", coverOf("again"), "true db[data log]")

	// A return to the former history outdates the present one, and keeps it from a rollback of its own.
	volumes := []string{"data", "log"}
	l.do(fsm.BeginPoints{Host: n1, Epoch: 1, At: l.now, Points: []fsm.NewPoint{{Set: "again", ID: "p2", Volumes: volumes}}},
		fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{{Set: "again", ID: "p2", Sites: []string{"default", "site-b"}}}},
		rollBackDB("p1", "kept-1"))
	l.conflict(fsm.RequestRollback{Cluster: dev, Set: "again", Point: "p2", Volumes: volumes, KeepAs: "kept-2"}, fsm.RollbackUnderWay)
	l.do(l.rolledBack("kept-1"))
	equal(t, "after the return", l.s.PointCover(l.setOf("again"), "site-b", fsm.RecoveryMoment{}).Gap, fsm.GapNoPoint)
}

func TestG27_PointsOutlastTheLossOfTheMajority(t *testing.T) {
	t.Parallel()
	for fromBackup, want := range map[bool]string{false: "p1[data log]", true: "no_point"} {
		l := withPoint(t)
		l.do(keepHistory(time.Hour))
		l.index++
		l.s, _ = fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.index, At: l.now, Backup: fromBackup}, fsm.Directory{})
		equal(t, fmt.Sprint("from a backup: ", fromBackup), l.coverOfDB(fsm.RecoveryMoment{}), want)
	}
}

func TestAHistoryIsThinnedWithAge(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	l := withPoint(t)
	l.do(keepHistory(7 * day))
	for i := range 9 * day / fsm.DefaultPointInterval {
		l.passes(fsm.DefaultPointInterval)
		l.takesPoint(fmt.Sprint("n", int(i)), "default", "site-b", "site-c")
	}

	points := l.s.PointHistory(dev, "db").Points
	for i, p := range points[1:] {
		age := l.now.Sub(p.At)
		allowed := fsm.DefaultPointInterval
		if age >= day-time.Hour {
			allowed = day
		} else if age >= 50*time.Minute {
			allowed = time.Hour
		}
		if gap := p.Clock - points[i].Clock; gap > allowed {
			t.Errorf("%v lie between the points before %v ago", gap, age)
		}
	}
	if oldest := l.now.Sub(points[0].At); oldest < 6*day || oldest > 7*day+time.Hour || len(points) > 45 {
		t.Errorf("%d points reach back %v", len(points), oldest)
	}

	// Neither a wrong date nor a stolen token shortens it, and a hold keeps all of it.
	l.do(lockFor(time.Hour), keepHistory(0))
	l.now += fsm.Time((400 * day).Microseconds())
	l.takesPoint("late", "default", "site-b", "site-c")
	equal(t, "oldest point", l.s.PointHistory(dev, "db").Points[0].ID, points[0].ID)
	l.do(fsm.SetPointPolicy{Cluster: dev, Policy: fsm.PointPolicy{History: 7 * day, Hold: true}})
	held := l.pointsOfDB()
	l.passes(8 * day)
	l.takesPoint("h1", "default", "site-b", "site-c")
	l.takesPoint("h2", "default", "site-b", "site-c")
	equal(t, "points on hold", l.pointsOfDB(), held+" h1 h2")
}

// BenchmarkAMonthOfPoints reports the size of the state with 10,000 instances of two disks, before the first point, after
// a day and after a month. Thinning depends only on the clock, so the month has a point every six hours, and its
// last hour one every five minutes.
func BenchmarkAMonthOfPoints(b *testing.B) {
	const instances = 10_000
	const day = 24 * time.Hour
	for _, history := range []time.Duration{0, 30 * day} {
		b.Run(fmt.Sprint("history=", history), func(b *testing.B) {
			for b.Loop() {
				l := settled(b)
				l.do(takesPoints(n1), keepHistory(history))
				for i := range 2 * instances {
					id := fmt.Sprintf("%036d", i)
					l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: id[4:], Size: 1, Host: n1, Replicated: true}}, attachTo(fmt.Sprintf("%036d", i/2), id))
				}
				report := func(unit string) {
					var snapshot bytes.Buffer
					if _, err := l.s.WriteTo(&snapshot); err != nil {
						b.Fatal(err)
					}
					b.ReportMetric(float64(snapshot.Len())/(1<<20), unit)
				}
				report("MiB/none")
				sets := l.s.PointSets(dev)
				l.takesPointsOf(sets, day, 6*time.Hour)
				report("MiB/day")
				l.takesPointsOf(sets, 30*day, 6*time.Hour)
				l.takesPointsOf(sets, day, time.Hour)
				l.takesPointsOf(sets, time.Hour, fsm.DefaultPointInterval)
				report("MiB/month")
			}
		})
	}
}

// takesPointsOf takes usable points of some sets at an interval, for a time.
func (l *log) takesPointsOf(sets []fsm.PointSet, span, interval time.Duration) {
	sites := l.s.BackendIDs(dev)
	for range span / interval {
		l.passes(interval)
		for batch := range slices.Chunk(sets, 100) {
			begin := fsm.BeginPoints{Host: n1, Epoch: 1, At: l.now}
			end := fsm.ReportPoints{Host: n1, Epoch: 1}
			for _, set := range batch {
				id := fmt.Sprintf("%036d", l.index)
				begin.Points = append(begin.Points, fsm.NewPoint{Set: set.ID, ID: id, Volumes: set.Volumes})
				end.Reports = append(end.Reports, fsm.PointReport{Set: set.ID, ID: id, Sites: sites})
			}
			l.do(begin, end)
		}
	}
}
