package program_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

// fenceInput returns what a fence hook reads in a failover from berlin to paris.
func fenceInput(t *testing.T, nova instances.Compute, computeHosts ...fsm.KeyValue) string {
	t.Helper()
	state := fsm.NewState()
	for _, cmd := range []fsm.Command{
		fsm.FinalizeFormat{Format: fsm.Format},
		fsm.RegisterNode{Node: fsm.Node{ID: "a", Site: "berlin"}},
		fsm.RegisterNode{Node: fsm.Node{ID: "b", Site: "paris"}},
		fsm.RegisterService{Host: "a@x", Node: "a", Cluster: "c@x", Targets: []string{"paris"}},
		fsm.ReportAbilities{Host: "a@x", Abilities: fsm.Abilities{ComputeHosts: computeHosts}},
		fsm.AnnounceSteps{Host: "a@x", Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: "power", Kind: fsm.StepFence}}}},
		fsm.RequestFailover{ID: "f", Cluster: "c@x", Target: "paris", Mode: fsm.Forced, Run: &fsm.RunOptions{}},
	} {
		if err := state.Apply(fsm.Meta{Index: state.Index() + 1, Term: 1, At: 1}, cmd); err != nil {
			t.Fatal(err)
		}
	}
	hook := fence(t, `read -r line && echo "message: $line"`)
	hook.Compute = nova
	hook.State = func() *fsm.State { return state }
	got, err := hook.Run(t.Context(), fsm.StepTask{Run: "f", Kind: fsm.StepFence, Name: "power"})
	if err != nil {
		t.Fatal(err)
	}
	return got.Message
}

func TestG22_AFenceHookIsToldThePhysicalSite(t *testing.T) {
	t.Parallel()
	if got := fenceInput(t, nil); !strings.HasPrefix(got, `{"site":"berlin","clusters":["c@x"],"deployment"`) {
		t.Errorf("got %s", got)
	}
}

// twoZones is a Nova that can only list its hosts and aggregates.
type twoZones struct {
	instances.Compute
	instances.Placer

	err error
}

func (n twoZones) Hosts(context.Context) ([]instances.Host, error) {
	return []instances.Host{{Name: "b2", Zone: "east"}, {Name: "b1", Zone: "east", Up: true}, {Name: "p1", Zone: "west"}}, n.err
}

func (twoZones) Aggregates(context.Context) ([]room.Aggregate, error) {
	return []room.Aggregate{{Name: "rack", Hosts: []string{"b2"}}}, nil
}

func TestG22_AFenceHookIsToldOnlyTheHostsOfTheLostSite(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lostHosts string
		novaErr   error
		want      string
	}{
		"a zone":          {"east", nil, `"hosts":["b1","b2"],`},
		"an aggregate":    {"rack", nil, `"hosts":["b2"],`},
		"shared hosts":    {"west", nil, ""},
		"an unknown zone": {"typo", nil, ""},
		"Nova is down":    {"east", errors.New("timeout"), ""},
	} {
		got := fenceInput(t, twoZones{err: c.novaErr},
			fsm.KeyValue{Key: "default", Value: c.lostHosts}, fsm.KeyValue{Key: "paris", Value: "west"})
		if !strings.Contains(got, `"clusters":["c@x"],`+c.want+`"deployment"`) {
			t.Errorf("%s: got %s", name, got)
		}
	}
}
