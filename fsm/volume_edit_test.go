package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// The state rejects invalid changes to descriptions, quotas and attachments, and then
// changes nothing.
func TestEditsAreRefused(t *testing.T) {
	t.Parallel()
	yes := true
	for name, tc := range map[string]struct {
		command fsm.Command
		code    fsm.Code
	}{
		"edit an unknown volume":                                      {fsm.EditVolume{ID: "v9"}, fsm.ErrNotFound},
		"drop an unknown key":                                         {fsm.EditVolume{ID: "v1", Edit: fsm.Edit{Drop: "x"}}, fsm.ErrNotFound},
		"make an attached volume read-only":                           {fsm.EditVolume{ID: "used", Readonly: &yes}, fsm.ErrConflict},
		"edit an unknown snapshot":                                    {fsm.EditSnapshot{ID: "s9"}, fsm.ErrNotFound},
		"reset an unknown volume":                                     {fsm.ResetVolume{ID: "v9"}, fsm.ErrNotFound},
		"reset a volume with an unfinished operation":                 {fsm.ResetVolume{ID: "new", Status: fsm.StatusError}, fsm.ErrConflict},
		"reset an unknown snapshot":                                   {fsm.ResetSnapshot{ID: "s9", Status: fsm.StatusError}, fsm.ErrNotFound},
		"reserve an attached volume":                                  {fsm.MoveAttaching{VolumeID: "used", Step: fsm.StepReserve}, fsm.ErrConflict},
		"detach a volume without attachments":                         {fsm.MoveAttaching{VolumeID: "v1", Step: fsm.StepBeginDetaching}, fsm.ErrConflict},
		"attach in an unknown step":                                   {fsm.MoveAttaching{VolumeID: "v1", Step: 9}, fsm.ErrInvalid},
		"attach twice":                                                {fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a2", VolumeID: "used"}}, fsm.ErrConflict},
		"attach under an existing id":                                 {fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a1", VolumeID: "v1"}}, fsm.ErrExists},
		"attach an unknown volume":                                    {fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a2", VolumeID: "v9"}}, fsm.ErrNotFound},
		"update an unknown attachment":                                {fsm.UpdateAttachment{ID: "a9"}, fsm.ErrNotFound},
		"delete the attachment of another volume":                     {fsm.DeleteAttachments{VolumeID: "v1", ID: "a1"}, fsm.ErrNotFound},
		"delete an attached volume":                                   {fsm.DeleteVolume{ID: "used"}, fsm.ErrConflict},
		"delete a volume with snapshots":                              {fsm.DeleteVolume{ID: "v1"}, fsm.ErrConflict},
		"force the deletion of a volume with an unfinished operation": {fsm.DeleteVolume{ID: "new", Force: true}, fsm.ErrConflict},
		"clone an unknown volume":                                     {fsm.CreateVolume{Volume: fsm.Volume{ID: "c", Host: n1, Size: 1, SourceVolumeID: "v9"}}, fsm.ErrNotFound},
		"clone a volume that is being created":                        {fsm.CreateVolume{Volume: fsm.Volume{ID: "c", Host: n1, Size: 1, SourceVolumeID: "new"}}, fsm.ErrConflict},
		"clone into another cluster":                                  {fsm.CreateVolume{Volume: fsm.Volume{ID: "c", Host: lone, Size: 1, SourceVolumeID: "v1"}}, fsm.ErrConflict},
		"create a volume from an unknown snapshot":                    {fsm.CreateVolume{Volume: fsm.Volume{ID: "c", Host: n1, Size: 1, SnapshotID: "s9"}}, fsm.ErrNotFound},
		"set a quota without a project":                               {fsm.SetQuota{}, fsm.ErrInvalid},
		"set extra specs of an unknown type":                          {fsm.SetExtraSpecs{ID: "t9"}, fsm.ErrNotFound},
		"extend an attached volume, as older clients do":              {fsm.ExtendVolume{ID: "used", Size: 9}, fsm.ErrConflict},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			l.volume("v1", true)
			l.volume("used", true)
			l.snapshot("s1", "v1")
			l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a1", VolumeID: "used", Status: fsm.AttachAttached}},
				fsm.CreateVolume{Volume: fsm.Volume{ID: "new", Host: n1, Size: 1}})
			before := digest(t, l.s)
			index := l.index
			l.index++
			err := l.s.Apply(fsm.Meta{Index: index, Term: l.term, At: noon}, tc.command)
			if fsm.CodeOf(err) != tc.code || err == nil {
				t.Errorf("got %v, want %s", err, tc.code)
			}
			equal(t, "digest", digest(t, l.s), before)
		})
	}
}

// A volume disappears with its snapshots and attachments in one commit, or not at all.
func TestCascade(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v1", true)
	l.snapshot("s1", "v1")
	l.snapshot("s2", "v1")
	l.do(fsm.DeleteVolume{ID: "v1", Host: n1, Cascade: true})
	if sn, _ := l.s.Snapshot("s1"); sn.Status != fsm.StatusDeleting {
		t.Errorf("s1 is %s while its volume is deleted", sn.Status)
	}
	l.do(fsm.EndOperation{Operation: l.index, Host: n1, Epoch: 1, Error: "busy"})
	v, _ := l.s.Volume("v1")
	sn, ok := l.s.Snapshot("s1")
	if v.Status != fsm.StatusErrorDeleting || !ok || sn.Status != fsm.StatusAvailable {
		t.Errorf("after a failure the volume is %s, its snapshot %s", v.Status, sn.Status)
	}
	l.do(fsm.DeleteVolume{ID: "v1", Host: n1, Cascade: true})
	l.do(fsm.EndOperation{Operation: l.index, Host: n1, Epoch: 1})
	for sn := range l.s.Snapshots(0) {
		t.Errorf("snapshot %s still exists", sn.ID)
	}
	if _, ok := l.s.Volume("v1"); ok {
		t.Error("the volume still exists")
	}
}

// Attachments support both ways in which Cinder's clients attach a volume.
func TestAttachments(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v1", true)
	status := func(want fsm.VolumeStatus) {
		t.Helper()
		if v, _ := l.s.Volume("v1"); v.Status != want {
			t.Errorf("the volume is %s, want %s", v.Status, want)
		}
	}
	l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a1", VolumeID: "v1"}})
	status(fsm.StatusReserved)
	l.do(fsm.UpdateAttachment{ID: "a1", HostName: "h1", Mode: "rw"})
	status(fsm.StatusAttaching)
	l.do(fsm.UpdateAttachment{ID: "a1", Complete: true})
	status(fsm.StatusInUse)
	l.do(fsm.ExtendVolume{ID: "v1", Size: 5, Host: n1, InUse: true})
	l.finishOps(n1)
	status(fsm.StatusInUse)
	l.do(fsm.MoveAttaching{VolumeID: "v1", Step: fsm.StepBeginDetaching})
	status(fsm.StatusDetaching)
	l.do(fsm.MoveAttaching{VolumeID: "v1", Step: fsm.StepRollDetaching})
	status(fsm.StatusInUse)
	l.do(fsm.DeleteAttachments{VolumeID: "v1", ID: "a1"})
	status(fsm.StatusAvailable)
	if left := l.s.Attachments("v1"); len(left) > 0 {
		t.Errorf("attachments left: %v", left)
	}
}
