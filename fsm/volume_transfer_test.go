package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// donor returns a log in which project "old" has the unreplicated volume v with the snapshot s.
func donor(t *testing.T) *log {
	t.Helper()
	l := settled(t)
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "old", Size: 2, Host: n1, VolumeType: fsm.DefaultTypeName}})
	l.finishOps(n1)
	l.do(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "v", ProjectID: "old"}})
	l.refused(offerOf("old"), fsm.ErrConflict) // the snapshot is not there yet
	l.finishOps(n1)
	return l
}

func offerOf(project string) fsm.CreateTransfer {
	return fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: "v", ProjectID: project, KeyHash: "h"}}
}

func takenBy(project string) fsm.AcceptTransfer {
	return fsm.AcceptTransfer{ID: "t", ProjectID: project}
}

type owners struct{ volume, snapshot string }

// owners returns the projects of v and s.
func (l *log) owners() owners {
	sn, _ := l.s.Snapshot("s")
	return owners{volume: l.vol("v").ProjectID, snapshot: sn.ProjectID}
}

func TestTransferMovesUsageWithinTheQuota(t *testing.T) {
	t.Parallel()
	l := donor(t)
	l.do(offerOf("old"))
	for resource, needed := range map[string]int64{"volumes": 1, "snapshots": 1, "gigabytes": 4, "per_volume_gigabytes": 2, "gigabytes___DEFAULT__": 4} {
		l.do(fsm.SetQuota{ProjectID: "new", Limits: []fsm.Limit{{Resource: resource, Max: needed - 1}}})
		l.refused(takenBy("new"), fsm.ErrOverQuota)
		l.do(fsm.SetQuota{ProjectID: "new", Limits: []fsm.Limit{{Resource: resource, Max: needed}}})
	}
	l.s = restored(t, l.s)
	l.do(takenBy("new"))
	equal(t, "owners", l.owners(), owners{volume: "new", snapshot: "new"})
	equal(t, "usage of the old project", l.s.Usage("old"), fsm.Usage{})
	equal(t, "usage of the new one", l.s.UsageOfType("new", fsm.DefaultTypeName), fsm.Usage{Volumes: 1, Snapshots: 1, Gigabytes: 4})
	l.refused(offerOf("old"), fsm.ErrNotFound)
	l.do(offerOf("new"), takenBy("new")) // it needs no more room
}

func TestTransferLeavesTheSnapshotsOfOthers(t *testing.T) {
	t.Parallel()
	l := donor(t)
	bare := offerOf("old")
	bare.Transfer.NoSnapshots = true
	l.do(bare, takenBy("new"), offerOf("new"), takenBy("third"))
	equal(t, "owners", l.owners(), owners{volume: "third", snapshot: "old"})
}

func TestTransferEndsWithItsStatus(t *testing.T) {
	t.Parallel()
	for _, end := range []fsm.Command{
		fsm.DeleteTransfer{ID: "t"}, fsm.ResetVolume{ID: "v", Status: fsm.StatusAvailable}, fsm.DeleteVolume{ID: "v", Force: true, Cascade: true},
	} {
		l := donor(t)
		l.do(offerOf("old"), end)
		l.refused(takenBy("new"), fsm.ErrNotFound)
	}
}

func TestTransferOfAGroupsVolumeIsRefused(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.replicationGroup("g1", "v")
	equal(t, "reason", l.refusal(offerOf(l.vol("v").ProjectID), fsm.ErrConflict).Reason, fsm.VolumeInGroup)
}

func TestTransferWaitsForAVolumeThatStayedBehind(t *testing.T) {
	t.Parallel()
	l := donor(t)
	l.do(offerOf("old"))
	l.failsOver("f1", "site-b")
	l.refused(takenBy("new"), fsm.ErrConflict)
	l.failsOver("f2", "default")
	l.do(takenBy("new"))
}

func TestTransferIsNotUndoneByARestore(t *testing.T) {
	t.Parallel()
	l := donor(t)
	l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "v", Instance: "server"}})
	attached := backup(t, l.s)
	l.do(fsm.ResetVolume{ID: "v", Status: fsm.StatusAvailable, Detached: true})
	free := backup(t, l.s)
	l.do(offerOf("old"))
	offered := backup(t, l.s)
	l.do(l.upload(free))
	l.do(takenBy("new"))
	for _, file := range [][]byte{attached, free, offered} {
		l.do(l.upload(file))
		equal(t, "owners", l.owners(), owners{volume: "new", snapshot: "new"})
		equal(t, "status", l.vol("v").Status, fsm.StatusAvailable)
		equal(t, "usage of the old project", l.s.Usage("old"), fsm.Usage{})
		_, back := l.s.Attachment("a")
		equal(t, "the old project's attachment is back", back, false)
		l.refused(takenBy("old"), fsm.ErrNotFound)
	}
}
