package fsm_test

import (
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestAVolumeIsLeftBehindOnceWhateverTheSitesAreNamed(t *testing.T) {
	t.Parallel()
	const member = "node1@files"
	targets := []string{"berlin", "default-2", "site-b"}
	s := fsm.NewState()
	apply := func(cmd fsm.Command) {
		if err := s.Apply(fsm.Meta{Index: s.Index() + 1, Term: 1}, cmd); err != nil {
			t.Fatal(err)
		}
	}
	apply(fsm.FinalizeFormat{Format: fsm.Format})
	apply(fsm.RegisterNode{Node: fsm.Node{ID: "node1"}})
	apply(fsm.RegisterService{Host: member, Node: "node1", Targets: targets})
	apply(fsm.CreateVolume{Volume: fsm.Volume{ID: "plain", Size: 1, Host: member}})
	apply(fsm.EndOperation{Operation: s.Index(), Host: member, Epoch: 1})
	for _, target := range targets {
		if left := slices.Collect(s.LeftBehind(member, target)); len(left) != 1 {
			t.Errorf("a failover to %s leaves %v", target, left)
		}
	}
}
