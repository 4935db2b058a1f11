package rbd

import (
	"errors"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestRepeatedCallTriesOnlyWhatIsLeft(t *testing.T) {
	t.Parallel()
	all := []string{"a", "b", "c"}
	first := attempt{failover: "f", token: driverhost.Token{Epoch: 2, Claim: 1}}
	second := attempt{failover: "f", token: driverhost.Token{Epoch: 2, Claim: 2}}

	// The calls follow each other, on the same progress.
	var progress stepProgress
	for _, call := range []struct {
		name       string
		resetFirst bool
		attempt    attempt
		failing    []string
		wantTried  []string
	}{
		{name: "first call", attempt: first, failing: []string{"b", "c"}, wantTried: all},
		{name: "second call", attempt: first, failing: []string{"c"}, wantTried: []string{"b", "c"}},
		{name: "third call", attempt: first, wantTried: []string{"c"}},
		{name: "another attempt", attempt: second, wantTried: all},
		{name: "after its end", resetFirst: true, attempt: second, wantTried: all},
		{name: "another failover", attempt: attempt{failover: "g", token: second.token}, wantTried: all},
	} {
		if call.resetFirst {
			progress.reset()
		}
		var tried []string
		left, _ := progress.runStep(call.attempt, all, func(images []string) []error {
			tried = slices.Clone(images)
			errs := make([]error, len(images))
			for i, name := range images {
				if slices.Contains(call.failing, name) {
					errs[i] = errors.ErrUnsupported
				}
			}
			return errs
		})
		if !slices.Equal(tried, call.wantTried) {
			t.Errorf("%s: tried %q, want %q", call.name, tried, call.wantTried)
		}
		if !slices.Equal(left, call.failing) {
			t.Errorf("%s: %q are left, want %q", call.name, left, call.failing)
		}
	}
}
