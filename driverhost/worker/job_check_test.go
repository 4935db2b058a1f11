package worker_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const fullRestoreCalls = "attach resume=false, halfway from=0, flush, detach track=false"

func (n *node) expectFault(backup string, want fsm.Reason) {
	n.tb.Helper()
	var got fsm.Reason
	if fault := n.Applied().BackupFault(backup); fault != nil {
		got = fault.Reason
	}
	if got != want {
		n.tb.Errorf("backup %s has the fault %q, want %q", backup, got, want)
	}
}

func TestABackupIsCheckedBeforeItOverwritesAVolume(t *testing.T) {
	t.Parallel()
	restore := fsm.RestoreVolume{ID: "idle", BackupID: "old"}
	for call, fault := range map[string]fsm.Reason{"describe": fsm.VolumeBackupIncomplete, "verify": fsm.VolumeBackupDamaged} {
		bubble(t, call+" fails", func(t *testing.T) {
			n := withVault(t)
			n.on(call, answers(errBroken))
			n.works("detach track=false", func() { n.must(restore) })
			n.shows("idle", fsm.StatusAvailable)
			n.expectFault("old", fault)

			n.on(call, nil)
			n.works(fullRestoreCalls, func() { n.must(restore) })
			n.expectFault("old", "")
		})
	}
	bubble(t, "an outage is no fault", func(t *testing.T) {
		n := withVault(t)
		n.on("verify", answers(driverhost.RetryAfter(time.Second, errBroken)))
		n.must(restore)
		time.Sleep(time.Hour)
		n.shows("idle", fsm.StatusAvailable)
		n.expectFault("old", "")
	})
	bubble(t, "an interrupted check skips no data", func(t *testing.T) {
		n := withVault(t)
		n.holds("verify", restore)
		n.works(fullRestoreCalls, n.stalls)
	})
}

func TestAnIncrementOnABrokenChainBecomesFull(t *testing.T) {
	t.Parallel()
	for wantParent, failure := range map[string]error{"old": nil, "": errBroken} {
		bubble(t, "parent "+wantParent, func(t *testing.T) {
			n := withVault(t)
			n.on("describe", answers(failure))
			n.must(fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: "b", VolumeID: "idle"}, Incremental: true})
			time.Sleep(time.Minute)
			if b, _ := n.Applied().VolumeBackup("b"); b.ParentID != wantParent || !n.Applied().Restorable(&b) {
				t.Errorf("got %+v", b)
			}
		})
	}
}

func TestABackupNeedsItsKey(t *testing.T) {
	t.Parallel()
	bubble(t, "to be made and to be restored", func(t *testing.T) {
		n := withVault(t)
		finish := func(cmd fsm.Command) {
			n.must(cmd)
			time.Sleep(time.Minute)
		}
		n.must(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "t", Encryption: fsm.Encryption{ID: "e"}}})
		finish(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: hostName, VolumeType: "t", KeyID: "k"}})
		finish(fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: "first", VolumeID: "v", KeyID: "k"}})

		n.on("key", answers(worker.ErrKeyMissing))
		finish(fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: "b", VolumeID: "v", KeyID: "k"}})
		n.backupIs(fsm.StatusError, "not in Barbican")
		finish(fsm.RestoreVolume{ID: "v", BackupID: "first"})
		n.expectFault("first", fsm.BackupKeyMissing)
	})
}

func TestAScheduledBackupNeedsItsKeyOrTheSpare(t *testing.T) {
	t.Parallel()
	bubble(t, "and its volume needs a key that exists", func(t *testing.T) {
		n := withVault(t)
		finish := func(cmd fsm.Command) fsm.Volume {
			n.must(cmd)
			time.Sleep(time.Minute)
			v, _ := n.Applied().Volume("v")
			return v
		}
		n.must(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "t", Encryption: fsm.Encryption{ID: "e"}}})
		finish(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: hostName, VolumeType: "t", KeyID: "k"}})
		n.must(fsm.SetBackupSchedule{Schedule: fsm.BackupSchedule{Name: "s", VolumeID: "v", Every: time.Hour, Keep: 1, FullEvery: 1}})
		n.on("key", answers(worker.ErrKeyMissing))
		finish(fsm.StartScheduledBackup{Schedule: "s", VolumeID: "v", BackupID: "b"})

		finish(fsm.RestoreVolume{ID: "v", BackupID: "b", KeyID: "k"})
		if _, restored := n.Applied().LastRestore("v"); restored {
			t.Error("the volume was restored with a deleted key")
		}
		var told string
		for failure := range n.Applied().Failures(0) {
			told += explain.Refusal(failure.Refusal())
		}
		if want := "lockstep volume backup store restore STORE CLUSTER --backup b"; !strings.Contains(told, want) {
			t.Errorf("got %q, want %q in it", told, want)
		}
		if v := finish(fsm.RestoreVolume{ID: "v", BackupID: "b", KeyID: "copy"}); v.KeyID != "copy" {
			t.Errorf("after a restore with a copy of the spare, got %+v", v)
		}

		n.on("spare", answers(worker.ErrKeyMissing))
		finish(fsm.RestoreVolume{ID: "v", BackupID: "b"})
		n.expectFault("b", fsm.BackupKeyMissing)
	})
}
