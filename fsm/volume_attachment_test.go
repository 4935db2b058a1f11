package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// attach creates an attachment of v1 and brings it to the given status.
func (l *log) attach(id string, status fsm.AttachStatus) {
	l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: "v1", Status: status}})
	if status == fsm.AttachAttaching {
		l.do(fsm.UpdateAttachment{ID: id, HostName: "h"})
	}
}

// The most advanced remaining attachment decides the status of a volume, as in Cinder's
// attachment_delete.
func TestStatusFollowsTheAttachmentsThatAreLeft(t *testing.T) {
	t.Parallel()
	attached, attaching, reserved := fsm.AttachAttached, fsm.AttachAttaching, fsm.AttachReserved
	for name, test := range map[string]struct {
		left []fsm.AttachStatus
		gone fsm.AttachStatus
		want fsm.VolumeStatus
	}{
		"none":                         {nil, attached, fsm.StatusAvailable},
		"one attached":                 {[]fsm.AttachStatus{attached}, reserved, fsm.StatusInUse},
		"one attached, one connecting": {[]fsm.AttachStatus{attached, attaching}, reserved, fsm.StatusInUse},
		"one of two attached":          {[]fsm.AttachStatus{attached, attached}, attached, fsm.StatusInUse},
		"one attached, one reserved":   {[]fsm.AttachStatus{attached, reserved}, attached, fsm.StatusInUse},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v1", Size: 1, Host: n1, Multiattach: true}})
			l.finishOps(n1)
			for i, status := range test.left {
				if i > 0 {
					l.do(fsm.ResetVolume{ID: "v1", Status: fsm.StatusInUse}) // allows one more attachment
				}
				l.attach(string(rune('a'+i)), status)
			}
			if len(test.left) > 0 {
				l.do(fsm.ResetVolume{ID: "v1", Status: fsm.StatusInUse})
			}
			l.attach("gone", test.gone)
			l.do(fsm.DeleteAttachments{VolumeID: "v1", ID: "gone"})
			equal(t, "status", l.vol("v1").Status, test.want)
		})
	}
}

// A volume that was detached during an operation is available afterwards.
func TestVolumeDetachedDuringAnOperationIsAvailable(t *testing.T) {
	t.Parallel()
	for name, cmd := range map[string]fsm.Command{
		"extended": fsm.ExtendVolume{ID: "v1", Size: 2, InUse: true, Host: n1},
		"retyped":  fsm.RetypeVolume{ID: "v1", Type: "t", Host: n1},
	} {
		l := newDeployment(t)
		l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v1", Size: 1, Host: n1}})
		l.finishOps(n1)
		l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "t"}})
		l.attach("a", fsm.AttachAttached)
		if err := l.try(cmd); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		l.do(fsm.DeleteAttachments{VolumeID: "v1"})
		l.finishOps(n1)
		equal(t, name, l.vol("v1").Status, fsm.StatusAvailable)
	}
}

// A client takes its first step back although a failover has put the volume out of reach.
// Otherwise the volume would be attaching or detaching for ever once it is back.
func TestStepsBackWhileAVolumeIsOutOfReach(t *testing.T) {
	t.Parallel()
	for back, test := range map[fsm.AttachStep]struct {
		first fsm.AttachStep
		want  fsm.VolumeStatus
	}{
		fsm.StepUnreserve:     {fsm.StepReserve, fsm.StatusAvailable},
		fsm.StepRollDetaching: {fsm.StepBeginDetaching, fsm.StatusInUse},
	} {
		l := newDeployment(t)
		l.volume("v1", false)
		l.finishOps(n1)
		if test.want == fsm.StatusInUse {
			l.attach("a", fsm.AttachAttached)
		}
		l.do(fsm.MoveAttaching{VolumeID: "v1", Step: test.first})
		l.failsOver("f1", "site-b")
		l.do(fsm.MoveAttaching{VolumeID: "v1", Step: back})
		equal(t, "status while out of reach", l.vol("v1").Status, fsm.StatusError)
		l.failsOver("f2", fsm.DefaultBackendID)
		equal(t, "status once it is back", l.vol("v1").Status, test.want)
	}
}

