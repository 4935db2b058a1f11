package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func notifying(t *testing.T) *log {
	t.Helper()
	l := deploymentIn(t, fsm.Format)
	l.do(fsm.SetNotifying{On: true, Audit: true})
	return l
}

// notifies leaves notices, a deleted record, and an audit that is under way.
func (l *log) notifies() {
	l.do(fsm.SetNotifying{On: true, Audit: true}, fsm.RecordUnplaced{Volume: fsm.Volume{ID: "billed", Size: 1}}, fsm.DeleteVolume{ID: "billed"},
		fsm.EditVolume{ID: "root", Edit: fsm.Edit{Name: new("told")}}, fsm.StrikeNotices{Through: 1})
	l.do(nextAudit(l.s))
}

func nextAudit(s *fsm.State) fsm.AdvanceAudit {
	_, next := s.Existed(0, s.Outbox().Audit.Owed()+second, 2)
	return next
}

func eventsOf(notices []fsm.Notice) string {
	var all []string
	for _, n := range notices {
		switch {
		case n.Volume != nil:
			n.Event += ":" + n.Volume.ID
		case n.Snapshot != nil:
			n.Event += ":" + n.Snapshot.ID
		}
		all = append(all, n.Event)
	}
	return strings.Join(all, " ")
}

// sent strikes off all notices, as a replica that has read a snapshot has them.
func (l *log) sent() string {
	l.tb.Helper()
	all := restored(l.tb, l.s).Notices(1000)
	l.do(fsm.StrikeNotices{Through: l.s.Outbox().Last})
	return eventsOf(all)
}

// audit reports a period that ends now, two records at a time, and calls between after the first two.
func (l *log) audit(between func()) string {
	l.tb.Helper()
	l.now += second
	var all []fsm.Notice
	for begin, end := l.s.Outbox().Audit.Reported, l.now; l.s.Outbox().Audit.Reported != end; between = nil {
		notices, next := restored(l.tb, l.s).Existed(begin, end, 2)
		all = append(all, notices...)
		if l.do(next, next); between != nil {
			between()
		}
	}
	return eventsOf(all)
}

func TestChangesTellWhatCinderTells(t *testing.T) {
	t.Parallel()
	l := notifying(t)
	both := func(event, id string) string { return event + ".start" + id + " " + event + ".end" + id }
	for _, step := range []struct {
		cmd  fsm.Command
		want string
	}{
		{fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "tin"}}, "volume_type.create"},
		{fsm.SetExtraSpecs{ID: "t", Set: []fsm.KeyValue{{Key: "k"}}}, "volume_type_extra_specs.create"},
		{fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: n1}}, both("volume.create", ":v")},
		{fsm.ExtendVolume{ID: "v", Size: 2}, both("volume.resize", ":v")},
		{fsm.RetypeVolume{ID: "v", Type: "t"}, "volume.retype:v"},
		{fsm.EditVolume{ID: "v", Bootable: new(true)}, ""},
		{fsm.EditVolume{ID: "v", Edit: fsm.Edit{Name: new("n")}}, both("volume.update", ":v")},
		{serverAt("a", "v", fsm.AttachReserved), ""},
		{fsm.UpdateAttachment{ID: "a", Connector: "{}"}, "volume.attach.start:v"},
		{fsm.UpdateAttachment{ID: "a", Complete: true}, "volume.attach.end:v"},
		{fsm.DeleteAttachments{VolumeID: "v"}, both("volume.detach", ":v")},
		{fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "x", VolumeID: "v"}}, both("volume.transfer.create", ":v")},
		{fsm.AcceptTransfer{ID: "x", ProjectID: "q"}, both("volume.transfer.accept", ":v")},
		{fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "v", ProjectID: "q"}}, both("snapshot.create", ":s")},
		{fsm.RevertVolume{ID: "v", SnapshotID: "s"}, "volume.revert.start:v snapshot.revert.start:s volume.revert.end:v snapshot.revert.end:s"},
		{fsm.DeleteVolume{ID: "v", Cascade: true}, "volume.delete.start:v " + both("snapshot.delete", ":s") + " volume.delete.end:v"},
		{fsm.RecordUnplaced{Volume: fsm.Volume{ID: "u", Size: 1}}, ""},
		{fsm.DeleteVolume{ID: "u"}, both("volume.delete", ":u")},
		{fsm.DeleteVolumeType{ID: "t"}, "volume_type.delete"},
	} {
		l.done(step.cmd)
		equal(t, fmt.Sprintf("%T", step.cmd), l.sent(), step.want)
	}
}

func TestGroupsTellOfTheirMembers(t *testing.T) {
	t.Parallel()
	l := notifying(t)
	l.replicationGroup("g1", "v")
	l.sent()
	l.done(groupSnapshot(l.s, "gs", "g1"))
	l.done(groupCopy(l.s, "g2", "gs"), fsm.DeleteGroup{ID: "g2", Volumes: true})
	equal(t, "events", strings.NewReplacer(":"+l.s.LatestSnapshot("v"), "", ":"+groupCopy(l.s, "g2", "gs").Copies[0].ID, "").Replace(l.sent()),
		"group_snapshot.create.start snapshot.create.start group_snapshot.create.end snapshot.create.end "+
			"group.create.start volume.create.start volume.create.end group.create.end "+
			"group.delete.start volume.delete.start volume.delete.end group.delete.end")
	l.groupFailsOver("f", "site-b")
	equal(t, "a group's failover", l.sent(), "group.failover_replication.start group.failover_replication.end")
}

