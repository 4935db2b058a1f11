package fsm_test

import (
	"fmt"
	"go/types"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// requestFor returns a command that makes node1 owe an operation in the state of [stocked].
func requestFor(s *fsm.State, kind fsm.OperationKind) fsm.Command {
	return map[fsm.OperationKind]fsm.Command{
		fsm.OpCreateVolume:        fsm.CreateVolume{Volume: fsm.Volume{ID: "new", Size: 1, Host: n1, Replicated: true}},
		fsm.OpDeleteVolume:        fsm.DeleteVolume{ID: "v", Cascade: true},
		fsm.OpExtendVolume:        fsm.ExtendVolume{ID: "v", Size: 2},
		fsm.OpManageVolume:        fsm.ManageVolume{Volume: fsm.Volume{ID: "new", Host: n1, Reference: "lun", Replicated: true}},
		fsm.OpUnmanageVolume:      fsm.UnmanageVolume{ID: "bare"},
		fsm.OpRetypeVolume:        fsm.RetypeVolume{ID: "v", Type: "mirrored"},
		fsm.OpReimageVolume:       reimage("v", "image"),
		fsm.OpUploadVolume:        fsm.UploadVolume{ID: "v", Image: fsm.Image{ID: "image"}},
		fsm.OpRevertVolume:        fsm.RevertVolume{ID: "v", SnapshotID: "s"},
		fsm.OpCreateSnapshot:      fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "new", VolumeID: "v"}},
		fsm.OpDeleteSnapshot:      fsm.DeleteSnapshot{ID: "s"},
		fsm.OpManageSnapshot:      fsm.ManageSnapshot{Snapshot: fsm.Snapshot{ID: "new", VolumeID: "v", Reference: "nightly"}},
		fsm.OpUnmanageSnapshot:    fsm.UnmanageSnapshot{ID: "s"},
		fsm.OpCreateGroup:         fsm.CreateGroup{Group: fsm.Group{ID: "new", GroupType: "plain", VolumeTypes: []string{"mirrored"}, Cluster: dev}},
		fsm.OpUpdateGroup:         fsm.EditGroup{ID: "g1", Add: []string{"bare"}},
		fsm.OpReplicateGroup:      fsm.SetGroupReplication{ID: "empty", Enabled: true},
		fsm.OpDeleteGroup:         fsm.DeleteGroup{ID: "empty"},
		fsm.OpCreateGroupSnapshot: groupSnapshot(s, "new", "g1"),
		fsm.OpDeleteGroupSnapshot: fsm.DeleteGroupSnapshot{ID: "gs"},
		fsm.OpSettleVolume:        fsm.SettleVolumes{Cluster: dev, Volumes: []string{"v", "v"}},
		fsm.OpRecordOwner:         takenBy("new"),
		fsm.OpTransferVolume:      fsm.TransferAtStorage{VolumeID: "v"},
		fsm.OpBackUpVolume:        backUp("new", "v"),
		fsm.OpBackUpCopy:          fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: "new", VolumeID: "v", SnapshotID: "s"}},
		fsm.OpRestoreVolume:       fsm.RestoreVolume{ID: "v", BackupID: "b"},
		fsm.OpImportBackup:        importOf("new", "p", "elsewhere"),
		fsm.OpDeleteBackup:        fsm.DeleteVolumeBackup{ID: "b"},
	}[kind]
}

// TestEveryKindOfOperation disturbs each declared kind while a member owes it.
func TestEveryKindOfOperation(t *testing.T) {
	t.Parallel()
	for kind, status := range fsm.OperationKinds() {
		if kind >= fsm.OpLendVolume && kind <= fsm.OpAwaitReplica {
			continue // TestG21_MigrationLeavesOneWholeVolume disturbs them
		}
		for name, disturb := range map[string]func(*owing){
			"crash": (*owing).crash, "failover": (*owing).failOver, "failure": (*owing).failCall, "recovery": (*owing).recover,
			"restore": (*owing).restore, "restore after its end": (*owing).restoreLate, "restore of an earlier backup": (*owing).restoreEarlier,
		} {
			t.Run(fmt.Sprintf("kind %d/%s", kind, name), func(t *testing.T) {
				t.Parallel()
				o := owe(t, kind)
				if status != "" && o.vol(o.op.VolumeID).Status != status {
					equal(t, "the status that announces it", o.snap(o.op.SnapshotID).Status, status)
				}
				o.conflict(fsm.BeginExport{}, fsm.ExportBusy)
				disturb(o)
				h := history{T: t, s: o.s}
				h.checkOperations()
				h.checkUsage()
				h.checkCopies()
			})
		}
	}
}

func TestEveryKindOfOperationIsDeclared(t *testing.T) {
	t.Parallel()
	_, pkg, _ := checkedSource(t)
	constants := slices.DeleteFunc(pkg.Scope().Names(), func(name string) bool {
		c, ok := pkg.Scope().Lookup(name).(*types.Const)
		return !ok || c.Type().String() != "fsm.OperationKind"
	})
	equal(t, "lines in OperationKind.rules", len(fsm.OperationKinds()), len(constants))
}

