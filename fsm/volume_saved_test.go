package fsm_test

import (
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// saves applies a change that n1's driver makes now.
func (l *log) saves(c fsm.SaveRecord) {
	l.tb.Helper()
	c.Host, c.Epoch = n1, l.cluster(dev).Epoch
	l.do(c)
}

func setting(key, value string) fsm.PairChanges {
	return fsm.PairChanges{Set: []fsm.KeyValue{{Key: key, Value: value}}}
}

func TestWhatADriverSavesIsKept(t *testing.T) {
	t.Parallel()
	l, keep := connected(t)
	l.do(keep, fsm.EditVolume{ID: "v", Edit: fsm.Edit{Metadata: []fsm.KeyValue{{Key: "old", Value: "1"}, {Key: "user", Value: "2"}}}})
	l.volume("w", true)
	l.snapshot("s", "w")
	l.replicationGroup("g1")
	l.saves(fsm.SaveRecord{VolumeID: "v", Metadata: fsm.PairChanges{Drop: []string{"old", "absent"}}, AdminMetadata: setting("format", "qcow2"), Update: fsm.VolumeUpdate{ProviderID: "7"}})
	l.saves(fsm.SaveRecord{SnapshotID: "s", Metadata: setting("file", "f"), Update: fsm.VolumeUpdate{ProviderLocation: "there"}})
	l.saves(fsm.SaveRecord{GroupID: "g1", Description: new("pair 3")})
	l.saves(fsm.SaveRecord{AttachmentID: "a", Info: "k.other"})
	l.s = restored(t, l.s)
	v, sn := l.vol("v"), l.snap("s")
	equal(t, "volume", fmt.Sprint(v.Metadata, v.AdminMetadata, v.ProviderID), "[{user 2 false}] [{format qcow2 false}]7")
	equal(t, "snapshot", fmt.Sprint(sn.Metadata, sn.ProviderLocation), "[{file f false}]there")
	equal(t, "group", l.g1().Description, "pair 3")
	a, _ := l.s.Attachment("a")
	equal(t, "connection", a.Export.Info, "k.other")
	equal(t, "valid", l.exported(), true)
}

func TestASaveCountsOnlyInItsEpochAndItsCluster(t *testing.T) {
	t.Parallel()
	l, keep := connected(t)
	l.do(keep, fsm.RegisterService{Host: "n1@other", Node: "n1", Cluster: "dev@other"})
	l.refused(fsm.SaveRecord{Host: "n1@other", Epoch: l.cluster("dev@other").Epoch, VolumeID: "v", Name: new("x")}, fsm.ErrStale)
	l.refused(fsm.SaveRecord{Host: n1, Epoch: keep.Epoch, SnapshotID: "gone"}, fsm.ErrNotFound)
	l.failsOver("f", "site-b")
	l.refused(fsm.SaveRecord{Host: n1, Epoch: keep.Epoch, VolumeID: "v", Name: new("x")}, fsm.ErrStale)
	l.saves(fsm.SaveRecord{AttachmentID: "a", Info: "k.other"})
	equal(t, "the old site's connection is valid", l.exported(), false)
}

func (l *log) assist() fsm.Assist {
	assist, _ := l.s.AssistOf("s")
	return assist
}

func TestNovasReportReachesOnlyADriverThatAwaitsIt(t *testing.T) {
	t.Parallel()
	for status, want := range map[fsm.VolumeStatus]fsm.Assist{fsm.StatusCreating: fsm.AssistDone, fsm.StatusError: fsm.AssistFailed} {
		l := newDeployment(t)
		l.volume("v", true)
		l.do(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "v"}, Host: n1})
		report := fsm.UpdateSnapshotStatus{ID: "s", Status: status, Progress: "90%"}
		l.refused(report, fsm.ErrConflict)
		l.saves(fsm.SaveRecord{SnapshotID: "s", AwaitAssist: true})
		l.refused(fsm.UpdateSnapshotStatus{ID: "s", Status: fsm.StatusAvailable}, fsm.ErrConflict)
		l.do(fsm.UpdateSnapshotStatus{ID: "s", Status: fsm.StatusCreating, Progress: "10%"})
		equal(t, "before the report", l.assist(), fsm.AssistAwaited)
		l.do(report, report)
		l.saves(fsm.SaveRecord{SnapshotID: "s", AwaitAssist: true}) // a repeated call
		l.s = restored(t, l.s)
		equal(t, "assist", l.assist(), want)
		equal(t, "status", l.snap("s").Status, fsm.StatusCreating)
		l.finishOps(n1)
		l.do(fsm.DeleteSnapshot{ID: "s"})
		equal(t, "assist of the next operation", l.assist(), "")
	}
}
