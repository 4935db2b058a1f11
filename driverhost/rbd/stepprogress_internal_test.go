package rbd

import (
	"errors"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestRepeatedCallTriesOnlyWhatIsLeft(t *testing.T) {
	t.Parallel()
	var f stepProgress
	expect := func(when string, a attempt, fails, want string) {
		t.Helper()
		rest, _ := f.runStep(a, []string{"a", "b", "c"}, func(left []string) []error {
			if got := strings.Join(left, ""); got != want {
				t.Errorf("%s: tried %q, want %q", when, got, want)
			}
			errs := make([]error, len(left))
			for i, name := range left {
				if strings.Contains(fails, name) {
					errs[i] = errors.ErrUnsupported
				}
			}
			return errs
		})
		if got := strings.Join(rest, ""); got != fails {
			t.Errorf("%s: %q are left, want %q", when, got, fails)
		}
	}
	first, second := attempt{"f", driverhost.Token{Epoch: 2, Claim: 1}}, attempt{"f", driverhost.Token{Epoch: 2, Claim: 2}}
	expect("first call", first, "bc", "abc")
	expect("second call", first, "c", "bc")
	expect("third call", first, "", "c")
	expect("another attempt", second, "", "abc")
	f.reset()
	expect("after its end", second, "", "abc")
	expect("another failover", attempt{"g", second.token}, "", "abc")
}