// owing is a log in which node1 owes one operation.
type owing struct {
	*log

	op      fsm.Operation
	earlier *fsm.State // before the request
	want    string     // the records after an undisturbed end
}

// stocked returns a log with a record for every kind of operation to work on.
func stocked(t *testing.T) *log {
	t.Helper()
	l := settled(t)
	l.keepsGroups()
	l.do(mirroredType())
	l.group("g1", "plain")
	l.group("empty", "replicating")
	l.volume("v", true)
	l.volume("bare", true)
	l.snapshot("s", "v")
	l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "grouped", Size: 1, Host: n1, Replicated: true, GroupID: "g1"}})
	l.done(groupSnapshot(l.s, "gs", "g1"))
	return l
}

func owe(t *testing.T, kind fsm.OperationKind) *owing {
	t.Helper()
	o := &owing{log: stocked(t)}
	o.do(offersStores(n1))
	o.done(backUp("b", "v"))
	o.earlier = o.s.Clone()
	if kind == fsm.OpRecordOwner {
		o.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Owners: true}}, offerOf(o.vol("v").ProjectID))
	}
	if kind == fsm.OpTransferVolume {
		o.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Transfers: true}}, offerOf(o.vol("v").ProjectID), takenBy("new"))
	}
	request := requestFor(o.s, kind)
	if request == nil {
		t.Fatal("no command asks for this kind: add one to requestFor")
	}
	o.do(request)
	o.op = o.s.Owed(n1, 1)[0]
	equal(t, "the kind that is owed", o.op.Kind, kind)
	owed := o.s.Clone()
	o.do(o.success())
	o.want, o.s = summary(o.s), owed
	return o
}

// summary returns what users see of their records, without the sites and times.
func summary(s *fsm.State) string {
	var all []any
	for v := range s.Volumes(0) {
		all = append(all, v.ID, v.Status, v.Size, v.VolumeType, v.GroupID, v.Bootable)
	}
	for sn := range s.Snapshots(0) {
		all = append(all, sn.ID, sn.Status, sn.Size)
	}
	for g := range s.Groups(0) {
		all = append(all, g.ID, g.Status, g.ReplicationStatus == fsm.ReplicationDisabled)
	}
	for gs := range s.GroupSnapshots(0) {
		all = append(all, gs.ID, gs.Status)
	}
	for b := range s.VolumeBackups(0) {
		all = append(all, b.ID, b.Status)
	}
	return fmt.Sprintln(all...)
}

func (o *owing) success() fsm.EndOperation {
	end := o.end(o.op, "")
	end.Size = 1
	return end
}

// repeats checks that a call from before an event does not count, and that the next has the usual effect.
func (o *owing) repeats(event func()) {
	o.tb.Helper()
	late := o.success()
	event()
	o.refused(late, fsm.ErrStale)
	o.do(o.success())
	equal(o.tb, "the records", summary(o.s), o.want)
}

func (o *owing) crash() {
	o.repeats(func() {
		o.restart()
		o.do(fsm.MoveOperations{From: n1, To: n2, Term: o.term})
		o.op.Host = n2
	})
}

func (o *owing) failOver() {
	o.confirmsReplicas()
	o.repeats(func() { o.failsOver("f1", "site-b") })
}

func (o *owing) restore() { o.repeats(func() { o.do(o.upload(backup(o.tb, o.s))) }) }

func (o *owing) restoreLate() {
	file := backup(o.tb, o.s)
	o.do(o.success())
	o.do(o.upload(file))
	equal(o.tb, "operations that are owed again", len(o.s.Owed(n1, 9)), 0)
}

func (o *owing) restoreEarlier() {
	o.do(o.upload(backup(o.tb, o.earlier)))
	o.finishOps(n1)
	for v := range o.earlier.Volumes(0) {
		equal(o.tb, "the status of "+v.ID, o.vol(v.ID).Status, fsm.StatusAvailable)
	}
}

func (o *owing) failCall() {
	o.do(o.end(o.op, "the array says no"))
	if summary(o.s) == o.want && o.s.VolumeProblem(o.op.VolumeID) == nil {
		o.tb.Error("the failure looks like a success")
	}
}

// recover checks that no copy is repeated. It may have ended in the lost part of the log.
func (o *owing) recover() {
	o.s, _ = fsm.Recover(o.s, fsm.Recovery{Node: "node1", Index: o.index + 1, At: o.now}, fsm.Directory{})
	copies := slices.Contains([]fsm.OperationKind{fsm.OpReimageVolume, fsm.OpUploadVolume, fsm.OpRevertVolume}, o.op.Kind)
	equal(o.tb, "it is repeated", o.s.Owes(n1, o.op.ID), !copies && fsm.Repeatable(&o.op))
}
