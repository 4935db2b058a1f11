package fsm_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// groupDeployment returns a log with the replication group g1, which has the volumes a
// and b, and with the volume v outside it.
func groupDeployment(t *testing.T) *log {
	t.Helper()
	l := deploymentIn(t, 1)
	l.replicationGroup("g1", "a", "b")
	l.volume("v", true)
	return l
}

// sites returns the sites of volumes as readers see them.
func (l *log) sites(ids ...string) string {
	var all []string
	for _, id := range ids {
		v := l.vol(id)
		all = append(all, fmt.Sprintf("%s %s %s %s", id, v.Site, v.Status, v.ReplicationStatus))
	}
	return strings.Join(all, ", ")
}

// A failover of a group moves only its own volumes. It uses the cluster's epoch, and all
// members of the cluster take part.
func TestGroupFailover(t *testing.T) {
	t.Parallel()
	l := groupDeployment(t)
	before := l.cluster(dev)
	l.do(askGroup("f1", "g1", "site-b"))
	equal(t, "status of the group", l.g1().ReplicationStatus, fsm.ReplicationFailingOver)
	equal(t, "members that owe a drain", len(l.failover("f1").Members), 3)
	for _, host := range []string{n1, n2, n3} {
		if err := l.s.Admit(host, before.Epoch, fsm.CallVolume); !errors.Is(err, fsm.ErrFailingOver) {
			t.Errorf("the gate of %s answers %v", host, err)
		}
	}
	l.drain("f1")
	l.assign("f1", n2)
	l.claim("f1")
	task, _ := l.s.Todo(n2, before.Epoch)
	equal(t, "the promotion", fmt.Sprint(task.Kind, task.Group, task.From, task.Target, task.Epoch), fmt.Sprint(fsm.TaskPromote, "g1", "default", "site-b", before.Epoch+1))
	elsewhere := fsm.VolumeUpdate{ProviderLocation: "elsewhere"}
	l.stage("f1", fsm.VolumeResult{VolumeID: "a", VolumeUpdate: elsewhere}, fsm.VolumeResult{VolumeID: "b", Failed: true},
		fsm.VolumeResult{VolumeID: "v", Failed: true, VolumeUpdate: elsewhere})
	equal(t, "before the commit", l.sites("a", "b", "v"), "a default available enabled, b default available enabled, v default available enabled")
	l.do(l.completed("f1", 3))

	want := "a site-b available failed-over, b site-b error failover-error, v default available enabled"
	equal(t, "after the commit", l.sites("a", "b", "v"), want)
	locations := func() string {
		a, _ := l.s.Volume("a")
		v, _ := l.s.Volume("v") // outside the group
		return fmt.Sprintf("%q %q", a.ProviderLocation, v.ProviderLocation)
	}
	equal(t, "locations after the commit", locations(), `"elsewhere" ""`)
	for _, host := range []string{n1, n2, n3} {
		if err := l.s.Admit(host, before.Epoch, fsm.CallVolume); !errors.Is(err, fsm.ErrBehind) {
			t.Errorf("the gate of %s, whose driver does not know the epoch, answers %v", host, err)
		}
	}
	l.tell()
	l.do(fsm.FinishFailover{Failover: "f1", Attempt: 1, Term: l.term})
	l.settle()
	equal(t, "after the results are settled", l.sites("a", "b", "v"), want)
	equal(t, "locations after the results are settled", locations(), `"elsewhere" ""`)
	after := l.cluster(dev)
	equal(t, "epoch", after.Epoch, before.Epoch+1)
	equal(t, "the cluster", fmt.Sprint(after.ActiveBackendID, after.ReplicationStatus, after.Disabled, after.SiteEpoch),
		fmt.Sprint(before.ActiveBackendID, before.ReplicationStatus, before.Disabled, before.SiteEpoch))
	equal(t, "the group", l.g1().ReplicationStatus, fsm.ReplicationFailedOver)

	l.groupFailsOver("f2", "default")
	equal(t, "after the failback", l.sites("a", "b", "v"), "a default available enabled, b default available enabled, v default available enabled")
	equal(t, "the group after the failback", l.g1().ReplicationStatus, fsm.ReplicationEnabled)
}

// A switch of the whole cluster moves its groups, wherever they were. From then on, they
// follow the cluster.
func TestGroupsFollowTheirCluster(t *testing.T) {
	t.Parallel()
	l := groupDeployment(t)
	l.replicationGroup("g2", "c")
	l.groupFailsOver("f1", "site-b")
	var moves []fsm.GroupMove
	for m := range l.s.Moves(dev, "") {
		moves = append(moves, m)
	}
	equal(t, "groups that move", fmt.Sprint(moves), "[{g1 site-b} {g2 default}]")
	l.failsOver("f2", "site-c")
	equal(t, "after the failover of the cluster", l.sites("a", "c", "v"), "a site-c available failed-over, c site-c available failed-over, v site-c available failed-over")
	l.failsOver("f3", "default")
	equal(t, "after the failback of the cluster", l.sites("a", "c", "v"), "a default available enabled, c default available enabled, v default available enabled")
}

