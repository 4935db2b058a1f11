package preflight_test

import (
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// expectation describes a check that a plan must have.
type expectation struct {
	name   string
	result preflight.Result
	holds  func(preflight.Finding) bool
}

// check expects a result, whatever was found.
func check(name string, result preflight.Result) expectation {
	return expectation{name, result, func(preflight.Finding) bool { return true }}
}

// checkWith expects a result, and a finding of type F for which a condition holds.
func checkWith[F preflight.Finding](name string, result preflight.Result, holds func(F) bool) expectation {
	return expectation{name, result, func(found preflight.Finding) bool {
		facts, ok := found.(F)
		return ok && holds(facts)
	}}
}

// wantIn compares a plan with an expectation. It also demands words for each check of the plan.
func wantIn(t *testing.T, p preflight.Plan, want expectation) {
	t.Helper()
	lines := linesOf(t, p)
	i := slices.IndexFunc(p.Checks, func(c preflight.Check) bool { return c.Name == want.name })
	if i < 0 {
		t.Errorf("the %s plan lacks the check %s:\n%s", p.Mode, want.name, lines)
		return
	}
	if got := p.Checks[i]; got.Result != want.result || !want.holds(got.Finding) {
		t.Errorf("want the result %s and other facts in the %s plan, got %+v\n%s", want.result, p.Mode, got, lines)
	}
}

// volumes expects the counts of the check "volumes", and that nothing else stays or leaves.
func volumes(result preflight.Result, follow, broken, uncopied int) expectation {
	return checkWith("volumes", result, func(v preflight.Volumes) bool {
		return v.Follow == follow && v.Broken == broken && v.Uncopied == uncopied &&
			v.Unreplicated+v.Missed+v.Unreadable+len(v.TakenAlong) == 0
	})
}