func TestFailuresAndFailoversBillNothing(t *testing.T) {
	t.Parallel()
	l := notifying(t)
	l.volume("v", true)
	l.volume("left", false)
	l.sent()
	l.refused(fsm.DeleteVolume{ID: "nobody"}, fsm.ErrNotFound)
	l.do(fsm.ExtendVolume{ID: "v", Size: 2})
	l.failOp()
	l.do(fsm.DeleteVolume{ID: "v"})
	l.failOp()
	l.do(fsm.ManageVolume{Volume: fsm.Volume{ID: "m", Host: n1, Reference: "lun"}})
	l.do(fsm.EndOperation{Operation: l.s.Owed(n1, 1)[0].ID, Host: n1, Epoch: l.cluster(dev).Epoch}) // without a size
	equal(t, "failures", l.sent(), "volume.resize.start:v volume.delete.start:v volume.manage_existing.start:m")
	l.failsOver("f", "site-b")
	l.settle()
	equal(t, "a failover", l.sent(), "")
}

func TestNoticesWaitUntilTheyAreStruck(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, fsm.Format)
	l.volume("silent", true)
	equal(t, "while off", l.s.Outbox(), fsm.Outbox{})
	l.do(fsm.SetNotifying{On: true})
	l.volume("v", true)
	l.do(fsm.StrikeNotices{Through: 1}, fsm.StrikeNotices{Through: 1})
	equal(t, "left", eventsOf(l.s.Notices(9)), "volume.create.end:v")
	equal(t, "after a snapshot", restored(t, l.s).Outbox(), l.s.Outbox())
	l.done(fsm.DeleteVolume{ID: "v"})
	equal(t, "kept without an audit", l.s.Outbox().DeletedBytes, 0)
	l.do(fsm.SetNotifying{})
	equal(t, "turned off", l.s.Outbox(), fsm.Outbox{})
}

func TestFullOutboxCountsItsLossesAndRefusesNoRequest(t *testing.T) {
	t.Parallel()
	l := notifying(t)
	large := []fsm.KeyValue{{Key: "k", Value: strings.Repeat("x", fsm.MaxOutbox/64)}}
	l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: n1, Metadata: large}})
	for range 32 {
		l.do(fsm.EditVolume{ID: "v", Edit: fsm.Edit{Name: new("n")}})
	}
	o := l.s.Outbox()
	equal(t, "waiting and lost", fmt.Sprint(o.Waiting, o.Lost, o.LostAt == l.now), "63 3 true")
	l.do(fsm.StrikeNotices{Through: o.Last}, fsm.EditVolume{ID: "v", Edit: fsm.Edit{Replace: true}})
	equal(t, "once there is room", l.sent(), "volume.update.start:v volume.update.end:v")
}

func TestAuditReportsEachRecordOnce(t *testing.T) {
	t.Parallel()
	l := notifying(t)
	for _, id := range []string{"a", "b", "c", "d"} {
		l.volume(id, true)
	}
	l.snapshot("s", "b")
	l.done(fsm.DeleteVolume{ID: "c"})
	equal(t, "first period", l.audit(func() {
		l.done(fsm.DeleteVolume{ID: "a"}, fsm.DeleteVolume{ID: "d"})
		l.volume("later", true)
	}), "snapshot.exists:s volume.exists:a volume.exists:b volume.exists:c volume.exists:d")
	equal(t, "second period", l.audit(nil), "snapshot.exists:s volume.exists:a volume.exists:b volume.exists:d volume.exists:later")
	equal(t, "deleted records", l.s.Outbox().DeletedBytes, 0)
	equal(t, "third period", l.audit(nil), "snapshot.exists:s volume.exists:b volume.exists:later")
}

func TestRestoreBillsNothingTwice(t *testing.T) {
	t.Parallel()
	l := notifying(t)
	l.volume("deleted", true)
	l.volume("kept", true)
	saved, copied := backup(t, l.s), l.s.Clone()
	l.done(fsm.DeleteVolume{ID: "deleted"})
	l.audit(nil)
	l.volume("forgotten", true)
	l.sent()
	l.do(l.upload(saved))
	equal(t, "the restore", l.sent(), "")
	equal(t, "the audit", l.audit(nil), "volume.exists:forgotten volume.exists:kept")
	l.done(fsm.DeleteVolume{ID: "deleted"})
	equal(t, "the second deletion", l.sent(), "")

	s, _ := fsm.Recover(copied, fsm.Recovery{Backup: true, Index: l.index + 1, At: l.now}, fsm.Directory{})
	equal(t, "a new deployment", fmt.Sprint(s.Outbox().Waiting, s.Outbox().Audit.Owed()), fmt.Sprint(0, l.now))
	s, _ = fsm.Recover(copied, fsm.Recovery{Index: l.index + 1, At: l.now}, fsm.Directory{})
	equal(t, "a survivor's own log", s.Outbox(), copied.Outbox())
}

func TestMoveBillsNothingTwice(t *testing.T) {
	t.Parallel()
	l := awaiting(t)
	l.do(fsm.SetNotifying{On: true, Audit: true})
	l.imports(cinderAt(dev, "default"))
	l.do(fsm.ImportRecords{Drop: []fsm.RecordKey{cinderAt(dev, "default")[0].Key()}})
	l.imports(cinderAt(dev, "default"))
	l.refused(nextAudit(l.s), fsm.ErrMoving)
	l.do(l.checks(n1))
	opened := l.now
	l.do(fsm.BeginExport{}, fsm.CancelExport{})
	equal(t, "after an import and a pause", l.s.Outbox(), fsm.Outbox{On: true, Audit: fsm.Audit{Since: opened}})
}