// A group's failover that may have promoted something closes the gates. Only a repetition
// of it, or a switch of the whole cluster, opens them again (G9).
func TestG9_GroupHoldsTheGates(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		opens func(*log)
	}{
		{"repeated failover of the group", func(l *log) { l.groupFailsOver("f2", "site-b") }},
		{"failback of the group", func(l *log) { l.groupFailsOver("f2", "default") }},
		{"the cluster", func(l *log) { l.failsOver("f2", "site-c") }},
		{"failover of the cluster to the site in use", func(l *log) { l.failsOver("f2", "default") }},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			l := groupDeployment(t)
			l.replicationGroup("g2", "c")
			l.claimedGroup("f1", "site-b")
			l.do(l.ended("f1"), l.giveUp("f1"))
			equal(t, "held", l.cluster(dev).Held, true)
			equal(t, "the group", l.g1().ReplicationStatus, fsm.ReplicationError)
			if err := l.s.Admit(n1, 1, fsm.CallVolume); !errors.Is(err, fsm.ErrHeld) {
				t.Errorf("the gate answers %v", err)
			}
			l.refused(askGroup("x", "g2", "site-b"), fsm.ErrHeld)
			c.opens(l)
			equal(t, "held after the next failover", l.cluster(dev).Held, false)
			epoch := l.cluster(dev).Epoch
			if err := l.s.Admit(n1, epoch, fsm.CallVolume); err != nil {
				t.Errorf("the gate answers %v", err)
			}
		})
	}
}

// An uncertain failover of a group does not weaken the hold of its cluster.
func TestG9_GroupDoesNotOpenWhatItsClusterHolds(t *testing.T) {
	t.Parallel()
	l := groupDeployment(t)
	l.claimed("f1", "site-b")
	l.do(l.ended("f1"), l.giveUp("f1"))
	l.refused(askGroup("f2", "g1", "site-b"), fsm.ErrHeld)
	l.claimedGroupAfterHold(t)
}

// claimedGroupAfterHold makes a group hold the gates, and then the cluster too.
func (l *log) claimedGroupAfterHold(t *testing.T) {
	t.Helper()
	l.failsOver("back", "default")
	l.claimedGroup("f3", "site-b")
	l.do(l.ended("f3"), l.giveUp("f3"))
	equal(t, "group that holds the gates", l.cluster(dev).HeldGroup, "g1")
	l.claimed("f4", "site-c")
	l.do(l.ended("f4"), l.giveUp("f4"))
	equal(t, "group that holds the gates", l.cluster(dev).HeldGroup, "")
	l.refused(askGroup("f5", "g1", "site-b"), fsm.ErrHeld)
}

// If the driver refuses, every volume stays where it is.
func TestG9_RefusedGroupFailover(t *testing.T) {
	t.Parallel()
	for refusal, want := range map[fsm.DriverRefusal]fsm.ReplicationStatus{
		fsm.InvalidReplicationTarget: fsm.ReplicationEnabled,
		fsm.UnableToFailOver:         fsm.ReplicationError,
	} {
		l := groupDeployment(t)
		before := l.availability()
		l.claimedGroup("f1", "site-b")
		l.do(l.driverRefuses("f1", refusal))
		equal(t, "availability", l.availability(), before)
		equal(t, "the cluster", l.cluster(dev).ReplicationStatus, fsm.ReplicationEnabled)
		equal(t, "the group", l.g1().ReplicationStatus, want)
		equal(t, "site", l.vol("a").Site, "default")
		if err := l.s.Admit(n1, 1, fsm.CallVolume); err != nil {
			t.Errorf("the gate answers %v", err)
		}
		if want == fsm.ReplicationError {
			l.do(fsm.SetGroupReplication{ID: "g1"}, fsm.SetGroupReplication{ID: "g1", Enabled: true})
			equal(t, "the group, enabled again", l.g1().ReplicationStatus, fsm.ReplicationEnabled)
		}
	}
}

