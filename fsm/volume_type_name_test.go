package fsm_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestTheNameOfATypeIsBoundedInCharacters(t *testing.T) {
	t.Parallel()
	l := settled(t)
	name := strings.Repeat("卷", 255)
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: name}})
	l.do(fsm.EditVolumeType{ID: "t", Name: new(strings.Repeat("盘", 255))})
	l.do(fsm.CreateGroupType{Type: fsm.GroupType{ID: "g", Name: name}})
}
