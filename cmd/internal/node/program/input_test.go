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

func TestTheInputNamesTheHostsOfReplicatedDisks(t *testing.T) {
	t.Parallel()
	state := fsm.NewState()
	root := fsm.FoundDisk{ID: "root", Name: "db_disk", Size: 1, Replicated: true}
	for _, cmd := range []fsm.Command{
		fsm.FinalizeFormat{Format: fsm.Format},
		fsm.RegisterService{Host: "n1@a", Node: "n1", Cluster: "c@a", Targets: []string{"site-b"}},
		fsm.RecordDisks{Host: "n1@a", Epoch: 1, Owner: fsm.DiskOwner{ID: "db", Host: "c1"}, Disks: []fsm.FoundDisk{root}},
		fsm.RequestFailover{ID: "f", Cluster: "c@a", Mode: fsm.Forced, Run: &fsm.RunOptions{Enable: true}},
	} {
		if err := state.Apply(fsm.Meta{Index: state.Index() + 1}, cmd); err != nil {
			t.Fatal(err)
		}
	}
	steps := fence(t, `read -r line && echo "message: $line"`)
	steps.State = state.Clone
	got, err := steps.Run(t.Context(), fsm.StepTask{Run: "f", Name: "power", Kind: fsm.StepFence})
	if !strings.Contains(got.Message, `"disks":[{"volume":"root","name":"db_disk","server":"db","host":"c1","stale":false}]`) {
		t.Errorf("got %s, %v", got.Message, err)
	}
}
