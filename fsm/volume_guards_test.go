package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func attachmentOf(status fsm.AttachStatus, mode string) fsm.CreateAttachment {
	return fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "v", Instance: "vm", Status: status, Mode: mode}}
}

func TestForcedDeletionSparesAConnectedVolume(t *testing.T) {
	t.Parallel()
	force := fsm.DeleteVolume{ID: "v", Force: true, Cascade: true}
	l := donor(t)
	l.do(attachmentOf(fsm.AttachReserved, ""), fsm.UpdateAttachment{ID: "a", HostName: "compute"})
	l.conflict(force, fsm.VolumeAttached)
	l.do(fsm.UpdateAttachment{ID: "a", Complete: true})
	l.conflict(force, fsm.VolumeAttached)
	l.do(fsm.ResetVolume{ID: "v", Status: fsm.StatusError})
	l.conflict(force, fsm.VolumeAttached)
	l.do(fsm.ResetVolume{ID: "v", Status: fsm.StatusAvailable, Detached: true}, attachmentOf(fsm.AttachReserved, ""), force)
}

func TestCascadeSparesTheSnapshotsOfOthers(t *testing.T) {
	t.Parallel()
	for _, consent := range []fsm.DeleteVolume{{ID: "v", Cascade: true, Others: true}, {ID: "v", Cascade: true, Force: true}} {
		l := donor(t)
		bare := offerOf("old")
		bare.Transfer.NoSnapshots = true
		l.do(bare, takenBy("new"))
		l.conflict(fsm.DeleteVolume{ID: "v", Cascade: true}, fsm.SnapshotOfAnotherProject)
		l.do(consent)
	}
}

func TestGroupDeletionSparesWhatItsOwnerCouldNotDelete(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.replicationGroup("g1", "own")
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "other", Size: 1, Host: n1, GroupID: "g1"}})
	l.finishOps(n1)
	l.conflict(fsm.DeleteGroup{ID: "g1", Volumes: true}, fsm.VolumeOfAnotherProject)
	all := fsm.DeleteGroup{ID: "g1", Volumes: true, Others: true}
	l.do(fsm.ResetVolume{ID: "own", Status: fsm.StatusMaintenance})
	l.conflict(all, fsm.VolumeInMaintenance)
	l.do(fsm.ResetVolume{ID: "own", Status: fsm.StatusAvailable}, all)
}

func TestReadOnlyStaysReadOnly(t *testing.T) {
	t.Parallel()
	l := donor(t)
	l.do(fsm.EditVolume{ID: "v", Readonly: new(true)})
	l.conflict(attachmentOf(fsm.AttachAttached, "rw"), fsm.VolumeReadOnly)
	l.do(fsm.EditVolume{ID: "v", Readonly: new(false)}, attachmentOf(fsm.AttachReserved, "ro"))
	l.conflict(fsm.UpdateAttachment{ID: "a", Mode: "rw"}, fsm.AttachmentReadOnly)
	l.conflict(fsm.UpdateAttachment{ID: "a"}, fsm.AttachmentReadOnly)
	l.do(fsm.UpdateAttachment{ID: "a", Mode: "ro"}, fsm.UpdateAttachment{ID: "a", Complete: true})
}

func TestMaintenanceLetsServersOnlyLeave(t *testing.T) {
	t.Parallel()
	l := donor(t)
	l.do(attachmentOf(fsm.AttachReserved, ""), fsm.ResetVolume{ID: "v", Status: fsm.StatusMaintenance})
	for _, cmd := range []fsm.Command{
		fsm.EditVolume{ID: "v", Edit: fsm.Edit{Name: new("x")}},
		fsm.EditImageMetadata{ID: "v", Set: []fsm.Property{{Key: "k"}}},
		fsm.UpdateAttachment{ID: "a", HostName: "compute"},
		fsm.UpdateAttachment{ID: "a", Complete: true},
	} {
		l.conflict(cmd, fsm.VolumeInMaintenance)
	}
	l.do(fsm.DeleteAttachments{VolumeID: "v"})
	equal(t, "status", l.vol("v").Status, fsm.StatusMaintenance)
}

func TestSizeLimitsOfATypeHold(t *testing.T) {
	t.Parallel()
	l := donor(t)
	for name, most := range map[string]string{"sized": " 4 ", "mistyped": "4G"} {
		l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: name, Name: name, ExtraSpecs: []fsm.KeyValue{
			{Key: "provisioning:max_vol_size", Value: most}, {Key: "provisioning:min_vol_size", Value: "3"},
		}}})
	}
	of := func(id, volumeType string, size int64) fsm.Volume {
		return fsm.Volume{ID: id, VolumeType: volumeType, Size: size, Host: n1, Reference: "lun"}
	}
	l.do(fsm.CreateVolume{Volume: of("w", "sized", 3)})
	l.finishOps(n1)
	for _, c := range []struct {
		cmd fsm.Command
		why fsm.Reason
	}{
		{fsm.CreateVolume{Volume: of("x", "sized", 2)}, fsm.SizeBelowType},
		{fsm.CreateVolume{Volume: of("x", "sized", 5)}, fsm.SizeAboveType},
		{fsm.CreateVolume{Volume: of("x", "mistyped", 3)}, fsm.SizeLimitInvalid},
		{fsm.RecordUnplaced{Volume: of("x", "sized", 5)}, fsm.SizeAboveType},
		{fsm.ExtendVolume{ID: "w", Size: 5}, fsm.SizeAboveType},
		{fsm.RetypeVolume{ID: "v", Type: "sized"}, fsm.SizeBelowType},
	} {
		equal(t, "reason", l.refusal(c.cmd, fsm.ErrInvalid).Reason, c.why)
	}
	l.do(fsm.ManageVolume{Volume: of("m", "sized", 0)})
	end := l.end(l.s.Owed(n1, 1)[0], "")
	end.Size = 5
	l.do(end, fsm.ExtendVolume{ID: "w", Size: 4})
	equal(t, "status of the adopted volume", l.vol("m").Status, fsm.StatusError)
}

func TestAnOlderFormatReplaysWithoutGuards(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 3)
	l.tell()
	l.volume("v", false)
	l.do(attachmentOf(fsm.AttachAttached, "rw"))
	l.do(fsm.DeleteVolume{ID: "v", Force: true})
}

func TestQuotasFollowTheNameOfTheirType(t *testing.T) {
	t.Parallel()
	l := settled(t)
	limits := []fsm.Limit{{Resource: "volumes_old", Max: 1}, {Resource: "snapshots_old", Max: 2}, {Resource: "gigabytes_old", Max: 3}}
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "old"}},
		fsm.SetQuota{ProjectID: "p", Limits: limits}, fsm.SetQuota{ProjectID: fsm.DefaultQuota, Limits: limits[:1]})
	before := l.s.Clone()
	l.do(fsm.EditVolumeType{ID: "t", Name: new("new")})
	got := [...]int64{l.s.Limit("p", "volumes_new"), l.s.Limit("p", "snapshots_new"), l.s.Limit("p", "gigabytes_new"), l.s.Limit("q", "volumes_new")}
	equal(t, "limits", got, [...]int64{1, 2, 3, 1})
	equal(t, "limit of the old name", l.s.Limit("p", "volumes_old"), -1)
	equal(t, "limit in an earlier clone", before.Limit("p", "volumes_old"), 1)
}
