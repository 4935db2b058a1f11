package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG26_ATransferredVolumeLeavesItsGroupBeforeItReturns(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.replicationGroup("unrelated") // creates the volume type
	l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "old", Size: 1, Host: n1, VolumeType: "mirrored", Replicated: true}})
	l.transferV("new")
	l.done(
		fsm.CreateGroupType{Type: fsm.GroupType{ID: "plain", Name: "plain"}},
		fsm.CreateGroup{Group: fsm.Group{ID: "g", ProjectID: "new", GroupType: "plain", VolumeTypes: []string{"mirrored"}, Cluster: dev}},
		fsm.EditGroup{ID: "g", Add: []string{"v"}},
	)
	l.failsOver("f", "site-b")
	l.conflict(acceptV("old", "transfer"), fsm.BlockedVolumeInGroup)

	l.done(fsm.EditGroup{ID: "g", Remove: []string{"v"}}, acceptV("old", "transfer"))
	equal(t, "owner", l.vol("v").ProjectID, "old")
}
