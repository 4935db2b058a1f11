package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func metadataOf(image string) []fsm.Property { return []fsm.Property{{Key: "image_id", Value: image}} }

func fromImage(id string) fsm.CreateVolume {
	return fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 1, Host: n1, Replicated: true, ImageMetadata: metadataOf("first")}, Image: fsm.Image{ID: "first"}}
}

func reimage(id, image string) fsm.ReimageVolume {
	return fsm.ReimageVolume{ID: id, Host: n1, Image: fsm.Image{ID: image}, Metadata: metadataOf(image), Reserved: true}
}

// done applies commands, and ends the operations of each.
func (l *log) done(cmds ...fsm.Command) {
	l.tb.Helper()
	for _, cmd := range cmds {
		l.do(cmd)
		l.finishOps(n1)
	}
}

// failOp fails the oldest operation of node1.
func (l *log) failOp() { l.do(l.end(l.s.Owed(n1, 1)[0], "no space")) }

// conflict applies a command that the state must reject for a reason.
func (l *log) conflict(cmd fsm.Command, reason fsm.Reason) {
	l.tb.Helper()
	equal(l.tb, fmt.Sprintf("reason against %T", cmd), l.refusal(cmd, fsm.ErrConflict).Reason, reason)
}

func (l *log) boots(id string) string {
	return fmt.Sprint(l.vol(id).Status, " ", l.vol(id).ImageMetadata)
}

func TestImageMetadataFollowTheData(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.done(fromImage("v"))
	equal(t, "bootable", l.vol("v").Bootable, true)
	l.snapshot("s", "v")
	saved := backup(t, l.s)
	l.do(reimage("v", "second"))
	equal(t, "during the copy", l.boots("v"), "downloading [{image_id first}]")
	l.finishOps(n1)
	l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "old", Size: 1, Host: n1, SnapshotID: "s"}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "clone", Size: 1, Host: n1, SourceVolumeID: "v"}},
		fsm.EditImageMetadata{ID: "v", Set: metadataOf("edited")})
	equal(t, "from the snapshot", l.boots("old"), "available [{image_id first}]")
	equal(t, "clone", l.boots("clone"), "available [{image_id second}]")
	l.do(l.upload(saved))
	equal(t, "after a restore", l.boots("v"), "available [{image_id edited}]")
	l.done(fsm.RevertVolume{ID: "v", SnapshotID: "s"})
	equal(t, "after a revert", l.boots("v"), "available [{image_id first}]")
	l.refused(fsm.EditImageMetadata{ID: "v", Set: metadataOf(strings.Repeat("x", 64<<10))}, fsm.ErrTooLarge)
	l.refused(fsm.EditImageMetadata{ID: "v", Drop: "other"}, fsm.ErrNotFound)
}

func TestOverwriteSparesDataThatAreNeeded(t *testing.T) {
	t.Parallel()
	revert := fsm.RevertVolume{ID: "v", SnapshotID: "s"}
	for reason, arrange := range map[fsm.Reason][]fsm.Command{
		fsm.SourceBeingCopied:   {fsm.CreateVolume{Volume: fsm.Volume{ID: "clone", Size: 1, Host: n1, SourceVolumeID: "v"}}},
		fsm.VolumeStatusInvalid: {fsm.UploadVolume{ID: "v", Image: fsm.Image{ID: "i"}}},
		fsm.VolumeAttached:      {serverAt("a", "v", fsm.AttachAttached), fsm.ResetVolume{ID: "v", Status: fsm.StatusAvailable}},
	} {
		for _, l := range []*log{deploymentIn(t, 3), newDeployment(t)} {
			l.snapshots()
			l.do(arrange...)
			l.conflict(reimage("v", "i"), reason)
			l.conflict(revert, reason)
		}
	}
	l := newDeployment(t)
	l.snapshots()
	l.volume("other", false)
	l.refused(fsm.RevertVolume{ID: "other", SnapshotID: "s"}, fsm.ErrInvalid)
	l.do(revert)
	equal(t, "snapshot", l.snap("s").Status, fsm.StatusRestoring)
	l.conflict(fsm.DeleteSnapshot{ID: "s", Force: true}, fsm.SourceBeingCopied)
	l.failsOver("f1", "site-b")
	equal(t, "after a failover", l.at("v"), "reverting at site-b")
	l.conflict(reimage("other", "i"), fsm.VolumeLost)
}

func TestHalfOverwrittenVolumeStaysInError(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v", true)
	saved := backup(t, l.s)
	l.do(serverAt("a", "v", fsm.AttachReserved), reimage("v", "i"))
	l.failOp()
	equal(t, "after a failure", l.boots("v"), "error []")
	l.conflict(fsm.UpdateAttachment{ID: "a", Complete: true}, fsm.VolumeInError)
	l.do(fsm.ResetVolume{ID: "v", Status: fsm.StatusError}, fsm.DeleteAttachments{VolumeID: "v", Force: true})
	l.do(l.upload(saved))
	equal(t, "after a detach and a restore", l.boots("v"), "error []")
	l.do(reimage("v", "i"))
	l.failOp()
	equal(t, "after another failure", l.boots("v"), "error []")
	l.done(reimage("v", "i"))
	equal(t, "after a success", l.boots("v"), "available [{image_id i}]")
}

func TestG17_RecoveryRepeatsNoCopy(t *testing.T) {
	t.Parallel()
	for id, cmd := range map[string]fsm.Command{"new": fromImage("new"), "w": reimage("w", "i"), "v": fsm.RevertVolume{ID: "v", SnapshotID: "s"}} {
		l := newDeployment(t)
		l.snapshots()
		l.volume("w", true)
		l.do(cmd)
		l.index++
		l.s, _ = fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.index, At: l.now}, fsm.Directory{})
		l.survey(fsm.ReportFound{Volumes: []fsm.VolumeFound{{ID: id, Site: "default"}}})
		equal(t, "owed", len(l.s.Owed(n1, 1)), 0)
		equal(t, "volume "+id, l.at(id), "error at default")
	}
}

func TestRestoreLetsARevertEnd(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v", true)
	saved := backup(t, l.s)
	l.snapshot("s", "v")
	l.do(fsm.RevertVolume{ID: "v", SnapshotID: "s"})
	l.do(l.upload(saved))
	equal(t, "snapshot that the backup lacks", l.snap("s").Status, fsm.StatusRestoring)
	l.finishOps(n1)
	equal(t, "volume", l.vol("v").Status, fsm.StatusAvailable)
}

func TestFailedUploadLeavesTheVolumeAsItWas(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v", true)
	l.do(serverAt("a", "v", fsm.AttachAttached))
	l.conflict(fsm.UploadVolume{ID: "v", Image: fsm.Image{ID: "i"}}, fsm.VolumeStatusInvalid)
	l.do(fsm.UploadVolume{ID: "v", Image: fsm.Image{ID: "i"}, Force: true})
	l.conflict(fsm.DeleteVolume{ID: "v"}, fsm.VolumeStatusInvalid)
	l.failOp()
	equal(t, "status", l.vol("v").Status, fsm.StatusInUse)
	equal(t, "problem", l.s.VolumeProblem("v").Reason, fsm.UploadFailed)
}