func TestGroupCommandsAreRefused(t *testing.T) {
	t.Parallel()
	attached := fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "at", VolumeID: "a", Status: fsm.AttachAttached}}
	for _, c := range []struct {
		name  string
		setUp []fsm.Command
		cmd   fsm.Command
		code  fsm.Code
		says  string
	}{
		{"unknown group", nil, askGroup("f", "nope", "site-b"), fsm.ErrNotFound, "nope could not be found"},
		{"group of another cluster", nil, fsm.RequestFailover{ID: "f", Cluster: lone, Group: "g1", Target: "site-b", Mode: fsm.Forced}, fsm.ErrNotFound, "g1"},
		{"unknown site", nil, askGroup("f", "g1", "nope"), fsm.ErrInvalid, `it has "default", "site-b", "site-c"`},
		{"two targets, none chosen", nil, askGroup("f", "g1", ""), fsm.ErrInvalid, "name one"},
		{
			"disabled",
			[]fsm.Command{fsm.SetGroupReplication{ID: "g1"}},
			askGroup("f", "g1", "site-b"), fsm.ErrConflict,
			"Group g1 replication status must be ['enabled', 'failed-over'], but current status is: disabled. Cannot failover replication.",
		},
		{
			"group in error",
			[]fsm.Command{fsm.ResetGroup{ID: "g1", Status: fsm.GroupError}},
			askGroup("f", "g1", "site-b"), fsm.ErrConflict,
			"Group g1 status must be ['available'], but current status is: error. Cannot failover replication.",
		},
		{
			"volume in error",
			[]fsm.Command{fsm.ResetVolume{ID: "b", Status: fsm.StatusError}},
			askGroup("f", "g1", "site-b"), fsm.ErrConflict,
			"Volume b status must be ['available', 'in-use'], but current status is: error. Cannot failover replication.",
		},
		{
			"attached",
			[]fsm.Command{attached},
			askGroup("f", "g1", "site-b"), fsm.ErrConflict,
			"Volume a is attached but allow_attached_volume flag is False. Cannot failover replication.",
		},
		{"second failover", []fsm.Command{askGroup("f1", "g1", "site-b")}, askGroup("f2", "g1", "site-c"), fsm.ErrFailingOver, "f1"},
		{
			"failover of a cluster during that of its group",
			[]fsm.Command{askGroup("f1", "g1", "site-b")},
			fsm.RequestFailover{ID: "f2", Cluster: dev, Target: "site-c", Mode: fsm.Forced},
			fsm.ErrFailingOver, "f1",
		},
		{
			"failover of a group during that of its cluster",
			[]fsm.Command{fsm.RequestFailover{ID: "f1", Cluster: dev, Target: "site-c", Mode: fsm.Forced}},
			askGroup("f2", "g1", "site-b"), fsm.ErrFailingOver, "f1",
		},
		{
			"id of a group's failover",
			[]fsm.Command{askGroup("f1", "g1", "site-b")},
			fsm.RequestFailover{ID: "f1", Cluster: dev, Target: "site-b", Mode: fsm.Forced},
			fsm.ErrConflict, "other parameters",
		},
		{"enable replication during a failover", []fsm.Command{askGroup("f1", "g1", "site-b")}, fsm.SetGroupReplication{ID: "g1", Enabled: true}, fsm.ErrConflict, "failing-over"},
		{"delete a group during a failover", []fsm.Command{askGroup("f1", "g1", "site-b")}, fsm.DeleteGroup{ID: "g1", Volumes: true}, fsm.ErrFailingOver, "f1"},
		{"delete a volume of a group", nil, fsm.DeleteVolume{ID: "a", Force: true}, fsm.ErrConflict, "group"},
		{"delete a group that has volumes", nil, fsm.DeleteGroup{ID: "g1"}, fsm.ErrConflict, "Group g1 still contains volumes. The delete-volumes flag is required to delete it."},
		{"delete a group with an attached volume", []fsm.Command{attached}, fsm.DeleteGroup{ID: "g1", Volumes: true}, fsm.ErrConflict, "attached"},
		{"remove a replicated volume from a group", nil, fsm.EditGroup{ID: "g1", Remove: []string{"a"}}, fsm.ErrConflict, "leaves it when it is deleted"},
		{"add an existing replicated volume", nil, fsm.EditGroup{ID: "g1", Add: []string{"v"}}, fsm.ErrConflict, "joins replication group g1 when it is created"},
		{"volume of another cluster", nil, fsm.CreateVolume{Volume: fsm.Volume{ID: "x", Size: 1, Host: lone, GroupID: "g1"}}, fsm.ErrConflict, "not to"},
		{"volume in an unknown group", nil, fsm.CreateVolume{Volume: fsm.Volume{ID: "x", Size: 1, Host: n1, GroupID: "nope"}}, fsm.ErrNotFound, "nope"},
		{"type in use", nil, fsm.DeleteGroupType{ID: "replicating"}, fsm.ErrConflict, "still in use"},
		{"status that no operation would end", nil, fsm.ResetGroup{ID: "g1", Status: fsm.GroupDeleting}, fsm.ErrInvalid, "deleting"},
		{
			"quota",
			[]fsm.Command{fsm.SetQuota{ProjectID: "p", Limits: []fsm.Limit{{Resource: "groups", Max: 0}}}},
			fsm.CreateGroup{Group: fsm.Group{ID: "q", ProjectID: "p", GroupType: "replicating", VolumeTypes: []string{"t"}, Cluster: dev}},
			fsm.ErrOverQuota, "groups allowed (0)",
		},
		{"frozen", []fsm.Command{fsm.SetFrozen{Cluster: dev, Frozen: true}}, fsm.DeleteGroup{ID: "g1", Volumes: true}, fsm.ErrFrozen, "frozen"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			l := groupDeployment(t)
			l.do(c.setUp...)
			if r := l.refusal(c.cmd, c.code); !strings.Contains(explain.Refusal(r), c.says) {
				t.Errorf("refusal %q does not contain %q", explain.Refusal(r), c.says)
			}
		})
	}
}