// A volume without attachments is never in use, whatever an administrator resets.
func TestResetLeavesNoVolumeInUseWithoutAttachments(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		attached bool
		reset    fsm.ResetVolume
		want     fsm.VolumeStatus // empty: the state rejects the reset
	}{
		"detached":                    {true, fsm.ResetVolume{Detached: true}, fsm.StatusAvailable},
		"detached, and in use":        {true, fsm.ResetVolume{Detached: true, Status: fsm.StatusInUse}, fsm.StatusAvailable},
		"detached, and in error":      {true, fsm.ResetVolume{Detached: true, Status: fsm.StatusError}, fsm.StatusError},
		"in use":                      {true, fsm.ResetVolume{Status: fsm.StatusInUse}, fsm.StatusInUse},
		"in use without attachments":  {false, fsm.ResetVolume{Status: fsm.StatusInUse}, ""},
		"detached without attachment": {false, fsm.ResetVolume{Detached: true}, fsm.StatusAvailable},
	} {
		l := newDeployment(t)
		l.volume("v1", true)
		if test.attached {
			l.attach("a", fsm.AttachAttached)
		}
		test.reset.ID = "v1"
		if test.want == "" {
			l.refused(test.reset, fsm.ErrConflict)
			continue
		}
		l.do(test.reset)
		equal(t, name, l.vol("v1").Status, test.want)
	}
}

// A volume in error accepts no new connection. Its attachment can still be completed, as
// in Cinder.
func TestVolumeInErrorIsNotConnected(t *testing.T) {
	t.Parallel()
	for _, status := range []fsm.VolumeStatus{fsm.StatusError, fsm.StatusErrorDeleting} {
		l := newDeployment(t)
		l.volume("v1", true)
		l.attach("a", fsm.AttachReserved)
		l.do(fsm.ResetVolume{ID: "v1", Status: status})
		equal(t, "field", l.refusal(fsm.UpdateAttachment{ID: "a", HostName: "h"}, fsm.ErrConflict).Field, "status")
		equal(t, "status", l.vol("v1").Status, status)
		l.do(fsm.UpdateAttachment{ID: "a", Complete: true})
		equal(t, "status when the attachment is complete", l.vol("v1").Status, fsm.StatusInUse)
	}
}

// A volume that the switch has put out of reach accepts no connection.
func TestLostVolumeIsNotConnected(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v1", false)
	l.finishOps(n1)
	l.attach("a", fsm.AttachReserved)
	l.failsOver("f1", "site-b")
	refusal := l.refusal(fsm.UpdateAttachment{ID: "a", HostName: "h"}, fsm.ErrConflict)
	equal(t, "field", refusal.Field, "volume_id")
}

// Deleting a group treats each volume like a single deletion: it releases a volume whose
// adoption never succeeded.
func TestGroupDeletesOnlyWhatWasAdopted(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 1)
	l.do(fsm.CreateGroupType{Type: fsm.GroupType{ID: "gt", Name: "gt"}})
	l.do(fsm.CreateGroup{Group: fsm.Group{ID: "g", GroupType: "gt", VolumeTypes: []string{"t"}, Cluster: dev}})
	l.do(fsm.ManageVolume{Volume: fsm.Volume{ID: "v1", Host: n1, Reference: "precious"}})
	l.do(l.end(l.s.Owed(n1, 1)[0], "not found"))
	l.do(fsm.ResetVolume{ID: "v1", Status: fsm.StatusAvailable})
	l.do(fsm.EditGroup{ID: "g", Add: []string{"v1"}}, fsm.DeleteGroup{ID: "g", Volumes: true, Host: n1})
	equal(t, "operation", l.s.Owed(n1, 1)[0].Kind, fsm.OpUnmanageVolume)
}

// The operations of a lost member move to a member that can work.
func TestOperationsMoveToAMemberThatCanWork(t *testing.T) {
	t.Parallel()
	for name, cmd := range map[string]fsm.Command{
		"without a driver":    fsm.ReportServiceError{Host: n1, Error: "no such directory"},
		"with a stuck driver": fsm.ReportStuck{Host: n1, Stuck: true},
	} {
		l := newDeployment(t)
		l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v1", Size: 1, Host: n3}}, cmd)
		l.do(l.s.Plan(gone(l.sees(), n3))...)
		equal(t, name+": operations of that member", len(l.s.Owed(n1, 9)), 0)
		equal(t, name+": operations of the third member", len(l.s.Owed(n2, 9)), 1)
	}
}

