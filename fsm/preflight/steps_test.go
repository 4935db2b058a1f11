package preflight_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestPlanSaysWhetherMembersCanRunTheSteps(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.do(fsm.FinalizeFormat{Format: fsm.Format})
	says := func(result preflight.Result, want string) {
		t.Helper()
		p := s.plan(fsm.Planned)
		last := p.Checks[len(p.Checks)-1]
		if got := explain.Finding(last.Finding, p.Mode, explain.IDs{}).Message; last.Result != result || !strings.Contains(got, want) || p.To != "site-b" {
			t.Errorf("to %q: got %s, %q, want %s, %q", p.To, last.Result, got, result, want)
		}
	}
	s.do(fsm.AnnounceSteps{Host: hosts[0], Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: "flush", Kind: fsm.StepBefore}}}})
	says(preflight.Passed, "flush, failover")
	s.do(fsm.AnnounceSteps{Host: hosts[1], Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: "flush", Kind: fsm.StepBefore, Missing: true}}}})
	says(preflight.Warning, "missing on n2@files")
	s.Live[hosts[0]] = false
	says(preflight.Warning, "no member that is up can run flush")
}