// A copy is created at the site of its source.
func TestCopiesOfGroups(t *testing.T) {
	t.Parallel()
	l := groupDeployment(t)
	l.groupFailsOver("f1", "site-b")
	copied := func(id, group string) fsm.CreateVolume {
		return fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 1, Host: n1, Replicated: true, SourceVolumeID: "a", GroupID: group}}
	}
	l.refused(copied("x", ""), fsm.ErrConflict)
	l.do(copied("y", "g1"))
	l.finishOps(n1)
	equal(t, "the copy", l.sites("y"), "y site-b available failed-over")
}

// A group disappears with the last of its volumes. It stays if the deletion of one volume
// fails.
func TestDeleteGroup(t *testing.T) {
	t.Parallel()
	l := groupDeployment(t)
	l.do(fsm.DeleteGroup{ID: "g1", Volumes: true, Host: n2})
	owed := l.s.Owed(n2, 10)
	equal(t, "operations", len(owed), 2)
	l.do(l.end(owed[0], "broken"))
	equal(t, "the group", l.g1().Status, fsm.GroupErrorDeleting)
	l.do(l.end(owed[1], ""))
	equal(t, "volumes left", fmt.Sprint(l.s.GroupVolumes("g1")), "[a]")
	l.do(fsm.DeleteGroup{ID: "g1", Volumes: true, Host: n2})
	l.finishOps(n2)
	if _, ok := l.s.Group("g1"); ok {
		t.Error("the group still exists")
	}
	equal(t, "groups in use", l.s.Usage("").Groups, 0)
}

// A volume type stays while a volume has it or will get it, and while a group may have
// volumes of it. Without its type, a group could not fail over any more.
func TestVolumeTypeInUseIsNotDeleted(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]func(*log){
		"by a volume": func(l *log) {
			l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: n1, VolumeType: "mirrored"}})
		},
		"by a group": func(l *log) { l.group("g", "replicating") },
		"by a retype": func(l *log) {
			l.volume("v", false)
			l.do(fsm.RetypeVolume{ID: "v", Type: "mirrored", Host: n1})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := deploymentIn(t, 1)
			l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "mirrored", Name: "mirrored", ExtraSpecs: []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}}})
			use(l)
			r := l.refusal(fsm.DeleteVolumeType{ID: "mirrored"}, fsm.ErrConflict)
			equal(t, "message", explain.Refusal(r), "Target volume type is still in use.")
		})
	}
	l := deploymentIn(t, 1)
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "t"}}, fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: n1, VolumeType: "t"}})
	l.finishOps(n1)
	l.do(fsm.DeleteVolume{ID: "v", Host: n1})
	l.finishOps(n1)
	l.do(fsm.DeleteVolumeType{ID: "t"})
}

// A volume type can be deleted between the check of a request and its commit.
func TestNoGroupWithADeletedVolumeType(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, fsm.Format)
	l.replicationGroup("g0")
	known, _ := l.s.Group("g0")
	create := func(id string, types ...string) fsm.Command {
		return fsm.CreateGroup{Group: fsm.Group{ID: id, GroupType: known.GroupType, VolumeTypes: types, Cluster: dev}}
	}
	l.refused(create("g1", "deleted"), fsm.ErrNotFound)
	l.do(create("g1", known.VolumeTypes...))
}

func TestARestoreLeavesNoGroupDeleting(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "mirrored", Name: "mirrored"}})
	l.group("g", "plain")
	l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: n1, GroupID: "g"}})
	l.do(fsm.DeleteGroup{ID: "g", Volumes: true})
	file := backup(t, l.s)
	l.finishOps(n1)
	l.do(l.upload(file))
	l.do(fsm.DeleteGroup{ID: "g", Volumes: true})
}
