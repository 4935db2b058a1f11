package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestARestoreOpensNothingThatWasClosedSince(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.volume("v", false)
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "closed", Name: "closed"}},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "private", Name: "private", Private: true}},
		fsm.SetTypeAccess{TypeID: "private", ProjectID: "q", Granted: true})
	saved := backup(t, l.s)

	l.do(fsm.EditVolumeType{ID: "closed", Private: new(true)}, fsm.SetTypeAccess{TypeID: "private", ProjectID: "q"},
		fsm.EditVolume{ID: "v", Readonly: new(true)}, fsm.RevokeTokens{IDs: []string{"0123456789abcdef"}})
	l.do(l.upload(saved))
	for _, name := range []string{"closed", "private"} {
		volumeType, _ := l.s.VolumeType(name)
		equal(t, "access to the type "+name, l.s.TypeOpenTo(&volumeType, "q"), false)
	}
	equal(t, "read-only", new(l.vol("v")).ReadOnly(), true)
	equal(t, "revoked", l.s.IsTokenRevoked("0123456789abcdef"), true)
}
