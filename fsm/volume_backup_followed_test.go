package fsm_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func nightlyOf(volume, project string) fsm.SetBackupSchedule {
	set := nightly(1, 1)
	set.Schedule.TypeID = ""
	set.Schedule.VolumeID = volume
	set.Schedule.ProjectID = project
	return set
}

func (l *log) scheduledIDs() string {
	var ids []string
	for _, v := range l.s.ScheduledVolumes() {
		ids = append(ids, v.ID)
	}
	slices.Sort(ids)
	return fmt.Sprint(ids)
}

func TestAScheduleFollowsATransferUntilAnOperatorEndsThat(t *testing.T) {
	t.Parallel()
	l := donor(t)
	l.do(offersStores(n1), nightlyOf("", "old"))
	before := backup(t, l.s)
	l.do(offerOf("old"), takenBy("new"), l.upload(before))
	l.s = restored(t, l.s)
	equal(t, "scheduled", l.scheduledIDs(), "[v]")
	l.nextNight("b", "")
	b, _ := l.s.VolumeBackup("b")
	equal(t, "the owner of the new backup", b.ProjectID, "new")

	unfollow := fsm.UnfollowVolume{Schedule: "nightly", VolumeID: "v"}
	l.do(lockFor(time.Hour), unfollow)
	equal(t, "scheduled under the lock", l.scheduledIDs(), "[v]")
	l.wait(2 * time.Hour)
	equal(t, "scheduled after the delay", l.scheduledIDs(), "[]")
	l.refused(unfollow, fsm.ErrNotFound)
}

func TestAReturnedVolumeIsScheduledOnceAndANewScheduleFollowsNothing(t *testing.T) {
	t.Parallel()
	l := donor(t)
	l.do(nightlyOf("", "old"), offerOf("old"), takenBy("new"), offerOf("new"), takenBy("old"))
	equal(t, "scheduled", l.scheduledIDs(), "[v]")
	l.do(fsm.DeleteBackupSchedule{Name: "nightly"}, nightlyOf("", "third"))
	equal(t, "scheduled by the new one", l.scheduledIDs(), "[]")
}

func TestAScheduleFollowsEachRescue(t *testing.T) {
	t.Parallel()
	l := donor(t)
	l.do(offersStores(n1), nightlyOf("v", ""))
	original := "v"
	for _, id := range []string{"v2", "v3"} {
		l.runScheduledBackup("of-"+original, original, "")
		l.done(fsm.RescueVolume{Volume: fsm.Volume{ID: id, ProjectID: "old", Size: 2, Cluster: dev}, BackupID: "of-" + original})
		l.finishOps(n1)
		original = id
	}
	equal(t, "scheduled", l.scheduledIDs(), "[v v2 v3]")
	l.done(fsm.DeleteVolume{ID: "v3"})
	equal(t, "it follows a deleted volume", l.s.Follows("nightly", "v3"), false)
}

// followsATransfer applies the commands of followed volumes and of transfers at the storage, for the golden log.
func (l *log) followsATransfer() {
	l.do(fsm.SetClusterDisabled{Cluster: dev})
	l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Transfers: true}})
	l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "handed-over", ProjectID: "giver", Size: 1, Host: n1}})
	set := nightlyOf("", "giver")
	set.Schedule.Name = "giver"
	l.do(set, fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "handed-over", VolumeID: "handed-over", ProjectID: "giver", KeyHash: "h"}})
	l.do(fsm.AcceptTransfer{ID: "handed-over", ProjectID: "taker"}, fsm.TransferAtStorage{VolumeID: "handed-over"})
	l.do(l.end(l.s.Owed(n1, 1)[0], "the array says no"))
	l.do(fsm.UnfollowVolume{Schedule: "giver", VolumeID: "handed-over", RequestedBy: "admin"})
	l.do(fsm.SetClusterDisabled{Cluster: dev, Disabled: true})
}
