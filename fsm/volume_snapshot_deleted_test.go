package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// deletesSnapshot takes a snapshot and deletes it.
func (l *log) deletesSnapshot(id, volume string) {
	l.tb.Helper()
	l.snapshot(id, volume)
	l.do(fsm.DeleteSnapshot{ID: id, Host: n1})
	l.finishOps(n1)
}

// deletedAgain returns a member's report that it has repeated every deletion that is due.
func deletedAgain(s *fsm.State, host string) fsm.SnapshotsDeletedAgain {
	cl, _ := s.Cluster(dev)
	report := fsm.SnapshotsDeletedAgain{Host: host, Epoch: cl.Epoch}
	for d := range s.ReturnedSnapshots(dev) {
		report.Snapshots = append(report.Snapshots, fsm.SnapshotRef{ID: d.ID, VolumeID: d.VolumeID})
	}
	return report
}

// repeatsDeletions leaves a deleted snapshot that one of three sites may still have.
func (l *log) repeatsDeletions() {
	l.do(fsm.SetClusterDisabled{Cluster: dev})
	l.volume("rotated", true)
	l.deletesSnapshot("returned", "rotated")
	l.failsOver("returning", "site-c")
	l.do(deletedAgain(l.s, n1))
	l.failsOver("returning-back", "site-b")
}

func returned(s *fsm.State) string {
	var ids []string
	for d := range s.ReturnedSnapshots(dev) {
		ids = append(ids, d.ID)
	}
	return strings.Join(ids, " ")
}

func TestASnapshotDeletionIsRepeatedOnceAtEachSite(t *testing.T) {
	l := deploymentIn(t, fsm.Format)
	l.volume("v", true)
	l.deletesSnapshot("old", "v")
	l.deletesSnapshot("new", "v")
	equal(t, "before a failover", returned(l.s), "")

	l.failsOver("to-b", "site-b")
	equal(t, "at site-b", returned(restored(t, l.s)), "new old")
	equal(t, "of the volume", len(l.s.ReturnedSnapshotsOf("v")), 2)
	late := deletedAgain(l.s, n1)
	l.do(late)
	equal(t, "after the report", returned(l.s), "")

	l.failsOver("to-c", "site-c")
	l.refused(late, fsm.ErrStale)
	foreign := late
	foreign.Host = lone
	foreign.Epoch = l.cluster(lone).Epoch
	l.do(foreign)
	equal(t, "at site-c", returned(l.s), "new old")
	l.do(deletedAgain(l.s, n1))

	l.failsOver("back", "default")
	equal(t, "after the failback", returned(l.s), "")
}

func TestTheSnapshotsOfADeletedGroupSnapshotAreDeletedAgain(t *testing.T) {
	l := deploymentIn(t, fsm.Format)
	l.replicationGroup("g", "v0", "v1")
	l.done(groupSnapshot(l.s, "gs", "g"))
	l.done(fsm.DeleteGroupSnapshot{ID: "gs"})
	l.failsOver("f", "site-b")
	equal(t, "deletions to repeat", len(deletedAgain(l.s, n1).Snapshots), 2)
}

func TestG17_OnlyASnapshotThatAUserHasDeletedIsDeletedAgain(t *testing.T) {
	l := deploymentIn(t, fsm.Format)
	l.volume("v", true)
	l.volume("missed", true)
	l.snapshot("unmanaged", "v")
	l.snapshot("refused", "v")
	l.snapshot("revived", "v")
	saved := backup(t, l.s)

	l.snapshot("forgotten", "v")
	l.deletesSnapshot("deleted", "v")
	l.deletesSnapshot("out-of-reach", "missed")
	l.done(fsm.DeleteSnapshot{ID: "revived", Host: n1})
	l.do(fsm.DeleteSnapshot{ID: "refused", Host: n1})
	l.do(l.end(l.s.Owed(n1, 1)[0], "busy"))
	l.do(l.upload(saved))
	l.do(fsm.ReportFound{Host: n1, Epoch: l.cluster(dev).Epoch, Survey: l.cluster(dev).Survey.AskedIn, Done: true})
	l.done(fsm.UnmanageSnapshot{ID: "unmanaged"})

	l.failsOver("f", "site-b", fsm.VolumeResult{VolumeID: "missed", Failed: true})
	equal(t, "deletions to repeat", returned(l.s), "deleted")
}

func TestTheOldestSnapshotDeletionsAreForgotten(t *testing.T) {
	const kept = 16384
	l := deploymentIn(t, fsm.Format)
	l.volume("v", true)
	for i := range kept + 1 {
		l.deletesSnapshot(fmt.Sprint("s", i), "v")
	}
	l.failsOver("f", "site-b")
	equal(t, "remembered", len(l.s.ReturnedSnapshotsOf("v")), kept)
	equal(t, "the oldest", l.s.MayHaveReturned("v", "s0"), false)
}
