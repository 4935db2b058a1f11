package program_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestTheInputNamesTheTwinsOfADrill(t *testing.T) {
	t.Parallel()
	state, twin := fsm.NewState(), fsm.Twin{Server: "s", Name: "db", ID: "t", Host: "c3", Disks: []fsm.TwinDisk{{ID: "copy", Volume: "v"}}}
	for _, cmd := range []fsm.Command{
		fsm.FinalizeFormat{Format: fsm.Format},
		fsm.RegisterService{Host: "n1@a", Node: "n1", Cluster: "c@a", Targets: []string{"site-b"}},
		fsm.ReportAbilities{Host: "n1@a", Abilities: fsm.Abilities{Drill: true}},
		fsm.AnnounceSteps{Host: "n1@a", Offer: fsm.Offer{Nova: true}},
		fsm.RequestDrill{ID: "d", Cluster: "c@a", Boot: &fsm.Boot{Twins: []fsm.Twin{twin}, Within: time.Minute}},
	} {
		if err := state.Apply(fsm.Meta{Index: state.Index() + 1}, cmd); err != nil {
			t.Fatal(err)
		}
	}
	steps := fence(t, `read -r line && echo "message: $line"`)
	steps.List[0].When, steps.State = "drill", state.Clone
	got, err := steps.Run(t.Context(), fsm.StepTask{Run: "d", Name: "power", Kind: fsm.StepDrill})
	if !strings.Contains(got.Message, `"twins":[{"id":"t","host":"c3","server":"s","name":"db","volumes":["v"]}]`) {
		t.Errorf("got %s, %v", got.Message, err)
	}
}