// A server that migrates to another host has two attachments of its volume until the
// migration ends.
func TestServerMigratesWithItsVolume(t *testing.T) {
	t.Parallel()
	attach := func(id, server string) fsm.CreateAttachment {
		return fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: "v1", Instance: server}}
	}
	l := deploymentIn(t, 2)
	l.volume("v1", true)
	l.do(attach("a", "server"), fsm.UpdateAttachment{ID: "a", HostName: "h1"}, fsm.UpdateAttachment{ID: "a", Complete: true})
	l.refused(attach("b", "another"), fsm.ErrConflict)
	l.refused(attach("b", ""), fsm.ErrConflict)
	l.do(attach("b", "server"))
	equal(t, "status with both attachments", l.vol("v1").Status, fsm.StatusInUse)
	l.refused(attach("c", "server"), fsm.ErrConflict)
	equal(t, "second connection to one host", l.refusal(fsm.UpdateAttachment{ID: "b", HostName: "h1"}, fsm.ErrConflict).Field, "connector")
	l.do(fsm.UpdateAttachment{ID: "b", HostName: "h2"})
	equal(t, "status when both are connected", l.vol("v1").Status, fsm.StatusInUse)
	l.do(fsm.UpdateAttachment{ID: "b", Complete: true}, fsm.DeleteAttachments{VolumeID: "v1", ID: "a"})
	equal(t, "status at the other host", l.vol("v1").Status, fsm.StatusInUse)
	l.do(fsm.DeleteAttachments{VolumeID: "v1", ID: "b"})
	equal(t, "status without attachments", l.vol("v1").Status, fsm.StatusAvailable)
}

// After a switch, an attachment is stale until its server connects again.
func TestStaleAttachments(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v", true)
	l.volume("local", false)
	for _, id := range []string{"v", "local"} {
		l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a-" + id, VolumeID: id}}, fsm.UpdateAttachment{ID: "a-" + id, HostName: "h"})
	}
	check := func(when, id, wantSite string, wantStale bool) {
		t.Helper()
		a, _ := l.s.Attachment(id)
		site, stale := l.s.Stale(&a)
		equal(t, when+": site of "+id, site, wantSite)
		equal(t, when+": stale "+id, stale, wantStale)
	}
	check("connected", "a-v", "default", false)
	l.failsOver("f1", "site-b")
	check("failed over", "a-v", "site-b", true)
	check("failed over", "a-local", "default", false) // an unreplicated volume never moves
	l.do(fsm.UpdateAttachment{ID: "a-v", HostName: "h"})
	check("connected again", "a-v", "site-b", false)
	l.failsOver("f2", "default")
	l.failsOver("f3", "site-b")
	check("moved away and back", "a-v", "site-b", true)
}

func TestServerLeavesAVolumeThatStayedBehind(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v", false)
	l.do(serverAt("a", "v", fsm.AttachAttached), serverAt("leftover", "v", fsm.AttachReserved))
	l.failsOver("f1", "site-b")
	l.do(serverAt("shelved", "v", fsm.AttachReserved))
	l.conflict(fsm.UpdateAttachment{ID: "shelved", HostName: "h"}, fsm.VolumeLost)
	l.conflict(serverAt("connected", "v", fsm.AttachAttached), fsm.VolumeStatusInvalid)
	l.do(fsm.MoveAttaching{VolumeID: "v", Step: fsm.StepBeginDetaching})
	for _, a := range l.s.Attachments("v") {
		l.do(fsm.DeleteAttachments{VolumeID: "v", ID: a.ID})
	}
	equal(t, "detached", l.at("v"), "error at default")
	l.failsOver("f2", "default")
	equal(t, "after the failback", l.at("v"), "available at default")
}

func TestRestoreGivesAnAttachmentOneVolume(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v", true)
	l.volume("w", true)
	l.do(serverAt("a", "v", fsm.AttachAttached))
	saved := backup(t, l.s)
	l.do(fsm.DeleteAttachments{VolumeID: "v"}, serverAt("a", "w", fsm.AttachAttached))
	l.do(l.upload(saved))
	equal(t, "attachments of its earlier volume", len(l.s.Attachments("v")), 0)
	equal(t, "statuses", l.vol("v").Status+" "+l.vol("w").Status, "available in-use")
}
