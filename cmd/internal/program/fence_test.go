package program_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG22_AFenceHookIsToldThePhysicalSite(t *testing.T) {
	t.Parallel()
	state := fsm.NewState()
	for _, cmd := range []fsm.Command{
		fsm.FinalizeFormat{Format: fsm.Format},
		fsm.RegisterNode{Node: fsm.Node{ID: "a", Site: "berlin"}},
		fsm.RegisterNode{Node: fsm.Node{ID: "b", Site: "paris"}},
		fsm.RegisterService{Host: "a@x", Node: "a", Cluster: "c@x", Targets: []string{"paris"}},
		fsm.AnnounceSteps{Host: "a@x", Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: "power", Kind: fsm.StepFence}}}},
		fsm.RequestFailover{ID: "f", Cluster: "c@x", Target: "paris", Mode: fsm.Forced, Run: &fsm.RunOptions{}},
	} {
		if err := state.Apply(fsm.Meta{Index: state.Index() + 1, Term: 1, At: 1}, cmd); err != nil {
			t.Fatal(err)
		}
	}
	hook := fence(t, `read -r line && echo "message: $line"`)
	hook.State = func() *fsm.State { return state }
	got, err := hook.Run(t.Context(), fsm.StepTask{Run: "f", Kind: fsm.StepFence, Name: "power"})
	if err != nil || !strings.HasPrefix(got.Message, `{"site":"berlin","clusters":["c@x"],"deployment"`) {
		t.Errorf("got %+v and %v", got, err)
	}
}
