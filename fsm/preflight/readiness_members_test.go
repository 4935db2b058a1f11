package preflight_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestATargetIsNotReadyIfNoMemberWouldSurvive(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		firstMember, otherMembers, witness string // their sites
		ready                              bool
	}{
		{"default", "default", "site-b", false},
		{"north", "north", "south", false},
		{"default", "site-b", "site-c", true},
		{"site-b", "site-b", "default", true},
		{"north", "north", "default", true},
		{"default", "default", "default", true},
		{"", "", "default", true},
	} {
		s := newScene(t)
		s.do(fsm.RegisterNode{Node: fsm.Node{ID: "witness", Site: test.witness}})
		site := test.firstMember
		for _, host := range hosts {
			s.do(fsm.RegisterNode{Node: fsm.Node{ID: host[:2], Site: site}})
			site = test.otherMembers
		}
		err := preflight.Unready(s.state, cluster, "site-b", s.Evidence)
		if (err == nil) != test.ready || (err != nil && !strings.Contains(err.Error(), "site "+site)) {
			t.Errorf("%+v: got %v", test, err)
		}
	}
}
