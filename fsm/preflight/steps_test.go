package preflight_test

import (
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestPlanSaysWhetherMembersCanRunTheSteps(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.do(fsm.FinalizeFormat{Format: fsm.Format})
	want := func(result preflight.Result, unable, missing []string) {
		t.Helper()
		p := s.plan(fsm.Planned)
		wantIn(t, p, checkWith("steps", result, func(f preflight.Steps) bool {
			return slices.Equal(f.Names, []string{"flush", "failover"}) && slices.Equal(f.Unable, unable) && slices.Equal(f.Missing, missing)
		}))
		if last := p.Checks[len(p.Checks)-1]; last.Name != "steps" || p.To != "site-b" {
			t.Errorf("to %q, the last check is %s", p.To, last.Name)
		}
	}
	s.do(fsm.AnnounceSteps{Host: hosts[0], Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: "flush", Kind: fsm.StepBefore}}}})
	want(preflight.Passed, nil, nil)
	s.do(fsm.AnnounceSteps{Host: hosts[1], Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: "flush", Kind: fsm.StepBefore, Missing: true}}}})
	want(preflight.Warning, nil, hosts[1:])
	s.Live[hosts[0]] = false
	want(preflight.Warning, []string{"flush"}, hosts[1:])
}
