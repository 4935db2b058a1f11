package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// answersReplica ends the operation that n1 owes with a driver's answer.
func (l *log) answersReplica(hasReplica *bool) {
	end := l.end(l.s.Owed(n1, 1)[0], "")
	end.HasReplica = hasReplica
	l.do(end)
}

func TestTheDriverDecidesWhetherANewVolumeFailsOver(t *testing.T) {
	for name, tc := range map[string]struct {
		requested bool
		answer    *bool
		want      fsm.VolumeStatus
	}{
		"the array mirrors everything": {false, new(true), fsm.StatusAvailable},
		"the array made no replica":    {true, new(false), fsm.StatusError},
		"no answer, replicated type":   {true, nil, fsm.StatusAvailable},
		"no answer, plain type":        {false, nil, fsm.StatusError},
	} {
		l := deploymentIn(t, fsm.Format)
		l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "empty", Size: 1, Host: n1, Replicated: tc.requested}})
		l.answersReplica(tc.answer)

		// A job commits the answer before it fills the volume.
		l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "filled", Size: 1, Host: n1, Replicated: tc.requested}})
		l.do(fsm.KeepExport{Host: n1, Epoch: 1, VolumeID: "filled", HasReplica: tc.answer})
		l.finishOps(n1)

		l.failsOver("f", "site-b")
		equal(t, name+": empty", l.vol("empty").Status, tc.want)
		equal(t, name+": filled", l.vol("filled").Status, tc.want)
	}
}

func TestOnlyARetypeChangesTheReplicationOfAnExistingVolume(t *testing.T) {
	l := deploymentIn(t, fsm.Format)
	l.volume("v", false)
	l.do(fsm.ExtendVolume{ID: "v", Size: 2, Host: n1})
	l.answersReplica(new(true))
	l.do(fsm.KeepExport{Host: n1, Epoch: 1, VolumeID: "v", HasReplica: new(true)})
	equal(t, "replicated before the retype", l.vol("v").Replicated, false)

	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "plain"}}, fsm.RetypeVolume{ID: "v", Type: "plain", Host: n1})
	l.answersReplica(new(true))
	equal(t, "after the retype", l.vol("v").ReplicationStatus, fsm.ReplicationEnabled)
}

func TestG17_ACorrectionMovesNoVolumeAndNoConnection(t *testing.T) {
	l := deploymentIn(t, fsm.Format)
	l.volume("mirrored", false)
	l.volume("local", true)
	for id, replicated := range map[string]bool{"mirrored": true, "local": false} {
		l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: id, Status: fsm.AttachAttached}})
		l.do(fsm.CorrectReplication{ID: id, Replicated: replicated})
		_, stale := l.s.Stale(&l.s.Attachments(id)[0])
		equal(t, "stale attachment of "+id, stale, false)
	}
	l.replicationGroup("g1", "grouped")
	l.refused(fsm.CorrectReplication{ID: "grouped"}, fsm.ErrConflict)

	l.failsOver("f", "site-b")
	equal(t, "site of mirrored", l.vol("mirrored").Site, "site-b")
	equal(t, "site of local", l.vol("local").Site, "default")
	l.refused(fsm.CorrectReplication{ID: "local", Replicated: true}, fsm.ErrConflict)

	l.ask("back", "default")
	if l.try(fsm.CorrectReplication{ID: "mirrored"}) == nil {
		t.Error("a correction was accepted during a failover")
	}
}
